/** Labs with VLANs, unmanaged bridges and DHCP guests: what they render to, and which mistakes are reported. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listHaGuests } from '../../renderers/proxmox/ha/ha-guests.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { formatSshEndpoints, listSshRouteEndpoints } from '../../scripts/lib/bundle/ssh-route.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { hostUnreachableError, sshEndpointUnreachableError } from '../../scripts/lib/ssh/connect-errors.ts'
import { mergeSshRoutes } from '../../scripts/lib/ssh/routes.ts'
import { buildRehearsalNetworkTopology } from '../../scripts/lib/rehearsal/machines/topology.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

type Files = Readonly<Record<string, string>>

const networks = (iot = 'bridge: vmbr0, vlan: 20') => ({
  'networks.yaml': `lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }
iot: { carrier: physical, subnets: [10.20.0.0/24], ${iot} }
tenant: { carrier: physical, subnets: [10.40.0.0/24], bridge: tenant }
`,
})
const node = (id: number, more = '') => ({
  [`nodes/pve${id}.yaml`]: `id: ${id}\naddresses: { lan: { port: eno1, address: 192.0.2.1${id}, gateway: 192.0.2.1 }, ${more} }\n`,
})
const container = 'type: lxc\ncreate: {}'
const vm = "type: vm\ncreate: { image: 'local:import/debian.qcow2' }"
const camera = (addresses: string, kind = container) => ({
  'guests/camera.yaml': `${kind}\nvmid: 110\nnode: pve1\naddresses: { ${addresses} }\n`,
})
const withGateway = networks('bridge: vmbr0, vlan: 20, gateway: 10.20.0.1')

function parse(...changes: readonly Files[]) {
  const base = {
    'lab.yaml': 'name: home\nplatform: proxmox\ndebian: 13\nmanagement: { network: lan }\n',
    'services/proxmox.yaml': 'version: 9\n',
    'services/interfaces.yaml': 'hosts: [nodes]\n',
  }
  const files = Object.assign(base, networks(), node(1), node(2), camera('iot: 10.20.0.5'), ...changes) as Files
  const sources = labValuesToSources(files)
  return parseAndValidateLab(sources, 'lab', renderers)
}

function render(...changes: readonly Files[]) {
  const { lab, problems } = parse(...changes)
  assert.ok(lab, JSON.stringify(problems))
  const { rendering, findings } = renderLab(lab, renderers, {})
  assert.equal(findings, [])
  const text = (host: string, path: string) => {
    const files = rendering.hosts[host]!.parts.flatMap((part) => part.files).filter((file) => file.path.includes(path))
    return files
      .flatMap(({ content }) => rendering.contents[content]!.filter((piece) => typeof piece === 'string'))
      .join('')
  }
  return {
    lab,
    rendering,
    text,
    way: rendering.hosts['camera']!.way,
    create: rendering.guests!['camera']!.commands[0]!.join(' '),
  }
}

test('a VLAN for guests tags their NICs, and leaves the network configuration of the nodes alone', () => {
  const { create, text, way } = render(withGateway)
  assert.match(create, '--net0 name=eth0,bridge=vmbr0,gw=10.20.0.1,ip=10.20.0.5/24,tag=20')
  assert.not.match(text('pve1', '/etc/network/interfaces'), /vlan|\.20|v20/)
  assert.equal(
    [way.addresses, way.via, way.indirect],
    [['10.20.0.5'], ['pve1', 'pve2'], { through: 'namespace', vmid: 110 }],
  )
})

test("a node's address in a VLAN is on the bridge that Proxmox VE uses, or on the VLAN-aware bridge", () => {
  const { text, way } = render(node(1, 'iot: 10.20.0.2'))
  assert.match(
    text('pve1', '/etc/network/interfaces'),
    'iface vmbr0v20 inet static\n\taddress 10.20.0.2/24\n\tbridge-ports eno1.20\n',
  )
  assert.equal([way.via, way.indirect], [['pve1'], undefined])
  const aware = render(vlanAware, node(1, 'iot: { port: vmbr0.20, address: 10.20.0.2 }'))
  assert.match(aware.text('pve1', '/etc/network/interfaces'), 'iface vmbr0.20 inet static\n\taddress 10.20.0.2/24\n\n')
})

const interfacesWith = (keys: string) => ({ 'services/interfaces.yaml': `hosts: [nodes]\n${keys}\n` })
const vlanAware = interfacesWith('options: { pve1: { vmbr0: [bridge-vlan-aware yes] } }')

test('"vlanAware" gives every node the same file as the lines that the web interface writes', () => {
  const lines = '{ vmbr0: [bridge-vlan-aware yes, bridge-vids 2-4094] }'
  const raw = render(interfacesWith(`options: { pve1: ${lines}, pve2: ${lines} }`))
  const { text } = render(interfacesWith('vlanAware: [vmbr0]'))
  for (const host of ['pve1', 'pve2']) {
    assert.match(text(host, '/etc/network/interfaces'), '\tbridge-vlan-aware yes\n\tbridge-vids 2-4094\n')
    assert.is(text(host, '/etc/network/interfaces'), raw.text(host, '/etc/network/interfaces'))
  }
})

test('a bridge-vids line narrows the VLANs of a VLAN-aware bridge on its node only', () => {
  const { text } = render(interfacesWith('vlanAware: [vmbr0]\noptions: { pve1: { vmbr0: [bridge-vids 20] } }'))
  const vids = (host: string) => text(host, '/etc/network/interfaces').match(/bridge-vids.*/g)
  assert.equal([vids('pve1'), vids('pve2')], [['bridge-vids 20'], ['bridge-vids 2-4094']])
})

