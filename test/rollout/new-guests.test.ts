/** A new guest waits for what it needs in order to get an address and download its packages. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { writtenHosts } from '../../scripts/lib/rollout/rollout.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'
import { renderLabValues } from '../settings/state.ts'

const base = ['services/resolver.yaml: { hosts: [guests], servers: [192.0.2.53] }']
const firewall = 'services/firewall.yaml: { hosts: [guests] }'
const router = [
  'networks.yaml: { lan: { router: 10.9.0.254 } }',
  'services/keepalived.yaml: { routers: { lan: { network: lan, id: 10, priorities: { n1: 200, n2: 100 } } } }',
]
const forwarding = 'services/sysctl.yaml: { forwarding: [nodes] }'
const dnsmasq = 'services/dnsmasq.yaml: { network: lan, servers: { web: { ranges: [10.9.0.100-10.9.0.199] } } }'
const mac = "mac: 'bc:24:11:00:00:21'"
const reservation = `services/dnsmasq.yaml: { reservations: { cam: { ${mac}, address: 10.9.0.21 } } }`
const guest = (nic: string) =>
  `guests/cam.yaml: { type: lxc, vmid: 101, node: n1, addresses: { lan: ${nic} }, create: {} }`

function planChange(before: readonly string[], added: readonly string[]) {
  const old = renderLabValues(buildSmallLab(...base, ...before))
  const next = renderLabValues(buildSmallLab(...base, ...before, ...added))
  const result = planRollout(old, next, listRenderedFileChanges(old, next), renderers, { last: [] })
  if (result.kind !== 'rollout') throw new Error(JSON.stringify(result))
  return result.rollout
}

const planWaves = (before: readonly string[], added: readonly string[]) => planChange(before, added).waves

/** Returns the services that run in earlier waves than the guest's first step. */
function listEarlierServices(before: readonly string[], added: readonly string[]): readonly string[] {
  const waves = planWaves(before, added)
  const first = waves.findIndex((wave) => wave.flatMap(writtenHosts).includes('cam'))
  assert.is.not(first, -1)
  const listServices = (some: typeof waves) => new Set(some.flat().map(({ service }) => service))
  const later = listServices(waves.slice(first))
  return [...listServices(waves.slice(0, first))].filter((service) => !later.has(service)).toSorted()
}

test('a guest is created after the nodes have become its router', () => {
  const added = [...router, forwarding, guest('10.9.0.21')]
  assert.equal(listEarlierServices([], added), ['keepalived', 'sysctl'])
  assert.equal(listEarlierServices([firewall], added), ['keepalived', 'sysctl'])
})

test("the router comes first even if keepalived on another host waits for that host's HAProxy", () => {
  const ingress = [
    'networks.yaml: { lan: { virtual: { ingress: 10.9.0.253 } } }',
    'services/keepalived.yaml: { routers: { in: { network: lan, address: ingress, id: 20, priorities: { web: 100 } } } }',
    `services/haproxy.yaml:
      hosts: [web]
      frontends: { site: { listen: [{ network: lan, address: ingress, port: 80 }], backend: site } }
      backends: { site: { network: lan, port: 3000, servers: { web: {} } } }`,
  ]
  assert.equal(listEarlierServices([firewall], [...router, ...ingress, guest('10.9.0.21')]), ['haproxy', 'keepalived'])
})

test('it also waits for the rest of a router that was deployed in part', () => {
  assert.equal(listEarlierServices(router, [forwarding, guest('10.9.0.21')]), ['sysctl'])
})

test('a router that exists already does not delay it', () => {
  const change = 'services/sysctl.yaml: { values: { nodes: { vm.swappiness: 10 } } }'
  assert.equal(listEarlierServices([...router, forwarding], [change, guest('10.9.0.21')]), [])
})

test('a guest is created after its DHCP reservation', () => {
  const added = [reservation, guest(`{ dhcp: true, address: 10.9.0.21, ${mac} }`)]
  assert.equal(listEarlierServices([dnsmasq], added), ['dnsmasq'])
  assert.equal(listEarlierServices([dnsmasq, firewall], added), ['dnsmasq'])
})

