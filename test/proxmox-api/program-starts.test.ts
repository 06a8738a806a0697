/** Counts the programs of Proxmox VE that a command starts, because each needs over a second on a real node. On simulated hosts. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runDriftCommand } from '../../scripts/commands/drift.ts'
import { runStatusCommand } from '../../scripts/commands/status.ts'
import type { LabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import { guestLabFiles } from '../deployment/labs/guest-lab.ts'
import { haTimestamp, publishHaStatus, simulateHa } from '../deployment/labs/ha-lab.ts'
import { startBenchForLab, type RecoveryBench } from '../procedures/restore/recovery-bench.ts'

const nodes = ['pve1', 'pve2', 'pve3']
const guests = ['wiki', 'blog', 'shop', 'mail', 'chat'].map((name, index) => ({
  name,
  vmid: 110 + index,
  node: nodes[index % 3]!,
}))
const formatGuest = ({ vmid, node }: (typeof guests)[number]) =>
  JSON.stringify({
    type: 'lxc',
    vmid,
    node,
    backup: 'daily',
    addresses: { public: `192.0.2.${vmid}` },
    create: { storage: 'tank' },
    ...(vmid === 110 && { survives: { node: '15m' } }),
  })
const storage = {
  tank: { zfspool: 'tank', content: ['rootdir', 'images'] },
  safe: { dir: '/mnt/safe', shared: true, mountpoint: true, content: ['backup'] },
}
const formatNetworks = (mtu: number) =>
  `${guestLabFiles['networks.yaml']}mesh: { carrier: wireguard, subnets: [10.4.0.0/24], mtu: ${mtu} }\n`
const formatNode = (id: number) =>
  `id: ${id}\naddresses: { public: { port: eno1, address: 192.0.2.1${id}, gateway: 192.0.2.1 }, mesh: 10.4.0.${id} }\n`
const files = {
  ...guestLabFiles,
  'networks.yaml': formatNetworks(1420),
  ...Object.fromEntries(nodes.map((node, index) => [`nodes/${node}.yaml`, formatNode(index + 1)])),
  'services/corosync.yaml': 'cluster: guests\nlinks: [mesh]\n',
  'services/wireguard.yaml': 'over: public\nnetworks: { mesh: { port: 51820 } }\n',
  'services/proxmox.yaml': JSON.stringify({ version: 9, storage, backups: { storage: 'safe' } }),
  ...Object.fromEntries(guests.map((guest) => [`guests/${guest.name}.yaml`, formatGuest(guest)])),
}

let bench: RecoveryBench
const shared = (path: string) => join(bench.folders.hosts, '.lab', path)

function insertLine(program: string, line: string): void {
  const path = shared(`bin/${program}`)
  writeFileSync(
    path,
    readFileSync(path, 'utf8').replace('\n', () => `\n${line}\n`),
  )
}

/** A test double that another one calls does not count. */
function logStarts(): void {
  for (const name of ['ha-manager', 'pct', 'pvecm', 'pvesh', 'pvesm', 'pvesr', 'qm'])
    insertLine(name, `[ -n "\${IS_NESTED-}" ] || echo "${name} $*" >>'${shared('starts')}'; export IS_NESTED=1`)
  insertLine('lxc-attach', 'export IS_NESTED=1')
  // All hosts share the test doubles, but a guest has no HA.
  insertLine('ha-manager', 'case ${QUORATE_ROOT##*/} in pve?) ;; *) exec echo quorum OK ;; esac')
}

async function listStarts(run: () => Promise<{ exit: number; printed: string }>): Promise<readonly string[]> {
  writeFileSync(shared('starts'), '')
  const { exit, printed } = await run()
  assert.is(exit, 0, printed)
  const lines = readFileSync(shared('starts'), 'utf8').split('\n').slice(0, -1)
  return lines.map((line) => line.replace(/ --.*/, '')).toSorted()
}

/** A test double for the Perl modules that prefetch-storages.sh loads. It answers as the simulated pvesh does. */
const formatStorageApiDouble = (node: string) => `use JSON::PP;
@JSON::ISA = "JSON::PP"; $INC{"JSON.pm"} = 1; $ENV{IS_NESTED} = 1;
sub note { system "echo $_[0] ${node} >>'${shared('starts')}'" }
sub get { decode_json(scalar qx(pvesh get /nodes/${node}/storage$_[0])) }
sub PVE::INotify::nodename { "${node}" }
sub PVE::RPCEnvironment::setup_default_cli_env { note("storage API of") }
sub PVE::API2::Storage::Status::index { get("") }
sub PVE::API2::Storage::Content::index {
  note("backups of safe on") if $_[1]{storage} eq "safe";
  get("/$_[1]{storage}/content --content $_[1]{content}")
}
1;`

const queryStatus = () =>
  bench.run<Parameters<typeof runStatusCommand>[0], LabDriftStatus>(runStatusCommand, { host: [] })