test('a node without the bridge gets no stanza from "vlanAware"', () => {
  const { text } = render(
    networks('bridge: vmbr1'),
    node(1, 'iot: { port: eno2, address: 10.20.0.2 }'),
    interfacesWith('vlanAware: [vmbr1]'),
  )
  assert.match(text('pve1', '/etc/network/interfaces'), /iface vmbr1 [^]*bridge-vlan-aware yes/)
  assert.not.match(text('pve2', '/etc/network/interfaces'), /vmbr1|vlan/)
})

test('a VM is reached through the router, or at the address that its node finds', () => {
  const routed = render(withGateway, camera('iot: 10.20.0.5', vm))
  assert.match(routed.create, '--net0 virtio,bridge=vmbr0,tag=20 --ipconfig0 gw=10.20.0.1,ip=10.20.0.5/24')
  assert.equal([routed.way.addresses, routed.way.indirect], [['10.20.0.5'], undefined])
  const { create, way } = render(camera("lan: { dhcp: true, mac: 'bc:24:11:00:00:05' }", vm))
  assert.match(create, '--net0 virtio=BC:24:11:00:00:05,bridge=vmbr0 --ipconfig0 ip=dhcp')
  assert.equal(way.indirect, { through: 'agent', vmid: 110 })
})

test('a VM without a gateway is reached at its link-local address, even in the run that adds a gateway', () => {
  const { way } = render(camera('iot: 10.20.0.5', vm))
  assert.equal([way.addresses, way.indirect], [['10.20.0.5'], { through: 'link', vmid: 110 }])
  const merged = mergeSshRoutes(render(withGateway, camera('iot: 10.20.0.5', vm)).rendering, { camera: way })
  assert.equal(merged['camera']?.indirect, { through: 'link', vmid: 110, addresses: ['10.20.0.5'] })
})

test('an unmanaged bridge is also needed on the nodes to which its guest fails over', () => {
  const cluster = {
    ...node(3),
    'services/corosync.yaml': 'cluster: home\nlinks: [lan]\n',
    'services/proxmox.yaml': 'version: 9\nstorage: { local-zfs: { existing: zfspool, content: [images, rootdir] } }\n',
  }
  const bridges = (kind: string) =>
    render(cluster, camera('tenant: 10.40.0.5', kind)).rendering.guestBridges?.map(
      ({ node: name, isForFailover }) => `${name}${isForFailover === true ? ' after a failover' : ''}`,
    )
  assert.equal(bridges(container), ['pve1'])
  assert.equal(bridges(`${container}\nsurvives: { node: 15m }`), [
    'pve1',
    'pve2 after a failover',
    'pve3 after a failover',
  ])
})

