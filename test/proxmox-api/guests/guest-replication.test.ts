/**
 * A guest that must survive the failure of its node. Wherever it runs, its disks are replicated to every node that may
 * start it, and HA starts it on no other node.
 */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const wiki = 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\ncreate: { storage: tank }\n'
const labOf = (survives: string, guest = wiki) =>
  renderGuestLab({
    'nodes/pve3.yaml': 'id: 3\naddresses: { public: { port: eno1, address: 192.0.2.13, gateway: 192.0.2.1 } }\n',
    'services/proxmox.yaml': 'version: 9\nstorage: { tank: { zfspool: rpool/data, content: [images, rootdir] } }\n',
    'guests/wiki.yaml': `${guest}${survives}`,
  })
const [plain, every15m, every5m] = [labOf(''), labOf('survives: { node: 15m }\n'), labOf('survives: { node: 5m }\n')]

const test = suite<{ bench: TestBench }>('replication of a guest')

test.before(async (context) => {
  context.bench = await startTestBench(plain, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] })
  await deployUntilIdle(context.bench, plain)
})
test.after(({ bench }) => bench.close())

const shared = ({ lab }: TestBench, path: string) => join(lab.folder('pve1'), 'etc/pve', path)
const text = (bench: TestBench, path: string) =>
  existsSync(shared(bench, path)) ? readFileSync(shared(bench, path), 'utf8') : ''
/** Formats each replication job that is not marked for removal as "ID target schedule". */
const jobs = (bench: TestBench) =>
  text(bench, 'replication.cfg')
    .split(/\n\n+/)
    .filter((job) => job !== '' && !job.includes('remove_job'))
    .map((job) => ['local:', 'target', 'schedule'].map((key) => new RegExp(`${key} (.*)`).exec(job)?.[1]).join(' '))

async function deployUntilIdle(
  bench: TestBench,
  target: LabRendering,
  override: readonly string[] = [],
): Promise<void> {
  await expectSuccess(bench.deploy(target, { override, acceptOutage: ['watchdog'] }))
  const again = await bench.deploy(target)
  assert.equal([again.exit, again.steps], [0, []], JSON.stringify(again.failure))
}

/**
 * Simulates a migration to a node that has a replica. Proxmox VE then reverses the direction of that job
 * (ReplicationConfig.pm, switch_replication_job_target_nolock).
 */
function move(bench: TestBench, from: string, to: string): void {
  const at = (node: string) => shared(bench, `nodes/${node}/lxc`)
  mkdirSync(at(to), { recursive: true })
  renameSync(join(at(from), '110.conf'), join(at(to), '110.conf'))
  const runs = (node: string) => join(bench.lab.folder(node), 'run/guests')
  mkdirSync(runs(to), { recursive: true })
  renameSync(join(runs(from), '110'), join(runs(to), '110'))
  const turned = text(bench, 'replication.cfg')
    .replaceAll(`target ${to}\n`, `target ${from}\n`)
    .replaceAll(/source .*/g, `source ${to}`)
  writeFileSync(shared(bench, 'replication.cfg'), turned)
}

test('HA is not enabled in a cluster that has no record of 14 stable days', async ({ bench }) => {
  const { exit, failure } = await bench.deploy(every15m)
  assert.equal([exit, jobs(bench), text(bench, 'ha/resources.cfg')], [4, [], ''])
  assert.match(failure?.next ?? '', '--accept-outage watchdog')
})

test('every other node gets a replication job, and HA may use only nodes with a replica', async ({ bench }) => {
  await deployUntilIdle(bench, every15m)
  assert.equal(jobs(bench), ['110-0 pve2 */6', '110-1 pve3 */6'])
  assert.match(text(bench, 'ha/resources.cfg'), /^ct: 110\n\n/m)
  assert.match(
    text(bench, 'ha/rules.cfg'),
    /^node-affinity: survives-wiki\n\tnodes pve1,pve2,pve3\n\tresources ct:110\n\tstrict 1$/m,
  )
})

test('a replication job that has not been reversed yet after a failover is not drift', async ({ bench }) => {
  const [at, config] = [(node: string) => shared(bench, `nodes/${node}/lxc`), text(bench, 'replication.cfg')]
  assert.match(config, 'source pve1')
  mkdirSync(at('pve2'), { recursive: true })
  renameSync(join(at('pve1'), '110.conf'), join(at('pve2'), '110.conf'))
  const { hosts } = await queryLabDriftStatus(every15m, ['pve1'], bench.connect)
  renameSync(join(at('pve2'), '110.conf'), join(at('pve1'), '110.conf'))
  assert.not.match(JSON.stringify(hosts['pve1']), '110.conf')
})

