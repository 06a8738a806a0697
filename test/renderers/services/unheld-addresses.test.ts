/** The warning about a virtual IP that no host holds, and the router that it suggests. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { haproxy, listen, proxy } from '../mistakes/patches.ts'
import { buildSmallLab, listLabProblems } from '../small-lab.ts'

const virtual = 'networks.yaml: { lan: { virtual: { www: 10.9.0.200 } } }'
const listening = [...proxy, listen('address: www, port: 80')]
const resolving = 'services/resolver.yaml: { hosts: [nodes], servers: [10.9.0.200, 192.0.2.53] }'
const findProblems = (...patches: readonly string[]) => listLabProblems(buildSmallLab(virtual, ...patches))
const listRules = (...patches: readonly string[]) => findProblems(...patches).map(({ rule }) => rule)

/** Pastes the entries of all help lines, checks that no problem is left, and returns the entries. */
function followHelp(...patches: readonly string[]): readonly string[] {
  const entries = findProblems(...patches).map(({ help }) => /\.yaml(?::| with) {2}(.*)$/.exec(help)?.[1] ?? help)
  const fixes = entries.map((entry) => (entry.startsWith('routers:') ? entry : `routers: { ${entry} }`))
  assert.equal(findProblems(...patches, ...fixes.map((fix) => `services/keepalived.yaml: { ${fix} }`)), [])
  return entries
}

test("the suggested router has HAProxy's hosts, and prefers the one that is updated last", () => {
  assert.equal(followHelp(...listening, haproxy('hosts: [n3, n1]')), [
    'routers: { www: { network: lan, address: www, id: 20, priorities: { n1: 250, n3: 240 } } }',
  ])
})

test("a router on guests names the guests' NIC in that network", () => {
  const second = 'networks.yaml: { back: { carrier: physical, bridge: vnet1, subnets: [10.9.1.0/24] } }'
  const nic = 'guests/web.yaml: { addresses: { back: 10.9.1.20 } }'
  const [entry = ''] = followHelp(...listening, haproxy('hosts: [web]'), second, nic)
  assert.match(entry, 'interface: eth1, id: 20, priorities: { web: 250 }')
})

test('a Kubernetes API, a name server, a backend and a gateway need a holder too', () => {
  const backend = haproxy('backends: { app: { servers: { far: { address: 10.9.0.200 } } } }')
  const gateway = 'guests/web.yaml: { addresses: { lan: { address: 10.9.0.20, gateway: 10.9.0.200 } } }'
  const k3s = 'services/k3s.yaml: { network: lan, servers: [n1, n2, n3], api: www }'
  for (const patches of [[k3s], [resolving], [...proxy, backend], [gateway]])
    assert.ok(listRules(...patches).includes('virtual-address-unheld'), patches.join('\n'))
  assert.is(followHelp(resolving).length, 1)
  assert.match(followHelp(k3s).join('\n'), 'unit: k3s.service')
})

test('several suggestions fit together, and beside the existing routers', () => {
  const more = 'networks.yaml: { lan: { router: 10.9.0.254, virtual: { lan: 10.9.0.201, old: 10.9.0.202 } } }'
  const existing =
    'services/keepalived.yaml: { routers: { www: { network: lan, address: old, id: 21, priorities: { n1: 250 } } } }'
  assert.equal(
    followHelp(more, existing)
      .map((entry) => /^(\S+): .* id: (\d+)/.exec(entry)?.slice(1).join(' ') ?? entry)
      .toSorted(),
    ['lan 20', 'lan-2 22', 'www-2 23'],
  )
})

test('a name that YAML would not read as text is quoted', () => {
  const names = `networks.yaml: { lan: { virtual: { 'true': 10.9.0.201, 'null': 10.9.0.202 } } }`
  const existing =
    'services/keepalived.yaml: { routers: { www: { network: lan, address: www, id: 20, priorities: { n1: 250 } } } }'
  const entries = followHelp(names, existing).join('\n')
  for (const name of ['true', 'null']) assert.match(entries, `'${name}': { network: lan, address: '${name}', id: 2`)
})

test('an address that is only reserved, or that something else holds, gets no warning', () => {
  assert.equal(listRules(), [])
  assert.equal(listRules(resolving.replace('10.9.0.200', '10.9.0.20')), [])
  const alias = 'services/interfaces.yaml: { hosts: [n1], options: { n1: { vmbr0: [address 10.9.0.200/24] } } }'
  assert.equal(listRules(...listening, alias), [])
  const file = (ip: string) => [
    'services/custom.yaml: { vip: { hosts: [nodes], title: VIP, layer: access, files: [/etc/vip.conf], onChange: [{ run: ["true"] }] } }',
    `files/nodes/etc/vip.conf: "address ${ip}\\n"`,
  ]
  assert.equal(listRules(...listening, ...file('10.9.0.200')), [])
  assert.equal(listRules(...listening, ...file('110.9.0.200')), ['virtual-address-unheld'])
  const appliances = [1, 2].map(
    (id) =>
      `guests/fw${id}.yaml: { type: vm, os: other, vmid: 20${id}, node: n${id}, addresses: { lan: 10.9.0.3${id} } }`,
  )
  assert.equal(listRules(resolving, ...appliances), [])
  assert.equal(listRules(...listening, ...appliances), ['virtual-address-unheld'])
})

test('a custom file that only uses the address does not hide the warning', () => {
  const proxyFile = [
    'services/custom.yaml: { site: { hosts: [nodes], title: Site, layer: names, files: [/etc/site.conf], onChange: [{ run: ["true"] }] } }',
    'files/nodes/etc/site.conf: "proxy_pass http://10.9.0.200;\\n"',
  ]
  assert.equal(listRules(...listening, ...proxyFile), ['virtual-address-unheld'])
})

test("only guests use a network's gateway", () => {
  assert.match(findProblems('networks.yaml: { lan: { gateway: 10.9.0.200 } }')[0]?.message ?? '', /used by web$/)
})

test.run()
