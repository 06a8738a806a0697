/**
 * How time and memory grow with the size of a lab. The tests check only ratios, never absolute times. They quadruple
 * the number of hosts or files and compute the factor per doubling.
 */
import { createHash } from 'node:crypto'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { tinc } from '../../renderers/tinc/index.ts'
import type { TincSettings } from '../../renderers/tinc/settings.ts'
import { generateSyntheticLab, type SyntheticLabOptions } from '../../scripts/lib/bench/synthetic-labs.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { inspectFilesOnHost } from '../../scripts/lib/hosts/state/inspect.ts'
import { uploadAndStageHostFiles, type StagedFile } from '../../scripts/lib/hosts/client/stage.ts'
import { createLocalHost, minimalManifest } from '../deployment/local-host.ts'
import { sampleCases } from '../tools/cases.ts'
import { rawWrite } from '../deployment/raw-calls.ts'
import { parseValidLab } from '../definition/valid-lab.ts'
import { runCountingProgram } from './work-counter.ts'
import type { PreviewWorkCounts } from './counted-previews.ts'
import { previewChanges, smallHostCount, largeHostCount, measurePreviews, previewRenderers } from './previews.ts'

/** The maximum cost factor per doubling. 2 is linear, 4 is quadratic. */
const most = 2.3
/**
 * The same limit for measured time, which also includes built-in functions. It is higher because other load on the
 * machine changes timings by a third.
 */
const mostTime = 3
/** The measurement is retried, because the machine may be busy. */
const runs = 4

/** CPU time in milliseconds, which depends less on other processes than wall-clock time does. */
function cpuTimeMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

/** Keeps the shortest time for each name. */
function keepShortestTimes(least: Map<string, number>, times: Iterable<readonly [string, number]>): void {
  for (const [name, time] of times) least.set(name, Math.min(least.get(name) ?? Infinity, time))
}

/** The cost factor per doubling, given the costs before and after quadrupling the size. */
function perDoubling(before: number, after: number): number {
  return Math.sqrt(after / before)
}

function renderSyntheticLab(hosts: number, shape: SyntheticLabOptions['shape']) {
  const lab = parseValidLab(generateSyntheticLab({ hosts, shape, edition: 0 }), previewRenderers)
  return { lab, rendering: renderLab(lab, previewRenderers, {}).rendering }
}

test('the work of check, render, compare, diff and plan grows linearly with the number of hosts', () => {
  const all = Object.entries(runCountingProgram('./counted-previews.ts') as Readonly<Record<string, PreviewWorkCounts>>)
  assert.is(all.length, previewChanges.length)
  for (const [title, counts] of all) {
    for (const [name, [before, after]] of Object.entries(counts)) {
      const factor = perDoubling(before, after)
      assert.ok(factor <= most, `${name} ${title}: ${factor.toFixed(2)} times as much for twice as many hosts`)
      // A lower factor would mean that the counter missed the work.
      assert.ok(factor >= 1.3, `${name} ${title}: only ${factor.toFixed(2)} times as much is counted`)
    }
  }
})

for (const [title, to] of sampleCases(previewChanges, 2)) {
  test(`the CPU time to preview a change ${title} grows linearly with the number of hosts`, () => {
    const question = { shape: 'cells', to } as const
    let factors: Readonly<Record<string, number>> = {}
    const least = [new Map<string, number>(), new Map<string, number>()] as const
    for (let run = 0; run < runs; run += 1) {
      keepShortestTimes(least[0], Object.entries(measurePreviews(smallHostCount, question, cpuTimeMs)))
      keepShortestTimes(least[1], Object.entries(measurePreviews(largeHostCount, question, cpuTimeMs)))
      // Below 10 ms, timer resolution and garbage collection dominate the result.
      factors = Object.fromEntries(
        [...least[1]].map(([name, time]) => [name, perDoubling(Math.max(least[0].get(name) ?? 0, 10), time)]),
      )
      if (Object.values(factors).every((factor) => factor <= mostTime)) return
    }
    assert.unreachable(`times as long for twice as many hosts: ${JSON.stringify(factors)}`)
  })
}

