/** Which existing backups a job of the lab would prune. existing-data.test.ts has the refusal on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { pausePruning, resumePruning } from '../../../renderers/shared/formats/paused-pruning.ts'
import { importBackupJobs } from '../../../renderers/proxmox/read/read-storage.ts'
import { pveSectionConfigFormat } from '../../../scripts/lib/bundle/entries/pve-formats.ts'
import { findBackupJob } from '../../../scripts/lib/proxmox/guests/back-up-guest.ts'
import { renderBackupLab } from '../../deployment/labs/backup-lab.ts'
import {
  findBackupRetentionChanges,
  findBackupsLostToRetention,
} from '../../../scripts/lib/proxmox/cluster/config/backup-loss.ts'
import { pveConfigFileNames, type PveConfigFiles } from '../../../scripts/lib/proxmox/cluster/config/config-files.ts'
import { mapGuestPools } from '../../../scripts/lib/proxmox/cluster/config/backup-coverage.ts'

const now = Date.UTC(2026, 5, 15)
const emptyFiles = Object.fromEntries(pveConfigFileNames.map((name) => [name, ''])) as PveConfigFiles

const job = (id: string, keep: string, more = '') =>
  `vzdump: ${id}\n\tstorage safe\n\tvmid 110\n\tprune-backups ${keep}\n${more}\n`

/** The lab manages the job "lab". `ages` are those of the guest's backups, in days. */
function describeLoss(
  jobsBefore: string,
  jobsAfter: string,
  ages: readonly number[],
  [oldStorage, storage]: readonly string[] = ['', ''],
): string {
  const change = {
    node: 'pve1',
    before: { ...emptyFiles, 'jobs.cfg': jobsBefore, 'storage.cfg': oldStorage ?? '' },
    after: { ...emptyFiles, 'jobs.cfg': jobsAfter, 'storage.cfg': storage ?? '' },
    managedEntries: { 'jobs.cfg': ['lab'] },
  }
  const backups = ages.map((age) => ({ vmid: '110', volume: `age-${age}`, time: now / 1000 - age * 86_400 }))
  return findBackupRetentionChanges(change, [], ['110'], { nodesByVmid: new Map([['110', 'pve1']]) })
    .flatMap((each) => findBackupsLostToRetention(each, backups, now)?.what ?? [])
    .join()
}

for (const [period, days] of [
  ['daily', 1],
  ['weekly', 7],
  ['monthly', 31],
  ['yearly', 366],
] as const)
  test(`keeping fewer ${period} backups is a loss, and keeping more is not`, () => {
    const keeping = (count: number) => job('lab', `keep-last=1,keep-${period}=${count}`)
    const ages = [days, 2 * days]
    assert.match(describeLoss(keeping(3), keeping(1), ages), `its next run would remove age-${2 * days}`)
    assert.is(describeLoss(keeping(3), keeping(4), ages), '')
  })

test('another job with "remove 0" keeps all its backups, whatever its retention says', () => {
  const lossBeside = (other: string) => describeLoss(other, other + job('lab', 'keep-daily=2'), [1, 2])
  assert.is(lossBeside(job('mine', 'keep-daily=1')), '')
  assert.match(
    lossBeside(job('mine', 'keep-daily=1', '\tremove 0\n')),
    'the job mine has keep-all=1; its next run would remove age-2',
  )
})

const daily = job('lab', 'keep-daily=2')
const formatStorage = (type: string, properties: string, id = 'safe') =>
  `${type}: ${id}\n\t${properties.split(', ').join('\n\t')}\n\n`
const pbs = 'server one, datastore vms'

for (const [type, before, after, isMoved] of [
  ['pbs', pbs, 'server two, datastore vms', true],
  ['pbs', pbs, `${pbs}, port 8008`, true],
  ['pbs', pbs, 'server one, datastore archive', true],
  ['pbs', pbs, `${pbs}, namespace lab`, true],
  ['pbs', pbs, 'server ONE, datastore vms, port 8007, username new@pbs', false],
  ['nfs', 'server one, export /a', 'server one, export /b', true],
  ['nfs', 'server one, export /a, path /mnt/a', 'server one, export /a/, path /mnt/b', false],
  ['cifs', 'server one, share a', 'server one, share b', true],
  ['cifs', 'server one, share a', 'server one, share a, subdir /lab', true],
  ['dir', 'path /a', 'path /b', true],
  ['dir', 'path /a', 'path /a, content-dirs backup=old', true],
] as const)
  test(`${type} with "${after}" is ${isMoved ? 'another' : 'the same'} place as with "${before}"`, () => {
    const loss = describeLoss(daily, daily, [30, 60, 90], [formatStorage(type, before), formatStorage(type, after)])
    assert.is(loss.includes('would remove age-90'), isMoved)
  })