test('dnsmasq names a guest that is only in a VLAN', () => {
  const { text } = render({ 'services/dnsmasq.yaml': 'network: lan\nupstream: [192.0.2.1]\nservers: { pve1: {} }\n' })
  assert.match(text('pve1', 'dnsmasq'), /camera.*10\.20\.0\.5|10\.20\.0\.5.*camera/)
})

test('messages do not show the placeholder for an unknown DHCP address', () => {
  const { way } = render(camera('iot: dhcp'))
  const texts = [
    formatSshEndpoints(listSshRouteEndpoints(way)),
    hostUnreachableError('camera', way, 'timeout').failure.where,
    sshEndpointUnreachableError('camera', way.addresses[0]!, 'timeout').failure.what,
  ]
  for (const text of texts) assert.match(text, 'its DHCP address')
})

test("a container that joins its node's network is reached in its namespace until it has the new address", () => {
  const { camera: route } = mergeSshRoutes(render(camera('lan: 192.0.2.110')).rendering, {
    camera: render().way,
  })
  assert.equal(route?.indirect, { through: 'namespace', vmid: 110, addresses: ['10.20.0.5'] })
})

const dnsmasq = { 'services/dnsmasq.yaml': 'network: lan\nservers: { pve1: { ranges: [192.0.2.200-192.0.2.250] } }\n' }

test('only a reserved DHCP address gets a name and a reservation', () => {
  const hosts = { 'services/hosts.yaml': 'network: lan\n' }
  const reserved = render(dnsmasq, hosts, camera("lan: { dhcp: true, address: 192.0.2.110, mac: 'BC:24:11:00:00:05' }"))
  assert.match(reserved.text('pve1', 'dnsmasq'), /bc:24:11:00:00:05,.*192\.0\.2\.110/)
  assert.match(reserved.text('pve1', '/etc/hosts'), '192.0.2.110 camera')
  const unknown = render(dnsmasq, hosts, camera('lan: dhcp'))
  assert.not.match(unknown.text('pve1', 'dnsmasq') + unknown.text('pve1', '/etc/hosts'), 'camera')
  assert.is(unknown.text('camera', '/etc/hosts'), '')
})

test('a guest in a VLAN depends on the uplink of its bridge, can fail over, and is routed in a rehearsal', () => {
  const storage = { 'services/proxmox.yaml': 'version: 9\nstorage: { tank: { zfspool: tank, content: [rootdir] } }\n' }
  const { lab, rendering } = render(
    storage,
    camera('iot: 10.20.0.5, tenant: dhcp', `${container}\nsurvives: { node: 15m }`),
  )
  assert.equal(listHaGuests(lab)[0]?.nodes, ['pve1', 'pve2'])
  const { members } = rendering.hosts['camera']!.groups.find(({ id }) => id === 'guest@camera')!
  assert.equal(
    members.map(({ needs }) => needs),
    [[['net:lan@pve1']], [['net:lan@pve1']]],
  )
  assert.equal(
    buildRehearsalNetworkTopology([lab]).guests[0]?.ports.map(({ routedFrom }) => routedFrom),
    ['192.0.2.11', '192.0.2.11'],
  )
})

const haproxy = `hosts: [nodes]
frontends: { web: { listen: [{ network: lan, port: 80 }], backend: web } }
backends: { web: { network: lan, port: 80, servers: { camera: {} } } }
`
const moreNetworks = (line: string) => ({ 'networks.yaml': networks()['networks.yaml'] + line })

