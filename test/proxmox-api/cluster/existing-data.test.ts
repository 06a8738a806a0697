/**
 * Data that a cluster has but the lab does not describe: backups, disks, rules and edits in the web interface. Runs on
 * simulated hosts.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const storage = {
  safe: { dir: '/mnt/safe', shared: true, content: ['backup'] },
  plain: { dir: '/srv/p', content: ['images'] },
}
const labOf = (keys: object = {}, guest = '') =>
  renderGuestLab({
    'services/hosts.yaml': null,
    'guests/wiki.yaml': `type: lxc\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\n${guest}`,
    'services/proxmox.yaml': JSON.stringify({
      version: 9,
      watch: false,
      storage,
      ha: { resources: { wiki: {} } },
      ...keys,
    }),
  })
const backedUp = (keep?: object, keys: object = {}, to = 'safe') =>
  labOf({ backups: { storage: to, keep }, ...keys }, 'backup: daily\n')

const test = suite<{ bench: TestBench }>('existing data in a cluster')
test.before(async (context) => {
  context.bench = await startTestBench(labOf(), 40, renderers, { proxmox: 'clustered' })
  await expectSuccess(context.bench.deploy(labOf()))
})
test.after(({ bench }) => bench.close())

const pathOf = ({ lab }: TestBench, name: string, node = 'pve1') => join(lab.folder(node), name)
const read = (bench: TestBench, name: string) => {
  const path = pathOf(bench, `etc/pve/${name}`)
  return existsSync(path) ? readFileSync(path, 'utf8') : ''
}
function write(path: string, text: string) {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}
const put = (bench: TestBench, name: string, text: string) => write(pathOf(bench, `etc/pve/${name}`), text)

/** Creates backups with these ages in days. A negative age marks a protected backup. */
function haveBackups(bench: TestBench, ages: readonly number[], id = 'safe') {
  const now = Math.floor(bench.lab.clock.now() / 1000)
  const rows = ages.map((age) => ({
    vmid: 110,
    volid: `${id}:backup/age-${age}`,
    ctime: now - Math.abs(age) * 86_400,
    protected: Number(age < 0),
  }))
  write(pathOf(bench, `run/sim/api/nodes/pve1/storage/${id}/content.json`), JSON.stringify(rows))
}

async function refusalOf(bench: TestBench, ...request: Parameters<TestBench['deploy']>): Promise<string> {
  const files = () => ['storage.cfg', 'jobs.cfg', 'user.cfg', 'ha/rules.cfg'].map((name) => read(bench, name))
  const before = files()
  const { exit, failure } = await bench.deploy(...request)
  assert.equal([exit, files()], [4, before], JSON.stringify(failure))
  return `${failure?.what} | ${failure?.next}`
}
const planned = (bench: TestBench, lab: Parameters<TestBench['deploy']>[0]) =>
  expectSuccess(bench.deploy(lab, { apply: false }))

test('a run is refused if its job would prune existing backups that no job created, unless they are protected', async ({
  bench,
}) => {
  haveBackups(bench, [3])
  assert.match(
    await refusalOf(bench, backedUp()),
    /later runs would remove safe:backup\/age-3 .*--accept-loss backups@110$/,
  )
  haveBackups(bench, [-3])
  await planned(bench, backedUp())
})

test("a retention shorter than another job's is refused, and the suggested retention is accepted", async ({
  bench,
}) => {
  const monthly =
    'vzdump: monthly\n\tschedule sat 01:00\n\tall 1\n\tprune-backups keep-monthly=12,keep-yearly=3\n\tstorage safe\n'
  put(bench, 'jobs.cfg', monthly)
  // On every date, that job keeps these: one for each of eleven months, and one of an earlier year.
  haveBackups(bench, [...Array.from({ length: 11 }, (_, month) => 31 * (month + 1)), 800])
  const said = await refusalOf(bench, backedUp())
  assert.match(
    said,
    /the job monthly has keep-monthly=12,keep-yearly=3; its next run would remove safe:backup\/age-800, safe:backup\/age-341;/,
  )
  assert.match(said, 'keep: { days: 7, weeks: 4, months: 12, years: 3 }')
  await expectSuccess(bench.deploy(backedUp({ days: 7, weeks: 4, months: 12, years: 3 })))
  assert.ok(read(bench, 'jobs.cfg').endsWith(monthly))
})

test('a shorter retention is refused until the loss is accepted', async ({ bench }) => {
  assert.match(
    await refusalOf(bench, backedUp({ days: 1 })),
    /the lab previously had .*keep-yearly=3; its next run would remove/,
  )
  const { warnings } = await bench.deploy(backedUp({ days: 1 }), { acceptLoss: ['backups@110'] })
  assert.match(warnings?.join() ?? '', 'accepted with --accept-loss')
  assert.match(read(bench, 'jobs.cfg'), 'prune-backups keep-daily=1\n')
  put(bench, 'jobs.cfg', read(bench, 'jobs.cfg').replace(/vzdump: monthly[^]*/, ''))
})

