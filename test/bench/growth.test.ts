/**
 * How counted work and memory grow with the size of a lab. The tests quadruple the number of hosts, and compute the
 * factor per doubling. `quorate bench` measures the time.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { tinc } from '../../renderers/tinc/index.ts'
import type { TincSettings } from '../../renderers/tinc/settings.ts'
import { generateSyntheticLab, type SyntheticLabOptions } from '../../scripts/lib/bench/synthetic-labs.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseValidLab } from '../definition/valid-lab.ts'
import { runCountingProgram } from './work-counter.ts'
import type { PreviewWorkCounts } from './counted-previews.ts'
import { previewChanges, smallHostCount, largeHostCount, previewRenderers } from './previews.ts'

/** The maximum cost factor per doubling. 2 is linear, 4 is quadratic. */
const most = 2.3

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