test('a cluster with HA has running and stopped guests, each with a backup', async () => {
  bench = await startBenchForLab(files)
  const { exit, printed } = await bench.deploy({ adopt: true, acceptOutage: ['watchdog'] })
  assert.is(exit, 0, printed)

  const ha = simulateHa(shared(''), nodes)
  writeFileSync(shared('bin/date'), `#!/bin/sh\n[ "$*" != +%s ] || exec echo ${haTimestamp}\nexec /bin/date "$@"\n`, {
    mode: 0o755,
  })
  const pve = join(bench.hosts.folder('pve1'), 'etc/pve')
  assert.ok(existsSync(join(pve, '.members')))
  Object.assign(bench.transport, { clock: publishHaStatus(ha, pve, bench.hosts.clock) })

  // Proxmox VE creates these folders when it activates the storages.
  for (const node of nodes) bench.sh(node, 'mkdir -p var/lib/vz/dump mnt/safe/dump')
  for (const { node, vmid } of guests) bench.sh(node, `vzdump ${vmid} --storage safe`)
  for (const { node, vmid } of guests.slice(2)) bench.sh(node, `pct stop ${vmid}`)
  for (const { name } of guests.slice(2)) while (bench.hosts.node(name).reachable()) await bench.hosts.clock.sleep(2000)
  logStarts()
})

test('an idle deployment starts none, and drift one per node for the backup storage', async () => {
  assert.equal(await listStarts(() => bench.deploy()), [])
  assert.equal(
    await listStarts(() => bench.run(runDriftCommand, { host: [] })),
    nodes.map((node) => `pvesh get /nodes/${node}/storage`),
  )
})

test('only the running guests are asked for their host keys', async () => {
  const [lxcLs, log] = [readFileSync(shared('bin/lxc-ls')), shared('lxc-ls-calls')]
  insertLine('lxc-ls', `echo "\${QUORATE_ROOT##*/}" >>'${log}'`)
  await bench.deploy()
  writeFileSync(shared('bin/lxc-ls'), lxcLs)
  // Each node lists its guests before the logins and for the verdict, and pve1 and pve2 once more for their running guest.
  assert.equal(
    readFileSync(log, 'utf8').trim().split('\n').toSorted().join(' '),
    'pve1 pve1 pve1 pve2 pve2 pve2 pve3 pve3',
  )
})

test('without pvestatd and the storage API, status starts one for the guests, one per node, and one per storage that has backups', async () => {
  assert.equal(await listStarts(queryStatus), [
    'pvesh get /cluster/resources',
    'pvesh get /nodes/pve1/storage',
    'pvesh get /nodes/pve1/storage/safe/content',
    'pvesh get /nodes/pve2/storage',
    'pvesh get /nodes/pve3/storage',
  ])
})

test('status starts only one per node if pvestatd publishes the guests, and the storage API can be loaded', async () => {
  const { document } = await queryStatus()
  const statuses = guests.map(
    ({ vmid, name }) => `pve-vm-9.0/${vmid}:0:${name}:${vmid < 112 ? 'running' : 'stopped'}:0\n`,
  )
  const rrd = join(bench.hosts.folder('pve1'), 'etc/pve/.rrd')
  writeFileSync(rrd, statuses.join(''))
  const modules = nodes.map((node) => join(bench.hosts.folder(node), 'usr/share/perl5/PVE/API2/Storage'))
  for (const [index, folder] of modules.entries()) {
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'Status.pm'), formatStorageApiDouble(nodes[index]!))
  }

  assert.equal(await listStarts(queryStatus), [
    'backups of safe on pve1',
    ...nodes.map((node) => `storage API of ${node}`),
  ])
  assert.equal((await queryStatus()).document, document)
  for (const path of [rrd, ...modules]) rmSync(path, { recursive: true })
})

test('status says the same if only the programs can tell', async () => {
  const { document } = await queryStatus()
  assert.equal(Object.keys(document.stoppedGuests ?? {}), ['chat', 'mail', 'shop'])
  assert.ok(document.guests?.every(({ lastBackup }) => lastBackup !== null))

  const lxcLs = readFileSync(shared('bin/lxc-ls'))
  writeFileSync(shared('bin/lxc-ls'), '#!/bin/sh\nexit 1\n')
  for (const node of nodes) bench.sh(node, 'rm -r var/lib/vz/dump mnt/safe/dump')
  assert.equal((await queryStatus()).document, document)
  writeFileSync(shared('bin/lxc-ls'), lxcLs)
})

test('a network change starts eight for each time that it disarms HA, and lists the storages before and after', async () => {
  await bench.commit({ 'networks.yaml': formatNetworks(1400) })
  const starts = await listStarts(() => bench.deploy())
  const counts = { 'crm-command arm-ha': 3, 'crm-command disarm-ha freeze': 3, status: 18 }
  assert.equal(starts, [
    ...Object.entries(counts).flatMap(([words, count]) => Array(count).fill(`ha-manager ${words}`)),
    ...nodes.flatMap((node) => Array(2).fill(`pvesh get /nodes/${node}/storage`)),
  ])
})

test.after(() => bench.close())
test.run()
