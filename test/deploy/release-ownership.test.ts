/** `release` refuses the hosts that `deploy` refuses, also if their last deployment stopped halfway. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Checkout } from '../../scripts/lib/bundle/revisions/checkout.ts'
import { releaseHosts } from '../../scripts/lib/procedures/release.ts'
import { renderSmallLab } from '../deployment/labs/small-lab.ts'
import { createScriptedHosts, encodeBase64Text } from '../deployment/scripted-hosts.ts'
import { assertRefused, expectFailure } from '../tools/assert-refused.ts'
import { fakeCheckout, outdatedCheckout } from '../tools/fake-checkout.ts'

const rendering = renderSmallLab({ body: 'one' }, {}, ['n1'])
const halfDeployed = { commit: null, lastCommit: 'b'.repeat(40) }

/** The host has other files than the lab, and belongs to the lab with this name. */
function release(deployed: object, lab: string, checkout: Checkout | undefined, apply = false) {
  const manifest = { ...renderSmallLab({ body: 'two' }, {}, ['n1']).hosts['n1'], lab }
  const inspect = [
    ['fence', '1'],
    ['manifest', encodeBase64Text(JSON.stringify(manifest))],
    ['deployed', JSON.stringify(deployed)],
  ]
  const { connect, report } = createScriptedHosts({ inspect }, ['n1'])
  const holder = { owner: 'test', run: 'by hand', token: 'token' }
  return releaseHosts({
    ...holder,
    rendering,
    hosts: ['n1'],
    apply,
    connect,
    report,
    ...(checkout && { checkout }),
  })
}

test('a half-deployed host is not released from an outdated clone', async () => {
  await assertRefused(release(halfDeployed, rendering.lab, outdatedCheckout, true), 'hosts-ahead', ['bbbbbbb'])
  assert.is((await release(halfDeployed, rendering.lab, fakeCheckout())).exit, 0)
})

test("another lab's host is not released, even if no deployment has ever finished there", async () => {
  await assertRefused(release(halfDeployed, 'other', outdatedCheckout), 'foreign-lab')
  await assertRefused(release(halfDeployed, 'other', undefined), 'foreign-lab')

  const { failure } = await expectFailure(() => release({ commit: null }, 'other', fakeCheckout()))
  assert.is(failure.code, 'foreign-lab')
  assert.match(failure.next, 'put it back in lab.yaml')
  assert.is((await release({ commit: null }, rendering.lab, fakeCheckout())).exit, 0)
})

test('a renamed lab releases the hosts that are at one of its commits', async () => {
  assert.is((await release(halfDeployed, 'old-name', fakeCheckout())).exit, 0)
})

test.run()
