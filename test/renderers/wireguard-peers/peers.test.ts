/** The peers' addresses, profiles, plans and reviews. daemon.test.ts sends real packets. */
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { wireguard } from '../../../renderers/wireguard/index.ts'
import {
  createAddressSet,
  hasOverlap,
  listSubnets,
  parseAddressSpan,
  subtractAddresses,
} from '../../../renderers/wireguard/peers/address-set.ts'
import { diffAllowedTraffic } from '../../../scripts/lib/analysis/reachability.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { formatNetworkReachabilityDiff } from '../../../scripts/lib/review/text/reachability-text.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { renderEdited, type LabEdit } from '../../rehearsal/edited-lab.ts'
import { withLabValue } from '../with-lab-value.ts'
import { loadTestLab } from '../lab-folder.ts'
import { withWireguard } from '../services/wireguard-lab.ts'
import { generateDeviceKeys } from './device-keys.ts'

const [laptopKey, phoneKey] = [generateDeviceKeys().publicKey, generateDeviceKeys().publicKey]
const laptop = (reach: string) => `  laptop: { publicKey: ${laptopKey}, reach: ${reach} }\n`
const phone = `  a-phone: { publicKey: ${phoneKey}, reach: [services] }\n`
const firewall: LabEdit = ['services/firewall.yaml', null, 'hosts: [all]\n']
const demoWith = (peers: string, ...edits: readonly LabEdit[]) =>
  renderEdited('docs/examples/demo', [['services/wireguard.yaml', null, `peers:\n${peers}`], ...edits])
const home = await loadTestLab('remote')

function profileText(lab: Lab, node: string): string {
  const profile = wireguard.clientProfiles!(lab).find((each) => each.client === 'laptop' && each.node === node)
  return profile?.text.map((piece) => (typeof piece === 'string' ? piece : 'NODE_KEY')).join('') ?? ''
}

function profileValue(lab: Lab, node: string, key: string): string | undefined {
  return new RegExp(`^${key} = (.*)$`, 'm').exec(profileText(lab, node))?.[1]
}

test('subtracting subnets leaves exactly the other addresses', async () => {
  const subnet = fc.tuple(fc.nat(255), fc.integer({ min: 24, max: 32 })).map(([end, bits]) => `10.0.0.${end}/${bits}`)
  await fc.assert(
    fc.property(fc.array(subnet), fc.array(subnet, { maxLength: 3 }), fc.nat(255), (kept, removed, end) => {
      const contains = (subnets: readonly string[]) =>
        hasOverlap(subnets.map(parseAddressSpan), parseAddressSpan(`10.0.0.${end}`))
      const rest = listSubnets(subtractAddresses(createAddressSet(kept), createAddressSet(removed)))
      return contains(rest) === (contains(kept) && !contains(removed))
    }),
  )
  assert.equal(listSubnets(createAddressSet(['::/0', '0.0.0.0/0'])), ['0.0.0.0/0', '::/0'])
})

test("a profile has the lab's DNS, and routes neither an endpoint nor corosync's VPN", async () => {
  const { lab } = await demoWith(laptop('[nodes]'))
  assert.is(profileValue(lab, 'pve2', 'DNS'), '10.0.1.53, 10.0.1.54, example.lab')
  assert.is(profileValue(lab, 'pve2', 'Endpoint'), '203.0.113.12:51800')
  assert.is(
    profileValue(lab, 'pve2', 'AllowedIPs'),
    '10.0.1.11/32, 10.0.1.12/31, 10.0.1.53/32, 10.0.1.54/32, 10.213.0.1/32',
  )
})