// prettier-ignore
const mistakes: readonly (readonly [title: string, rule: string | RegExp, ...files: Files[]])[] = [
  ['a VLAN without a bridge', 'vlan-without-bridge', networks('vlan: 20')],
  ['one VLAN twice', 'interface-taken', moreNetworks('more: { carrier: physical, bridge: vmbr0, vlan: 20 }')],
  ['a VLAN with a larger MTU than its bridge', 'mtu-too-large', networks('bridge: vmbr0, vlan: 20, mtu: 9000')],
  ['a gateway in another subnet', 'gateway-outside-subnet', networks('bridge: vmbr0, vlan: 20, gateway: 10.21.0.1')],
  ['a gateway beside a virtual router', 'two-default-gateways', networks('bridge: vmbr0, vlan: 20, gateway: 10.20.0.1, router: 10.20.0.9')],
  ["a node's address on the port that Proxmox VE would take", 'port-taken', moreNetworks('old: { carrier: physical }'), node(1, 'old: { port: eno1.20, address: 10.9.0.1/24 }')],
  ['eno1.20 beside a VLAN-aware bridge', 'vlan-port', vlanAware, node(1, 'iot: 10.20.0.2')],
  ['eno1.20 beside "vlanAware"', 'vlan-port', interfacesWith('vlanAware: [vmbr0]'), node(1, 'iot: 10.20.0.2')],
  ['"vlanAware" for an unmanaged bridge', 'unknown-bridge', interfacesWith('vlanAware: [tenant]')],
  ['vmbr0.20 on another bridge', 'vlan-port', node(1, 'iot: { port: vmbr0.20, address: 10.20.0.2 }')],
  ['a bridge that only other nodes have', 'guest-network', node(2, 'tenant: { port: eno2, address: 10.40.0.2 }'), camera('tenant: 10.40.0.5')],
  ['a firewall that blocks the link-local connection to a VM', 'no-way-to-host', camera('iot: 10.20.0.5', vm), { 'services/firewall.yaml': 'hosts: [all]\nmanagement: [lan]\n' }],
  ['an sshd that does not listen on the link-local address of a VM', 'sshd-address', camera('iot: 10.20.0.5', vm), { 'services/sshd.yaml': 'hosts: [camera]\nlisten: [iot]\n' }],
  ['neither an address nor DHCP', 'address-missing', camera('iot: { gateway: 10.20.0.1 }')],
  ['DHCP with a gateway', 'dhcp-gateway', camera('iot: { dhcp: true, gateway: 10.20.0.1 }')],
  ['DHCP with two addresses', 'dhcp-address', camera('iot: { dhcp: true, address: [10.20.0.5, 10.20.0.6] }')],
  ['one MAC address twice', 'mac-taken', camera("iot: { dhcp: true, mac: 'BC:24:11:00:00:05' }, lan: { dhcp: true, mac: 'bc:24:11:00:00:05' }")],
  ['a reservation without a MAC address', 'reservation-without-mac', dnsmasq, camera('lan: { dhcp: true, address: 192.0.2.110 }')],
  ['a flow from an unknown address', 'source-without-address', camera('lan: dhcp'), { 'services/firewall.yaml': 'hosts: [nodes]\nflows: { web: { from: [camera], to: [nodes], tcp: [80] } }\n' }],
  ['a backend at an unknown address', /camera uses DHCP, so reserve/, camera('lan: dhcp'), { 'services/haproxy.yaml': haproxy }],
  ['a DNS server at an unknown address', /camera uses DHCP, so reserve/, camera('lan: dhcp'), { 'services/dnsmasq.yaml': 'network: lan\nservers: { camera: {} }\n' }],
  ['an etcd member at an unknown address', /camera uses DHCP, so reserve/, camera('lan: dhcp'), { 'services/etcd.yaml': 'cluster: store\nnetwork: lan\nhosts: [camera]\n' }],
]

for (const [title, expected, ...files] of mistakes) {
  test(`check reports ${title}`, () => {
    const { errors } = parse(...files)
    const isExpected = ({ rule, help }: (typeof errors)[number]) =>
      typeof expected === 'string' ? rule === expected : expected.test(help ?? '')
    assert.ok(errors.some(isExpected), JSON.stringify(errors))
  })
}

test.run()
