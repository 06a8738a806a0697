/** The default gateway of a guest with several NICs, in check and in the review. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { describeProxmoxChangeImpact } from '../../../renderers/proxmox/effects/effects.ts'
import { parseValidLab, renderLabFiles } from '../../definition/valid-lab.ts'
import { labValuesToSources, type LabValues } from '../../settings/lab-files.ts'
import { buildSmallLab, listLabProblems } from '../small-lab.ts'

const base = `
networks.yaml:
  lan: { subnets: [10.9.0.0/24, 'fd00:9::/64'], gateway: [10.9.0.254, 'fd00:9::1'] }
  cams: { carrier: physical, bridge: vmbr0, vlan: 7, subnets: [10.7.0.0/24, 'fd00:7::/64'], gateway: [10.7.0.1, 'fd00:7::1'] }
guests/web.yaml: { create: {} }
`
const nics = (entries: string) => `guests/web.yaml: { addresses: { ${entries} } }`
const secondNic = nics('cams: 10.7.0.20')
const build = (...patches: readonly string[]) => buildSmallLab(base, ...patches)
const listWarnings = (lab: LabValues) => listLabProblems(lab).filter(({ rule }) => rule === 'ambiguous-gateway')
const gateways = (lab: LabValues) =>
  renderLabFiles(lab)
    .guests?.['web']?.commands[0]?.join()
    .match(/(?<=gw6?=)[^,]+/g)
    ?.toSorted()
    .join(' ')

test('the first network keeps the route, and each line of the help selects its network', () => {
  const dualStack = nics("cams: { address: [10.7.0.20, 'fd00:7::20'] }, lan: { address: [10.9.0.20, 'fd00:9::20'] }")
  for (const [patch, ...expected] of [
    [secondNic, '10.7.0.1', '10.9.0.254'],
    [dualStack, '10.7.0.1 fd00:7::1', '10.9.0.254 fd00:9::1'],
  ] as const) {
    assert.is(gateways(build(patch)), expected[0])

    const lines = listWarnings(build(patch)).flatMap(({ help }) => help.match(/\w+: \{.*?\}/g) ?? [])
    const fixed = lines.map((line) => build(patch, nics(line)))
    assert.equal(fixed.map(gateways), expected)
    assert.equal(fixed.flatMap(listWarnings), [])
  }
})

test('the help keeps the other settings of a NIC', () => {
  const patch = nics('lan: { address: 10.9.0.20, options: { rate: 5 } }')
  const entry = listWarnings(build(secondNic, patch))[0]?.help.split('  ').at(-1)
  assert.is(gateways(build(secondNic, patch, nics(`lan: { ${entry} }`))), '10.9.0.254')
})

test('a guest that has no choice, or sets its own routes, gets no warning', () => {
  for (const patch of [
    nics('cams: dhcp'),
    nics('cams: { address: 10.7.0.20, inherit: false }'),
    'guests/web.yaml: { type: vm, os: other, create: { iso: local:iso/router.iso } }',
  ])
    assert.equal(listWarnings(build(secondNic, patch)), [], patch)
})

test('the review warns if the gateway changes or is lost, whatever the cause', () => {
  const load = (...patches: readonly string[]) => parseValidLab(labValuesToSources(build(...patches)))
  const review = (...patches: readonly string[]) =>
    describeProxmoxChangeImpact(load(), load(...patches))
      .flatMap(({ kind, severity, detail }) => (kind === 'guest-gateway-changed' ? `${severity}: ${detail}` : []))
      .join()

  assert.match(review(secondNic), /^notice: .* from 10\.9\.0\.254 in lan to 10\.7\.0\.1 in cams/)
  assert.match(review(nics('cams: dhcp')), 'to that of the DHCP server in cams')
  assert.match(review('networks.yaml: { lan: { gateway: 10.9.0.253 } }'), 'to 10.9.0.253 in lan')
  assert.match(review('networks.yaml: { lan: { gateway: null } }'), 'web loses its default gateway')
  assert.is(review(secondNic, nics('lan: { address: 10.9.0.20, gateway: 10.9.0.254 }')), '')
  assert.is(review(nics('lan: dhcp')), '')
})

test.run()
