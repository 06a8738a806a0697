/** A guest with `create` gets another address: its NIC first, then the files that name the address. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { PlannerOptions } from '../../scripts/lib/rollout/planner-options.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import type { Step } from '../../scripts/lib/rollout/rollout.ts'
import { assertContract } from '../contracts/contract.ts'
import { renderGuestLab } from '../deployment/labs/guest-lab.ts'

const container = (vmid: number, end: number) =>
  `type: lxc\nvmid: ${vmid}\nnode: pve1\naddresses: { public: 192.0.2.${end} }\ncreate: {}\n`

const planOf = (before: LabRendering, after: LabRendering, order: Partial<PlannerOptions> = {}) =>
  planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: [], ...order })

function wavesOf(before: LabRendering, after: LabRendering, order: Partial<PlannerOptions> = {}) {
  const result = planOf(before, after, order)
  if (result.kind === 'refused') throw new Error(result.refusals.map(({ why }) => why).join('; '))
  assertContract('rollout', { format: 1, kind: 'rollout', rollout: result.rollout })
  return result.rollout.waves
}

const namesOf = (waves: readonly (readonly Step[])[]) =>
  waves.map((wave) => wave.map(({ part, writes }) => `${part}@${writes[0]?.host}`).join(' '))

test("a guest's new address goes to its NIC first, then to its files, and then to the proxy in front of it", () => {
  const lab = (end: number) =>
    renderGuestLab({
      'guests/wiki.yaml': container(110, end),
      'guests/front.yaml': container(101, 53),
      'services/hosts.yaml': 'network: public\nhosts: [wiki]\n',
      'services/haproxy.yaml': `hosts: [front]
frontends: { web: { listen: [{ network: public, port: 80 }], backend: wiki } }
backends: { wiki: { network: public, port: 8080, servers: { wiki: {} } } }
`,
    })
  assert.equal(namesOf(wavesOf(lab(110), lab(120))), ['proxmox.guest.wiki@pve1', 'hosts@wiki', 'haproxy@front'])
})

test('if two name servers change address, the second waits until the first serves at its new one', () => {
  const lab = (end: number) =>
    renderGuestLab({
      'guests/wiki.yaml': null,
      'guests/dns1.yaml': container(111, end + 1),
      'guests/dns2.yaml': container(112, end + 2),
      'services/hosts.yaml': null,
      'services/dnsmasq.yaml': 'network: public\nservers: { dns1: {}, dns2: {} }\n',
    })
  const waves = wavesOf(lab(110), lab(120))
  assert.equal(namesOf(waves), ['proxmox.guest.dns1@pve1', 'dnsmasq@dns1', 'proxmox.guest.dns2@pve1', 'dnsmasq@dns2'])
  assert.equal(
    waves.flat().map(({ missing }) => missing.filter((id) => id.startsWith('dnsmasq'))),
    [['dnsmasq@dns1'], ['dnsmasq@dns1'], ['dnsmasq@dns2'], ['dnsmasq@dns2']],
  )
})

const vm = (addresses: string, networks = '') =>
  renderGuestLab({
    'networks.yaml': `public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0${networks} }
inner: { carrier: physical, subnets: [10.0.3.0/24], bridge: vmbr1 }
`,
    'nodes/pve1.yaml':
      'id: 1\naddresses: { public: { port: eno1, address: 192.0.2.11 }, inner: { port: eno2, address: 10.0.3.11 } }\n',
    'guests/wiki.yaml': `type: vm\nvmid: 110\nnode: pve1\nwork: wiki\naddresses: { ${addresses} }\ncreate: { image: 'local:import/a.qcow2' }\n`,
  })

test('a VM is restarted for another address or gateway and for an added or removed NIC, but not for another MTU', () => {
  const one = vm('public: 192.0.2.110')
  const two = vm('public: 192.0.2.110, inner: 10.0.3.110')
  const restarts = (before: LabRendering, after: LabRendering, order: Partial<PlannerOptions> = {}) =>
    wavesOf(before, after, order).flatMap((wave) => wave.flatMap((step) => step.restarts ?? []))
  assert.equal(restarts(one, vm('public: 192.0.2.120')), ['wiki'])
  assert.equal(restarts(one, vm('public: { address: 192.0.2.110, gateway: 192.0.2.1 }')), ['wiki'])
  assert.equal([restarts(one, two), restarts(two, one)], [['wiki'], ['wiki']])
  assert.equal(restarts(one, vm('public: 192.0.2.110', ', mtu: 1400')), [])
  assert.equal(restarts(one, vm('public: 192.0.2.120'), { postponeRestarts: true }), [])
})

test('the restart of a VM that moves to another network cannot be postponed', () => {
  const result = planOf(vm('public: 192.0.2.110'), vm('inner: 10.0.3.110'), { postponeRestarts: true })
  assert.equal(result.kind === 'refused' && result.refusals.map(({ why }) => why), [
    'wiki moves to another network, and would be unreachable until its next reboot',
  ])
})

test.run()
