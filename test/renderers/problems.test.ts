/** Every rule of every renderer detects the error planted for it and reports the right location. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { Finding, Json, Lab } from '../../renderers/renderer.ts'
import { hostNameToTincName } from '../../renderers/tinc/name.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { requireValidLabState } from '../settings/state.ts'
import { everydayLab } from '../review/everyday-lab.ts'
import { withLabValue } from './with-lab-value.ts'
import { loadTestLab } from './lab-folder.ts'
import { mistakesAndFixes } from './mistakes-and-fixes.ts'
import { upsMistakesAndFixes } from './ups/mistakes-and-fixes.ts'

const example = await loadTestLab('example')
const pair = await loadTestLab('pair')
const duo = await loadTestLab('duo')
const watched = await loadTestLab('watched')
const front = await loadTestLab('front')
const office = await loadTestLab('office')
const walled = await loadTestLab('walled')
const trinity = await loadTestLab('trinity')
const basics = await loadTestLab('basics')
const visited = await loadTestLab('visited')

function findings(service: string, lab: Lab): readonly Finding[] {
  const renderer = renderers.find((one) => one.service === service)
  const missed = lab.services[service] === undefined ? renderer?.missed?.(lab) : undefined
  const ofSecrets = renderer?.secretProblems?.(lab, { 'proxmox.storage.safe.key': 32 }) ?? []
  const conflicts = renderer?.secretConflicts?.(lab, ['haproxy.certificates.old']) ?? []
  const ofFlows = renderer?.flowProblems?.(lab) ?? []
  return [
    ...(renderer?.problems(lab) ?? []),
    ...(renderer?.advice?.(lab) ?? []),
    ...(missed ?? []),
    ...ofSecrets,
    ...conflicts,
    ...ofFlows,
    ...(renderer?.groupProblems?.(lab, []) ?? []),
  ]
}

for (const { service, problems } of renderers) {
  test(`${service} reports no problems for the valid test labs`, () => {
    assert.equal(problems(example), [])
    assert.equal(problems(pair), [])
    assert.equal(problems(duo), [])
    assert.equal(problems(watched), [])
    assert.equal(problems(front), [])
    assert.equal(problems(walled), [])
    assert.equal(problems(trinity), [])
    assert.equal(problems(basics), [])
    assert.equal(problems(visited), [])
  })
}

/** The same lab on Proxmox VE nodes. */
function proxmox(lab: Lab): Lab {
  const hosts = Object.entries(lab.hosts).map(([name, host]) => [name, { ...host, platform: 'proxmox' }] as const)
  return { ...lab, hosts: Object.fromEntries(hosts) }
}

type Planted = readonly [
  rule: string,
  service: string,
  lab: Lab,
  path: readonly (string | number)[],
  value: Json | undefined,
  message: RegExp,
]

const notifyAt = ['services', 'notify']
const mailTo = (more: object) => ({
  a: { email: { to: ['a@example.com'], from: 'b@example.com', server: 'mx:25', ...more } },
})
const hookAt = (webhook: Json) => ({ a: { webhook } })
const withoutReceiver = withLabValue(watched, ['services', 'prometheus', 'alertmanager'], undefined)
const nfsAt = (server: string) => ({ nfs: { server, export: '/vz' }, content: ['iso'] })
const createPath = (guest: string, ...path: readonly string[]) => ['hosts', guest, 'guest', 'create', ...path]
/** A lab with a container that the deployment creates. */
const making = withLabValue(office, createPath('files1'), {})
const imageUrl = { url: 'https://images.example.com/a.img', sha256: 'a'.repeat(64) }
/** A lab with a VM that is created from a download and has cloud-init data. */
const sourced = withLabValue(office, createPath('desk1'), { imageDownload: imageUrl, cloudInit: 'vendor.yaml' })
const withVendorFile = withLabValue(sourced, ['files', 'vendor.yaml'], '#cloud-config\n')
const localWith = (...content: readonly string[]) => ({ local: { dir: '/var/lib/vz', content } })
const threeNodes = requireValidLabState(everydayLab).lab
const apart = withLabValue(threeNodes, ['services', 'proxmox', 'antiAffinity'], { apps: ['wiki', 'docker'] })
const placed = (name: string, nodes: Json) => ({
  resources: { docker: {}, wiki: {} },
  placement: { [name]: { guests: ['docker', 'wiki'], nodes, only: true } },
})
const group = (...path: readonly string[]) => ['services', 'groups', 'apps', ...path]
const grouped = withLabValue(threeNodes, ['services', 'groups'], {
  apps: { guests: ['wiki', 'docker'], minimum: 1, probe: { port: 80 } },
})
const ceph = (key: string) => ['services', 'ceph', key]
const withCeph = withLabValue(threeNodes, ['services', 'ceph'], {
  network: 'lan',
  monitors: ['nodes'],
  osds: ['nodes'],
})
const withCephClient = withLabValue(withCeph, ceph('clients'), ['docker'])
const makingVm = withLabValue(office, createPath('desk1'), { image: 'local:import/debian.qcow2' })
const lossOf = (guest: string) => ['hosts', guest, 'guest', 'lossMinutes']
/** Labs with HA guests, which fail over when their node fails. */
const [livingDesk, livingFiles] = [
  withLabValue(office, lossOf('desk1'), 15),
  withLabValue(office, lossOf('files1'), 15),
]

const services = (...path: readonly (string | number)[]) => ['services', ...path]
const dns = (...path: readonly (string | number)[]) => services('dnsmasq', ...path)
const vrrp = (...path: readonly (string | number)[]) => services('keepalived', 'routers', 'services', ...path)
const prometheusPath = (...path: readonly (string | number)[]) => services('prometheus', ...path)
const proxy = (...path: readonly (string | number)[]) => services('haproxy', ...path)
const web = (...path: readonly (string | number)[]) => proxy('frontends', 'web', ...path)
const wiki = (...path: readonly (string | number)[]) => proxy('backends', 'wiki', ...path)
const store = (...path: readonly (string | number)[]) => services('etcd', ...path)
const kube = (...path: readonly (string | number)[]) => services('k3s', ...path)
const routerPath = (...path: readonly (string | number)[]) => services('keepalived', 'routers', ...path)
const pve = (...path: readonly (string | number)[]) => services('proxmox', ...path)
const withToken = (user: object, token = 'a@pve!ci') => ({
  version: 9,
  users: { 'a@pve': { tokens: { ci: {} }, ...user } },
  access: [{ path: '/vms', tokens: [token], roles: ['PVEAuditor'] }],
})
const nets = (...path: readonly (string | number)[]) => services('tinc', 'networks', ...path)

const firewallPath = (...path: readonly (string | number)[]) => services('firewall', ...path)

const sshdPath = (...path: readonly (string | number)[]) => services('sshd', ...path)
const guests = (...path: readonly (string | number)[]) => services('zerotier', ...path)
const kernel = (...path: readonly (string | number)[]) => services('sysctl', ...path)
/** The deployer logs in as a user other than root. */
const byAlice = withLabValue(basics, ['management', 'user'], 'alice')

/** One node is behind a router. */
const hidden = withLabValue(
  example,
  ['hosts', 'pve3', 'addresses', 'public', 'addresses'],
  [{ ip: '192.168.1.13', prefix: 24, family: 4 }],
)
const forwarding = '/etc/sysctl.d/60-forwarding.conf'

const tunnel = await loadTestLab('tunnel')
const certified = await loadTestLab('certified')
const acme = (...path: readonly string[]) => services('acme', ...path)
const certificate = (...path: readonly string[]) => acme('certificates', ...path)
const provider = acme('dns')
const withCaFile = withLabValue(certified, acme('caFile'), 'ca.pem')
const withScript = withLabValue(certified, provider, { zone: { script: { file: 'dns.sh' } } })
const withLetsEncrypt = withLabValue(certified, acme('directory'), undefined)
const proxmoxWithAcme = withLabValue(
  withLabValue(example, services('proxmox'), { version: 9 }),
  acme(),
  certified.services['acme'],
)
const filtered = withLabValue(example, services('firewall'), { hosts: ['all'], management: ['203.0.113.0/24'] })
const forwards = services('firewall', 'forwards')
const forward = (changes: Readonly<Record<string, Json>>) => ({
  git: { hosts: ['nodes'], tcp: [2222], guest: 'dns1', port: 22, ...changes },
})
const remote = await loadTestLab('remote')
const peer = (...path: readonly string[]) => services('wireguard', 'peers', ...path)
const remoteAccess = (...path: readonly string[]) => services('wireguard', 'remoteAccess', ...path)
const laptop = { publicKey: `${'A'.repeat(42)}E=`, reach: ['nodes'] }

const { lab: everyday } = requireValidLabState(everydayLab)
const conflicted = withLabValue(everyday, ['files'], {
  'nodes/etc/motd': '<<<<<<< HEAD\na\n=======\nb\n>>>>>>> main\n',
})
const ownItem = (path: string) => ({ title: 'Own', hosts: ['nodes'], layer: 'router', files: [path] })