/** The milliseconds that each host script verb takes to deploy, change and roll back this many files on one host. */
async function stepTimes(files: number): Promise<Map<string, number>> {
  const host = await createLocalHost()
  const times = new Map<string, number>()
  const timed = async (verb: string, work: () => Promise<unknown>) => {
    const begun = performance.now()
    await work()
    times.set(verb, performance.now() - begun)
  }
  const sha = (text: string) => createHash('sha256').update(text).digest('hex')
  const paths = Array.from({ length: files }, (_, index) => `/etc/tinc/mesh/hosts/node_${index}`)
  const place = { mode: '0644', owner: 'root:root', store: 'disk', op: 'put', serial: null } as const
  const put = (path: string, text: string, expectedHash: string): StagedFile => {
    return { ...place, path, expectedHash, hash: sha(text), renderHash: sha(text), source: Buffer.from(text) }
  }
  const told = {
    host: 'host',
    actions: [],
    copyRestoreActions: [],
    record: { manifest: minimalManifest, deployed: '{}\n' },
  }
  const call = (verb: string, ...args: string[]) => rawWrite(host.session, 'host', verb, args, [], 600_000)
  for (const [generation, last] of [
    ['g1', 'confirm'],
    ['g2', 'revert'],
  ] as const) {
    const expect = generation === 'g1' ? 'absent' : sha('g1\n')
    await timed('look', () => inspectFilesOnHost('host', host.session, paths))
    await timed('stage', () =>
      uploadAndStageHostFiles(host.session, {
        ...told,
        generation,
        files: paths.map((path) => put(path, `${generation}\n`, expect)),
      }),
    )
    await call('arm', generation, '600')
    await timed('activate', () => call('activate', generation))
    await timed(last, () => call(last, generation))
  }
  host.close()
  return times
}

test('the duration of a step grows linearly with the number of files on the host', async () => {
  let factors: Readonly<Record<string, number>> = {}
  const least = [new Map<string, number>(), new Map<string, number>()] as const
  for (let run = 0; run < runs; run += 1) {
    keepShortestTimes(least[0], await stepTimes(40))
    keepShortestTimes(least[1], await stepTimes(160))
    factors = Object.fromEntries(
      [...least[1]].map(([verb, time]) => [verb, perDoubling(least[0].get(verb) ?? 0, time)]),
    )
    if (Object.values(factors).every((factor) => factor <= mostTime)) return
  }
  assert.unreachable(`times as long for twice as many files: ${JSON.stringify(factors)}`)
})

/**
 * The size of a value, in object fields and string characters. Anything that is referenced several times counts once.
 */
function measureSize(value: unknown): number {
  const seen = new Set<unknown>()
  let size = 0
  const open = [value]
  for (let each = open.pop(); open.length > 0 || each !== undefined; each = open.pop()) {
    if ((typeof each !== 'object' && typeof each !== 'string') || each === null || seen.has(each)) continue
    seen.add(each)
    const inside = typeof each === 'string' ? [] : [...Object.keys(each), ...Object.values(each)]
    size += typeof each === 'string' ? each.length : inside.length
    open.push(...inside.filter((one) => one !== undefined))
  }
  return size
}

test('the memory for a rendered lab grows linearly with the number of hosts', () => {
  const factor = perDoubling(
    measureSize(renderSyntheticLab(smallHostCount, 'cells')),
    measureSize(renderSyntheticLab(largeHostCount, 'cells')),
  )
  assert.ok(factor <= 2.1, `${factor.toFixed(2)} times as much for twice as many hosts`)
})

test('in a full tinc mesh, all hosts share one copy of each host file and each peer in memory', () => {
  for (const hosts of [smallHostCount, 2 * smallHostCount]) {
    const { lab, rendering } = renderSyntheticLab(hosts, 'one-vpn')
    const bundles = Object.values(rendering.hosts)
    const files = bundles.flatMap((bundle) => bundle.parts.flatMap((part) => part.files))
    const mesh = files.filter(({ path }) => path.startsWith('/etc/tinc/mesh/hosts/'))
    assert.is(mesh.length, hosts * hosts)
    assert.is(new Set(mesh.map(({ content }) => content)).size, hosts)
    assert.is(new Set(mesh.map(({ secrets }) => secrets)).size, hosts)
    const settings = bundles.map(({ services }) => services['tinc']?.settings as TincSettings)
    const peers = settings.flatMap(({ vpns }) => [
      ...(vpns['mesh']?.peers ?? []),
      ...(vpns['mesh'] === undefined ? [] : [vpns['mesh'].self]),
    ])
    assert.is(new Set(peers).size, hosts)
    const texts = bundles.flatMap(({ host, services }) =>
      tinc.parts(host, services['tinc']?.settings as TincSettings).flatMap((part) => part.files),
    )
    const shared = texts.filter(({ path }) => path.startsWith('/etc/tinc/mesh/hosts/')).map(({ text }) => text)
    assert.is(new Set(shared).size, hosts)
    assert.is(Object.keys(lab.hosts).length, hosts)
  }
})

test.run()