test('a job keeps pruning its place under another ID', () => {
  const storages = [formatStorage('pbs', pbs, 'old'), formatStorage('pbs', pbs)]
  assert.is(describeLoss(daily.replace('safe', 'old'), daily, [30, 60, 90], storages), '')
})

test("another server passes as a new address only if it has recent backups that fit the job's retention", () => {
  const storages = [formatStorage('pbs', pbs), formatStorage('pbs', 'server two, datastore vms')]
  const isLoss = (ages: readonly number[]) => describeLoss(daily, daily, ages, storages) !== ''
  assert.equal(
    [
      [1, 2],
      [1, 2, 3],
      [30, 60],
      [1, 400],
    ].map(isLoss),
    [false, true, true, true],
  )
})

test("a job without a retention of its own prunes with the storage's", () => {
  const plain = 'vzdump: lab\n\tstorage safe\n\tvmid 110\n\n'
  const move = (more: string) =>
    describeLoss(plain, plain, [30, 60], [formatStorage('dir', 'path /a'), formatStorage('dir', `path /b${more}`)])
  assert.equal([move(''), move(', prune-backups keep-last=1').includes('with keep-last=1')], ['', true])
})

for (const idle of ['\tenabled 0\n', '\tnode pve2\n'])
  test(`a job with "${idle.trim()}" prunes nothing, but explains the backups that fit its retention`, () => {
    const isLoss = (keep: string, ages: readonly number[]) =>
      describeLoss(job('mine', keep, idle), job('mine', keep, idle) + daily, ages) !== ''
    const found = [isLoss('keep-daily=2', [1, 2]), isLoss('keep-daily=2', [1, 2, 3]), isLoss('keep-monthly=9', [40])]
    assert.equal(found, [false, true, true])
  })

test("the lab's job is checked while it is disabled, because it may be enabled by hand", () => {
  const disabled = (keep: string) => job('lab', keep, '\tenabled 0\n')
  const [long, short] = [disabled('keep-daily=9'), disabled('keep-daily=2')]
  const isLoss = (before: string) => describeLoss(before, short, [30, 60, 90]) !== ''
  assert.equal([short, long, `${pausePruning(short.slice(0, -1), now / 1000)}\n`].map(isLoss), [false, true, true])
})

test("a backup before a change skips disabled jobs and those of other nodes, and prefers the lab's", async () => {
  const jobs = [
    { id: 'old', all: 1, enabled: 0 },
    { id: 'far', all: 1, node: 'pve2' },
    { id: 'pool', all: 1, pool: 'apps' },
    { id: 'mine', all: 1, storage: 'nas' },
  ]
  const findStorage = async (all: readonly object[]) => {
    const guests = [{ vmid: 110, type: 'lxc', node: 'pve1', status: 'running' }]
    const query = (_: string, words: readonly string[]) =>
      Promise.resolve({ exit: 0, stderr: '', stdout: JSON.stringify(words[2] === '/cluster/backup' ? all : guests) })
    return (await findBackupJob({ query, run: query }, 'pve1', 110)).job.storage
  }
  assert.is(await findStorage(jobs), 'nas')
  assert.is(await findStorage([...jobs, { id: 'quorate-daily', vmid: '110', storage: 'safe' }]), 'safe')
})

const running = 'vzdump: lab\n\tprune-backups keep-daily=2\n\tschedule 02:30\n\tstorage safe\n\tvmid 110\n'

test('a paused job stays paused when the lab changes it, unless it is to keep all backups anyway', () => {
  const setRetention = (value: string) =>
    pveSectionConfigFormat.withFields(pausePruning(running, 5), new Map([['prune-backups', value]]))
  assert.is(setRetention('keep-daily=9'), pausePruning(running.replace('=2', '=9'), 5))
  assert.is(setRetention('keep-all=1'), running.replace('keep-daily=2', 'keep-all=1'))
})

test('a job without a retention gets none back, and one that was set by hand during the pause is kept', () => {
  const plain = running.replace(/\tprune.*\n/, '')
  assert.match(pausePruning(plain, 5), 'prune-backups keep-all=1')
  assert.is(resumePruning(pausePruning(plain, 5)), plain)
  assert.match(resumePruning(pausePruning(running, 5).replace('keep-all=1', 'keep-last=3')), 'keep-last=3')
})

test('import reads a paused job with its own retention', () => {
  const { backups, remarks } = importBackupJobs(pausePruning(running, 5), renderBackupLab({}).lab, () => null)
  assert.equal([backups?.keep, remarks], [{ days: 2 }, []])
})

test('a guest that two pools list is in the first one, as Proxmox VE reads it', () => {
  const pools = mapGuestPools({ 'user.cfg': 'pool:first::110,120::\npool:second::110,130::\n' } as PveConfigFiles)
  assert.equal(Object.fromEntries(pools), { 110: 'first', 120: 'first', 130: 'second' })
})

test.run()
