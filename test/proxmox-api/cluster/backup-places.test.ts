/** A job prunes a place only after a deployment has listed it. Runs on simulated hosts; each test continues the last. */
import { execFileSync } from 'node:child_process'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { buildDriftJsonOutput } from '../../../scripts/commands/drift.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { formatDriftReport, formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { renderBackupLab, startBackupBench, type BackupBench } from '../../deployment/labs/backup-lab.ts'

const test = suite<{ bench: BackupBench }>('the places of backups')
test.before(async (context) => void (context.bench = await startBackupBench()))
test.after(({ bench }) => bench.close())

const monthly = Array.from({ length: 24 }, (_, month) => 31 * (month + 1))
const usual = 'keep-daily=7,keep-weekly=4'
const fingerprint = `${'ab:'.repeat(31)}ab`
const trusted = { servers: { safe: { fingerprint } } }
const archive = { servers: { safe: { fingerprint, datastore: 'archive' } } }
const readRetention = ({ read }: BackupBench) => /prune-backups (.*)/.exec(read('etc/pve/jobs.cfg'))?.[1]

/** Collects the retention that a job would start with right after a step has written its files. */
function watchRetention(bench: BackupBench) {
  const seen = new Set<string>()
  const report = (event: DeployEvent) => {
    const retention = event.kind === 'phase' && event.phase === 'activated' ? readRetention(bench) : undefined
    if (retention !== undefined) seen.add(retention)
  }
  return { seen, report }
}

/** A storage that lists the backups once the text is in its section or password, and is offline until then. */
function listOnlyWith({ path, write, setOffline, haveBackups }: BackupBench, text: string, ages: readonly number[]) {
  haveBackups(null)
  setOffline(text)
  execFileSync('rm', ['-rf', path('run/backups')])
  for (const age of ages) {
    const file = `run/backups/safe.vzdump-lxc-110-${age}.tar`
    write(file, 'memory: 64\n')
    execFileSync('touch', ['-d', `${age} days ago`, path(file)])
  }
}

test('a first deployment keeps all backups in a place that it cannot list, and the run, status and drift say so', async ({
  bench,
}) => {
  listOnlyWith(bench, fingerprint, monthly)
  const paused = /quorate-daily prunes nothing \(keep-all=1\) until a deployment has listed the backups on "safe"/
  const { seen, report } = watchRetention(bench)
  const { exit, warnings } = await bench.deployLab({}, { report })
  assert.is(exit, 4)
  assert.match(warnings?.join() ?? '', paused)
  assert.equal([[...seen], readRetention(bench)], [['keep-all=1'], 'keep-all=1'])
  assert.match((await bench.deployLab({}, { apply: false })).warnings?.join() ?? '', paused)
  const state = await queryLabDriftStatus(renderBackupLab({}).rendering, [], bench.connect)
  assert.match(formatLabStatus(state, 0), paused)
  assert.match(formatDriftReport(state), paused)
  assert.equal(
    state.faults?.map(({ rule, subject }) => `${rule} ${subject}`),
    ['storage-offline safe'],
  )
  assertContract('drift', buildDriftJsonOutput(state))
})

test('the commit that makes the place listable is rolled back if its backups would be pruned', async ({ bench }) => {
  const { exit, failure } = await bench.deployLab(trusted)
  assert.equal([exit, readRetention(bench)], [3, 'keep-all=1'])
  assert.match(failure?.what ?? '', /110-744.* and 11 more;.*--accept-loss backups@110/)
  assert.match(failure?.next ?? '', /never prunes, or .*weeks: 4, months: 24 }.*--accept-loss backups@110$/)
})

test('once the place is online, a deployment without a change checks it, and restores the retention', async ({
  bench,
}) => {
  bench.setOffline(null)
  assertFailure((await bench.deployLab({})).failure, 'cluster-config-unsafe', ['110-744'])
  // Only the job's own backups since the pause remain.
  bench.haveBackups([0, -0.01])
  assert.is((await bench.deployLab({})).warnings, undefined)
  assert.equal([readRetention(bench), bench.read('etc/pve/jobs.cfg').includes('comment')], [usual, false])
})

test('a job keeps pruning an unchanged place that is offline, but a correction that reveals older backups is rolled back', async ({
  bench,
}) => {
  listOnlyWith(bench, fingerprint, monthly)
  await expectSuccess(bench.deployLab({ password: 'second' }))
  assert.equal([readRetention(bench), bench.read('etc/pve/priv/storage/safe.pw')], [usual, 'second\n'])
  assert.is((await bench.deployLab(trusted)).exit, 3)
  listOnlyWith(bench, fingerprint, [1, 2, 3])
  await expectSuccess(bench.deployLab(trusted))
})

