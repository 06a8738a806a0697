/** A host keeps a virtual IP only while the service behind that address is running. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { keepalived } from '../../../renderers/keepalived/index.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import { formatWithPlaceholders } from '../../../scripts/lib/bundle/text.ts'
import { addServiceNetworkFlowsToLab } from '../../../scripts/lib/definition/service-settings.ts'
import { expectRollout } from '../../rollout/lab.ts'
import { withLabValue } from '../with-lab-value.ts'
import { loadTestLab } from '../lab-folder.ts'

const front = await loadTestLab('front')
const watchedBy = (lab: Lab, router: string) =>
  Object.values(keepalived.settings(lab)).flatMap(({ instances }) =>
    instances.filter((one) => one.router === router).map(({ answering }) => answering),
  )

test("a proxy's virtual IP tracks haproxy.service, and a router's tracks nothing", () => {
  assert.ok(watchedBy(front, 'ingress').length > 1)
  for (const units of watchedBy(front, 'ingress')) assert.equal(units, ['haproxy.service'])
  for (const units of watchedBy(front, 'apps')) assert.is(units, undefined)
})

test('a virtual IP on which no service of the lab listens tracks nothing', () => {
  for (const units of watchedBy(withLabValue(front, ['flows'], []), 'ingress')) assert.is(units, undefined)
})

test('a virtual IP tracks the unit that its router names', () => {
  const own = withLabValue(front, ['services', 'keepalived', 'routers', 'mail', 'unit'], 'postfix.service')
  for (const units of watchedBy(own, 'mail')) assert.equal(units, ['postfix.service'])
})

test('HAProxy is added before keepalived tracks it, and removed after keepalived stops tracking it', () => {
  const { haproxy: _, ...services } = front.services
  const without = addServiceNetworkFlowsToLab({ ...front, services }, renderers)
  const order = (before: Lab, after: Lab) =>
    expectRollout(rendered(before), rendered(after), {}, renderers)
      .waves.flat()
      .flatMap(({ service }) => (['haproxy', 'keepalived'].includes(service) ? [service] : []))
  assert.equal(order(front, without), ['keepalived', 'keepalived', 'haproxy', 'haproxy'])
  assert.equal(order(without, front), ['haproxy', 'haproxy', 'keepalived', 'keepalived'])
})

const rendered = (lab: Lab) => renderLab(lab, renderers, {}).rendering

test("a router's only host has its virtual IP as the peer, because keepalived rejects an empty list", () => {
  const single = withLabValue(front, ['services', 'keepalived', 'routers', 'mail', 'priorities'], { mail1: 250 })
  const [part] = keepalived.parts('mail1', keepalived.settings(single)['mail1']!)
  const text = part!.files.map((file) => formatWithPlaceholders(file.text)).join('')
  assert.match(text, /unicast_peer \{\s+(\S+)\s+\}\s+virtual_ipaddress \{\s+\1\//)
})

test.run()