test("AllowedIPs excludes the endpoint's address, unless the endpoint is a router that forwards the port", () => {
  const whole = withLabValue(home, ['services', 'wireguard', 'peers', 'laptop', 'reach'], ['192.168.7.8/29'])
  assert.is(profileValue(whole, 'home', 'Endpoint'), 'vpn.example.com:51801')
  assert.is(profileValue(whole, 'home', 'AllowedIPs'), '192.168.7.8/29')
  const direct = withLabValue(whole, ['services', 'wireguard', 'remoteAccess'], undefined)
  assert.is(profileValue(direct, 'home', 'AllowedIPs'), '192.168.7.8/31, 192.168.7.10/32, 192.168.7.12/30')
  assert.equal(
    wireguard.problems(direct).map(({ rule }) => rule),
    ['private-endpoint'],
  )
  for (const [written, endpoint] of [
    ['2001:db8::1', '[2001:db8::1]:51800'],
    ['[2001:db8::1]:443', '[2001:db8::1]:443'],
  ] as const) {
    const lab = withLabValue(home, ['services', 'wireguard', 'remoteAccess', 'endpoints', 'home'], written)
    assert.is(profileValue(lab, 'home', 'Endpoint'), endpoint)
  }
})

test("adding a peer does not change another peer's profile", async () => {
  const [alone, together] = [await demoWith(laptop('[dns1]')), await demoWith(phone + laptop('[dns1]'))]
  assert.is(profileValue(alone.lab, 'pve1', 'Address'), '10.213.42.141/32')
  assert.is(profileText(together.lab, 'pve1'), profileText(alone.lab, 'pve1'))
})

test("the port may not be in the range of a VPN's detours", async () => {
  const lab = withLabValue(await loadTestLab('tunnel'), ['services', 'wireguard', 'peers'], {
    laptop: { publicKey: laptopKey, reach: ['nodes'] },
  })
  const rules = (port: number) =>
    wireguard.problems(withLabValue(lab, ['services', 'wireguard', 'remoteAccess'], { port })).map(({ rule }) => rule)
  assert.ok(rules(51852).includes('port-taken'))
  assert.not.ok(rules(51853).includes('port-taken'))
})

test('adding, changing and removing peers interrupts nothing, and touches no VPN between the nodes', async () => {
  const withPeers = async (peers: string) => {
    const edit: LabEdit = ['services/wireguard.yaml', 'over:', `${peers && `peers:\n${peers}`}over:`]
    return (
      await renderEdited('docs/examples/demo', [['requirements.yaml', '', null], firewall, ...withWireguard, edit])
    ).rendering
  }
  const revisions = await Promise.all(['', laptop('[dns1]'), laptop('[dns2]') + phone, ''].map(withPeers))
  for (const [index, after] of revisions.slice(1).entries()) {
    const before = revisions[index]!
    const plan = planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: [] })
    assert.ok(plan.kind === 'rollout')
    const steps = plan.rollout.waves.flat()
    assert.equal(
      steps.flatMap(({ interrupts }) => interrupts),
      [],
    )
    const parts = steps.flatMap(({ writes }) => writes.flatMap(({ changes }) => changes.map(({ part }) => part)))
    assert.equal(
      [...new Set(parts)].filter((part) => !part.startsWith('firewall.')),
      ['wireguard.peers'],
    )
  }
})

test('a review says who gains and loses access', async () => {
  const { lab: before } = await demoWith(laptop('[dns1]'))
  const { lab: after } = await demoWith(laptop('[{ to: [dns2], tcp: [443] }]'))
  assert.equal(
    wireguard.effects!(before, after).map(({ detail }) => detail),
    ['laptop can reach dns2 on tcp 443.', 'laptop loses its access to dns1, including open connections.'],
  )
  const reach = formatNetworkReachabilityDiff(diffAllowedTraffic(before, after, renderers))
  assert.match(reach, 'opens peer laptop, pve1, pve2, pve3 → dns2 tcp 443\n')
  assert.match(reach, 'closes peer laptop, pve1, pve2, pve3 → dns1 tcp 1–65535, udp 1–65535\n')
})

test('a review names a new key, and profiles that must be printed again', () => {
  const kinds = (path: readonly string[], value: string | number) =>
    wireguard.effects!(home, withLabValue(home, ['services', 'wireguard', ...path], value)).map(({ kind }) => kind)
  assert.equal(kinds(['peers', 'laptop', 'publicKey'], phoneKey), ['peer-key-replaced'])
  assert.equal(kinds(['remoteAccess', 'mtu'], 1400), ['peer-profiles-changed'])
})

test.run()