test('after a migration, the reversed replication jobs still cover the other nodes', async ({ bench }) => {
  move(bench, 'pve1', 'pve3')
  await deployUntilIdle(bench, every15m)
  assert.equal(jobs(bench), ['110-0 pve2 */6', '110-1 pve1 */6'])
})

test('a manually removed replication job is drift, and --override recreates it with the right target', async ({
  bench,
}) => {
  writeFileSync(shared(bench, 'replication.cfg'), text(bench, 'replication.cfg').replace(/local: 110-1[^]*?\n\n/, ''))
  const file = 'pve1:/etc/pve/nodes/pve1/lxc/110.conf'
  assert.match((await bench.deploy(every5m)).failure?.next ?? '', `--override ${file}`)
  await deployUntilIdle(bench, every5m, [file])
  assert.equal(jobs(bench), ['110-0 pve2 */2', '110-1 pve1 */2'])
})

test('a disabled replication job stays disabled, because its target may hold data that was never replicated', async ({
  bench,
}) => {
  writeFileSync(
    shared(bench, 'replication.cfg'),
    text(bench, 'replication.cfg').replace('target pve1\n', 'target pve1\n\tdisable 1\n'),
  )
  await deployUntilIdle(bench, every15m)
  assert.match(text(bench, 'replication.cfg'), /target pve1\n\tdisable 1\n/)
})

test('removing "survives" marks the replication jobs for removal, and removes the guest from HA', async ({ bench }) => {
  await deployUntilIdle(bench, plain)
  assert.equal(jobs(bench), [])
  // The replica on pve1 belongs to the job that was disabled by hand.
  assert.match(text(bench, 'replication.cfg'), /target pve2\n[^]*?\tremove_job full\n/)
  assert.match(text(bench, 'replication.cfg'), /target pve1\n\tdisable 1\n[^]*?\tremove_job local\n/)
  assert.not.match(text(bench, 'ha/resources.cfg'), /ct: 110/)
})

test('adding "survives" again keeps the replication jobs that were marked for removal', async ({ bench }) => {
  await deployUntilIdle(bench, every15m)
  assert.equal(jobs(bench), ['110-0 pve2 */6', '110-1 pve1 */6'])
})

test('after any migrations and edits, a guest has one replication job to each other node, with the right source', async ({
  bench,
}) => {
  const nodes = ['pve1', 'pve2', 'pve3']
  const turns = fc.tuple(fc.constantFrom(...nodes), fc.constantFrom(plain, every15m, every5m))
  let at = 'pve3'
  const written = [
    ['pve3', every15m],
    ['pve1', every5m],
  ] as const
  const sampled = isExhaustiveRun ? await fc.sample(turns, { seed: 7, numRuns: 25 }) : []
  for (const [to, target] of [...written, ...sampled]) {
    if (to !== at) move(bench, at, to)
    at = to
    await deployUntilIdle(bench, target)
    assert.equal(
      jobs(bench)
        .map((job) => job.split(' ')[1] ?? '')
        .toSorted(),
      target === plain ? [] : nodes.filter((node) => node !== to),
    )
    for (const job of text(bench, 'replication.cfg').trim().split(/\n\n+/))
      assert.match(job, new RegExp(`target [^]*source ${to}`))
  }
})

test("status shows the problems that a node's health check has found, or that the check is outdated", async ({
  bench,
}) => {
  await deployUntilIdle(bench, every15m)
  writeFileSync(join(bench.lab.folder('pve2'), 'run/quorate-health'), 'wiki has no backup\n')
  const { hosts } = await queryLabDriftStatus(every15m, ['pve1', 'pve2'], bench.connect)
  assert.equal(hosts['pve2']?.troubles, ['wiki has no backup'])
  assert.match(hosts['pve1']?.troubles?.[0] ?? '', 'not been checked recently')
})

test('--backup-first refuses to grow a disk that has no backup job, but allows other changes', async ({ bench }) => {
  const grown = labOf('survives: { node: 15m }\n', wiki.replace('tank', 'tank, disk: 30GiB'))
  assert.match((await bench.deploy(grown, { backupFirst: true })).failure?.what ?? '', 'no backup job')
  assert.is((await bench.deploy(every5m, { backupFirst: true })).exit, 0)
})

test.run()
