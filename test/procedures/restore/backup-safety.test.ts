/** A deployment never loses a backup or a backup job silently. Runs on simulated hosts. */
import type { LabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import { assertContract } from '../../contracts/contract.ts'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertFailure } from '../../tools/assert-refused.ts'
import { proxmoxFile, shopFile, wikiFile, withBackedUpLab, withNewNodes } from './recovery-bench.ts'
import type { StatusCommandOptions } from '../../../scripts/cli/query-status.ts'

const handMadeJob = (selection: string) =>
  `vzdump: nightly\n\t${selection}\n\tprune-backups keep-daily=7,keep-weekly=4\n\tstorage safe\n\n`

test('a guest that is recreated empty stays out of the backup job until the loss of its old backups is accepted', () =>
  withBackedUpLab(async (bench) => {
    await bench.loseWiki()
    bench.sh('wiki', 'rm -r var/lib/quorate etc/hosts')
    const created = await bench.deploy({ createEmpty: ['wiki'] })
    assert.equal([created.failure, bench.listJobVmids()], [null, '120'])
    assert.match(created.warnings?.join() ?? '', 'has earlier backups of VMID 110')
    await bench.assertIdle()
    bench.write('pve1', 'run/sim/offline-safe', '')
    await bench.assertIdle()
    bench.sh('pve1', 'rm run/sim/offline-safe')
    assert.is((await bench.deploy({ acceptLoss: ['backups@110'] })).failure, null)
    await bench.assertIdle()
    assert.match(bench.listJobVmids() ?? '', '110')
  }))

test('an empty guest is not created while a backup job still covers its VMID', () =>
  withBackedUpLab(async (bench) => {
    await bench.loseWiki()
    assertFailure((await bench.deploy({ createEmpty: ['wiki'], only: ['wiki'] })).failure, 'cluster-config-unsafe')
    assert.equal(bench.readVolumes(), [])
  }))

test('from a fresh clone, no guest is created while its backup storage is unreadable or has backups of its VMID', () =>
  withNewNodes(async (bench) => {
    bench.sh(
      'pve1',
      `git -C ${bench.folders.repository} update-ref -d refs/quorate/deployed; touch run/sim/offline-safe`,
    )
    assertFailure((await bench.deploy()).failure, 'backup-storage-unreadable', ['wiki'])
    bench.sh('pve1', 'rm run/sim/offline-safe')
    assert.match(JSON.stringify((await bench.deploy()).failure), 'quorate rebuild')
    assert.equal([bench.readVolumes('pve1'), bench.readVolumes('pve2')], [[], []])
  }))

test("a guest that leaves the lab stays in its pool, and a run that would end a guest's only backup job is refused", () =>
  withBackedUpLab(async (bench) => {
    bench.write('pve1', 'etc/pve/jobs.cfg', handMadeJob('pool apps') + bench.read('pve1', 'etc/pve/jobs.cfg'))
    await bench.commit({
      'guests/wiki.yaml': wikiFile({ backup: false }),
      'services/proxmox.yaml': proxmoxFile({ pools: { apps: {} } }),
    })
    assertFailure((await bench.deploy({ apply: false })).failure, 'cluster-config-unsafe', ['only backup job, nightly'])
    await bench.commit({
      'guests/wiki.yaml': null,
      'services/hosts.yaml': null,
      'guests/shop.yaml': shopFile({ after: [] }),
    })
    assert.is((await bench.deploy()).failure, null)
    assert.match(bench.read('pve1', 'etc/pve/user.cfg'), /^pool:apps:.*110/m)
    await bench.assertIdle()
  }))

test('removing a pool and a backup job can be reverted, although they stayed for a guest that was added by hand', () =>
  withBackedUpLab(async (bench) => {
    const withPool = {
      'services/proxmox.yaml': proxmoxFile({ pools: { apps: { comment: 'Ours', guests: ['app'] } } }),
      'guests/shop.yaml': shopFile({ backup: 'weekly' }),
    }
    await bench.commit(withPool)
    assert.is((await bench.deploy()).failure, null)
    const edit = (path: string, from: RegExp, to: string) =>
      bench.write('pve1', path, bench.read('pve1', path).replace(from, to))
    bench.write('pve1', 'etc/pve/nodes/pve1/lxc/500.conf', 'hostname: other\n')
    edit('etc/pve/user.cfg', /^pool:apps:Ours:110/m, '$&,500')
    edit('etc/pve/jobs.cfg', /^\tvmid 120/m, '$&,500')
    await bench.commit({ 'services/proxmox.yaml': proxmoxFile({ pools: undefined }), 'guests/shop.yaml': shopFile() })
    assert.is((await bench.deploy()).failure, null)
    assert.match(bench.read('pve1', 'etc/pve/user.cfg'), /^pool:apps::500:/m)
    assert.match(bench.read('pve1', 'etc/pve/jobs.cfg'), /^\tvmid 500$/m)
    await bench.commit(withPool)
    assert.is((await bench.deploy()).failure, null)
    assert.match(bench.read('pve1', 'etc/pve/user.cfg'), /^pool:apps:Ours:500:/m)
    assert.match(bench.read('pve1', 'etc/pve/jobs.cfg'), /^\tvmid 120,500$/m)
    await bench.assertIdle()
  }))

