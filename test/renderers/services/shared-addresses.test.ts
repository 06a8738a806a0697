/** The warnings about a virtual IP that does not follow its service, and about DNS servers that ask each other. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderLabFiles } from '../../definition/valid-lab.ts'
import { haproxy, listen, proxy } from '../mistakes/patches.ts'
import { addGuest, patchService } from '../small-lab-patches.ts'
import { buildSmallLab, listLabProblems } from '../small-lab.ts'

const router = (keys: string): string => patchService('keepalived', `routers: { www: { ${keys} } }`)
const resolver = (servers: string, hosts = 'guests'): string =>
  patchService('resolver', `hosts: [${hosts}], servers: ${servers}`)
const base = [
  'networks.yaml: { lan: { virtual: { www: 10.9.0.200 } } }',
  addGuest('a', 1, 'n1'),
  addGuest('b', 2, 'n2'),
  router('network: lan, address: www, id: 5, priorities: { a: 250, b: 240 }'),
]
const onNodes = router('priorities: { a: null, b: null, n1: 250, n2: 240 }')
const dns = patchService('dnsmasq', 'network: lan, servers: { a: {}, b: {} }')
const dnsOnNodes = [onNodes, patchService('dnsmasq', 'network: lan, servers: { n1: {}, n2: {} }')]
const client = resolver('[10.9.0.200]', 'web')
const k3s = patchService('k3s', 'network: lan, servers: [a, b, n3], api: www')
const proxied = (port: number) => [...proxy, haproxy('hosts: [a, b]'), listen(`address: www, port: ${port}`)]
const nameserver = (name: string, ips: string): string =>
  `guests/${name}.yaml: { type: lxc, create: { options: { nameserver: ${ips} } } }`

/** Returns the text that each help line offers for pasting. */
function listSuggestions(rule: string, patches: readonly string[]): readonly string[] {
  const problems = listLabProblems(buildSmallLab(...base, ...patches), { isLenient: true })
  assert.equal(
    problems.filter(({ severity }) => severity === 'error'),
    [],
  )
  return problems.filter((problem) => problem.rule === rule).map(({ help }) => help.split('  ').at(-1) ?? '')
}

const listUntracked = (...patches: readonly string[]) => listSuggestions('virtual-address-untracked', patches)
const listLoops = (...patches: readonly string[]) => listSuggestions('upstream-is-self', [dns, ...patches])

const ownService = [
  patchService(
    'custom',
    'site: { hosts: [a, b], files: [/etc/site], onChange: [{ unit: caddy.service, do: reload }] }',
  ),
  'files/all/etc/site: "text\\n"',
]
const webInterface = haproxy('backends: { app: { servers: { ui: { address: 10.9.0.200, port: 8006 } } } }')
const untracked: readonly (readonly [title: string, unit: string, patches: readonly string[]])[] = [
  ["the resolver's server", 'dnsmasq', [...dnsOnNodes, client]],
  ["a guest's name server", 'dnsmasq', [...dnsOnNodes, nameserver('web', '10.9.0.200')]],
  ['DNS for clients outside the lab', 'dnsmasq', [dns]],
  ['DNS beside HAProxy', 'dnsmasq', [dns, client, ...proxied(80)]],
  ['the Kubernetes API', 'k3s', [k3s]],
  ["Proxmox VE's web interface", 'pveproxy', [onNodes, ...proxy, webInterface]],
  ['HAProxy without additions', 'haproxy', [...proxied(80), patchService('keepalived', 'additions: false')]],
  ['a custom service', 'caddy', ownService],
]

for (const [title, unit, patches] of untracked) {
  test(`the suggested line makes keepalived track ${title}`, () => {
    const fixed = [...patches, ...listUntracked(...patches).map(router)]
    assert.equal(listUntracked(...fixed), [])
    const { contents } = renderLabFiles(buildSmallLab(...base, ...fixed))
    assert.match(JSON.stringify(contents), `vrrp_script ${unit} {`)
  })
}