test('another datastore is checked like a new storage, and a revert needs no option', async ({ bench }) => {
  bench.haveBackups([3])
  const { seen, report } = watchRetention(bench)
  const { exit, failure } = await bench.deployLab(archive, { report })
  assert.equal([[...seen], readRetention(bench)], [['keep-all=1'], usual])
  assert.equal([exit, bench.read('etc/pve/storage.cfg').includes('archive')], [3, false])
  assert.match(failure?.what ?? '', /age-3.*--accept-loss backups@110/)
  listOnlyWith(bench, 'datastore vms', [1, 2, 3])
  assert.equal([(await bench.deployLab(archive)).exit, readRetention(bench)], [3, usual])
  assert.is((await bench.deployLab(archive, { keep: true })).exit, 4)
  assert.is(readRetention(bench), 'keep-all=1')
  await expectSuccess(bench.deployLab(trusted))
  assert.is(readRetention(bench), usual)
})

test('if a later step fails, a job that was paused for its new place prunes as before', async ({ bench }) => {
  const item = {
    title: 'Fails',
    hosts: ['pve1'],
    layer: 'access',
    files: ['/etc/motd'],
    onChange: [{ run: ['false'] }],
  }
  const files = { 'services/custom.yaml': JSON.stringify({ item }), 'files/pve1/etc/motd': 'Hello\n' }
  const before = bench.read('etc/pve/jobs.cfg')
  const { exit, steps } = await bench.deployLab({ ...archive, files })
  assert.equal([exit, steps[0]?.detail, bench.read('etc/pve/jobs.cfg')], [3, 'confirmed, then rolled back', before])
})

test('an existing job gets its own retention and comment back', async ({ bench }) => {
  const own =
    'vzdump: mine\n\tcomment Mine\n\tprune-backups keep-last=9\n\tschedule 02:30\n\tstorage safe\n\tvmid 110\n\n'
  bench.write('etc/pve/jobs.cfg', bench.read('etc/pve/jobs.cfg') + own)
  const backups = { jobs: { daily: 'mine' } }
  assert.is((await bench.deployLab({ ...archive, backups }, { keep: true })).exit, 4)
  assert.is(readRetention(bench), 'keep-all=1')
  listOnlyWith(bench, 'archive', [])
  await expectSuccess(bench.deployLab({ ...archive, backups }))
  assert.is(bench.read('etc/pve/jobs.cfg'), own)
})

test('backups that only the end of a run can list stay unpruned, and fail the run', async ({ bench }) => {
  listOnlyWith(bench, 'never', monthly)
  const { exit, failure } = await bench.deployLab(
    { servers: { safe: { datastore: 'late' } } },
    {
      report: (event) => {
        if (event.kind === 'phase' && event.phase === 'confirmed') bench.setOffline(null)
      },
    },
  )
  assert.equal([exit, readRetention(bench)], [4, 'keep-all=1'])
  assertFailure(failure, 'cluster-config-unsafe', ['pruning stays paused'])
  await expectSuccess(bench.deployLab({ servers: { safe: { datastore: 'late' } } }, { acceptLoss: ['backups@110'] }))
  assert.is(readRetention(bench), usual)
})

const late = { servers: { safe: { datastore: 'late' } } }

test('an account that reveals older backups is rolled back, even if they are few', async ({ bench }) => {
  bench.haveBackups([])
  const { exit, failure } = await bench.deployLab(
    { servers: { safe: { datastore: 'late', username: 'owner@pbs' } } },
    {
      report: (event) => {
        if (event.kind === 'phase') bench.haveBackups(monthly.slice(0, 6))
      },
    },
  )
  assert.equal([exit, readRetention(bench)], [3, usual])
  assert.match(failure?.what ?? '', 'age-186')
})

test('a guest that joins a job whose place is offline is named in a warning', async ({ bench }) => {
  bench.write('etc/pve/jobs.cfg', bench.read('etc/pve/jobs.cfg').replace('vmid 110', 'vmid 120'))
  listOnlyWith(bench, 'never', [])
  const { warnings } = await bench.deployLab(late, { override: ['pve1:/etc/pve/jobs.cfg'] })
  assert.match(warnings?.join() ?? '', 'protect any backups of guest 110')
  assert.is(readRetention(bench), usual)
})

test('a backup that the job creates during the run does not keep it paused', async ({ bench }) => {
  bench.setOffline(null)
  bench.haveBackups([])
  const report = (event: DeployEvent) => {
    if (event.kind === 'phase' && event.phase === 'confirmed') bench.haveBackups([0])
  }
  await expectSuccess(bench.deployLab({ servers: { safe: { datastore: 'empty' } } }, { report }))
  assert.is(readRetention(bench), usual)
})

test('a job from the web interface is checked when its storage moves, but is not edited', async ({ bench }) => {
  const own = 'vzdump: other\n\tprune-backups keep-last=1\n\tschedule 03:30\n\tstorage safe\n\tvmid 300\n\n'
  const jobs = bench.read('etc/pve/jobs.cfg') + own
  bench.write('etc/pve/jobs.cfg', jobs)
  bench.haveBackups([30, 60], 'safe', { vmid: 300 })
  const { exit, failure, warnings } = await bench.deployLab(late)
  assert.equal([exit, bench.read('etc/pve/jobs.cfg')], [3, jobs])
  assert.match(failure?.what ?? '', 'the job other would prune')
  assert.match(failure?.next ?? '', /web interface.*--accept-loss backups@300$/)
  assert.match(warnings?.join() ?? '', 'the job other is not in the lab')
})

test.run()
