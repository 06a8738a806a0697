/**
 * Runs docs/start/rented-servers.md as written on newly installed servers, from "init --server" to a backup. The
 * sections on HA and HTTPS are left to life.test.ts and web-certificate.test.ts.
 */
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as assert from 'uvu/assert'
import { runProcessOrThrow } from '../../scripts/lib/rehearsal/run-process.ts'
import {
  impliedSteps,
  mergeLines,
  readSection,
  serverInitOptions,
  stepsAfterServerInit,
  typeSteps,
} from '../docs/first-day.ts'
import { applyExample, firstDayTasks, listYamlBlocks, readPage, rentedPage } from '../docs/manual.ts'
import type { Step } from '../docs/typing.ts'
import { useAndClose } from '../tools/closing.ts'
import { createWorkstation } from './harness/first-day.ts'
import { startNfsServer } from './harness/nfs.ts'
import { bootLab, createScratchFolder, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { listAnsweringPorts, openWebInterfaceTunnel } from './harness/outside.ts'
import { assertNothingToDo, connectPackageServers, followReboot, servers } from './harness/rented-lab.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('first day on rented servers')
let user: LabUser
let nodes: ProxmoxNodes

const type = (steps: readonly Step[]) => typeSteps(steps, createWorkstation(user, nodes))
const merge = impliedSteps('Merge the change', ...mergeLines)

/** The gateways are not the ones that "init --node" would guess. */
async function rentServers(): Promise<void> {
  const described = servers.map(({ name, address }) => `${name}=${address}/24,${address.replace(/\d+$/, '254')}`)
  const provider = await createLabUser(`--port nic0 --node ${described.join(' ')}`)
  nodes = await bootLab(provider.lab, { preinstall: false })
  for (const node of nodes.names) await connectPackageServers(nodes, node)
  // A real installation starts these too.
  for (const node of nodes.names) await nodes.sh(node, 'systemctl enable --now rpcbind.socket rpcbind spiceproxy')
  await startNfsServer(nodes, { server: '203.0.113.50', exports: ['/backups'] })
}

async function assertClusterHasAllVotes(): Promise<void> {
  for (const node of nodes.names) await nodes.until(node, 'pvecm status | grep "Total votes: *3"', 120)
}

/** A new installation has these open, and the firewall must close them while they keep listening. */
const installedPorts = ['tcp 111', 'tcp 3128', 'tcp 8006', 'udp 111']

async function waitForInstalledPorts(node: string): Promise<void> {
  for (const [protocol, port] of installedPorts.map((each) => each.split(' ')))
    await nodes.until(node, `ss -Hln --${protocol} sport = :${port} | grep .`, 120)
}

async function assertOnlyListedPortsAnswer(): Promise<void> {
  const rows = [...readPage(rentedPage).matchAll(/^\| The internet +\|(.*?)\|(.*?)\|/gm)]
  const toPorts = (protocol: string, cell = '') => (cell.match(/\d+/g) ?? []).map((port) => `${protocol} ${port}`)
  const listed = rows.flatMap(([, tcp, udp]) => [...toPorts('tcp', tcp), ...toPorts('udp', udp)])

  for (const { name, address } of servers) {
    await waitForInstalledPorts(name)
    assert.equal(await listAnsweringPorts(nodes, name, address), listed.toSorted(), name)
  }
}

const assertWebInterfaceOpens = () =>
  useAndClose(openWebInterfaceTunnel(nodes, servers[0]!.address), async () => {
    const [, url] = /`(https:\/\/localhost:\d+)`/.exec(readPage(rentedPage)) ?? []
    const realms = await runProcessOrThrow(['curl', '-fsSk', '--noproxy', '*', `${url}/api2/json/access/domains`])
    assert.match(realms, '"realm":"pam"')
  })

async function assertGuestWorks(): Promise<void> {
  await nodes.until('pve1', 'pct exec 110 -- ping -c 1 -W 2 198.18.255.1', 180)
  await nodes.until('pve3', 'ping -c 1 -W 2 10.1.0.20', 60)
  const folder = await createScratchFolder('ssh')
  const identity = join(user.lab, '../../identity')
  writeLab(folder, {
    config: `IdentityFile ${identity}\nBatchMode yes\nStrictHostKeyChecking accept-new\nUserKnownHostsFile ${folder}/known\n`,
  })
  const [, ...login] = readSection(rentedPage, 'Log in to a guest')[0]!.line.split(' ')
  await runProcessOrThrow(['ssh', '-F', join(folder, 'config'), ...login, 'hostname | grep -x wiki'])
}

/** Like "Run now" in the web interface, this passes the job's options to vzdump. */
async function assertBackupSucceeds(): Promise<void> {
  const jobs = JSON.parse(await nodes.sh('pve1', 'pvesh get /cluster/backup --output-format json')) as Record<
    string,
    string
  >[]
  assert.is(jobs.length, 1)
  const options = Object.entries(jobs[0]!)
    .filter(([key]) => ['vmid', 'storage', 'mode', 'compress', 'tmpdir'].includes(key))
    .map(([key, value]) => `--${key} ${value}`)
  const log = await nodes.sh('pve1', `pvesh create /nodes/pve1/vzdump ${options.join(' ')} 2>&1`)
  assert.match(log, 'Backup job finished successfully', log)
  assert.not.match(log, 'for temporary files', 'vzdump works inside dump/')
  const [, archive] = /creating vzdump archive '(\/mnt\/pve\/offsite\/dump\/[^']+)'/.exec(log) ?? []
  assert.is(await nodes.sh('pve1', `tar -xOf ${archive} ./etc/hostname`), 'wiki')
}

