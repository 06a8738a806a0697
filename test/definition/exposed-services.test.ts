/** A service without authentication is an error wherever the internet can reach it, and nowhere else. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { labValuesToSources, type LabValues } from '../settings/lab-files.ts'

interface Site {
  readonly name: string
  readonly subnets?: readonly string[]
  /** "N" is replaced with the node's number. */
  readonly addresses: readonly string[]
}

const rented: Site = { name: 'public', addresses: ['198.51.100.1N/24', '2001:db8:N::11/64'] }

function buildLab({ name, subnets, addresses }: Site): LabValues {
  const node = (id: number) => {
    const address = addresses.map((each) => each.replace('N', String(id)))
    return { id, addresses: { [name]: { port: 'eno1', address }, inner: { port: 'eno2', address: `10.1.0.${id}/24` } } }
  }
  return {
    'lab.yaml': { name: 'lab', platform: 'proxmox', management: { network: name } },
    'networks.yaml': {
      [name]: { carrier: 'physical', bridge: 'vmbr0', ...(subnets && { subnets }) },
      inner: { carrier: 'physical', bridge: 'vmbr1', subnets: ['10.1.0.0/24'] },
    },
    ...Object.fromEntries([1, 2, 3].map((id) => [`nodes/pve${id}.yaml`, node(id)])),
    'guests/app.yaml': { type: 'lxc', vmid: 110, node: 'pve1', addresses: { inner: '10.1.0.20' } },
  }
}

/** Returns the messages of the errors, which must all be about exposure. */
function check(services: Record<string, object>, site = rented, more: LabValues = {}): string {
  const files = Object.fromEntries(Object.entries(services).map(([name, value]) => [`services/${name}.yaml`, value]))
  const sources = labValuesToSources({ ...buildLab(site), ...files, ...more } as LabValues)
  const { errors } = parseAndValidateLab(sources, 'lab', renderers)
  for (const { rule, message } of errors) assert.is(rule, 'service-exposed', message)
  return errors.map(({ message }) => message).join('\n')
}

const alertmanager = { webhook: { url: 'https://alerts.example.com/lab' } }
const prometheus = (network: string, host = 'pve1') => ({ network, servers: [host], exporters: [host], alertmanager })
const dnsmasq = (network: string, more = {}) => ({ network, upstream: ['192.0.2.53'], servers: { pve1: {} }, ...more })
const haproxy = (network: string, port: number, more = {}) => ({
  hosts: ['pve1'],
  frontends: { web: { listen: [{ network, port: 80 }], backend: 'app' } },
  backends: { app: { network: 'inner', port, servers: { app: {} } } },
  ...more,
})
const firewall = (more = {}) => ({ hosts: ['nodes'], docker: true, ...more })

const exposed: readonly (readonly [string, Record<string, object>])[] = [
  ['Prometheus (TCP 9090) and Alertmanager (TCP 9093)', { prometheus: prometheus('public') }],
  ['node exporter (TCP 9100)', { prometheus: prometheus('public') }],
  ["HAProxy's metrics (TCP 8404)", { haproxy: haproxy('public', 3000, { metrics: { network: 'public' } }) }],
  ['etcd (TCP 2379, TCP 2380, TCP 2381)', { etcd: { cluster: 'a', network: 'public', hosts: ['nodes'] } }],
  ['the DNS resolver (TCP 53, UDP 53)', { dnsmasq: dnsmasq('inner', { options: ['listen-address=198.51.100.11'] }) }],
  ['the DNS resolver', { dnsmasq: dnsmasq('inner', { additions: false, options: ['except-interface=vmbr1'] }) }],
  ['the DNS resolver', { dnsmasq: dnsmasq('inner', { additions: false, options: ['interface=vmbr*'] }) }],
  ['NUT (TCP 3493)', { ups: { host: 'pve1', network: 'inner', feeds: ['nodes'], batteryTime: '1h' } }],
  ['VXLAN (UDP 8472)', { k3s: { network: 'inner', servers: ['pve1'], agentToken: true } }],
]

for (const [title, services] of exposed)
  test(`an error until the nodes have a firewall: ${title}`, () => {
    assert.match(check(services), title)
    assert.match(check({ ...services, firewall: firewall({ hosts: ['pve2'] }) }), title)
    assert.is(check({ ...services, firewall: firewall() }), '')
  })