const planted: readonly Planted[] = [
  [
    'port-not-made',
    'interfaces',
    example,
    ['hosts', 'pve1', 'addresses', 'public', 'port'],
    'bond0',
    /ports of "bond0", so pve1 will lose/,
  ],
  [
    'nodes-apart',
    'tinc',
    hidden,
    ['hosts', 'pve2', 'addresses', 'public', 'addresses'],
    [{ ip: '192.168.2.12', prefix: 24, family: 4 }],
    /cannot connect directly/,
  ],
  [
    'secret-in-file',
    'custom',
    example,
    ['files', `nodes${forwarding}`],
    'password=hunter22\n',
    /looks like a plaintext secret/,
  ],
  [
    'secret-without-template',
    'custom',
    example,
    services('custom', 'forwarding', 'files', 0),
    { path: forwarding, secrets: ['password'] },
    /is not a template/,
  ],
  ['unknown-host', 'slapd', visited, services('slapd', 'hosts', 0), 'peple1', /no group "peple1"/],
  ['unknown-network', 'slapd', visited, services('slapd', 'network'), 'iner', /no network "iner"/],
  ['unknown-host', 'zerotier', visited, guests('hosts', 0), 'home2', /no host and no group "home2"/],
  ['not-a-subnet', 'zerotier', visited, guests('subnets', 0), '10.147.17.0/42', /is not a subnet/],
  [
    'visitors-in-lab-network',
    'zerotier',
    visited,
    guests('subnets', 0),
    '10.4.0.0/16',
    /overlaps network "inner" \(10\.4\.0/,
  ],
  ['member-of-two-users', 'zerotier', visited, guests('users', 'ben', 0), '87c29dbef6', /already belongs to anna/],
  ['unknown-user', 'zerotier', visited, guests('access', 'web', 'users', 0), 'ana', /no user "ana"/],
  [
    'access-to-nothing',
    'zerotier',
    visited,
    guests('access', 'directory', 'tcp'),
    undefined,
    /"directory" is missing a destination/,
  ],
  [
    'access-to-nothing',
    'zerotier',
    visited,
    guests('access', 'web', 'address'),
    undefined,
    /"web" is missing a destination/,
  ],
  ['unknown-network', 'zerotier', visited, guests('access', 'web', 'network'), 'iner', /no network "iner"/],
  ['unknown-host', 'zerotier', visited, guests('access', 'directory', 'hosts', 0), 'people9', /no group "people9"/],
  [
    'visited-without-address',
    'zerotier',
    visited,
    guests('access', 'directory', 'network'),
    'lan',
    /people1 in "lan", but people1 has no address/,
  ],
  ['unknown-virtual-address', 'zerotier', visited, guests('access', 'web', 'address'), 'wep', /no virtual IP "wep"/],
  ['directory-without-address', 'slapd', visited, services('slapd', 'network'), 'lan', /people1 .* no IPv4 address in/],
  [
    'unknown-source',
    'firewall',
    walled,
    firewallPath('flows', 'web', 'from', 0),
    'lann',
    /"lann" is not a network, host, group/,
  ],
  ['unknown-source', 'firewall', walled, firewallPath('management', 0), '203.0.113.0/33', /not a .* address or subnet/],
  ['source-is-two', 'firewall', walled, ['hosts', 'gate1', 'tags'], ['lan'], /"lan" is ambiguous/],
  ['flow-to-unguarded', 'firewall', walled, firewallPath('hosts'), ['gate1', 'names1'], /"gate2" has no firewall/],
  ['flow-of-nothing', 'firewall', walled, firewallPath('flows', 'web', 'tcp'), undefined, /"web" allows no traffic/],
  [
    'not-a-range',
    'firewall',
    walled,
    firewallPath('flows', 'web', 'tcp', 1),
    '8010-8000',
    /8010-8000 is not a valid port range/,
  ],
  [
    'not-a-range',
    'firewall',
    walled,
    firewallPath('flows', 'web', 'tcp', 1),
    '8000-80000',
    /8000-80000 is not a valid port range/,
  ],
  ['unknown-host', 'firewall', walled, firewallPath('hosts', 0), 'gate3', /no host and no group "gate3"/],
  [
    'management-carried',
    'firewall',
    example,
    firewallPath(),
    { hosts: ['all'], management: ['services'] },
    /only from services/,
  ],
  ['unknown-host', 'sysctl', basics, kernel('forwarding', 0), 'nods', /no host and no group "nods"/],
  ['unknown-host', 'sysctl', basics, kernel('values', 'host3'), { 'vm.swappiness': 1 }, /no host "host3"/],
  ['left-to-proxmox', 'sysctl', basics, kernel('values', 'all', 'net.bridge.bridge-nf-call-iptables'), 0, /host1/],
  [
    'not-in-a-container',
    'sysctl',
    basics,
    kernel('values', 'all', 'vm.swappiness'),
    1,
    /vm\.swappiness cannot be set on box/,
  ],
  ['unknown-network', 'hosts', basics, services('hosts', 'network'), 'iner', /no network "iner"/],
  ['unknown-host', 'hosts', basics, services('hosts', 'hosts'), ['nods'], /no host and no group "nods"/],
  [
    'name-without-address',
    'hosts',
    basics,
    ['hosts', 'host2', 'addresses', 'inner'],
    undefined,
    /host2 has no address/,
  ],
  ['unknown-host', 'resolver', basics, services('resolver', 'hosts', 0), 'nods', /no host and no group "nods"/],
  [
    'not-an-address',
    'resolver',
    basics,
    services('resolver', 'servers', 1),
    '192.0.2',
    /"192.0.2" is not an IP address/,
  ],
  [
    'resolvers-all-of-lab',
    'resolver',
    basics,
    services('resolver', 'servers'),
    ['10.6.0.21'],
    /of host1 .*cannot resolve names/,
  ],
  [
    'resolvers-all-of-lab',
    'resolver',
    example,
    services('resolver'),
    { hosts: ['all'], servers: ['10.0.1.9'] },
    /pve1/,
  ],
  ['unknown-host', 'time', basics, services('time', 'hosts', 0), 'nods', /no host and no group "nods"/],
  ['clock-of-a-container', 'time', basics, services('time', 'hosts', 0), 'box', /box is a container/],
  ['unknown-host', 'sshd', basics, sshdPath('hosts', 0), 'al', /no host and no group "al"/],
  ['unknown-network', 'sshd', basics, sshdPath('listen', 0), 'publik', /no network "publik"/],
  [
    'sshd-address',
    'sshd',
    basics,
    sshdPath('listen'),
    ['inner'],
    /host1 listens only on .*, but quorate connects to 198/,
  ],
  ['listens-nowhere', 'sshd', basics, sshdPath('listen'), ['public'], /box has no address in any/],
  ['sshd-user', 'sshd', basics, sshdPath('users'), ['alice'], /box does not let root log in/],
  ['sshd-user', 'sshd', basics, sshdPath('rootLogin'), false, /box does not let root log in/],
  ['root-between-nodes', 'sshd', byAlice, sshdPath('rootLogin'), false, /root cannot log in to host1/],
  ['root-between-nodes', 'sshd', byAlice, sshdPath('users'), ['alice'], /root cannot log in to host1/],
  ['keys-of-nobody', 'sshd', basics, sshdPath('users'), ['root'], /alice has keys/],
  [
    'broken-key',
    'sshd',
    basics,
    sshdPath('keys', 'alice', 0),
    'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEHm',
    /not a valid public key/,
  ],
  [
    'broken-key',
    'sshd',
    basics,
    sshdPath('keys', 'alice', 0),
    'ssh-rsa AAAAC3NzaC1lZDI1NTE5AAAAAUE=',
    /not a valid public key/,
  ],
  ['unknown-network', 'corosync', example, services('corosync', 'links', 0), 'clutser', /no network "clutser"/],
  [
    'link-twice',
    'corosync',
    example,
    services('corosync', 'links'),
    ['cluster', 'cluster'],
    /"cluster" is already used by link 0/,
  ],
  [
    'link-number-taken',
    'corosync',
    pair,
    services('corosync', 'links', 1, 'number'),
    0,
    /number 0 is already used by "mesh"/,
  ],
  ['no-link-zero', 'corosync', pair, services('corosync', 'links', 0, 'number'), 2, /no link 0/],
  [
    'link-missing',
    'corosync',
    pair,
    ['hosts', 'node-a', 'addresses', 'mesh'],
    undefined,
    /node-a has no address in "mesh"/,
  ],
  ['node-id-missing', 'corosync', example, ['hosts', 'pve2', 'id'], null, /pve2 has no id/],
  ['mixed-platforms', 'corosync', example, ['hosts', 'pve2', 'platform'], 'debian', /cannot share a cluster/],
  ['even-votes', 'corosync', example, services('corosync', 'votes'), { pve1: 2 }, /votes \(4\).*only 1\. .* with 3/],
  ['even-votes', 'corosync', pair, services('corosync', 'twoNode'), false, /votes \(2\).*only 0/],
  ['two-node', 'corosync', example, services('corosync', 'twoNode'), true, /3 node.* with 3 vote/],
  ['device-and-two-node', 'corosync', duo, services('corosync', 'twoNode'), true, /both two_node and a quorum device/],
  ['device-on-node', 'corosync', duo, services('corosync', 'device', 'host'), 'left', /"left" is a cluster node/],
  [
    'device-on-node',
    'corosync',
    duo,
    services('corosync', 'device', 'host'),
    '10.5.0.12',
    /"10\.5\.0\.12" is a cluster node/,
  ],
  [
    'device-on-node',
    'corosync',
    example,
    services('corosync', 'device'),
    { host: 'dns1', network: 'services' },
    /"dns1" is a guest on .*pve1/,
  ],
  [
    'device-without-address',
    'corosync',
    withLabValue(
      withLabValue(duo, ['hosts', 'left', 'addresses', 'cable'], undefined),
      ['hosts', 'right', 'addresses', 'cable'],
      undefined,
    ),
    services('corosync'),
    { cluster: 'duo', links: ['cable'], device: { host: 'left', network: 'cable' } },
    /left has no address in "cable"/,
  ],
  [
    'device-out-of-reach',
    'corosync',
    duo,
    ['hosts', 'left', 'addresses', 'lan'],
    undefined,
    /left has no address in "lan"/,
  ],
  ['device-votes', 'corosync', duo, services('corosync', 'device', 'votes'), 2, /device has 2/],
  ['device-votes', 'corosync', duo, services('corosync', 'votes'), { left: 2 }, /nodes have 2, 1 and/],
  [
    'device-votes',
    'corosync',
    duo,
    services('corosync', 'device'),
    { host: '192.0.2.53', network: 'lan', algorithm: 'lms', votes: 2 },
    /has 2 votes, .* fewer than the 2/,
  ],
  [
    'device-beside-odd-nodes',
    'corosync',
    example,
    services('corosync', 'device'),
    { host: '192.0.2.53', network: 'public', algorithm: 'lms' },
    /odd number of nodes \(3\).*loss of any node/,
  ],
  ['device-host', 'corosync', duo, services('corosync', 'device', 'host'), 'witness', /"witness" is neither a host/],
  ['unknown-network', 'corosync', duo, services('corosync', 'device', 'network'), 'lam', /no network "lam"/],
  ['unknown-host', 'corosync', example, services('corosync', 'votes'), { pve9: 1, pve1: 3 }, /no host "pve9"/],
  ['consensus-too-short', 'corosync', pair, services('corosync', 'consensus'), 1600, /1600 ms/],
  ['unknown-network', 'tinc', example, nets('clutser'), { port: 700 }, /no network "clutser"/],
  ['vpn-on-a-guest', 'tinc', example, nets('services', 'keys'), { dns1: 'on-host' }, /tinc runs on nodes only/],
  ['not-a-vpn', 'tinc', example, nets('public'), { port: 700 }, /is physical, not tinc/],
  ['vpn-over-vpn', 'tinc', example, services('tinc', 'over'), 'services', /is itself a tinc VPN/],
  ['port-taken', 'tinc', example, nets('services', 'port'), 655, /"cluster" already uses port 655/],
  [
    'key-of-nobody',
    'tinc',
    example,
    nets('cluster', 'keys'),
    { dns: 'on-host' },
    /"dns" is not a node with an address in/,
  ],
  [
    'unknown-tinc-option',
    'tinc',
    example,
    nets('cluster', 'options'),
    { PingIntervall: 5 },
    /"PingIntervall" is not a tinc\.conf variable/,
  ],
  ['bridged-router', 'tinc', example, nets('services', 'mode'), 'router', /bridge vmbr1/],
  [
    'port-untold',
    'tinc',
    withLabValue(example, nets('cluster', 'additions'), false),
    nets('cluster'),
    { port: 700, additions: false, options: { Port: 700 } },
    /pve1 listens on port 700/,
  ],
  [
    'detours-unsaid',
    'tinc',
    withLabValue(example, nets('cluster', 'additions'), false),
    nets('cluster', 'detours'),
    true,
    /"detours" has no effect in the VPN "cluster"/,
  ],
  ['no-detour', 'tinc', pair, nets('mesh', 'detours'), true, /no third node/],
  [
    'rare-pings',
    'corosync',
    example,
    services('corosync', 'pingInterval'),
    undefined,
    /lost ping in the VPN "cluster"/,
  ],
  ['pings-too-rare', 'corosync', example, services('corosync', 'pingInterval'), 1810, /every 1810 ms.* after 1825 ms/],
  ['pings-too-rare', 'corosync', example, services('corosync', 'pingTimeout'), 200, /every 200 ms.* after 200 ms/],
  ['ping-timeout-too-long', 'corosync', pair, services('corosync', 'pingTimeout'), 9000, /after 9000 ms/],
  ['one-link', 'corosync', example, ['services', 'corosync', 'links'], ['cluster'], /depend on the VPN "cluster"/],
  [
    'unknown-tinc-option',
    'tinc',
    example,
    nets('cluster', 'options'),
    { ConectTo: 'x' },
    /"ConectTo" .* silently ignore/,
  ],
  ['tinc-option-reserved', 'tinc', example, nets('cluster', 'options'), { Mode: 'hub' }, /"Mode" cannot be set/],
  [
    'no-way-to-peer',
    'tinc',
    example,
    ['hosts', 'pve2', 'addresses', 'public'],
    undefined,
    /pve2.*no address in "public"/,
  ],
  ['network-not-carried', 'tinc', example, nets('services'), undefined, /"services" is tinc, but/],
  [
    'vlan-port',
    'interfaces',
    withLabValue(example, ['networks', 'iot'], { ...example.networks['public']!, name: 'iot', vlan: 20 }),
    ['hosts', 'pve1', 'addresses', 'iot'],
    {
      network: 'iot',
      addresses: [{ ip: '10.20.0.2', prefix: 24, family: 4 }],
      gateways: [],
      port: 'vmbr0.20',
      line: null,
    },
    /vmbr0 is not VLAN-aware on pve1/,
  ],
  [
    'reservation-without-mac',
    'dnsmasq',
    example,
    ['hosts', 'dns2', 'addresses', 'services', 'byDhcp'],
    true,
    /cannot reserve \S+ for dns2/,
  ],
  [
    'no-way-to-host',
    'firewall',
    withLabValue(
      withLabValue(example, ['networks', 'iot'], { ...example.networks['public']!, name: 'iot', vlan: 20 }),
      ['hosts', 'dns2'],
      {
        ...example.hosts['dns2']!,
        guest: { type: 'vm', vmid: 102, node: 'pve2', create: {} },
        addresses: {
          iot: {
            network: 'iot',
            addresses: [{ ip: '10.20.0.5', prefix: 24, family: 4 }],
            gateways: [],
            port: null,
            line: null,
          },
        },
      },
    ),
    services('firewall'),
    { hosts: ['all'], management: ['198.51.100.0/24'] },
    /dns2 has no gateway/,
  ],
  ['unknown-host', 'interfaces', example, services('interfaces', 'hosts', 0), 'ndoes', /no host and no group "ndoes"/],
  ['interfaces-of-a-guest', 'interfaces', example, services('interfaces', 'hosts'), ['all'], /dns1.* is a guest/],
  [
    'port-not-set-up',
    'interfaces',
    withLabValue(example, services('interfaces'), undefined),
    ['hosts', 'pve1', 'addresses', 'public', 'port'],
    'eno1.20',
    /not create eno1\.20 on pve1/,
  ],
  ['unknown-network', 'keepalived', example, vrrp('network'), 'servces', /no network "servces"/],
  ['no-virtual-address', 'keepalived', example, vrrp('network'), 'cluster', /has no address for its virtual router/],
  ['unknown-host', 'keepalived', example, vrrp('priorities'), { pve1: 250, pve4: 240 }, /no host "pve4"/],
  ['router-is-a-guest', 'keepalived', example, vrrp('priorities'), { dns1: 250, pve1: 240 }, /dns1.* is a guest/],
  [
    'router-without-address',
    'keepalived',
    example,
    ['hosts', 'pve2', 'addresses', 'services'],
    undefined,
    /no IPv4 address/,
  ],
  ['priority-taken', 'keepalived', example, vrrp('priorities', 'pve2'), 250, /pve2 and pve1 both have priority 250/],
  ['prefix-too-long', 'keepalived', example, vrrp('prefix'), 64, /64 is too long for .* 10\.0\.1\.1/],
  ['open-block', 'keepalived', example, vrrp('options'), { pve1: ['track_script {'] }, /unbalanced/],
  [
    'option-of-the-lab',
    'keepalived',
    example,
    vrrp('options'),
    { pve1: ['priority 9'] },
    /"priority 9" sets an option/,
  ],
  ['slow-takeover', 'keepalived', example, vrrp('priorities'), { pve1: 100, pve2: 75 }, /by 0\.71 s/],
  ['password-needs-whole-seconds', 'keepalived', example, vrrp('interval'), 0.5, /version 3/],
  [
    'found-in-part',
    'keepalived',
    example,
    ['asFound'],
    { 'pve1/etc/keepalived/keepalived.conf': '' },
    /as found on pve1 but generated on pve2, pve3/,
  ],
  [
    'router-id-taken',
    'keepalived',
    example,
    services('keepalived', 'routers', 'z'),
    { network: 'services', id: 10, priorities: { pve1: 1 } },
    /ID 10/,
  ],
  [
    'two-routers',
    'keepalived',
    example,
    services('keepalived', 'routers', 'z'),
    { network: 'services', id: 11, priorities: { pve1: 1 } },
    /already/,
  ],
  ['unknown-host', 'etcd', trinity, store('hosts'), ['nodes', 's9'], /no host and no group "s9"/],
  ['unknown-network', 'etcd', trinity, store('network'), 'aps', /no network "aps"/],
  [
    'member-without-address',
    'etcd',
    trinity,
    ['hosts', 's2', 'addresses', 'apps'],
    undefined,
    /s2 .* no IPv4 address in "apps"/,
  ],
  [
    'members-on-one-node',
    'etcd',
    trinity,
    store('hosts'),
    ['s1', 's2', 'k1'],
    /node s1 fails, two members are lost: k1 and s1/,
  ],
  ['even-members', 'etcd', trinity, store('hosts'), ['s1', 's2'], /members \(2\), .* only 0/],
  ['election-too-short', 'etcd', trinity, store('election'), 700, /700 ms, .* heartbeat interval \(150 ms\)/],
  [
    'clients-unauthenticated',
    'etcd',
    trinity,
    store('clients'),
    undefined,
    /anyone who can reach its members in "apps"/,
  ],
  ['unknown-host', 'k3s', trinity, kube('servers'), ['control', 'k9'], /no host and no group "k9"/],
  ['unknown-host', 'k3s', trinity, kube('agents'), ['w9'], /no host and no group "w9"/],
  ['unknown-network', 'k3s', trinity, kube('network'), 'aps', /no network "aps"/],
  ['unknown-virtual-address', 'k3s', trinity, kube('api'), 'apy', /no virtual IP "apy"/],
  ['k3s-without-address', 'k3s', trinity, ['hosts', 'k2', 'addresses', 'apps'], undefined, /k2 .* no IPv4 address/],
  ['server-and-agent', 'k3s', trinity, kube('agents'), ['k1'], /k1 is already a server/],
  [
    'servers-on-one-node',
    'k3s',
    trinity,
    ['hosts', 'k2', 'guest', 'node'],
    's1',
    /node s1 fails, two servers are lost: k1 and k2/,
  ],
  ['k3s-agents-have-server-token', 'k3s', trinity, kube('agentToken'), undefined, /agents get the server token/],
  ['even-servers', 'k3s', trinity, kube('servers'), ['k1', 'k2'], /servers \(2\), .* only 0/],
  ['k3s-range', 'k3s', trinity, kube('pods'), '10.420.0.0/16', /10\.420\.0\.0\/16 is not a valid address range/],
  ['k3s-range-taken', 'k3s', trinity, kube('pods'), '10.0.0.0/8', /overlaps network "apps"/],
  ['k3s-range-taken', 'k3s', trinity, kube('services'), '10.42.128.0/20', /overlaps the range for pods/],
  ['unknown-host', 'haproxy', front, proxy('hosts', 0), 'egde1', /no host and no group "egde1"/],
  ['unknown-network', 'haproxy', front, web('listen', 0, 'network'), 'appps', /no network "appps"/],
  ['unknown-network', 'haproxy', front, wiki('network'), 'appps', /no network "appps"/],
  ['unknown-network', 'haproxy', front, proxy('metrics', 'network'), 'laan', /no network "laan"/],
  [
    'no-virtual-address',
    'haproxy',
    front,
    web('listen', 1, 'address'),
    'router',
    /"lan" has no virtual router address/,
  ],
  [
    'instance-without-address',
    'haproxy',
    front,
    ['hosts', 'edge2', 'addresses', 'apps'],
    undefined,
    /edge2 .* "apps" but has no address/,
  ],
  [
    'port-taken',
    'haproxy',
    front,
    proxy('frontends', 'moved', 'listen', 0, 'port'),
    143,
    /"imap" already listens on 10\.7\.0\.1:143|"moved" already listens/,
  ],
  ['port-taken', 'haproxy', front, proxy('metrics', 'port'), 8080, /"web" already listens on 192\.0\.2\.12:8080/],
  ['port-in-use', 'haproxy', front, web('listen', 1, 'port'), 22, /sshd.* port 22 .*every host/],
  ['port-in-use', 'haproxy', proxmox(front), web('listen', 0, 'port'), 8006, /pveproxy .* port 8006 .*edge2/],
  ['unknown-virtual-address', 'haproxy', front, web('listen', 0, 'address'), 'ingres', /no virtual IP "ingres"/],
  ['router-elsewhere', 'haproxy', front, proxy('hosts', 0), 'wiki1', /wiki1 is a guest/],
  ['unknown-backend', 'haproxy', front, web('backend'), 'wikki', /no backend "wikki"/],
  ['unknown-backend', 'haproxy', front, web('routes', 'files.front.example'), 'file', /no backend "file"/],
  ['modes-differ', 'haproxy', front, web('backend'), 'imap', /http mode, .* "imap" uses tcp mode/],
  ['leads-nowhere', 'haproxy', front, proxy('frontends', 'moved', 'redirect'), undefined, /"moved" has no backend/],
  [
    'leads-nowhere',
    'haproxy',
    withLabValue(front, proxy('frontends', 'moved', 'listen', 0, 'certificate'), 'front'),
    proxy('frontends', 'moved', 'redirect'),
    'https',
    /"moved" has no backend/,
  ],
  ['needs-http', 'haproxy', front, proxy('frontends', 'imap', 'redirect'), 'https', /"redirect" has no effect/],
  ['backend-unused', 'haproxy', front, web('routes'), undefined, /uses the backend "files"/],
  ['unknown-host', 'haproxy', front, wiki('servers', 'wiki3'), {}, /no host "wiki3"/],
  ['server-is-a-host', 'haproxy', front, wiki('servers', 'wiki1', 'address'), '10.7.0.21', /wiki1 is a host/],
  ['server-outside-network', 'haproxy', front, wiki('servers', 'spare', 'address'), '10.8.0.9', /10\.8\.0\.9 is no/],
  [
    'server-outside-network',
    'haproxy',
    front,
    wiki('servers', 'spare', 'address'),
    '10.7.0.999',
    /10\.7\.0\.999 is not an address/,
  ],
  ['server-without-address', 'haproxy', front, wiki('network'), 'lan', /wiki1 is a backend server in "lan"/],
  [
    'server-is-haproxy',
    'haproxy',
    front,
    wiki('servers', 'spare'),
    { address: '10.7.0.2', port: 80 },
    /10\.7\.0\.2:80, so requests would loop/,
  ],
  [
    'server-twice',
    'haproxy',
    front,
    wiki('servers', 'spare', 'address'),
    '10.7.0.21',
    /10\.7\.0\.21:8080 is already listed/,
  ],
  ['unknown-virtual-address', 'keepalived', front, routerPath('mail', 'address'), 'mial', /no virtual IP "mial"/],
  [
    'virtual-address-unheld',
    'keepalived',
    front,
    routerPath('mail', 'address'),
    'ingress',
    /no router manages .* "mail"/,
  ],
  [
    'two-routers',
    'keepalived',
    front,
    routerPath('mail', 'address'),
    'ingress',
    /"ingress" already manages .* "ingress" of network "apps"/,
  ],
  ['router-id-taken', 'keepalived', front, routerPath('mail', 'id'), 8, /ID 8 is already used by "ingress"/],
  ['router-is-a-guest', 'keepalived', front, routerPath('apps', 'priorities'), { mail1: 250 }, /mail1 is a guest/],
  [
    'range-holds-static-address',
    'dnsmasq',
    withLabValue(example, ['networks', 'services', 'virtual'], { ingress: ['10.0.1.80'] }),
    dns('servers', 'dns1', 'ranges', 0),
    '10.0.1.80-10.0.1.99',
    /10\.0\.1\.80, which is the virtual IP "ingress"/,
  ],
  ['unknown-network', 'dnsmasq', example, dns('network'), 'servces', /no network "servces"/],
  ['unknown-host', 'dnsmasq', example, dns('servers'), { dns3: {} }, /no host "dns3"/],
  [
    'server-without-address',
    'dnsmasq',
    example,
    ['hosts', 'dns1', 'addresses', 'services'],
    undefined,
    /dns1 serves "services" but has no address/,
  ],
  ['not-an-address', 'dnsmasq', example, dns('upstream', 0), '999.1.1.1', /"999\.1\.1\.1" is not an IP address/],
  [
    'range-outside-network',
    'dnsmasq',
    example,
    dns('servers', 'dns1', 'ranges', 0),
    '10.0.2.100-10.0.2.199',
    /is not a range/,
  ],
  [
    'range-outside-network',
    'dnsmasq',
    example,
    dns('servers', 'dns1', 'ranges', 0),
    '10.0.1.199-10.0.1.100',
    /is not a range/,
  ],
  ['ranges-overlap', 'dnsmasq', pair, dns('servers', 'node-b', 'ranges', 0), '10.9.1.140-10.9.1.160', /overlaps/],
  [
    'range-holds-static-address',
    'dnsmasq',
    example,
    dns('servers', 'dns1', 'ranges', 0),
    '10.0.1.50-10.0.1.99',
    /10\.0\.1\.53.*dns1/,
  ],
  [
    'range-holds-static-address',
    'dnsmasq',
    example,
    dns('servers', 'dns1', 'ranges', 0),
    '10.0.1.1-10.0.1.9',
    /virtual router/,
  ],
  ['address-outside-network', 'dnsmasq', example, dns('reservations', 'vdi1', 'address'), '10.0.2.21', /10\.0\.2\.21/],
  ['address-taken', 'dnsmasq', example, dns('reservations', 'vdi1', 'address'), '10.0.1.53', /address of dns1/],
  [
    'mac-taken',
    'dnsmasq',
    example,
    dns('reservations', 'vdi2'),
    { mac: 'BC:24:11:00:00:15', address: '10.0.1.22' },
    /vdi1/,
  ],
  ['mac-is-multicast', 'dnsmasq', example, dns('reservations', 'vdi1', 'mac'), '01:00:5e:00:00:01', /multicast/],
  [
    'name-taken',
    'dnsmasq',
    example,
    dns('reservations', 'pve1'),
    { mac: 'bc:24:11:00:00:16', address: '10.0.1.23' },
    /pve1 is already a host/,
  ],
  ['option-of-the-lab', 'dnsmasq', example, dns('options'), ['domain=lab'], /"domain=lab" sets an option/],
  [
    'port-of-dnsmasq',
    'dnsmasq',
    withLabValue(example, dns('additions'), false),
    dns('options'),
    ['port=5353'],
    /"port=5353" .* port 53$/,
  ],
  [
    'server-on-another-interface',
    'dnsmasq',
    pair,
    dns('servers', 'node-a', 'interface'),
    'eno9',
    /node-a in "guests" is on \S+, not on eno9/,
  ],
  ['unknown-network', 'prometheus', watched, prometheusPath('network'), 'gests', /no network "gests"/],
  ['unknown-host', 'prometheus', watched, prometheusPath('servers', 0), 'eyes', /no host and no group "eyes"/],
  ['unknown-host', 'prometheus', watched, prometheusPath('quorum', 0), 'node', /no host and no group "node"/],
  [
    'unknown-host',
    'prometheus',
    watched,
    prometheusPath('targets', 'haproxy', 'hosts', 0),
    'w4',
    /no host and no group "w4"/,
  ],
  [
    'monitor-without-address',
    'prometheus',
    watched,
    ['hosts', 'w2', 'addresses', 'guests'],
    undefined,
    /w2 is monitored over the "guests" network but has no address/,
  ],
  [
    'no-common-family',
    'prometheus',
    watched,
    ['hosts', 'w2', 'addresses', 'guests', 'addresses'],
    [{ ip: '10.6.1.12', prefix: 24, family: 4 }],
    /w2 has no IPv6 address in "guests" and eye has no IPv4 address/,
  ],
  [
    'quorum-not-watched',
    'prometheus',
    watched,
    prometheusPath('exporters'),
    ['eye', 'w1', 'w3'],
    /w2 is listed under "quorum" but is not monitored/,
  ],
  [
    'job-taken',
    'prometheus',
    watched,
    prometheusPath('targets', 'node'),
    { hosts: ['w1'], port: 1 },
    /"node" is the name of a built-in job/,
  ],
  [
    'target-incomplete',
    'prometheus',
    watched,
    prometheusPath('targets', 'haproxy', 'port'),
    undefined,
    /has hosts but no port/,
  ],
  [
    'target-incomplete',
    'prometheus',
    watched,
    prometheusPath('targets', 'haproxy', 'hosts'),
    undefined,
    /has a port but no hosts/,
  ],
  ['target-incomplete', 'prometheus', watched, prometheusPath('targets', 'x'), { path: '/m' }, /"x" has no targets/],
  ...[
    '192.0.2.9',
    'http://192.0.2.9:9100/metrics',
    '192.0.2.9:99999',
    '192.0.2.999:9100',
    '2001:db8::5:9100',
    '[w1]:1',
  ].map((address): Planted => [
    'not-a-target',
    'prometheus',
    watched,
    prometheusPath('targets', 'ups', 'addresses', 1),
    address,
    /is not an address with a port/,
  ]),
  [
    'target-twice',
    'prometheus',
    watched,
    prometheusPath('targets', 'ups'),
    { addresses: ['[fd00:61::11]:8404'] },
    /\[fd00:61::11\]:8404 is already monitored as "haproxy"/,
  ],
  [
    'alert-taken',
    'prometheus',
    watched,
    prometheusPath('rules', 'QuorumLost'),
    { expr: 'x > 1', summary: 'x' },
    /"QuorumLost" is the name of a built-in alert/,
  ],
  [
    'bad-expression',
    'prometheus',
    watched,
    prometheusPath('rules', 'ManyLogins', 'expr'),
    'up = 0',
    /"=" is not a comparison operator: up = 0/,
  ],
  ['nobody-is-told', 'prometheus', watched, prometheusPath('alertmanager'), undefined, /no Alertmanager/],
  [
    'secret-in-url',
    'prometheus',
    watched,
    prometheusPath('alertmanager', 'webhook', 'url'),
    'https://lab:hunter2@alerts.example.com/',
    /contains a username or password/,
  ],
  [
    'unknown-host',
    'custom',
    example,
    services('custom', 'forwarding', 'hosts', 0),
    'node',
    /no host and no group "node"/,
  ],
  [
    'source-missing',
    'custom',
    example,
    services('custom', 'forwarding', 'files', 0),
    '/etc/sysctl.d/60-forwardng.conf',
    /has no source/,
  ],
  ['source-unused', 'custom', example, services('custom', 'forwarding'), undefined, /60-forwarding\.conf is not used/],
  [
    'template-fails',
    'custom',
    example,
    ['files', 'nodes/etc/nftables.conf.njk'],
    'a\n{{ nope }}\n',
    /nftables\.conf\.njk:2: "nope" is not defined/,
  ],
  [
    'bad-pattern',
    'custom',
    example,
    services('custom', 'forwarding', 'probe', 0, 'stdout'),
    '(',
    /not a valid regular expression/,
  ],
  [
    'file-taken',
    'custom',
    example,
    services('custom', 'masquerade', 'files', 0),
    '/etc/sysctl.d/60-forwarding.conf',
    /"forwarding" already writes/,
  ],
  [
    'path-not-plain',
    'custom',
    example,
    services('custom', 'forwarding', 'files', 0),
    '/etc/../root/.ssh/authorized_keys',
    /not a normalized path/,
  ],
  [
    'path-in-pmxcfs',
    'custom',
    example,
    services('custom', 'forwarding', 'files', 0),
    '/etc/pve/storage.cfg',
    /cluster file system/,
  ],
  [
    'access-layer',
    'custom',
    example,
    services('custom', 'forwarding', 'files', 0),
    '/etc/ssh/sshd_config.d/10-lab.conf',
    /controls access to the host, .*"forwarding" is in the layer "router"/,
  ],
  [
    'firewall-port',
    'custom',
    example,
    ['files', 'nodes/etc/nftables.conf.njk'],
    'table inet x {\n  chain y {\n    type filter hook input priority 0\n    tcp dport 22 drop\n  }\n}\n',
    /"tcp dport 22 drop" .* blocks port 22.* pve1/,
  ],
  [
    'no-key',
    'custom',
    example,
    services('custom', 'forwarding', 'files', 0),
    '/root/.ssh/authorized_keys',
    /no public key, .* pve1 as root/,
  ],
  [
    'migration-without-address',
    'proxmox',
    office,
    ['hosts', 'rack2', 'addresses', 'storage'],
    undefined,
    /"storage" is the migration network, but rack2 has no address in 10.6.0.0\/24/,
  ],
  ['unknown-network', 'proxmox', office, pve('datacenter', 'migration', 'network'), 'storge', /no network "storge"/],
  [
    'storage-of-one-kind',
    'proxmox',
    office,
    pve('storage', 'tank', 'dir'),
    '/tank',
    /more than one type: dir and zfspool/,
  ],
  ['storage-of-one-kind', 'proxmox', office, pve('storage', 'tank'), { content: ['iso'] }, /"tank" has no type/],
  [
    'shared-by-kind',
    'proxmox',
    office,
    pve('storage', 'tank', 'shared'),
    true,
    /"shared" does not apply to the storage "tank"/,
  ],
  ['unknown-node', 'proxmox', office, pve('storage', 'tank', 'nodes'), ['desk1'], /no Proxmox VE node "desk1"/],
  [
    'share-not-in-network',
    'proxmox',
    office,
    pve('storage', 'shared', 'nfs', 'server'),
    '192.0.2.5',
    /"192.0.2.5" is neither a host .* nor an address in its subnets/,
  ],
  [
    'share-out-of-reach',
    'proxmox',
    office,
    ['hosts', 'rack1', 'addresses', 'storage'],
    undefined,
    /rack1 uses the storage "shared" but has no address in .*"storage"/,
  ],
  ['local-is-fixed', 'proxmox', office, pve('storage', 'local', 'dir'), '/srv/vz', /always defines "local"/],
  [
    'storage-twice',
    'proxmox',
    office,
    pve('storage', 'again'),
    { dir: '/var/lib/vz', content: ['iso'] },
    /("again" and "local"|"local" and "again") both use \/var\/lib\/vz/,
  ],
  [
    'own-realm',
    'proxmox',
    office,
    pve('realms', 'pam'),
    { servers: ['x'], baseDn: 'dc=x', userAttribute: 'uid' },
    /root@pam must always be able to log in/,
  ],
  ['password-in-clear', 'proxmox', office, pve('realms', 'office', 'mode'), 'ldap', /are sent unencrypted/],
  [
    'two-default-realms',
    'proxmox',
    office,
    pve('realms', 'other'),
    { servers: ['x'], baseDn: 'dc=x', userAttribute: 'uid', default: true },
    /"office" and "other" are set as the default/,
  ],
  ['realm-incomplete', 'proxmox', office, pve('realms', 'other'), { servers: ['x'] }, /has no "baseDn"/],
  [
    'ldap-key-in-openid-realm',
    'proxmox',
    office,
    pve('realms', 'sso'),
    { openid: { issuerUrl: 'https://x', clientId: 'x' }, sync: {} },
    /only to LDAP realms/,
  ],
  [
    'sync-job-taken',
    'proxmox',
    office,
    pve('realms', 'office', 'sync'),
    { job: 'quorate-daily' },
    /already has the ID/,
  ],
  [
    'members-overwritten',
    'proxmox',
    withLabValue(office, pve('realms', 'office', 'sync'), {}),
    pve('groups', 'ops-office'),
    { members: ['anna@office'] },
    /replaces the members/,
  ],
  [
    'provider-group-missing',
    'proxmox',
    withLabValue(office, pve('realms', 'sso'), { openid: { issuerUrl: 'https://x', clientId: 'x' } }),
    pve('access'),
    [{ path: '/', groups: ['ops-sso'], roles: ['PVEAuditor'] }],
    /do not create "ops-sso"/,
  ],
  ['own-role', 'proxmox', office, pve('roles', 'PVEVMUser'), ['VM.Audit'], /cannot be changed/],
  [
    'unknown-realm',
    'proxmox',
    office,
    pve('groups', 'admins', 'members'),
    ['anna@offise'],
    /realm of anna@offise does not exist/,
  ],
  ['unknown-guest', 'proxmox', office, pve('pools', 'desktops', 'guests'), ['desk9'], /no guest or guest tag "desk9"/],
  ['unknown-guest', 'proxmox', office, pve('ha', 'resources', 'desk9'), {}, /no guest "desk9"/],
  [
    'guest-in-two-pools',
    'proxmox',
    office,
    pve('pools', 'others'),
    { guests: ['desk1'] },
    /desk1 is already in the pool "desktops"/,
  ],
  ['user-without-realm', 'proxmox', office, pve('access', 0, 'users'), ['anna'], /"anna" has no realm/],
  ['root-disabled', 'proxmox', office, pve('users'), { 'root@pam': { enabled: false } }, /cannot be disabled/],
  ['invalid-expiry', 'proxmox', office, pve('users'), { 'a@pve': { expires: '2030-02-30' } }, /not a valid date/],
  [
    'existing-token-secret',
    'proxmox',
    office,
    pve('users'),
    { 'a@pve': { tokens: { ci: { existing: true, secret: 'a.b' } } } },
    /never sets its value/,
  ],
  [
    'token-secret-shared',
    'proxmox',
    office,
    pve('users'),
    { 'a@pve': { tokens: { 'c.i': {}, 'c-i': {} } } },
    /both use the secret "proxmox.tokens.a-pve-c-i"/,
  ],
  ['unknown-token', 'proxmox', office, pve(), withToken({}, 'a@pve!cd'), /no token "a@pve!cd"/],
  [
    'token-permission-ignored',
    'proxmox',
    office,
    pve(),
    withToken({ tokens: { ci: { privilegeSeparation: false } } }),
    /ignores its own/,
  ],
  ['token-exceeds-user', 'proxmox', office, pve(), withToken({ existing: true }), /gives a@pve none on \/vms/],
  ['access-of-nobody', 'proxmox', office, pve('access', 0, 'groups'), undefined, /roles to any user or group/],
  ['unknown-role', 'proxmox', office, pve('access', 0, 'roles'), ['Admin'], /no role "Admin"/],
  ['unknown-group', 'proxmox', office, pve('access', 0, 'groups'), ['admin'], /no group "admin"/],
  [
    'root-is-administrator',
    'proxmox',
    office,
    pve('access', 2, 'users'),
    ['root@pam'],
    /root@pam always has all privileges/,
  ],
  ['unknown-storage', 'proxmox', office, pve('ha', 'resources', 'desk1', 'storage'), 'sahred', /no storage "sahred"/],
  [
    'placed-without-ha',
    'proxmox',
    office,
    pve('ha', 'placement', 'disks', 'guests'),
    ['desk2'],
    /"desk2" is not an HA resource/,
  ],
  [
    'placed-twice',
    'proxmox',
    office,
    pve('ha', 'placement', 'more'),
    { guests: ['files1'], nodes: { rack1: 1 } },
    /files1 is already in the placement "disks"/,
  ],
  [
    'ha-arms-watchdog',
    'proxmox',
    office,
    ['name'],
    'office',
    /^HA enables the watchdog, which resets a node with all its guests/,
  ],
  [
    'guest-set-twice',
    'proxmox',
    office,
    pve('guests', 'desk1'),
    { boot: true },
    /"desk(tops|1)" already sets the options of desk1/,
  ],
  ['container-without-screen', 'proxmox', office, pve('guests', 'files1', 'display'), 'vnc', /files1 is a container/],
  ['only-with-spice', 'proxmox', office, pve('guests', 'desktops', 'display'), 'vnc', /"monitors" requires SPICE/],
  ['unknown-keyboard', 'proxmox', office, pve('datacenter', 'keyboard'), 'us', /keyboard "us"/],
  ['unknown-language', 'proxmox', office, pve('datacenter', 'language'), 'pt', /language "pt"/],
  ['content-without-files', 'proxmox', office, pve('storage', 'fast', 'content'), ['images', 'iso'], /ignore "iso"/],
  ['content-without-files', 'proxmox', office, pve('storage', 'tank', 'content', 0), 'backup', /ignore "backup"/],
  ['unknown-privilege', 'proxmox', office, pve('roles', 'Desk', 0), 'VM.Consle', /no privilege "VM.Consle"/],
  ['path-with-name', 'proxmox', office, pve('access', 0, 'path'), '/vms/desk1', /identifies guests by VMID/],
  [
    'path-of-nothing',
    'proxmox',
    office,
    pve('access', 0, 'path'),
    '/nodes/rack1/storage',
    /not a valid permission path/,
  ],
  ['no-proxmox-node', 'proxmox', duo, pve(), { version: 8 }, /no node in the lab runs Proxmox VE/],
  ['create-without-service', 'proxmox', making, pve(), undefined, /"create", which requires the proxmox service/],
  ['create-without-proxmox', 'proxmox', making, ['hosts', 'rack2', 'platform'], 'debian', /does not run Proxmox VE/],
  ['image-of-a-container', 'proxmox', making, createPath('files1', 'image'), 'local:import/x.qcow2', /from a template/],
  [
    'container-only',
    'proxmox',
    office,
    createPath('desk1'),
    { image: 'local:import/x', swapMiB: 8 },
    /"swap" applies only to containers/,
  ],
  ['vm-without-image', 'proxmox', office, createPath('desk1'), {}, /desk1 .* needs an "image"/],
  ['conflicting-sources', 'proxmox', withVendorFile, createPath('desk1', 'clone'), 900, /both "image" and "clone"/],
  [
    'source-for-vms-only',
    'proxmox',
    making,
    createPath('files1', 'iso'),
    'local:iso/a.iso',
    /"iso" applies only to VMs/,
  ],
  ['container-without-template', 'proxmox', making, ['hosts', 'files1', 'guest', 'os'], 'other', /no default template/],
  ['installed-by-hand', 'proxmox', office, createPath('desk1'), { iso: 'local:iso/a.iso' }, /until you have installed/],
  [
    'clone-of-a-guest',
    'proxmox',
    making,
    createPath('files1', 'clone'),
    office.hosts['desk1']!.guest!.vmid,
    /guest desk1/,
  ],
  [
    'download-checksum',
    'proxmox',
    withVendorFile,
    createPath('desk1', 'imageDownload', 'sha256'),
    undefined,
    /one checksum/,
  ],
  [
    'download-credentials',
    'proxmox',
    withVendorFile,
    createPath('desk1', 'imageDownload', 'url'),
    'https://a:b@example.com/a.img',
    /credentials/,
  ],
  [
    'download-not-pinned',
    'proxmox',
    withVendorFile,
    createPath('desk1', 'imageDownload', 'url'),
    'https://example.com/latest/a.img',
    /changes with each release/,
  ],
  [
    'storage-without-downloads',
    'proxmox',
    withVendorFile,
    pve('storage'),
    localWith('snippets'),
    /cannot keep the "image"/,
  ],
  ['storage-without-snippets', 'proxmox', withVendorFile, pve('storage'), localWith('import'), /accepts snippets/],
  [
    'cloud-init-file-missing',
    'proxmox',
    withVendorFile,
    createPath('desk1', 'cloudInit'),
    'other.yaml',
    /does not exist/,
  ],
  ['cloud-init-without-header', 'proxmox', withVendorFile, ['files', 'vendor.yaml'], 'packages: []', /would ignore/],
  ['cloud-init-too-large', 'proxmox', withVendorFile, ['files', 'vendor.yaml'], '#!'.padEnd(2 ** 20 + 1), /1 MiB/],
  [
    'cloud-init-secret',
    'proxmox',
    withVendorFile,
    createPath('desk1', 'cloudInit'),
    { password: 'hunter2' },
    /a password/,
  ],
  [
    'survives-without-service',
    'proxmox',
    livingDesk,
    pve(),
    undefined,
    /"survives", which requires the proxmox service/,
  ],
  [
    'survives-anywhere',
    'proxmox',
    livingFiles,
    pve('ha', 'placement', 'disks', 'only'),
    false,
    /files1 .* nodes that do not have its disks/,
  ],
  [
    'survives-without-copies',
    'proxmox',
    livingDesk,
    pve('ha', 'resources', 'desk1', 'storage'),
    'fast',
    /only replicate disks on ZFS/,
  ],
  [
    'survives-on-unknown-storage',
    'proxmox',
    livingDesk,
    createPath('desk1'),
    { storage: 'local-zfs' },
    /not in services/,
  ],
  ['mountpoint-without-dir', 'proxmox', office, pve('storage', 'fast', 'mountpoint'), true, /applies only to dir/],
  ['dependency-cycle', 'proxmox', office, ['hosts', 'files1', 'guest', 'after'], ['files1'], /files1 → files1/],
  [
    'storage-cycle',
    'proxmox',
    withLabValue(office, createPath('files1'), { storage: 'own' }),
    pve('storage', 'own'),
    { nfs: { server: 'files1', export: '/srv' }, content: ['rootdir'] },
    /which files1 serves/,
  ],
  ['exclude-without-all', 'proxmox', office, pve('backups'), { storage: 'local', exclude: [100] }, /without "all"/],
  ['backups-unused', 'proxmox', office, pve('backups'), { storage: 'local' }, /no guest is backed up/],
  ['sparse-without-zfs', 'proxmox', office, pve('storage', 'fast', 'sparse'), true, /applies only to zfspool/],
  [
    'content-without-disks',
    'proxmox',
    office,
    pve('storage', 'nas'),
    { cephfs: {}, content: ['images'] },
    /cannot store disks/,
  ],
  [
    'ceph-user-without-monitors',
    'proxmox',
    office,
    pve('storage', 'nas'),
    { cephfs: { username: 'lab' }, content: ['iso'] },
    /has no "monitors"/,
  ],
  [
    'ceph-monitor-address',
    'proxmox',
    office,
    pve('storage', 'nas'),
    { cephfs: { monitors: ['a:b'] }, content: ['iso'] },
    /neither an address/,
  ],
  ['storage-server', 'proxmox', office, pve('storage', 'nas'), nfsAt('nas.example.org:2049'), /neither an address/],
  ['share-without-network', 'proxmox', office, pve('storage', 'nas'), nfsAt('desk1'), /desk1 is a host in the lab/],
  ['pool-name', 'proxmox', office, pve('pools', '1st'), {}, /start with a letter/],
  ['survives-nowhere', 'proxmox', livingDesk, pve('ha', 'resources', 'desk1', 'storage'), 'tank', /only rack2 has/],
  [
    'survives-without-memory',
    'proxmox',
    withLabValue(livingDesk, ['hosts', 'rack1', 'memoryMiB'], 1024),
    ['hosts', 'rack2', 'memoryMiB'],
    1024,
    /not enough free memory/,
  ],
  [
    'survives-tied-to-node',
    'proxmox',
    livingFiles,
    createPath('files1'),
    { devices: { '/dev/dri/card0': {} } },
    /card0 ties it to/,
  ],
  [
    'survives-with-mapping',
    'proxmox',
    threeNodes,
    createPath('wiki', 'usb'),
    [{ mapping: 'stick' }],
    /mapped USB device stick/,
  ],
  [
    'survives-without-copies',
    'proxmox',
    threeNodes,
    createPath('wiki', 'disks'),
    { scsi1: { diskGiB: 1, storage: 'spare' } },
    /^additional disks/,
  ],
  ['unknown-guest', 'proxmox', threeNodes, pve('antiAffinity'), { apps: ['wiki', 'doker'] }, /"doker"/],
  ['anti-affinity-same-node', 'proxmox', apart, ['hosts', 'docker', 'guest', 'node'], 'pve1', /both on pve1/],
  [
    'anti-affinity-too-few-nodes',
    'proxmox',
    withLabValue(apart, ['hosts', 'pve3'], undefined),
    ['hosts', 'pve2', 'platform'],
    'debian',
    /only 1 Proxmox/,
  ],
  ['anti-affinity-on-version-8', 'proxmox', apart, pve('version'), 8, /8 has no anti-affinity/],
  ['anti-affinity-without-ha', 'proxmox', apart, pve('version'), 9, /wiki next to docker/],
  ['anti-affinity-name-taken', 'proxmox', apart, pve('ha'), placed('apps', { pve1: 0, pve2: 0 }), /also called "apps"/],
  [
    'anti-affinity-with-priorities',
    'proxmox',
    apart,
    pve('ha'),
    placed('near', { pve1: 0, pve2: 1 }),
    /different priorities/,
  ],
  ['anti-affinity-too-few-nodes', 'proxmox', apart, pve('ha'), placed('near', { pve1: 0 }), /placed only on pve1/],
  ['unknown-host', 'groups', grouped, group('guests'), ['wiki', 'doker'], /"doker"/],
  ['unknown-network', 'groups', grouped, group('probe', 'network'), 'wan', /"wan"/],
  ['probe-http-and-https', 'groups', grouped, group('probe'), { port: 80, http: '/', https: '/' }, /both/],
  ['probe-status-without-path', 'groups', grouped, group('probe', 'status'), 401, /sends no request/],
  ['probe-without-address', 'groups', grouped, ['hosts', 'wiki', 'addresses', 'lan', 'addresses'], [], /^wiki has no/],
  ['group-with-node', 'groups', grouped, group('guests'), ['wiki', 'pve1'], /^pve1 is a node/],
  ['group-too-small', 'groups', grouped, group('minimum'), 3, /has 2 guests/],
  ['group-needs-one-node', 'groups', grouped, ['hosts', 'docker', 'guest', 'node'], 'pve1', /without pve1/],
  ['ceph-single-replica', 'ceph', withCeph, ceph('minSize'), 1, /single disk/],
  ['forward-hides-mail-sender', 'firewall', filtered, forwards, forward({ tcp: [25] }), /open relay/],
  [
    'forward-replies-bypass-node',
    'firewall',
    filtered,
    forwards,
    forward({ keepClientAddress: true }),
    /bypass the node/,
  ],
  [
    'alert-without-source',
    'prometheus',
    watched,
    services('prometheus', 'rules'),
    { Own: { expr: 'up{job="nas"} == 0', summary: 'a' } },
    /the job "nas"/,
  ],
  ['survives-by-watchdog', 'proxmox', office, lossOf('desk1'), 15, /enables the watchdog/],
  [
    'backup-without-storage',
    'proxmox',
    office,
    ['hosts', 'desk1', 'guest', 'backup'],
    'daily',
    /no backup storage .* desk1/,
  ],
  ['backups-nowhere', 'proxmox', office, pve('backups'), { storage: 'fast' }, /no storage "fast" with "backup"/],
  ['backups-on-the-node', 'proxmox', office, pve('backups'), { storage: 'local' }, /"local" is local to each node/],
  ['routed-only', 'wireguard', tunnel, ['networks', 'fast', 'bridge'], 'vmbr2', /cannot have a bridge/],
  ['name-of-a-detour', 'wireguard', tunnel, ['networks', 'public', 'bridge'], 'fast-2', /fast-2 .* through n2/],
  ['no-peers', 'wireguard', tunnel, services('wireguard', 'remoteAccess'), {}, /has no effect/],
  ['key-taken', 'wireguard', remote, peer('phone'), laptop, /same key as laptop/],
  ['outside-subnet', 'wireguard', remote, peer('laptop', 'address'), '10.9.0.2', /not available to peers/],
  [
    'target-is-two',
    'wireguard',
    withLabValue(remote, peer('laptop', 'reach'), ['lan']),
    ['hosts', 'wiki', 'tags'],
    ['lan'],
    /ambiguous/,
  ],
  ['unknown-target', 'wireguard', remote, peer('laptop', 'reach'), ['wikki'], /"wikki" is not/],
  [
    'corosync-vpn',
    'wireguard',
    withLabValue(example, services('wireguard'), { peers: { laptop } }),
    peer('laptop', 'reach'),
    ['cluster'],
    /corosync's VPN/,
  ],
  [
    'target-without-address',
    'wireguard',
    remote,
    peer('laptop', 'reach'),
    ['10.213.0.9'],
    /no address that peers can reach/,
  ],
  ['subnets-overlap', 'wireguard', remote, remoteAccess('subnet'), '192.168.0.0/16', /overlaps 192.168.7.0\/24/],
  [
    'not-an-endpoint',
    'wireguard',
    remote,
    remoteAccess('endpoints', 'home'),
    'vpn.example.com:70000',
    /not a valid endpoint/,
  ],
  [
    'endpoint-taken',
    'wireguard',
    withLabValue(tunnel, services('wireguard', 'peers'), { laptop }),
    remoteAccess(),
    { endpoints: { n1: 'a.example', n2: 'a.example' } },
    /same endpoint as n1/,
  ],
  ['private-endpoint', 'wireguard', remote, remoteAccess('endpoints'), {}, /private address 192.168.7.11/],
  ['no-detours', 'wireguard', tunnel, ['hosts', 'n2', 'id'], 33, /32 or less/],
  ['survives-without-backup', 'proxmox', office, ['hosts', 'files1', 'guest', 'lossMinutes'], 15, /has no backup/],
  [
    'backups-without-key',
    'proxmox',
    withLabValue(office, pve('backups'), { storage: 'safe' }),
    pve('storage', 'safe'),
    { pbs: { server: 'pbs.example.com' }, content: ['backup'] },
    /no encryption key/,
  ],
  [
    'content-of-backups',
    'proxmox',
    office,
    pve('storage', 'safe'),
    { pbs: { server: 'pbs.example.com' }, content: ['iso'] },
    /ignore "iso"/,
  ],
  [
    'storage-without-disks',
    'proxmox',
    making,
    createPath('files1', 'storage'),
    'local',
    /cannot store container disks/,
  ],
  ['token-too-short', 'corosync', pair, services('corosync', 'token'), 100, /each retransmit needs 30 ms/],
  ['public-domain', 'dnsmasq', example, ['domain'], 'example.com', /www\.example\.com/],
  ['no-route', 'interfaces', example, ['hosts', 'pve2', 'addresses', 'public', 'gateways'], [], /cannot reach pve1/],
  ['mtu-too-large', 'tinc', example, ['networks', 'cluster', 'mtu'], 9000, /too large for "public"/],
  ['hardware-of-other-type', 'proxmox', making, createPath('files1', 'tpm'), true, /only to VMs/],
  ['hardware-of-other-type', 'proxmox', makingVm, createPath('desk1', 'privileged'), true, /only to containers/],
  ['secure-boot-without-uefi', 'proxmox', makingVm, createPath('desk1', 'secureBoot'), true, /requires UEFI/],
  ['disk-slot-taken', 'proxmox', makingVm, createPath('desk1', 'disks'), { scsi0: { diskGiB: 1 } }, /first disk/],
  [
    'device-not-named',
    'proxmox',
    makingVm,
    createPath('desk1', 'usb'),
    [{ port: '1-2', mapping: 'stick' }],
    /one name/,
  ],
  [
    'device-listed-twice',
    'proxmox',
    makingVm,
    createPath('desk1', 'pci'),
    [{ address: '01:00' }, { address: '0000:01:00.1' }],
    /already listed/,
  ],
  [
    'pcie-without-q35',
    'proxmox',
    makingVm,
    createPath('desk1', 'pci'),
    [{ mapping: 'gpu', pcie: true }],
    /requires q35/,
  ],
  [
    'too-many-usb-devices',
    'proxmox',
    makingVm,
    createPath('desk1', 'usb'),
    Array.from({ length: 14 }, (_, port) => ({ port: `1-${port}` })),
    /for SPICE/,
  ],
  [
    'mount-point-taken',
    'proxmox',
    making,
    createPath('files1'),
    { mounts: { '/srv': { diskGiB: 1 } }, bindMounts: { '/srv': { source: '/tank' } } },
    /has a disk at/,
  ],
  [
    'mount-on-system',
    'proxmox',
    making,
    createPath('files1', 'bindMounts'),
    { '/etc': { source: '/tank' } },
    /bind mount at/,
  ],
  ['option-refused', 'proxmox', making, createPath('files1', 'options'), { forc: 1 }, /abbreviation.*"force"/],
  ['idmap-invalid', 'proxmox', making, createPath('files1', 'idmap'), ['u 5 0 1'], /rights of root/],
  ['option-risky', 'proxmox', makingVm, createPath('desk1', 'diskOptions'), { cache: 'unsafe' }, /corrupt/],
  [
    'option-breaks-guest',
    'proxmox',
    threeNodes,
    createPath('wiki', 'diskOptions'),
    { replicate: false },
    /after a failover/,
  ],
  [
    'survives-with-iso',
    'proxmox',
    threeNodes,
    createPath('wiki', 'cdroms'),
    { ide0: 'local:iso/a.iso' },
    /cannot migrate/,
  ],
  [
    'nic-conflict',
    'proxmox',
    making,
    ['hosts', 'files1', 'addresses'],
    Object.fromEntries(
      Object.keys(office.networks).map((network) => [
        network,
        { network, addresses: [], gateways: [], bridge: 'vmbr7' },
      ]),
    ),
    /has the same ones/,
  ],
  ['option-set-twice', 'proxmox', makingVm, createPath('desk1', 'options'), { vga: 'none' }, /already sets "vga"/],
  ['option-value', 'proxmox', making, createPath('files1', 'options'), { timezone: 'Zürich' }, /cannot store/],
  ['mount-on-system', 'proxmox', making, createPath('files1', 'mounts'), { '/proc': { diskGiB: 1 } }, /from starting/],
  ['no-effect', 'proxmox', livingFiles, createPath('files1'), { order: 1 }, /HA decides/],
  [
    'guest-without-gateway',
    'proxmox',
    everyday,
    ['hosts', 'wiki', 'addresses', 'lan', 'gateways'],
    [],
    /no default route/,
  ],
  ['file-not-read', 'custom', everyday, services('custom'), { own: ownItem('/etc/sysctl.conf') }, /Debian 13/],
  ['file-not-loaded', 'custom', everyday, services('custom'), { own: ownItem('/etc/nftables.conf') }, /does not load/],
  [
    'unknown-interruption',
    'custom',
    everyday,
    services('custom'),
    { own: { ...ownItem('/etc/motd'), interrupts: ['nonsense'] } },
    /protects nothing/,
  ],
  ['merge-conflict', 'custom', conflicted, services('custom'), { own: ownItem('/etc/motd') }, /merge conflict/],
  [
    'backup-key-invalid',
    'proxmox',
    everyday,
    pve('storage', 'safe'),
    { pbs: { server: 'pbs.example.com', encrypted: true }, content: ['backup'] },
    /too short/,
  ],
  ['unknown-network', 'ceph', withCeph, ceph('clusterNetwork'), 'lam', /no network "lam"/],
  ['unknown-host', 'ceph', withCeph, ceph('managers'), ['pve9'], /no group "pve9"/],
  ['ceph-daemon-on-guest', 'ceph', withCeph, ceph('osds'), ['all'], /docker is a guest/],
  ['member-without-address', 'ceph', withCeph, ['hosts', 'pve2', 'addresses'], {}, /pve2 runs Ceph/],
  ['ceph-min-size-above-size', 'ceph', withCeph, ceph('size'), 1, /minSize \(2\) is larger/],
  ['unknown-client', 'ceph', withCeph, ceph('clients'), ['dokcer'], /"dokcer" is not a host/],
  ['client-without-address', 'ceph', withCephClient, ['hosts', 'docker', 'addresses'], {}, /docker has no known/],
  ['ceph-needs-every-node', 'ceph', withCeph, ceph('monitors'), ['pve1', 'pve2'], /pve1 or pve2 fails.*both monitors/],
  ['ceph-needs-every-node', 'ceph', withCeph, ceph('osds'), ['pve1', 'pve2'], /need 2 replicas/],
  ['ceph-needs-every-node', 'ceph', withCeph, ceph('size'), 2, /size and minSize are both 2/],
  ['ceph-shares-corosync-link', 'ceph', withCeph, ceph('network'), 'lan', /shares the network "lan"/],
  ['notify-port', 'notify', example, notifyAt, mailTo({ server: 'mx:99999' }), /not a port/],
  ['notify-plain-password', 'notify', example, notifyAt, mailTo({ user: 'a', starttls: false }), /unencrypted/],
  ['notify-ca', 'notify', example, notifyAt, mailTo({ caFile: 'ca.pem' }), /does not exist/],
  ['notify-inside-lab', 'notify', example, notifyAt, mailTo({ server: 'dns1:25' }), /is on dns1/],
  ['notify-url', 'notify', example, notifyAt, hookAt({ token: true }), /has no URL/],
  ['notify-plain-token', 'notify', example, notifyAt, hookAt({ url: 'http://a.example/', token: true }), /unencrypted/],
  ['secret-url-unused', 'prometheus', withoutReceiver, notifyAt, hookAt({ secretUrl: true }), /secret URL/],
  [
    'certificate-duplicate',
    'acme',
    certified,
    certificate('www'),
    { names: ['www.example.com', 'wiki.example.com'] },
    /same names as "wiki"/,
  ],
  [
    'certificate-ambiguous',
    'acme',
    certified,
    certificate('old'),
    { names: ['old.example.com'] },
    /both an ACME certificate and the secret/,
  ],
  ['certificate-unused', 'acme', certified, certificate('new'), { names: ['new.example.com'] }, /no service uses it/],
  ['terms-not-accepted', 'acme', certified, acme('agreeToTerms'), false, /terms of service/],
  ['ca-file-invalid', 'acme', withCaFile, ['files'], { 'ca.pem': 'text\n' }, /contains no certificate/],
  ['unknown-dns-provider', 'acme', certified, certificate('wiki', 'dns'), 'zone', /no DNS provider "zone"/],
  [
    'wildcard-needs-dns',
    'acme',
    certified,
    certificate('wiki', 'names'),
    ['*.example.com'],
    /only be validated by the DNS/,
  ],
  ['name-not-public', 'acme', withLetsEncrypt, certificate('wiki', 'names'), ['wiki.lan'], /will refuse wiki.lan/],
  ['dns-provider-unused', 'acme', certified, provider, { zone: { cloudflare: {} } }, /no certificate uses/],
  ['dns-provider-type', 'acme', certified, provider, { zone: {} }, /has no type/],
  [
    'bad-address',
    'acme',
    certified,
    provider,
    { zone: { cloudflare: {}, nameServers: ['192.0.2.300'] } },
    /not an IP address/,
  ],
  [
    'dns-api-unencrypted',
    'acme',
    certified,
    provider,
    { zone: { cloudflare: { api: 'http://api.example.com' } } },
    /unencrypted/,
  ],
  ['dns-script-interpreter', 'acme', withScript, ['files'], { 'dns.sh': '#!/bin/sh\r\n' }, /no valid #! line/],
  [
    'challenge-port-taken',
    'haproxy',
    certified,
    services('haproxy', 'frontends', 'web', 'listen'),
    [{ network: 'lan', port: 80, certificate: 'wiki' }],
    /needs port 80/,
  ],
  [
    'unknown-certificate',
    'proxmox',
    proxmoxWithAcme,
    services('proxmox', 'certificate'),
    'wikki',
    /no certificate "wikki"/,
  ],
  [
    'challenge-unanswered',
    'proxmox',
    proxmoxWithAcme,
    services('proxmox', 'certificate'),
    'wiki',
    /cannot all order "wiki"/,
  ],
  ['firewall-without-hosts', 'firewall', walled, services('firewall', 'hosts'), undefined, /"hosts" is missing/],
  ['docker-unfiltered', 'firewall', walled, services('firewall', 'docker'), undefined, /bypass the firewall/],
  ['forward-port-in-use', 'firewall', filtered, forwards, forward({ tcp: [22] }), /tcp 22 cannot be forwarded/],
  ['forward-exposes-port', 'firewall', filtered, forwards, forward({}), /opens tcp 22 of dns1 to anywhere/],
  ['forward-without-node', 'firewall', filtered, forwards, forward({ hosts: ['dns2'] }), /names no node/],
  ['forward-range-to-port', 'firewall', filtered, forwards, forward({ tcp: ['3000-3010'] }), /single port 22/],
  [
    'forward-without-route',
    'firewall',
    filtered,
    forwards,
    forward({ from: ['2001:db8::/32'] }),
    /only IPv6 addresses/,
  ],
]

for (const [rule, service, lab, path, value, message] of planted) {
  test(`${service}: ${rule} is reported for ${path.join('.')} = ${JSON.stringify(value)}`, () => {
    const found = findings(service, withLabValue(lab, path, value))
    const match = found.find((one) => one.rule === rule && message.test(one.message))
    assert.ok(match, JSON.stringify(found, null, 2))
    assert.ok(match.help.length > 5, match.help)
    assert.ok(match.at.file.endsWith('.yaml'), match.at.file)
  })
}

test('different host names never map to the same tinc name', () => {
  const name = fc.stringMatching(/^[a-z0-9]([a-z0-9-]{0,6}[a-z0-9])?$/)
  fc.assert(fc.property(name, name, (a, b) => a === b || hostNameToTincName(a) !== hostNameToTincName(b)))
})

test('a misspelt network in tinc.yaml gives a single error, with a suggestion', () => {
  const { cluster, ...others } = (example.services['tinc'] as { networks: Record<string, Json> }).networks
  const lab = withLabValue(example, services('tinc', 'networks'), { ...others, clutser: cluster! })
  assert.equal(
    findings('tinc', lab).map(({ rule, help }) => [rule, help]),
    [['unknown-network', 'did you mean "cluster"?']],
  )
})

test('an unknown network in "over" gives a single error, however many VPNs use it', () => {
  const found = findings('tinc', withLabValue(example, services('tinc', 'over'), 'publik'))
  assert.equal(
    found.map(({ rule, at }) => [rule, at.path.join('.')]),
    [['unknown-network', 'over']],
  )
})

test('every rule of the renderers has a test case', () => {
  const folder = join(quoratePackageRoot, 'renderers')
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts'))
  const code = files.map((file) => readFileSync(join(folder, file), 'utf8')).join('\n')
  const rules = [...code.matchAll(/\b(?:errorFinding|keyErrorFinding|warningFinding)\(\s*'([a-z-]+)'/g)].map(
    ([, rule]) => rule!,
  )
  const found = new Set([
    ...planted.map(([rule]) => rule),
    ...mistakesAndFixes.map(([problem]) => problem.split(' ')[1]),
    ...upsMistakesAndFixes.map(([problem]) => problem.split(' ')[1]),
  ])
  assert.ok(rules.length > 30, `${rules.length} rules`)
  assert.equal(
    rules.filter((rule) => !found.has(rule)),
    [],
  )
})

test('sshd must listen on the networks over which Proxmox VE nodes connect to each other', () => {
  const { hosts: _, ...others } = example.services
  const lab = { ...example, services: { ...others, sshd: { hosts: ['nodes'], listen: ['public'] } } }
  assert.equal(findings('sshd', lab), [])
  const settings = {
    hosts: { network: 'cluster' },
    proxmox: { version: 9, datacenter: { migration: { network: 'cluster' } } },
  }
  for (const [service, value] of Object.entries(settings)) {
    const found = findings('sshd', withLabValue(lab, services(service), value))
    assert.equal(
      found.map(({ rule, help }) => [rule, help]),
      [['sshd-between-nodes', 'add cluster']],
    )
  }
})

test('a misspelt tinc option gets a suggestion', () => {
  const [finding] = findings('tinc', withLabValue(example, nets('cluster', 'options'), { ConectTo: 'x' }))
  assert.match(finding?.help ?? '', 'did you mean "ConnectTo"?')
})

test.run()