test('"init --server" and the first deployment form the cluster', async () => {
  await rentServers()
  await waitForInstalledPorts('pve1')
  const open = await listAnsweringPorts(nodes, 'pve1', servers[0]!.address)
  for (const port of installedPorts) assert.ok(open.includes(port), `a new installation answers on ${port}`)

  user = await createLabUser(serverInitOptions('Rented'), nodes)
  await type(stepsAfterServerInit('Rented').filter(({ task }) => task !== firstDayTasks.container))
  await assertClusterHasAllVotes()
  assert.match(await nodes.sh('pve2', 'cat /etc/network/interfaces'), /gateway 203\.0\.113\.254\n\tbridge-ports nic0\n/)
})

test('the internet reaches only the ports that the page names, and the tunnel leads to the web interface', async () => {
  await assertOnlyListedPortsAnswer()
  await assertWebInterfaceOpens()
})

test('the container is created, reaches the internet, and admits the user', async () => {
  await type([...readSection(rentedPage, 'Create a guest'), ...merge])
  assert.match(await nodes.sh('pve1', 'pct config 110'), /^rootfs: local-zfs:[^]*^unprivileged: 1/m)
  await assertGuestWorks()
})

test('its backup to a new share succeeds', async () => {
  process.chdir(dirname(user.lab))
  applyExample(listYamlBlocks(rentedPage).find((block) => block.includes('nfs:'))!)
  // pvestatd creates dump/ within 10 s. Pausing it makes sure that quorate is first, as it can be on real nodes.
  for (const node of nodes.names) await nodes.sh(node, 'systemctl stop pvestatd')
  await type(merge)
  for (const node of nodes.names) await nodes.sh(node, 'systemctl start pvestatd')
  await assertBackupSucceeds()
})

const assertDnsWorks = () =>
  nodes.until('pve1', 'pct exec 110 -- dig +short @10.1.0.2 wiki.my-lab.internal | grep -x 10.1.0.20', 30)

test('the nodes serve DNS', async () => {
  await type([...readSection(rentedPage, 'Add DNS and DHCP'), ...merge])
  await assertDnsWorks()
})

test('a second run has nothing to do', () => assertNothingToDo(user))

test("everything works after a reboot of the container's node", async () => {
  const booted = followReboot(nodes, 'pve1')
  await nodes.run('pve1', 'systemctl reboot')
  await booted
  await assertClusterHasAllVotes()
  await assertGuestWorks()
  await assertDnsWorks()
  assert.is(await nodes.sh('pve1', 'systemctl --failed --no-legend'), '')
  await assertOnlyListedPortsAnswer()
  await assertWebInterfaceOpens()
  await assertBackupSucceeds()
  await assertNothingToDo(user)
})

test('the container migrates through the firewalls, and reaches the internet from its new node', async () => {
  const wiki = readFileSync(join(user.lab, 'guests/wiki.yaml'), 'utf8')
  user.commit({ 'guests/wiki.yaml': wiki.replace('node: pve1', 'node: pve2') })
  await user.deploy()
  await nodes.until('pve2', 'pct exec 110 -- ping -c 1 -W 2 198.18.255.1', 180)
})

test.after(() => nodes.twin.close())
test.run()