test('a private network, a web site and an authoritative zone are no error', () => {
  assert.is(check({ prometheus: prometheus('inner'), dnsmasq: dnsmasq('inner') }), '')
  assert.is(check({ haproxy: haproxy('public', 3000, { metrics: { network: 'inner' } }) }), '')
  assert.is(check({ dnsmasq: dnsmasq('inner', { options: ['auth-server=ns.example.com,vmbr0'] }) }), '')
  const zone = { additions: false, options: ['auth-server=ns.example.com,vmbr0'] }
  assert.is(check({ dnsmasq: dnsmasq('inner', zone) }), '')
  assert.is(check({ ups: { host: 'pve1', feeds: ['pve1'], batteryTime: '1h' } }), '')
})

test('a flow that admits everyone to the port uncovers it', () => {
  const withFlow = (from: string, traffic: object) => {
    const flows = { metrics: { from: [from], to: ['nodes'], ...traffic } }
    return check({ prometheus: prometheus('public'), firewall: firewall({ flows }) })
  }
  for (const from of ['anywhere', '0.0.0.0/0', '128.0.0.0/1'])
    assert.match(withFlow(from, { tcp: ['9000-9091'] }), /use Prometheus \(TCP 9090\) without.*the flow "metrics"/)
  for (const from of ['203.0.113.0/24', 'inner', 'public', '::/0']) assert.is(withFlow(from, { tcp: [9090] }), '')
  assert.is(withFlow('anywhere', { tcp: [443], udp: [9090] }), '')
})

test('a port forward or a public frontend exposes the service behind it', () => {
  const inGuest = { prometheus: prometheus('inner', 'app') }
  const forward = (more = {}) => ({
    ...inGuest,
    firewall: firewall({ forwards: { metrics: { hosts: ['pve1'], tcp: [8080], guest: 'app', port: 9090, ...more } } }),
  })
  assert.match(check(forward()), 'Prometheus (TCP 9090) without a password at port 8080 of pve1')
  assert.is(check(forward({ from: ['203.0.113.7'] })), '')
  assert.is(check(forward({ port: 3000 })), '')

  const proxied = (network: string) => check({ ...inGuest, firewall: firewall(), haproxy: haproxy(network, 9090) })
  assert.match(proxied('public'), 'Prometheus behind the frontend "web" (TCP 80)')
  assert.is(proxied('inner'), '')
})

const sites: readonly (readonly [string, boolean, Site])[] = [
  ['rented servers in one subnet', true, { name: 'wan', subnets: ['5.9.0.0/24'], addresses: ['5.9.0.1N/24'] }],
  ['an example of those', true, { name: 'wan', addresses: ['192.0.2.1N/24'] }],
  ['IPv6 only', true, { name: 'wan', addresses: ['2a01:4f8:N::2/64'] }],
  ['NAT for IPv4 beside public IPv6', true, { name: 'wan', addresses: ['100.64.N.2/24', '2a01:4f8:N::2/64'] }],
  ['an example LAN', false, { name: 'lan', subnets: ['192.0.2.0/24'], addresses: ['192.0.2.1N/24'] }],
  ['a LAN without subnets', false, { name: 'public', addresses: ['192.168.1.1N/24', '2a01:4f8::1N/64'] }],
  [
    'a LAN with global IPv6',
    false,
    { name: 'lan', subnets: ['192.168.1.0/24', '2a01:4f8::/64'], addresses: ['192.168.1.1N/24', '2a01:4f8::1N/64'] },
  ],
]

for (const [title, isPublic, site] of sites)
  test(`${isPublic ? 'public' : 'not public'}: ${title}`, () => {
    const services = { haproxy: haproxy('inner', 3000, { metrics: { network: site.name } }) }
    assert.is(check(services, site) !== '', isPublic)
  })

test('accepting the exporters does not accept the server', () => {
  const acceptWarnings = [{ rule: 'service-exposed', subject: 'prometheus.exporters', reason: 'The provider filters.' }]
  const settings = {
    'lab.yaml': { name: 'lab', platform: 'proxmox', management: { network: 'public' }, acceptWarnings },
  }
  const errors = check({ prometheus: prometheus('public') }, rented, settings)
  assert.match(errors, 'Prometheus')
  assert.not.match(errors, 'exporter')
})

test.run()
