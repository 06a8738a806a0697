/** The manual's rented lab with its HA container, and the checks that it works. */
import * as assert from 'uvu/assert'
import { runProcess } from '../../../scripts/lib/rehearsal/run-process.ts'
import { initOptions } from '../../docs/first-day.ts'
import { waitUntil } from '../../rehearsal/machines/inside/wait-until.ts'
import { archiveMountPoint } from './extra-packages.ts'
import type { ProxmoxNodes } from './nodes.ts'
import { installerSourcesScript } from './package-servers.ts'
import { printProgress } from './sequential-suite.ts'
import type { LabUser } from './user.ts'

export const servers = [...initOptions('Rented').matchAll(/(\w+)=([\d.]+)/g)].map(([, name = '', address = '']) => ({
  name,
  address,
}))
export const note = 'written by hand on the first day'
export const proxmox = `version: 9
repository: no-subscription
datacenter: { bandwidth: 100 }
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  safe: { dir: /mnt/rehearsal, shared: true, content: [backup] }
backups: { storage: safe }
`
export const haproxy = `hosts: [nodes]
frontends:
  web: { listen: [{ network: public, port: 80 }], backend: wiki }
backends:
  wiki: { network: services, port: 3000, servers: { wiki: {} } }
`
export const forward = 'forwards: { web: { hosts: [nodes], tcp: [8080], guest: wiki, port: 3000 } }\n'
const units = [
  'tinc@cluster tinc@services keepalived haproxy quorate-forwards quorate-health.timer networking ssh chrony corosync',
  'pve-cluster pvedaemon pveproxy pvestatd pvescheduler pve-ha-crm pve-ha-lrm',
].join(' ')

const runningNodes = (nodes: ProxmoxNodes): readonly string[] =>
  nodes.names.filter((node) => nodes.twin.machine(node).isOn)

/**
 * Returns the node on which HA has started the guest. After a power cut, HA shows its old status until the locks of the
 * previous boot expire, which takes two minutes.
 */
export async function waitForWiki(nodes: ProxmoxNodes): Promise<string> {
  const running = runningNodes(nodes)
  const script = `ha-manager status | grep -oP 'ct:110 \\(\\K(${running.join('|')})(?=, started)'`
  let node = ''
  await waitUntil(async () => {
    node = await nodes.until(running[0]!, script, 10)
    return nodes.until(node, 'pct status 110 | grep running', 10)
  }, 420)
  return node
}

/** A visitor gets the file from each running node, through HAProxy and through the port forward. */
export async function assertFileIsServed(nodes: ProxmoxNodes): Promise<void> {
  printProgress(`the guest runs on ${await waitForWiki(nodes)}`)
  const retry = ['--retry', '60', '--retry-delay', '2', '--retry-all-errors', '--max-time', '5']
  for (const { address } of servers.filter(({ name }) => runningNodes(nodes).includes(name))) {
    for (const url of [`http://${address}/note`, `http://${address}:8080/note`]) {
      const { stdout, stderr } = await runProcess(['curl', '--noproxy', '*', '-fsS', ...retry, url])
      assert.is(stdout, `${note}\n`, `${url}: ${stderr.slice(-200)}`)
    }
  }
  printProgress('the guest serves its file')
}

export async function assertUnitsRun(nodes: ProxmoxNodes): Promise<void> {
  const running = runningNodes(nodes)
  for (const node of running) {
    await nodes.until(node, `for unit in ${units}; do printf '%s: ' $unit; systemctl is-active $unit; done`, 60)
    assert.is(await nodes.sh(node, 'systemctl --failed --no-legend'), '', `failed units on ${node}`)
    await nodes.until(node, `pvecm status | grep "Total votes: *${running.length}"`, 60)
    // Each peer has two links, and the second one would hide a VPN that runs but carries nothing.
    await nodes.until(node, `corosync-cfgtool -s | grep -cw connected | grep -x ${2 * (running.length - 1)}`, 120)
  }
  for (const node of running) await nodes.sh(node, 'nft list table ip quorate_router')
  const holdsRouter = await Promise.all(running.map((node) => nodes.sh(node, 'ip -o address show to 10.1.0.1')))
  assert.is(holdsRouter.filter((line) => line !== '').length, 1, "one node has the router's address")
  printProgress('every unit runs')
}

export async function assertNothingToDo(user: LabUser): Promise<void> {
  await user.quorate('drift')
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do, so nothing was written')
}

export async function assertLabIsHealthy(user: LabUser, nodes: ProxmoxNodes): Promise<void> {
  await assertFileIsServed(nodes)
  await assertUnitsRun(nodes)
  await assertNothingToDo(user)
}

export async function connectPackageServers(nodes: ProxmoxNodes, node: string): Promise<void> {
  await nodes.sh(node, installerSourcesScript)
  await nodes.sh(node, `echo 'deb [trusted=yes] copy:${archiveMountPoint} ./' >/etc/apt/sources.list`)
}

/** Resolves when the node has rebooted. systemd-nspawn exits when its machine reboots, so this starts it again. */
export async function followReboot({ twin }: ProxmoxNodes, node: string): Promise<void> {
  await twin.machine(node).ended()
  await twin.powerOff(node)
  await twin.powerOn(node)
}