test('a backup job for all guests is refused if it would prune backups, unless an existing job has the same retention', () =>
  withBackedUpLab(async (bench) => {
    bench.write('pve1', 'etc/pve/nodes/pve1/lxc/500.conf', 'hostname: other\n')
    bench.sh('pve1', 'vzdump 500 --storage safe')
    await bench.commit({
      'services/proxmox.yaml': proxmoxFile({ backups: { storage: 'safe', all: true, exclude: [900] } }),
      'guests/shop.yaml': shopFile({ backup: 'weekly' }),
    })
    assertFailure((await bench.deploy({ apply: false })).failure, 'cluster-config-unsafe', ['guest 500'])
    bench.write('pve1', 'etc/pve/jobs.cfg', handMadeJob('vmid 500') + bench.read('pve1', 'etc/pve/jobs.cfg'))
    const { failure, warnings } = await bench.deploy()
    assert.equal(
      [failure, warnings],
      [null, ['the job nightly already backs guest 500 up, and will run besides quorate-daily']],
    )
    const daily = /quorate-daily\n(?:\t.*\n)*/.exec(bench.read('pve1', 'etc/pve/jobs.cfg'))?.[0]
    assert.equal(daily?.match(/\t(?:all|exclude|vmid) .*/g), ['\tall 1', '\texclude 120,900'])
  }))

test('status agrees with itself about a stored finding, a guest outside the lab and an offline storage', () =>
  withBackedUpLab(async (bench) => {
    const query = async () => {
      const { document } = await bench.run<StatusCommandOptions, LabDriftStatus>(runStatusCommand, { host: [] })
      assertContract('status', document)
      return formatLabStatus(document, Date.now())
    }
    const failingDisk = '/dev/sdb says that it is failing'
    bench.write('pve1', 'etc/quorate/promises.json', '{}')
    bench.write('pve1', 'run/quorate-health', `wiki has no backup: vzdump 110 --storage safe\n${failingDisk}\n`)
    bench.sh('pve1', 'touch -d "4 minutes ago" run/quorate-health')
    bench.write('pve1', 'etc/pve/nodes/pve1/lxc/500.conf', 'hostname: scratch\n')
    const online = await query()
    assert.equal(online.match(/(?<=! ).*?(?=;|$)/gm), [
      `${failingDisk} (checked 4 min ago)`,
      'not in the lab, and no recent backup: 500 scratch',
    ])
    assert.match(online, /^pve2 .* no health check$/m)
    assert.not.match(online, 'every guest')
    for (const path of ['run/sim/offline-safe', 'run/sim/offline-fast']) bench.write('pve1', path, '')
    bench.sh('pve1', 'touch -d "1 hour ago" run/quorate-health')
    const offline = await query()
    assert.match(offline, /! the storage "fast" is offline.*\n.*not been checked recently.*quorate-health\.timer/)
    assert.match(offline, /wiki .* backups unknown\n[^]*rebuild: unknown.*\n.*: shop, wiki, 500 scratch;/)
    assert.not.match(offline, /no (?:recent )?backup|could be lost/)
  }))

test('status says what a rebuild would lose, and a backup folder on the root file system gets a warning', () =>
  withBackedUpLab(async (bench) => {
    const query = async () => {
      const { document } = await bench.run<StatusCommandOptions, LabDriftStatus>(runStatusCommand, { host: [] })
      assertContract('status', document)
      return document.rebuild
    }
    const fine = { withoutRecentBackup: [], backedUpOnlyInLab: [], keysOnlyOnNodes: [], unreadable: [] }
    assert.equal(await query(), fine)
    bench.sh('pve2', 'touch -d "2 days ago" run/backups/*')
    bench.write(
      'pve1',
      'etc/pve/storage.cfg',
      `pbs: far\n\tcontent backup\n\tencryption-key 1\n\n${bench.read('pve1', 'etc/pve/storage.cfg')}`,
    )
    await bench.commit({ 'services/proxmox.yaml': proxmoxFile().replace('"mountpoint":true,', '') })
    assert.match((await bench.deploy()).warnings?.join() ?? '', '"safe" is on the root file system of pve1, pve2')
    assert.equal(await query(), {
      ...fine,
      withoutRecentBackup: ['shop'],
      backedUpOnlyInLab: ['wiki'],
      keysOnlyOnNodes: ['far'],
    })
  }))

test.run()