test('a service that is tracked, has no standby or is not used through the address gets no warning', () => {
  assert.equal(listUntracked(...dnsOnNodes), [])
  assert.equal(listUntracked(dns, ...proxied(80)), [])
  assert.equal(listUntracked(dns, router('unit: caddy.service')), [])
  assert.equal(listUntracked(dns, client, router('priorities: { b: null }')), [])
  assert.equal(listUntracked(dns, client, router('options: { a: ["track_script {", dig, "}"] }')), [])
  assert.equal(listUntracked(...ownService, patchService('custom', 'site: { hosts: [all] }')), [])
})

test('an address that ZeroTier follows is a gateway, so it need not track the daemons of its hosts', () => {
  const follows = 'router: { network: lan, follows: www, address: 10.147.17.1 }'
  const zerotier = [
    patchService('zerotier', `id: 8056c2e21c84a027, subnets: [10.147.17.0/24], hosts: [a, b], ${follows}`),
    patchService('sysctl', 'forwarding: [a, b]'),
  ]
  assert.equal(listUntracked(dns, ...zerotier), [])
  assert.equal(listUntracked(dns, client, ...zerotier), ['[10.9.0.21, 10.9.0.22]'])
})

test('a second service gets a router of its own', () => {
  const shared = [dns, k3s, router('unit: k3s.service')]
  const [line] = listUntracked(...shared, client)
  assert.is(line, 'unit: dnsmasq.service')

  const address = 'networks.yaml: { lan: { virtual: { dns: 10.9.0.201 } } }'
  const second = `routers: { dns: { network: lan, address: dns, id: 6, priorities: { a: 250, b: 240 }, ${line} } }`
  assert.equal(listUntracked(...shared, address, patchService('keepalived', second), resolver('[10.9.0.201]')), [])
})

test("the clients of a gateway's DNS get the servers' own addresses", () => {
  const gateway = [...dnsOnNodes, 'networks.yaml: { lan: { gateway: 10.9.0.200 } }']
  const [servers = ''] = listUntracked(...gateway, client)
  assert.is(servers, '[10.9.0.1, 10.9.0.2]')
  assert.equal(listUntracked(...gateway, resolver(servers)), [])
})

test("a realm gets slapd's own addresses, because slapd does not listen on a virtual IP", () => {
  const listUnserved = (servers: string) =>
    listSuggestions('virtual-address-unserved', [
      patchService('slapd', 'hosts: [a, b], network: lan, base: "dc=small,dc=lab"'),
      patchService(
        'proxmox',
        `realms: { staff: { servers: ${servers}, baseDn: "dc=small,dc=lab", userAttribute: uid } }`,
      ),
    ])
  const [own = ''] = listUnserved('[10.9.0.200]')
  assert.is(own, '[10.9.0.21, 10.9.0.22]')
  assert.equal(listUnserved(own), [])
})

test('the suggested upstream ends a loop through own, virtual or loopback addresses', () => {
  for (const patches of [
    [resolver('[10.9.0.22, 10.9.0.21]')],
    [resolver('[127.0.0.1, 10.9.0.200]')],
    [nameserver('a', '10.9.0.22'), nameserver('b', '10.9.0.21 10.9.0.200')],
  ]) {
    const [line = ''] = listLoops(...patches)
    assert.match(line, /^upstream: /)
    assert.equal(listLoops(...patches, patchService('dnsmasq', line)), [])
  }
})

test('a listed upstream server must not be dnsmasq itself', () => {
  for (const keys of ['upstream: [10.9.0.200]', 'upstream: [127.0.0.1]', 'options: [server=10.9.0.22]'])
    assert.is(listLoops(patchService('dnsmasq', keys)).length, 1, keys)
  assert.equal(listLoops(patchService('dnsmasq', "upstream: ['127.0.0.1#5335']")), [])
})

test('servers may ask each other if one of them can ask an outside server', () => {
  assert.equal(listLoops(resolver('[10.9.0.200, 192.0.2.53]')), [])
  assert.equal(listLoops(resolver('[10.9.0.22]', 'a'), nameserver('b', '192.0.2.53')), [])
})

test.run()