test('it is also created after a DHCP server that is new', () => {
  const added = [dnsmasq, reservation, guest(`{ dhcp: true, address: 10.9.0.21, ${mac} }`)]
  assert.equal(listEarlierServices([], added), ['dnsmasq'])
  assert.equal(listEarlierServices([firewall], added), ['dnsmasq'])
})

test('a guest with a static address does not wait for the DHCP server', () => {
  assert.equal(listEarlierServices([dnsmasq], [guest('10.9.0.21')]), [])
})

test('a new node with a new guest joins the cluster before it starts corosync', () => {
  const cluster = 'services/corosync.yaml: { cluster: small, links: [lan] }'
  const node = 'nodes/n4.yaml: { id: 4, addresses: { lan: { port: eno1, address: 10.9.0.4 } } }'
  const steps = planWaves([cluster, firewall], [node, guest('10.9.0.21'), 'guests/cam.yaml: { node: n4 }']).flat()
  const parts = steps.filter(({ service }) => service !== 'resolver').map(({ part }) => part)
  assert.equal([...new Set(parts)], ['corosync', 'corosync.unit', 'firewall.open', 'firewall.shut'])
})

const hostsFile = 'services/hosts.yaml: { network: lan }'

/** Each step of the first wave, as "part@host". */
function listFirstSteps(before: readonly string[], added: readonly string[]): readonly string[] {
  return planWaves(before, added)[0]!.map((step) => `${step.part}@${writtenHosts(step).join()}`)
}

test("the other hosts learn a guest's name while it is created for its firewall", () => {
  const first = listFirstSteps([dnsmasq, firewall, hostsFile], [guest('10.9.0.21')])
  assert.equal(first.toSorted(), ['dnsmasq@web', 'firewall.open@cam', 'hosts@n1', 'hosts@n2', 'hosts@n3', 'hosts@web'])
})

test('Prometheus gets its new target only once the guest exists, so that no alert fires', () => {
  const prometheus = 'services/prometheus.yaml: { network: lan, servers: [web], exporters: [all] }'
  const waves = planWaves([prometheus, firewall], [guest('10.9.0.21')])
  assert.ok(waves.findIndex((wave) => wave.some(({ part }) => part === 'prometheus.server')) > 0)
})

test('the names also wait for a guest that is a server', () => {
  const server = 'services/dnsmasq.yaml: { servers: { cam: {} } }'
  const waves = planWaves([dnsmasq, firewall, hostsFile], [guest('10.9.0.21'), server])
  const findWave = (part: string) => waves.findIndex((wave) => wave.some((step) => step.part === part))
  assert.ok(findWave('firewall.open') < findWave('hosts'))
})

/** The services that the creation of a guest without files waits for, or undefined if it follows all steps. */
function listAwaitedServices(before: readonly string[], added: readonly string[]): readonly string[] | undefined {
  const { waves, makes } = planChange([...before, 'services/resolver.yaml: null'], added)
  const steps = waves.flat()
  assert.ok(steps.length > 0 && !steps.flatMap(writtenHosts).includes('cam'))
  return makes?.[0]?.startsAfter?.map((id) => steps.find((step) => step.id === id)!.service)
}

test('a guest without files is created beside the steps that it does not need', () => {
  assert.equal(listAwaitedServices([dnsmasq], [guest('10.9.0.21')]), [])
})

test('its creation waits for a reservation, a storage, a command on its node and a risky step', () => {
  const needed = [
    [reservation, guest(`{ dhcp: true, address: 10.9.0.21, ${mac} }`)],
    ['services/proxmox.yaml: { storage: { more: { dir: /srv/more, content: [rootdir] } } }'],
    [
      'services/custom.yaml: { image: { hosts: [n1], layer: monitoring, packages: [wget], onChange: [{ run: [fetch-image] }] } }',
    ],
    ['services/sysctl.yaml: { values: { nodes: { vm.swappiness: 10 } } }'],
  ]
  for (const added of needed)
    assert.is(listAwaitedServices([dnsmasq], [guest('10.9.0.21'), ...added]), undefined, added[0])
})

test("it also waits for its node's new name servers", () => {
  const resolver = (last: number) => `services/resolver.yaml: { hosts: [nodes], servers: [192.0.2.${last}] }`
  assert.is(planChange([resolver(53)], [resolver(54), guest('10.9.0.21')]).makes?.[0]?.startsAfter, undefined)
})

test.run()
