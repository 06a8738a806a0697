/** A virtual IP is up only while its tracked unit runs, so the unit starts first, and the address's clients last. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { renderLabFiles } from '../definition/valid-lab.ts'
import { haproxy, listen, proxy } from '../renderers/mistakes/patches.ts'
import { addGuest, patchService } from '../renderers/small-lab-patches.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'

const base = [
  'networks.yaml: { lan: { virtual: { www: 10.9.0.200 } } }',
  addGuest('a', 1, 'n1'),
  addGuest('b', 2, 'n2'),
  addGuest('c', 3, 'n3'),
]
const render = (...patches: readonly string[]) => renderLabFiles(buildSmallLab(...base, ...patches))

function router(keys = ''): string {
  const www = `network: lan, address: www, id: 5, priorities: { a: 250, b: 240 }, ${keys}`
  return patchService('keepalived', `routers: { www: { ${www} } }`)
}

function assertOrder(before: LabRendering, after: LabRendering, first: string, second: string): void {
  const result = planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: [] })
  if (result.kind === 'refused') throw new Error(result.refusals.map(({ why }) => why).join('; '))

  const waves = result.rollout.waves.map((wave) => wave.map(({ part }) => part))
  const lastOfFirst = waves.findLastIndex((parts) => parts.includes(first))
  const firstOfSecond = waves.findIndex((parts) => parts.includes(second))
  assert.ok(lastOfFirst >= 0 && lastOfFirst < firstOfSecond, JSON.stringify(waves))
}

const site = [
  patchService(
    'custom',
    'site: { hosts: [a, b], files: [/etc/site], onChange: [{ unit: caddy.service, do: restart }] }',
  ),
  'files/all/etc/site: "text\\n"',
]
const tracking = router('unit: caddy.service')

test('a new unit starts before a new or existing router tracks it', () => {
  for (const before of [render(), render(router())])
    assertOrder(before, render(...site, tracking), 'custom.site', 'keepalived')
})

test('a unit that is tracked already, or not at all, changes in the order of the layers', () => {
  const changed = ['files/all/etc/site: "other\\n"', router('unit: caddy.service, preempt: false')]
  assertOrder(render(...site, tracking), render(...site, tracking, ...changed), 'keepalived', 'custom.site')
  assertOrder(render(), render(...site, router()), 'keepalived', 'custom.site')
})

test('a k3s agent waits for the virtual IP through which it joins', () => {
  const k3s = patchService('k3s', 'network: lan, servers: [a, b, n3], agents: [c], agentToken: false, api: www')
  const accepted = 'lab.yaml: { acceptWarnings: [{ rule: port-in-use, subject: haproxy, reason: A test }] }'
  const proxied = [...proxy, haproxy('hosts: [a, b]'), listen('address: www, port: 6443'), accepted]
  for (const more of [[router(), ...proxied], [router('unit: k3s.service')]])
    assertOrder(render(), render(k3s, ...more), 'keepalived', 'k3s.agent')
})

test.run()
