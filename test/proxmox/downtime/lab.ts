/** The three-node lab of the downtime story, and what must hold each time it has been off. */
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from '../harness/nodes.ts'
import { printProgress } from '../harness/sequential-suite.ts'
import { createLabUser, type LabUser } from '../harness/user.ts'
import { takeWatchdogExpiries } from '../harness/watchdog.ts'

export interface DowntimeLab {
  readonly nodes: ProxmoxNodes
  readonly user: LabUser
}

/** wiki and blog are under HA. db cannot migrate, and app needs it. */
export const vmids = { wiki: 110, db: 120, app: 130, blog: 140 } as const
type GuestName = keyof typeof vmids
const guestNames = Object.keys(vmids) as readonly GuestName[]

const container = (name: GuestName, node: string, keys = '') =>
  `type: lxc\nvmid: ${vmids[name]}\nnode: ${node}\naddresses: { lan: 192.0.2.${vmids[name]} }\ncreate: { disk: 1GiB, shutdownTimeout: 40 }\n${keys}`

export const powerFile = (keys = '') => `switchOn: { nodes: The power button }\n${keys}`

/** Logs when the guest has started, and when its shutdown, which takes a few seconds, began and ended. */
const loggerUnit = `[Unit]
DefaultDependencies=no
Conflicts=shutdown.target
Before=shutdown.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'echo started $(date +%%s.%%N) >>/srv/events'
ExecStop=/bin/sh -c 'echo stopping $(date +%%s.%%N) >>/srv/events; sleep 4; echo stopped $(date +%%s.%%N) >>/srv/events'
[Install]
WantedBy=sysinit.target
`

export async function bootDowntimeLab(): Promise<DowntimeLab> {
  const user = await createLabUser(null)
  writeLab(user.lab, {
    ...lanLab(3),
    'services/proxmox.yaml':
      'version: 9\ndatacenter: { bandwidth: 200 }\nstorage:\n  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }\n',
    'services/corosync.yaml': 'cluster: bed\nlinks: [lan]\n',
  })
  const nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await keepJournals(nodes)
  return { nodes, user }
}

/** As on real nodes. The steps read the log of a shutdown after the next boot. */
export async function keepJournals(nodes: ProxmoxNodes): Promise<void> {
  const script = 'rm /etc/systemd/journald.conf.d/twin.conf; systemctl restart systemd-journald; journalctl --flush'
  for (const node of nodes.names) await nodes.sh(node, script)
}

export async function deployGuests({ nodes, user }: DowntimeLab): Promise<void> {
  user.commit({
    'guests/wiki.yaml': container('wiki', 'pve1', 'survives: { node: 2h }\n'),
    'guests/db.yaml': container('db', 'pve2'),
    'guests/app.yaml': container('app', 'pve3', 'after: [db]\n'),
    'guests/blog.yaml': container('blog', 'pve2', 'survives: { node: 2h }\n'),
    'services/power.yaml': powerFile('waitForNodes: 2m\n'),
  })
  await user.quorate('deploy --apply --adopt --accept-outage watchdog')
  for (const name of guestNames) {
    const install = 'cat >/etc/systemd/system/events.service; systemctl enable --now events'
    const { exit, stderr } = await nodes.run(
      await findGuestNode(nodes, name),
      `lxc-attach -n ${vmids[name]} -- sh -ec '${install}'`,
      loggerUnit,
    )
    assert.is(exit, 0, stderr)
  }
  await Promise.all(
    (['wiki', 'blog'] as const).map(async (name) =>
      nodes.until(await findGuestNode(nodes, name), `for job in 0 1; do pvesr run --id ${vmids[name]}-$job; done`, 300),
    ),
  )
}

export function findGuestNode(nodes: ProxmoxNodes, name: GuestName): Promise<string> {
  const asked = nodes.names.find((node) => nodes.twin.machine(node).isOn)!
  return nodes.sh(asked, `cd /etc/pve/nodes; echo */lxc/${vmids[name]}.conf | cut -d / -f 1`)
}

/** systemd-nspawn exits when its machine powers off or reboots. */
export async function waitUntilOff({ twin }: ProxmoxNodes, names: readonly string[], seconds = 420): Promise<void> {
  const ended = Promise.all(names.map((node) => twin.machine(node).ended()))
  await Promise.race([ended, sleep(seconds * 1000, null, { ref: false })])
  assert.equal(
    names.filter((node) => twin.machine(node).isOn),
    [],
    'these nodes are still on',
  )
  printProgress(`${names.join(', ')}: off`)
  for (const node of names) await twin.powerOff(node)
}

export async function switchOn(nodes: ProxmoxNodes, names = nodes.names): Promise<void> {
  await Promise.all(names.map((node) => nodes.twin.powerOn(node)))
  printProgress(`${names.join(', ')}: on`)
  for (const node of names) await nodes.until(node, 'systemctl is-active pve-guests', 600)
}

/** Tells a guest that was killed from one that HA has started from an older replica. */
async function printPowerLogs(nodes: ProxmoxNodes, since: number, heading: string): Promise<void> {
  printProgress(heading)
  const read = `journalctl --since @${Math.floor(since)} -u 'quorate-*' -u 'pve-ha-*' -u pve-guests`
  for (const node of nodes.names.filter((name) => nodes.twin.machine(name).isOn))
    printProgress((await nodes.run(node, read)).stdout)
}

/** Each guest stopped cleanly after `since`, in seconds since 1970, and runs again. */
export async function assertGuestsCycled(
  nodes: ProxmoxNodes,
  since: number,
  { names = guestNames, isInOrder = true } = {},
): Promise<void> {
  const times: Record<string, number> = {}
  for (const name of names) {
    const read = `lxc-attach -n ${vmids[name]} -- sh -ec 'tail -n 1 /srv/events | grep -q started; tail -n 3 /srv/events'`
    const node = await findGuestNode(nodes, name)
    const events = (await nodes.until(node, read, 120)).split('\n').map((line) => line.split(' '))
    const recent = events.filter(([, time]) => Number(time) > since)
    if (recent.length !== 3) await printPowerLogs(nodes, since, `${name} on ${node} has logged ${events.join('; ')}`)
    assert.equal([name, ...recent.map(([event]) => event)], [name, 'stopping', 'stopped', 'started'])
    for (const [event, time] of recent) times[`${name} ${event}`] = Number(time)
  }
  if (!isInOrder) return
  assert.ok(times['app stopped']! < times['db stopping']!, 'db began to stop before app had stopped')
  assert.ok(times['db started']! < times['app started']!, 'app started before db')
}

export async function assertHaIsArmed(nodes: ProxmoxNodes): Promise<void> {
  const isArmed = `ha-manager status >/run/status; grep -q '^fencing armed' /run/status; [ "$(grep -c '^service .*started)' /run/status)" = 2 ]`
  await nodes.until('pve1', isArmed, 240)
  assert.equal(takeWatchdogExpiries(nodes), [], 'a watchdog has expired')
}

/** In the previous boot, from the end of the shutdown program until the node was off. */
export async function assertWatchdogStayedClosed(nodes: ProxmoxNodes): Promise<void> {
  for (const node of nodes.names) {
    const journal = await nodes.sh(node, "journalctl -b -1 -o cat | sed -n '/^running systemctl/,$p'")
    assert.match(journal, /^running systemctl/)
    assert.not.match(journal, 'watchdog active', node)
  }
}

export const nowInSeconds = (): number => Date.now() / 1000
