/** --accept-outage takes what the manual names, and refuses a value that would have no effect. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { checkOutageNames } from '../../scripts/lib/deploy/outage-names.ts'
import type { LabFacts } from '../../scripts/lib/hosts/state/facts.ts'
import { listOutageNames, refuseUnknownDowntimeOutages } from '../../scripts/lib/rollout/outage-names.ts'
import { renderVariant } from '../analysis/variant.ts'
import { assertRefused } from '../tools/assert-refused.ts'

const { rendering } = await renderVariant()
const names = listOutageNames(Object.values(rendering.hosts))
const check = async (value: string, facts: LabFacts = new Map()) => checkOutageNames([value], names, facts)

test("the lab's groups and the checks in the manual are accepted", async () => {
  const groups = ['corosync', 'keepalived.services', 'tinc.cluster', 'ceph.data']
  const checks = ['ceph', 'watchdog', 'way@dns1', 'ports@pve1', 'pve-firewall@pve1', 'address@pve2']
  for (const value of [...groups, ...checks, 'guest@dns1', 'guest@500']) await check(value)
})

test('an unknown group or host is refused with the closest name', async () => {
  assert.is(await check('corosnyc').catch((error) => error.failure.next), 'did you mean "corosync"?')
  for (const value of ['keepalived.x', 'way@nobody', 'corosync,dnsmasq', 'pve1', ''])
    await assertRefused(check(value), 'usage', [`"${value}" is not a group`], 2)
})

test('a group that only the hosts still have is accepted', async () => {
  const facts = new Map([['n1', { host: 'n1', manifest: { groups: [{ id: 'k3s.server' }] } }]]) as unknown as LabFacts
  await check('k3s.server', facts)
  await assertRefused(check('k3s.server'), 'usage', [], 2)
})

test("upkeep and maintenance also take a host's name", async () => {
  const checkDowntime = async (...values: string[]) => refuseUnknownDowntimeOutages(values, rendering)
  await checkDowntime('pve1', 'corosync')
  await assertRefused(checkDowntime('pve1', 'pve9'), 'usage', ['"pve9"'], 2)
})

test.run()
