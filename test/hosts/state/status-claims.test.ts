/** The table of guests and the verdicts of `status` agree, whatever the nodes answer. */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { mapValues } from '../../../renderers/shared/collections.ts'
import type { LabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import { chooseBackup } from '../../../scripts/lib/deploy/restore/choose-backup.ts'
import { queryGuestsAndBackups } from '../../../scripts/lib/procedures/status/guest-overview.ts'
import type { PveQueryRunner } from '../../../scripts/lib/proxmox/pvesh.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { buildStatusJsonOutput } from '../../../scripts/commands/status.ts'
import { assertContract } from '../../contracts/contract.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { renderBackupLab } from '../../deployment/labs/backup-lab.ts'
import { listOpenWork } from '../../../scripts/lib/hosts/open-work/list.ts'
import { maintenanceRecord } from '../../procedures/maintenance/record.ts'
import { queryStorageProblems } from '../../../scripts/lib/proxmox/storages.ts'

const test = suite('the claims of status')
const { rendering } = renderBackupLab({})
const now = Date.parse('2027-03-01T12:00:00Z')
const pbs = 'pbs: safe\n\tserver backup.example.com\n\tdatastore vms\n\tcontent backup\n'
const wiki = { vmid: 110, type: 'lxc', node: 'pve1', status: 'running' }
const backup = (storage: string, hours: number, more: object = {}) => ({
  volid: `${storage}:backup/ct/110/age-${hours}`,
  vmid: 110,
  ctime: now / 1000 - hours * 3600,
  ...more,
})

interface Cluster {
  readonly guests?: readonly object[]
  /** What the node says about a container, whatever the cluster's list has. */
  readonly power?: string
  readonly storageCfg?: string
  /** The guests' configurations, by path below nodes/pve1/. */
  readonly configs?: Readonly<Record<string, string>>
  /** The enabled storages. Null fails to list, and "stale" is inactive and lists as empty. */
  readonly content?: Readonly<Record<string, readonly object[] | null | 'stale'>>
  readonly answering?: readonly string[]
  readonly unreachable?: readonly string[]
  readonly more?: Partial<LabDriftStatus>
  readonly jobsCfg?: string
  /** The nodes in /etc/pve/.members, each with 1 if it is online. */
  readonly members?: Readonly<Record<string, number>>
  readonly target?: typeof rendering
}

function createCommands({
  guests = [wiki],
  power = 'running',
  storageCfg = pbs,
  jobsCfg = '',
  members = {},
  configs = { 'qemu-server/900.conf': 'name: base\ntemplate: 1\n' },
  content = { safe: [] },
}: Cluster): PveQueryRunner {
  const nodelist = mapValues(members, (online) => ({ online }))
  const answer = ([program, , path = '', ...rest]: readonly string[]): unknown => {
    if (program === 'pct') return `status: ${power}\n`
    if (program === 'pvesm') return `hostname: ${path.endsWith('-other') ? 'other' : 'wiki'}\n`
    if (rest.includes('storage.cfg')) return `\n==> storage.cfg\n${storageCfg}`
    // The folder of "local" is either empty or not, and has no logs.
    if (rest.includes('/var/lib/vz/dump')) return content['local']?.length === 0 ? '' : null
    if (program !== 'pvesh')
      return Object.entries(configs)
        .map(([file, text]) => `\n==> nodes/pve1/${file}\n${text}`)
        .concat(`\n==> jobs.cfg\n${jobsCfg}`, `\n==> .members\n${JSON.stringify({ nodelist })}`)
        .join('')
    if (path === '/cluster/resources') return guests
    const listed = content[path.split('/')[4] ?? '']
    if (listed !== undefined) return listed === 'stale' ? [] : listed
    return Object.entries(content).map(([storage, volumes]) => ({
      storage,
      content: 'backup',
      shared: storage !== 'local',
      active: Array.isArray(volumes),
    }))
  }
  return {
    query(_node, argv) {
      const reply = answer(argv)
      const stdout = typeof reply === 'string' ? reply : JSON.stringify(reply)
      return Promise.resolve({ exit: reply === null ? 255 : 0, stdout, stderr: '' })
    },
  }
}

async function queryStatus(cluster: Cluster) {
  const { answering = ['pve1'], unreachable = [], more } = cluster
  const facts = answering.map((host) => ({ host, managed: [], pve: { cluster: 'a' } }) as unknown as HostFacts)
  const inspection = {
    facts: new Map(facts.map((fact) => [fact.host, fact])),
    unreachable: new Map(unreachable.map((host) => [host, 'timed out'])),
    stopped: new Map(),
  }
  const nodes = facts.filter(({ host }) => host !== 'wiki')
  const { guests, rebuild, live } = await queryGuestsAndBackups(
    createCommands(cluster),
    cluster.target ?? rendering,
    inspection,
    nodes,
    now,
  )
  const status = { format: 1, lab: 'a', hosts: {}, guests, ...(rebuild !== null && { rebuild }), ...more } as const
  assertContract('status', buildStatusJsonOutput(status, null, null))
  return { text: formatLabStatus(status, now), state: guests[0]?.backupState, rebuild, live: live[0] }
}

const unlisted: Readonly<Record<string, Cluster>> = {
  'content failed': { content: { safe: null } },
  '"safe" is offline': { content: { safe: 'stale' } },
  '"safe" is disabled': { storageCfg: `${pbs}\tdisable\n`, content: {} },
  '"safe" is only on pve2': { storageCfg: `${pbs}\tnodes pve2\n`, content: {}, unreachable: ['pve2'] },
  '"safe" is not defined': { storageCfg: '', content: {} },
  '"safe" does not seem to be mounted': { storageCfg: 'dir: safe\n\tpath /mnt/a\n\tshared 1\n\tcontent backup\n' },
  '"local" cannot be listed on pve2': { unreachable: ['pve2'] },
}
for (const [why, cluster] of Object.entries(unlisted))
  test(`backups are unknown, and not absent, if ${why}`, async () => {
    const { text, rebuild } = await queryStatus(cluster)
    assert.match(text, new RegExp(`· backups unknown\nrebuild: unknown.*\n.*unknown: wiki;.*\n.*not listed: .*${why}`))
    assert.equal([rebuild?.withoutRecentBackup, rebuild?.withUnknownBackups], [[], ['wiki']])
  })

test('a restore that finds no backup names the storage that it could not list', () => {
  const commands = createCommands({ storageCfg: `${pbs}\tdisable\n`, content: {} }) as HostCommandRunner
  const search = { commands, nodes: ['pve1'], target: rendering, listEarlierNames: () => [] }
  const { backup: _, ...guest } = rendering.guestOrder![0]!
  return assertRefused(chooseBackup(search, guest, []), 'backup-not-found', ['"safe" is disabled'])
})

test('the backups of another guest with the same VMID do not count', async () => {
  const other = backup('safe', 3, { volid: 'safe:backup/ct/110/of-other' })
  assert.is((await queryStatus({ content: { safe: [other] } })).state, 'none')
  assert.match((await queryStatus({ content: { safe: [other, backup('safe', 5)] } })).text, 'backed up 5 h ago')
})

test('a guest counts as backed up only together with what its backups leave out', async () => {
  const content = { safe: [backup('safe', 3), { ...backup('safe', 4), volid: 'safe:backup/vm/900/a', vmid: 900 }] }
  const guests = [wiki, { vmid: 900, type: 'qemu', node: 'pve1', status: 'stopped' }]
  const container = [
    'rootfs: tank:subvol-110-disk-0,size=8G',
    'mp0: tank:subvol-110-disk-1,mp=/kept,backup=1,size=1G',
    'lxc.mount.entry: /dev/net/tun dev/net/tun none bind,create=file',
  ]
  const vm = ['name: nas', 'scsi0: tank:vm-900-disk-0,size=8G', 'scsi1: /dev/disk/by-id/a', 'ide2: none,media=cdrom']
  const query = (ofContainer: readonly string[], ofVm: readonly string[]) => {
    const configs = {
      'lxc/110.conf': [...container, ...ofContainer].join('\n'),
      'qemu-server/900.conf': [...vm, ...ofVm].join('\n'),
    }
    return queryStatus({ content, guests, configs })
  }
  assert.match((await query([], [])).text, /backed up 3 h ago\n.*backed up 4 h ago ·.*\nrebuild: every .* the lab\n$/)

  const { text, rebuild } = await query(
    [
      'mp1: /pool/music,mp=/music',
      'mp2: tank:subvol-110-disk-2,mp=/cache,size=1G',
      'lxc.mount.entry: /pool/films srv/films none bind 0 0',
      '[pve:pending]',
      'mp2: tank:subvol-110-disk-2,mp=/cache,backup=1,size=1G',
    ],
    ['scsi2: tank:vm-900-disk-1,backup=0,size=1G', 'sata0: /dev/sdb,backup=no', 'unused0: tank:old', 'virtiofs0: docs'],
  )
  const mounts =
    'the bind mount at /music (/pool/music), the disk at /cache and the bind mount at /srv/films (/pool/films)'
  const disks =
    'the disk scsi2, the physical disk sata0 (/dev/sdb), the detached disk unused0 (tank:old) and the shared folder virtiofs0'
  for (const expected of [
    `backed up 3 h ago, without ${mounts} ·`,
    `backed up 4 h ago, without ${disks} ·`,
    `outside the lab, but some data has none\n  ! no backup of wiki has ${mounts};`,
    `  ! no backup of 900 nas has ${disks};`,
  ])
    assert.match(text, expected, text)
  assert.equal(rebuild?.withExcludedData, ['wiki'])
})

test('backups are unknown if no node answers', async () => {
  const { text } = await queryStatus({ answering: [], unreachable: ['pve1', 'pve2'] })
  assert.match(text, /does not report it · backups unknown\n$/)
})

test('a storage that is not listed matters only if it could change the answer', async () => {
  const storageCfg = `${pbs}\n${pbs.replace('safe', 'old')}\tdisable\n`
  const { text } = await queryStatus({ storageCfg, content: { safe: [backup('safe', 3)] }, unreachable: ['pve2'] })
  assert.match(text, /3 h ago\nrebuild: every guest has a recent backup outside the lab\n$/)
  const local = [backup('local', 3)]
  assert.is((await queryStatus({ content: { safe: [], local }, unreachable: ['pve2'] })).state, 'only-in-lab')
  assert.match((await queryStatus({ content: { safe: null, local } })).text, '3 h ago, other backups unknown')
})

test('the table says why the verdict does not count a backup', async () => {
  const describe = async (volume: object) => (await queryStatus({ content: { safe: [volume] } })).text
  const verdict = '\nrebuild: data could be lost with the nodes\n  ! no recent backup: wiki; wait for the next backup,'
  assert.match(await describe(backup('safe', 37)), `backed up 37 h ago${verdict}`)
  assert.match(
    await describe(backup('safe', 3, { verification: { state: 'failed' } })),
    `verification failed${verdict}`,
  )
  for (const ignored of [{ format: 'pbs-ct', size: 1 }, { volid: 'safe:backup/vm/110/a' }])
    assert.match(await describe(backup('safe', 3, ignored)), `no backup found${verdict}`)
})

test('the verdict covers templates and guests outside the lab', async () => {
  const guests = [wiki, { ...wiki, vmid: 900, type: 'qemu' }, { ...wiki, vmid: 300 }]
  const content = { safe: [backup('safe', 3)], local: [backup('local', 3, { vmid: 300 })] }
  const { text, rebuild } = await queryStatus({ guests, content })
  assert.match(text, /template on pve1 · no backup found.*\nrebuild: only the lab's own guests/)
  assert.match(text, /no recent backup: 900 base;.*\n.*only inside it: 300;/)
  assert.equal([rebuild?.withoutRecentBackup, rebuild?.backedUpOnlyInLab], [[], []])
})

test('a guest with "backup: false" is an exception to the verdict, and not a problem', async () => {
  const file = 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\ncreate: {}\nbackup: false\n'
  const { text } = await queryStatus({ target: renderBackupLab({ files: { 'guests/wiki.yaml': file } }).rendering })
  assert.match(text, /no backup found\nrebuild: every guest has .*, except for those with "backup: false" \(wiki\)\n$/)
})

test('no job is advised for a guest that has one until it is destroyed', async () => {
  const cluster = { guests: [wiki, { ...wiki, vmid: 900, type: 'qemu' }], content: { safe: [backup('safe', 3)] } }
  const jobsCfg = 'vzdump: quorate-leaving-900\n\tstorage safe\n\tvmid 900\n'
  const { text } = await queryStatus({ ...cluster, jobsCfg })
  assert.match(text, /lab\n {2}! the job quorate-leaving-900 backs up 900 base until .* no recent backup\n$/)

  const disabled = await queryStatus({ ...cluster, jobsCfg: `${jobsCfg}\tenabled 0\n` })
  assert.match(disabled.text, 'no recent backup: 900 base; back them up')
})

test("a stored finding about a late backup is confirmed only by a listing of the job's storage", async () => {
  const query = async (content: NonNullable<Cluster['content']>) => {
    const { live } = await queryStatus({ content })
    return [live?.overdueOn, live?.mayHaveOtherBackups]
  }
  assert.equal(await query({ safe: [backup('safe', 40)] }), ['safe', false])
  assert.equal(await query({ safe: [], local: [backup('local', 1)] }), ['safe', true])
  for (const safe of [null, [backup('safe', 1)]]) assert.equal(await query({ safe }), [null, false])
})

test("the cluster's outdated list does not contradict the hosts that answer or fail to", async () => {
  const onDeadNode = { guests: [{ ...wiki, node: 'pve2' }], unreachable: ['pve2', 'wiki'] }
  assert.match((await queryStatus(onDeadNode)).text, 'wiki  unknown, because pve2 does not report it')
  for (const status of ['stopped', 'unknown']) {
    const { text } = await queryStatus({ guests: [{ ...wiki, status }], answering: ['pve1', 'wiki'] })
    assert.match(text, 'wiki  running on pve1')
  }
  const failed = await queryStatus({ guests: [{ ...wiki, status: 'stopped', hastate: 'error' }], power: 'stopped' })
  assert.match(failed.text, 'stopped on pve1 · HA error')
})

test('the guest of a node outside the lab is running only while the cluster sees that node', async () => {
  const guests = [wiki, { vmid: 300, type: 'qemu', node: 'spare', status: 'running' }]
  assert.match((await queryStatus({ guests, members: { pve1: 1, spare: 1 } })).text, /300 +running on spare/)
  assert.match((await queryStatus({ guests, members: { pve1: 1, spare: 0 } })).text, /300 +unknown, because spare/)
})

test('a node in maintenance is not called safe to power off while the table has a guest running on it', async () => {
  const since = new Date(now).toISOString()
  const more = {
    maintenance: { node: 'pve1', state: 'active', since, alertsHeldUntil: since, hosts: ['pve1'] },
    openWork: listOpenWork(
      new Map([['pve1', { host: 'pve1', maintenance: maintenanceRecord } as HostFacts]]),
      rendering,
    ),
  } as const
  assert.match((await queryStatus({ more })).text, /! not safe to power off .*: 110\n/)
  assert.match((await queryStatus({ more, guests: [{ ...wiki, node: 'pve2' }] })).text, '\n  safe to power off')
})

test('a storage that is limited to other nodes is not reported as offline', async () => {
  const rows = [0, 1].map((enabled) => ({ storage: `disks${enabled}`, content: 'images', active: 0, enabled }))
  const query = () => Promise.resolve({ exit: 0, stdout: JSON.stringify(rows), stderr: '' })
  assert.equal(await queryStorageProblems({ query }, { host: 'pve1' }), [
    { host: 'pve1', problem: 'the storage "disks1" is offline; see "pvesm status"' },
  ])
})

test.run()
