import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderLabOrThrow } from '../../scripts/lib/bundle/load-lab.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { loadServiceRenderers } from '../../scripts/lib/definition/load-renderers.ts'
import { addRemovedNodes } from '../../scripts/lib/hosts/state/removals.ts'
import { queryLabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import { releaseHosts, type ReleaseRequest } from '../../scripts/lib/procedures/release.ts'
import { formatLabStatus } from '../../scripts/lib/review/text/lab-state-text.ts'
import { formatReleasedHosts } from '../../scripts/lib/review/text/release-text.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { buildHostReleaseJsonOutput } from '../../scripts/commands/release.ts'
import { assertContract } from '../contracts/contract.ts'
import { expectFailure, assertFailure } from '../tools/assert-refused.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { useAndClose } from '../tools/closing.ts'
import { startTestBench, type TestBench } from './bench.ts'
import { differingPaths, fullInventory, type FileInventory } from './host-inventory.ts'
import { renderSmallLab, webRenderer } from './labs/small-lab.ts'
import { maintenanceRecord } from '../procedures/maintenance/record.ts'
import { runBeforeLease } from './overtake.ts'

const test = suite<{ bench: TestBench }>('release')
const one = renderSmallLab({ body: 'one' })
const hosts = ['n1', 'n2', 'n3']

// The hosts already have their files, so the deployment only records them. It has no steps and does not wait.
test.before.each(async (context) => {
  const bench = await startTestBench(one, 20, [webRenderer], { configured: true })
  context.bench = bench
  const { exit, steps, failure } = await bench.deploy(one)
  assert.equal([exit, steps], [0, []], JSON.stringify(failure))
})
test.after.each(async ({ bench }) => {
  await bench?.close()
})

let runs = 0
const released = (
  bench: TestBench,
  names: readonly string[],
  more: Partial<ReleaseRequest> = {},
  rendering: LabRendering = one,
) =>
  releaseHosts({
    rendering,
    hosts: names,
    apply: true,
    connect: bench.connect,
    owner: 'test',
    run: 'by hand',
    token: `r${(runs += 1)}`,
    ...more,
  })

/** The start time of each unit, and whether it is running. */
function unitsOf(bench: TestBench, host: string): Readonly<Record<string, string>> {
  const folder = join(bench.lab.folder(host), 'run/sim/units')
  return Object.fromEntries(readdirSync(folder).map((unit) => [unit, readFileSync(join(folder, unit), 'utf8')]))
}

/** All files except quorate's own state. */
function others(bench: TestBench, host: string): FileInventory {
  const ours = /^(var\/lib\/quorate|etc\/systemd\/system\/(quorate-guard\.service|.*\/quorate-guard\.service))/
  return new Map([...fullInventory(bench.lab.folder(host))].filter(([path]) => !ours.test(path)))
}

const stateLeft = (bench: TestBench, host: string) =>
  [...fullInventory(bench.lab.folder(host)).keys()].filter((path) => /var\/lib\/quorate|quorate-guard/.test(path))

test('an interrupted release leaves the remaining hosts as they are', async ({ bench }) => {
  const { hosts: ends, exit, failure } = await released(bench, ['n1'], { interruption: AbortSignal.abort() })
  assert.equal([exit, failure?.code, ends['n1']?.outcome], [4, 'run-interrupted', 'held'])
})

test('a released host keeps every file and unit, and the next deployment adopts it without any step', async ({
  bench,
}) => {
  const before = hosts.map((host) => ({ files: others(bench, host), units: unitsOf(bench, host) }))
  const { hosts: ends, exit } = await released(bench, ['n1'])
  assert.is(exit, 0)
  assert.equal(ends, { n1: { outcome: 'released', files: ['/etc/web/web.conf'], kept: [] } })
  assert.equal(stateLeft(bench, 'n1'), [])
  for (const [index, host] of hosts.entries()) {
    assert.equal(differingPaths(before[index]?.files ?? new Map(), others(bench, host)), [], host)
    assert.equal(unitsOf(bench, host), before[index]?.units, host)
  }
  assert.match(
    formatLabStatus(await queryLabDriftStatus(one, [], bench.connect), Date.now()),
    'n1  nothing deployed yet · no drift',
  )
  const again = await expectSuccess(bench.deploy(one))
  assert.equal(again.steps, [])
  assert.equal(unitsOf(bench, 'n1'), before[0]?.units)
  assert.match(formatLabStatus(await queryLabDriftStatus(one, [], bench.connect), Date.now()), 'n1  aaaaaaa, ')
})

test('without --apply nothing is written', async ({ bench }) => {
  const before = fullInventory(bench.lab.folder('n1'))
  const { hosts: ends } = await released(bench, ['n1'], { apply: false })
  assert.is(ends['n1']?.outcome, 'held')
  assert.equal(differingPaths(before, fullInventory(bench.lab.folder('n1'))), [])
})

test('no host is released while another run holds the lease or a step is unfinished', async ({ bench }) => {
  const state = join(bench.lab.folder('n2'), 'var/lib/quorate')
  const [boot, up] = ['sys/kernel/random/boot_id', 'uptime'].map((name) =>
    readFileSync(join(bench.lab.folder('n2'), 'proc', name), 'utf8').trim(),
  )
  const encoded = Buffer.from('somebody').toString('base64')
  writeFileSync(join(state, 'lease'), `other ${Number.parseInt(up ?? '', 10) + 9000} ${boot} ${encoded} ${encoded}\n`)
  for (const apply of [false, true]) {
    const error = await expectFailure(released(bench, ['n1'], { apply }))
    assertFailure(error.failure, 'lease-held', ['somebody', 'on n2'])
    assert.is(error.exit, 5)
  }
  rmSync(join(state, 'lease'))
  mkdirSync(join(state, 'generations/g9'))
  const error = await expectFailure(released(bench, ['n1']))
  assertFailure(error.failure, 'step-pending', ['n2: generation g9 is open'])
  assert.equal([error.failure.where, error.failure.now], ['n2', 'nothing was changed on any host'])
  assert.is(error.exit, 5)
  assert.ok(stateLeft(bench, 'n1').length > 0)
})

test('a host is not released while another command needs its records', async ({ bench }) => {
  const path = (host: string, name: string) => join(bench.lab.folder(host), 'var/lib/quorate', name)
  for (const [name, text, command] of [
    ['upkeep/noout', 'osd.4\n', 'quorate upkeep --only n1 --apply'],
    ['stopped-guests', '[{"name":"app","vmid":130,"storages":[],"isHa":false}]', 'quorate deploy --apply'],
  ] as const) {
    mkdirSync(dirname(path('n1', name)), { recursive: true })
    writeFileSync(path('n1', name), text)
    const error = await expectFailure(released(bench, ['n1'], { apply: false }))
    assertFailure(error.failure, 'step-pending', ['n1'])
    assert.match(error.failure.next, command)
    rmSync(path('n1', name))
  }
  const record = JSON.stringify({ ...maintenanceRecord, node: 'n3' })
  const connect = runBeforeLease(bench.connect, () => {
    for (const host of hosts) writeFileSync(path(host, 'maintenance'), record)
  })
  assertFailure((await released(bench, ['n3'], { connect })).failure, 'node-in-maintenance', ['n3'])
  assert.is(readFileSync(path('n3', 'maintenance'), 'utf8'), record)
  assertFailure((await expectFailure(released(bench, ['n1']))).failure, 'node-in-maintenance', ['n3'])
})

test('the release report gives the result for each host, and the files that are kept there', () => {
  const kept = [
    { path: '/var/lib/quorate/adopted/g1-0', was: '/etc/motd' },
    { path: '/var/lib/quorate/keys/vpn.pve1.pem', was: null },
  ]
  const done = { outcome: 'released', files: ['/etc/motd'], kept } as const
  const outcome = { hosts: { pve1: done, dns1: { ...done, kept: [] } }, failure: null, exit: 0 } as const
  assertContract('release', buildHostReleaseJsonOutput('small', outcome))
  assert.is(
    formatReleasedHosts(outcome, ['pve1']),
    `pve1  released: 1 deployed file remains in place, and nothing is restarted
  kept: /var/lib/quorate/adopted/g1-0 (was /etc/motd)
  kept: /var/lib/quorate/keys/vpn.pve1.pem (a key generated on the host)
dns1  released: 1 deployed file remains in place, and nothing is restarted
the next deployment will manage pve1, dns1 again; to prevent that, remove them from the lab, and deploy that change with --without pve1
`,
  )
})

test('a deployment does not touch a released node that was removed from the lab', async ({ bench }) => {
  await released(bench, ['n1'])
  const { n1, ...rest } = one.hosts
  const target = addRemovedNodes({ ...one, hosts: rest }, n1 === undefined ? {} : { n1 })
  await expectSuccess(bench.deploy(target, { without: ['n1'] }))
  assert.equal(stateLeft(bench, 'n1'), [])
  assert.is(readFileSync(join(bench.lab.folder('n1'), 'etc/web/web.conf'), 'utf8'), 'one\n')
})

test('all nodes can be released at once, and a second release has nothing to do', async ({ bench }) => {
  const { exit } = await released(bench, hosts)
  assert.is(exit, 0)
  for (const host of hosts) assert.equal(stateLeft(bench, host), [])
  const { hosts: ends } = await released(bench, hosts)
  assert.equal(
    hosts.map((host) => ends[host]?.outcome),
    ['nothing', 'nothing', 'nothing'],
  )
  for (const host of hosts) assert.equal(stateLeft(bench, host), [])
})

test('releasing two of three nodes is refused, because the lease needs a majority', async ({ bench }) => {
  const data = ['without n1, n2', '1 of 3', 'n3']
  assertFailure((await expectFailure(released(bench, ['n1', 'n2']))).failure, 'lease-no-majority', data)
  assert.is((await released(bench, ['n1'])).exit, 0)
  const error = await expectFailure(released(bench, ['n2']))
  assertFailure(error.failure, 'lease-no-majority', data)
  assert.match(error.message, 'quorate release n1 n2 n3')
  assert.is(error.exit, 4)
  assert.is((await released(bench, ['n2', 'n3'])).exit, 0)
  for (const host of hosts) assert.equal(stateLeft(bench, host), [])
})

test('a whole lab can be released and adopted again without changing any file or unit', async () => {
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const quiet = { note: () => {}, colour: false, warnings: false }
  const lab = await renderLabOrThrow(
    join(quoratePackageRoot, 'docs/examples/demo'),
    quoratePackageRoot,
    renderers,
    quiet,
  )
  await useAndClose(startTestBench(lab, 20, renderers, { configured: true }), async (bench) => {
    const names = Object.keys(lab.hosts)
    const first = await bench.deploy(lab)
    assert.equal([first.exit, first.steps], [0, []], JSON.stringify(first.failure))
    const before = names.map((host) => ({ files: others(bench, host), units: unitsOf(bench, host) }))
    const { hosts: ends, failure } = await released(bench, names, {}, lab)
    assert.is(failure, null)
    for (const host of names) assert.is(ends[host]?.outcome, 'released', host)
    for (const host of names) assert.equal(stateLeft(bench, host), [], host)
    const again = await bench.deploy(lab)
    assert.equal([again.exit, again.steps], [0, []], JSON.stringify(again.failure))
    for (const [index, host] of names.entries()) {
      assert.equal(differingPaths(before[index]?.files ?? new Map(), others(bench, host)), [], host)
      assert.equal(unitsOf(bench, host), before[index]?.units, host)
    }
  })
})

test.run()