test('a step is rolled back if its job would prune backups on a storage that the same commit adds', async ({
  bench,
}) => {
  haveBackups(bench, [400], 'old')
  const before = read(bench, 'jobs.cfg')
  const old = { dir: '/mnt/old', shared: true, content: ['backup'] }
  const { exit, failure } = await bench.deploy(backedUp(undefined, { storage: { ...storage, old } }, 'old'))
  assert.equal([exit, read(bench, 'jobs.cfg')], [3, before])
  assert.match(failure?.what ?? '', /old:backup\/age-400.*--accept-loss backups@110/)
  await expectSuccess(bench.deploy(labOf()))
})

test("a storage with a guest's disk cannot be removed, repointed or made unavailable to the guest", async ({
  bench,
}) => {
  put(bench, 'nodes/pve1/qemu-server/200.conf', 'name: desk\n\n[before]\nscsi0: plain:200/vm-200-disk-0.raw,size=1G\n')
  const changed = (plain?: object) => labOf({ storage: { ...storage, plain: plain && { ...storage.plain, ...plain } } })
  const user = 'but it is used by guest 200 on pve1 (plain:200/vm-200-disk-0.raw)'
  assert.match(await refusalOf(bench, changed()), `"plain" would be removed, ${user}`)
  for (const [keys, effect] of [
    [{ dir: '/srv/q' }, 'point to dir /srv/q'],
    [{ nodes: ['pve2'] }, 'no longer be available on pve1'],
    [{ content: ['iso'] }, 'lose the content type "images"'],
  ] as const)
    assert.match(await refusalOf(bench, changed(keys), { apply: false }), `would ${effect}, ${user}`)
  await planned(bench, changed({ nodes: ['pve1'] }))
  await expectSuccess(bench.deploy(changed(), { apply: false, acceptLoss: ['storage@plain'] }))
  rmSync(pathOf(bench, 'etc/pve/nodes/pve1/qemu-server/200.conf'))
})

test('a guest that is already in an unmanaged HA rule or pool is refused, and no option overrides that', async ({
  bench,
}) => {
  put(bench, 'ha/rules.cfg', 'node-affinity: mine\n\tnodes pve1\n\tresources ct:110\n')
  put(bench, 'user.cfg', 'pool:theirs::110::\n')
  const ha = { resources: { wiki: {} }, placement: { near: { guests: ['wiki'], nodes: { pve2: 1 } } } }
  const said = await refusalOf(bench, labOf({ ha, pools: { ours: { guests: ['wiki'] } } }), {
    adopt: true,
    acceptLoss: 'all',
  })
  assert.match(said, /ct:110 is already in the HA rule "mine".*guest 110 is already in the pool "theirs"/)
  assert.not.match(said, '--accept-loss')
})

test('stopping an HA guest is drift only if the lab sets its state', async ({ bench }) => {
  put(bench, 'ha/resources.cfg', 'ct: 110\n\tstate stopped\n')
  await expectSuccess(bench.deploy(labOf({ ha: { resources: { wiki: { restarts: 2 } } } })))
  assert.is(read(bench, 'ha/resources.cfg'), 'ct: 110\n\tstate stopped\n\tmax_restart 2\n\n')
  const started = labOf({ ha: { resources: { wiki: { state: 'started' } } } })
  await expectSuccess(bench.deploy(started))
  put(bench, 'ha/resources.cfg', 'ct: 110\n\tstate stopped\n')
  const { failure } = await bench.deploy(started, { apply: false })
  assertFailure(failure, 'files-drifted', ['/etc/pve/ha/resources.cfg'])
  assert.not.match(failure?.now ?? '', '--only', 'all nodes share the file')
  put(bench, 'ha/resources.cfg', 'ct: 110\n\tstate started\n')
})

test('the diff for an unmanaged storage shows only the lines that --adopt changes', async ({ bench }) => {
  put(bench, 'storage.cfg', `${read(bench, 'storage.cfg')}zfspool: tank\n\tpool tank\n\tsparse\n\tcontent images\n`)
  const lab = labOf({ storage: { ...storage, tank: { zfspool: 'tank', content: ['images', 'rootdir'] } } })
  const { edits } = await bench.deploy(lab, { apply: false })
  assert.equal(edits?.[0]?.hunks?.match(/^[-+].*/gm), ['-\tcontent images,rootdir', '+\tcontent images'])
  await expectSuccess(bench.deploy(lab, { adopt: true }))
  assert.match(read(bench, 'storage.cfg'), 'zfspool: tank\n\tpool tank\n\tsparse\n\tcontent images,rootdir\n')
})

test.run()
