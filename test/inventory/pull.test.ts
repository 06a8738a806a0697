/** `pull`, `drift` and `status` after changes by hand, on simulated hosts. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { runDriftCommand } from '../../scripts/commands/drift.ts'
import type { LabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import type { FailureError } from '../../scripts/lib/failure.ts'
import { driftSummaryMarkdown } from '../../scripts/lib/review/github/announce-drift.ts'
import type { PullDocument } from '../../scripts/lib/review/text/pull-text.ts'
import { runPullCommand, type PullCommandOptions } from '../../scripts/commands/pull.ts'
import { runStatusCommand } from '../../scripts/commands/status.ts'
import { assertContract } from '../contracts/contract.ts'
import {
  proxmoxFile,
  shopFile,
  wikiConfig,
  wikiFile,
  withBackedUpLab,
  type RecoveryBench,
} from '../procedures/restore/recovery-bench.ts'
import { maintenanceRecord } from '../procedures/maintenance/record.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import type { StatusCommandOptions } from '../../scripts/cli/query-status.ts'

async function pull(bench: RecoveryBench, options: Partial<PullCommandOptions> = {}) {
  const { exit, document } = await bench.run<PullCommandOptions, PullDocument>(runPullCommand, {
    positionals: [],
    ...options,
  })
  assertContract('pull', document)
  return { exit, ...document }
}

const readLab = (bench: RecoveryBench, path: string) =>
  readFileSync(join(bench.folders.repository, 'lab', path), 'utf8')
const readYaml = (bench: RecoveryBench, path: string) => parse(readLab(bench, path)) as Record<string, unknown>
const editUsers = (bench: RecoveryBench, edit: (text: string) => string) =>
  bench.write('pve1', 'etc/pve/user.cfg', edit(bench.read('pve1', 'etc/pve/user.cfg')))

async function assertPullIsComplete(bench: RecoveryBench) {
  const result = await pull(bench)
  assert.is(result.exit, 0, JSON.stringify([result.left, result.notes]))
  assert.equal((await pull(bench)).files, [])
  const readCluster = () =>
    bench.sh('pve1', 'cat etc/pve/nodes/*/*/*.conf etc/pve/user.cfg etc/pve/storage.cfg ../*/run/guests/*')
  const before = readCluster()
  await bench.commit({})
  assert.equal([(await bench.deploy()).failure, readCluster()], [null, before])
  return result
}

const wiki = `# The wiki
type: lxc
vmid: 110
node: pve1
backup: daily
tags: [app]
memory:   1GiB # enough
addresses: { public: 192.0.2.110 }
create:
  mounts: { /srv: { disk: 2GiB } }
`

test('drift describes manual edits of a guest, and pull changes only the affected keys', () =>
  withBackedUpLab(async (bench) => {
    const defaults = 'lxc: { create: { cores: 2, order: 1, swap: 1GiB } }\n'
    await bench.commit({ 'guests/wiki.yaml': wiki, 'guest-defaults.yaml': defaults })
    await bench.deploy()
    assert.equal((await pull(bench)).files, [])
    bench.sh(
      'pve1',
      `pct set 110 --memory 2048 --cores 4 --delete startup --tags 'app;new;shop' --mp1 /tank,mp=/media; pct resize 110 mp0 3G; sed -i '/^net0/s/$/,firewall=1/' ${wikiConfig}`,
    )
    const { exit, document } = await bench.run<StatusCommandOptions, LabDriftStatus>(runDriftCommand, { host: [] })
    assertContract('drift', document)
    assert.is(exit, 1)
    assert.match(
      driftSummaryMarkdown(document, null),
      /wiki: memory is 2GiB, the lab says 1GiB[^]*--override[^]*quorate pull/,
    )
    assert.equal([(await pull(bench, { apply: false })).files.length, readLab(bench, 'guests/wiki.yaml')], [1, wiki])
    assert.match((await assertPullIsComplete(bench)).notes.join(), 'the tag "shop" stays')
    const expected = wiki
      .replace('2GiB', '3GiB')
      .replace('1GiB', '2GiB')
      .replace('[app]', '[app, new]')
      .replace('192.0.2.110', '{ address: 192.0.2.110, options: { firewall: 1 } }')
    assert.is(
      readLab(bench, 'guests/wiki.yaml'),
      `${expected}  cores: 4\n  bindMounts: { /media: { source: /tank } }\n  order: null\n`,
    )
    assert.is(readLab(bench, 'guest-defaults.yaml'), defaults)
  }))

test('an undeployed edit of the same key is a conflict, and one of another key is deployed without an override', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve1', 'pct set 110 --memory 2048')
    await bench.commit({ 'guests/wiki.yaml': wikiFile({ memory: '4GiB' }) })
    const { exit, files, conflicts } = await pull(bench)
    assert.equal(
      [exit, files, conflicts],
      [1, [], [`wiki: memory is 2GiB, the lab says 4GiB (--override pve1:/${wikiConfig})`]],
    )
    assertFailure((await bench.deploy()).failure, 'files-drifted')
    await bench.commit({ 'guests/wiki.yaml': wikiFile({ tags: ['app', 'more'] }) })
    await pull(bench)
    await bench.commit({})
    assert.is((await bench.deploy()).failure, null)
    assert.match(bench.read('pve1', wikiConfig), /memory: 2048[^]*tags: app;more/)
  }))

test('accounts, permissions and storage are pulled, and an existing account is not reset', () =>
  withBackedUpLab(async (bench) => {
    const existing = 'user:ben@pve:0:1700000000:::::x:\ntoken:ben@pve!old:0:0::\n'
    editUsers(bench, (text) => existing + text)
    const users = {
      'a@example.com@pve': { existing: true, comment: 'old' },
      'ben@pve': { existing: true, tokens: { old: { existing: true } } },
    }
    const access = [{ path: '/vms', users: Object.keys(users), roles: ['PVEAuditor', 'PVEVMUser'] }]
    await bench.commit({
      'services/proxmox.yaml': proxmoxFile({ users, access, groups: { ops: { members: ['ben@pve'] } } }),
    })
    assert.is((await bench.deploy()).failure, null)
    for (const line of [...existing.split('\n'), 'user:a@example.com@pve:1:0:'])
      assert.match(bench.read('pve1', 'etc/pve/user.cfg'), line)
    editUsers(
      bench,
      (text) =>
        `${text.replace(':old:', ':new:').replace('ops:ben@pve', 'ops:a@example.com@pve').replace(',ben@pve:PVEVMUser', ':PVEVMUser').replace(':110:', ':110,120:')}acl:0:/:@ops:Administrator:\n`,
    )
    bench.sh('pve1', "sed -i 's/content backup$/content backup,iso/; s,/mnt/fast,/mnt/faster,' etc/pve/storage.cfg")
    const { permissions } = await assertPullIsComplete(bench)
    assert.equal(permissions, [
      'ben@pve!old has all permissions of ben@pve',
      'a@example.com@pve is in the group ops',
      'the group ops has the role Administrator on /',
    ])
    const service = readYaml(bench, 'services/proxmox.yaml')
    assert.equal(service['pools'], { apps: { guests: ['app', 'shop'] } })
    assert.match(JSON.stringify(service['storage']), /"backup","iso".*faster/)
    assert.equal((service['access'] as object[]).at(1), { path: '/vms', users: ['ben@pve'], roles: ['PVEAuditor'] })
  }))

test("new guests and a guest's new node are pulled, but not temporary state, secrets or deletions", () =>
  withBackedUpLab(async (bench) => {
    await bench.commit({ 'guest-defaults.yaml': 'lxc: { create: { cores: 2 } }\n' })
    const create = (vmid: number, more: string) =>
      bench.write(
        'pve1',
        `etc/pve/nodes/pve1/lxc/${vmid}.conf`,
        `hostname: wiki\nnet0: name=eth0,bridge=vmbr0,ip=dhcp\nostype: debian\nrootfs: fast:vm-${vmid}-disk-0,size=1G\nunprivileged: 1\n${more}\n`,
      )
    await bench.deploy()
    create(200, 'entrypoint: app --password=hunter2\ntags: app;lab')
    create(201, 'lock: create')
    create(202, 'tags: quorate-restore-test-1')
    bench.sh(
      'pve1',
      'mkdir -p etc/pve/nodes/pve1/qemu-server; mv etc/pve/nodes/pve2/qemu-server/120.conf etc/pve/nodes/pve1/qemu-server/',
    )
    bench.write('pve1', 'etc/pve/ha/resources.cfg', 'vm: 120\n')
    assert.equal(
      (await assertPullIsComplete(bench)).files.map(({ path }) => path),
      ['guests/wiki-200.yaml'],
    )
    const added = readYaml(bench, 'guests/wiki-200.yaml')
    assert.equal(
      [added['tags'], added['create']],
      [['lab'], { existing: true, storage: 'fast', features: [], disk: '1GiB', cores: null }],
    )
    await pull(bench, { positionals: ['shop'] })
    assert.equal(readYaml(bench, 'guests/shop.yaml'), parse(shopFile({ node: 'pve1' })))

    await bench.commit({ 'guests/wiki-200.yaml': null })
    assert.is((await bench.deploy()).failure, null)
    bench.sh('pve1', 'pct stop 110; pct destroy 110')
    const { files, left } = await pull(bench)
    assert.equal([files, left], [[], ['wiki no longer exists; run "quorate restore wiki", or delete its file']])
    const drift = await bench.run<StatusCommandOptions, LabDriftStatus>(runDriftCommand, { host: ['pve1'] })
    assert.equal([drift.exit, drift.document.missingGuests], [1, ['wiki']])
  }))

test('a guest that was moved for maintenance keeps its node in the lab, whether that node is on or off', () =>
  withBackedUpLab(async (bench) => {
    bench.sh(
      'pve1',
      'mv etc/pve/nodes/pve2/qemu-server/120.conf .; mkdir -p etc/pve/nodes/pve1/qemu-server; mv 120.conf etc/pve/nodes/pve1/qemu-server/',
    )
    assert.is((await pull(bench, { apply: false })).files.length, 1)
    const record = JSON.stringify({ ...maintenanceRecord, node: 'pve2', guests: [120] })
    for (const node of ['pve1', 'pve2']) bench.write(node, 'var/lib/quorate/maintenance', record)
    const expectNoEdit = async () => {
      const { exit, files, notes } = await pull(bench)
      assert.equal([exit, files], [0, []])
      assert.match(notes.join(), 'shop may be on pve1 only for now')
    }
    await expectNoEdit()
    await bench.hosts.node('pve2').kill()
    await expectNoEdit()
  }))

test('a pending value is pulled, and the diff shows the file of a new guest', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve2', 'qm set 120 --cores 3')
    bench.write(
      'pve1',
      'etc/pve/nodes/pve1/lxc/500.conf',
      'hostname: other\nnet0: name=eth0,bridge=vmbr0,ip=dhcp\nrootfs: fast:vm-500-disk-0,size=1G\n',
    )
    const { files, notes } = await assertPullIsComplete(bench)
    assert.match(files.map(({ diff }) => diff).join(), /\+vmid: 500[^]*\+.*cores"?: ?3/, JSON.stringify([files, notes]))
  }))

test('a storage edit is not pulled if it would change the default storage of a guest', () =>
  withBackedUpLab(async (bench) => {
    const { storage } = readYaml(bench, 'services/proxmox.yaml')
    const archive = { dir: '/mnt/archive', content: ['iso'] }
    await bench.commit({ 'services/proxmox.yaml': proxmoxFile({ storage: { ...(storage as object), archive } }) })
    assert.is((await bench.deploy()).failure, null)
    bench.sh('pve1', "sed -i 's/content iso$/content iso,rootdir/' etc/pve/storage.cfg")
    const { files, notes } = await pull(bench)
    assert.equal(files, [])
    assert.match(notes.join(), 'the default storage of wiki would change; first write  storage: fast')
  }))

test('a missing user.cfg is not mistaken for the deletion of all users', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve1', 'rm etc/pve/user.cfg')
    const error = await pull(bench).catch((thrown: unknown) => thrown)
    assertFailure((error as FailureError).failure, 'pull-unsafe', ['/etc/pve'])
  }))

test('status lists every guest', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve2', 'qm set 120 --cores 2')
    bench.write('pve1', 'etc/pve/nodes/pve1/lxc/500.conf', 'hostname: other\n')
    const { document } = await bench.run<StatusCommandOptions, LabDriftStatus>(runStatusCommand, { host: [] })
    assertContract('status', document)
    assert.equal(
      document.guests?.map(({ name, node, state, isInLab, lastBackup, pending }) =>
        [name, node, state, isInLab, lastBackup !== null, ...pending].join(' '),
      ),
      ['shop pve2 running true true cores', 'wiki pve1 running true true', 'other pve1 stopped false false'],
    )
  }))

test.run()
