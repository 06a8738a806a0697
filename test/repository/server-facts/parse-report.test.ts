import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseServerReport } from '../../../scripts/lib/repository/server-facts/parse-report.ts'
import { parseServerArgument } from '../../../scripts/lib/repository/server-facts/verify-servers.ts'
import { assertRefused } from '../../tools/assert-refused.ts'

const ip = (local: string, prefixlen: number, more = {}) => ({ local, prefixlen, scope: 'global', ...more })
const nic = (more = {}) => ({ ifname: 'eno1', master: 'vmbr0', mtu: 1500, ...more })
const bridge = (more = {}) => ({
  ifname: 'vmbr0',
  mtu: 1500,
  linkinfo: { info_kind: 'bridge' },
  addr_info: [ip('192.0.2.11', 24)],
  ...more,
})

const installedNode = {
  uid: '0',
  hostname: 'pve1',
  'os-release': 'VERSION_ID="13"\nID=debian',
  meminfo: 'MemTotal:       16303104 kB',
  links: [nic(), bridge()],
  routes4: [{ gateway: '192.0.2.254', dev: 'vmbr0' }],
  'resolv.conf': 'nameserver 192.0.2.254',
  proxmox: '',
  vmlist: { version: 0 },
}

/** A fact that is set to undefined is left out of the report. */
function parse(changes: Readonly<Record<string, unknown>>, address = '192.0.2.11') {
  const lines = Object.entries<unknown>({ ...installedNode, ...changes })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)] as const)
    .map(([name, text]) => `fact ${name} ${Buffer.from(text).toString('base64')}\n`)
  return parseServerReport(`Welcome!\n${lines.join('')}fact end\n`, { address, port: 22, user: 'root' })
}

test('reads the gateway instead of assuming the first address of the subnet', () => {
  const { gateways, memoryMiB } = parse({})
  assert.equal(gateways, [{ address: '192.0.2.254', onLink: false }])
  assert.is(memoryMiB, 15_921)
})

test('reads the Debian release, and refuses one that a lab cannot name', async () => {
  assert.equal([parse({}).debian, parse({ 'os-release': 'ID=debian\nVERSION_ID="12"' }).debian], [13, 12])
  for (const text of ['ID=debian\nVERSION_ID="11"', 'ID=debian'])
    await assertRefused(async () => parse({ 'os-release': text }), 'host-unsupported')
})

test('reads a Debian server with a point-to-point address and systemd-resolved, behind a DNS name', () => {
  const facts = parse(
    {
      proxmox: undefined,
      vmlist: undefined,
      links: [nic({ master: undefined, addr_info: [ip('192.0.2.11', 26, { address: '192.0.2.1' })] })],
      routes4: [{ gateway: '192.0.2.1', dev: 'eno1' }],
      'resolv.conf': 'nameserver 127.0.0.53\nsearch .',
      'resolved.conf': 'nameserver 2001:DB8::53\nnameserver $(reboot)',
    },
    'server.example.net',
  )
  assert.equal(
    [facts.platform, facts.nic, facts.bridge, facts.addresses, facts.gateways, facts.dnsServers],
    ['debian', 'eno1', null, ['192.0.2.11/32'], [{ address: '192.0.2.1', onLink: true }], ['2001:db8::53']],
  )
})

test('warns about addresses from router advertisements and on other interfaces', () => {
  const { addresses, gateways, warnings } = parse({
    links: [
      nic(),
      bridge({ addr_info: [ip('192.0.2.11', 24), ip('2001:db8::5', 64, { dynamic: true })] }),
      { ifname: 'eno2\u001B[2J', addr_info: [ip('10.0.0.1', 24)] },
    ],
    routes6: [{ gateway: 'fe80::1', dev: 'vmbr0', protocol: 'ra' }],
  })
  assert.equal([addresses, gateways.length], [['192.0.2.11/24'], 1])
  assert.equal(warnings, [
    'The lab leaves out the address 2001:db8::5/64 on "vmbr0" of 192.0.2.11.',
    'The lab leaves out the address 10.0.0.1/24 on "eno2\uFFFD[2J" of 192.0.2.11.',
  ])
})

const local = 'dir: local\n\tpath /var/lib/vz\n\tcontent iso,vztmpl,backup\n'
for (const [config, expected] of [
  [undefined, ['local', 'local']],
  [local, [null, 'local']],
  [`${local}\nnfs: nas\n\tcontent rootdir\n\nzfspool: local-zfs\n\tsparse\n`, ['local-zfs', 'local']],
  [`${local}\tdisable\n\nbtrfs: local-btrfs\n\tcontent vztmpl,rootdir\n`, ['local-btrfs', 'local-btrfs']],
  [`${local}\nlvmthin: local-lvm\n\tnodes pve2\n\ndir: data\n\tdisable 0\n\tcontent rootdir\n`, ['data', 'local']],
] as const)
  test(`chooses ${expected[0]} for container disks`, () => {
    const { containerStorage, templateStorage } = parse({ 'storage.cfg': config })
    assert.equal([containerStorage, templateStorage], expected)
  })

for (const [reason, changes] of [
  ['"bond"', { links: [nic({ ifname: 'bond0', linkinfo: { info_kind: 'bond' } }), bridge()] }],
  ['"vlan"', { links: [nic({ ifname: 'eno1.5', linkinfo: { info_kind: 'vlan' } }), bridge()] }],
  ['"openvswitch"', { links: [nic(), bridge({ linkinfo: { info_kind: 'openvswitch' } })] }],
  ['VLAN-aware', { links: [nic(), bridge({ linkinfo: { info_kind: 'bridge', info_data: { vlan_filtering: 1 } } })] }],
  ['2 NICs', { links: [nic(), nic({ ifname: 'eno2' }), bridge()] }],
  ['0 NICs', { links: [bridge()] }],
  ['DHCP', { interfaces: 'auto vmbr0\niface vmbr0 inet dhcp\n' }],
  ['already in a cluster', { cluster: '' }],
  ['gateway is on "eno2"', { routes4: [{ gateway: '10.0.0.1', dev: 'eno2' }] }],
  ['exactly one gateway', { routes4: [{ nexthops: [] }] }],
  ['not a valid node name', { hostname: 'a: b\n#' }],
] as const)
  test(`refuses the server and suggests import: ${reason}`, () =>
    assertRefused(async () => parse(changes), 'server-needs-import', [reason]))

for (const [code, data, changes] of [
  ['host-unsupported', '"ubuntu"', { 'os-release': 'ID=ubuntu\nID_LIKE=debian' }],
  ['pmxcfs-unavailable', '/etc/pve', { vmlist: undefined }],
  ['malformed-reply', 'VMIDs', { vmlist: { ids: { '../1': {} } } }],
  ['malformed-reply', 'addresses', { links: '[{' }],
  ['malformed-reply', 'NIC', { links: [nic({ ifname: '{a: b}' }), bridge()] }],
  ['malformed-reply', 'memory', { meminfo: '' }],
] as const)
  test(`refuses with ${code}: ${data}`, () => assertRefused(async () => parse(changes), code, [data]))

test('parses the user, address and port of a server', async () => {
  assert.equal(
    ['PVE1.example.net', '2001:db8::11', 'admin@[2001:DB8::11]:2222'].map((text) => parseServerArgument(text).login),
    [
      { address: 'pve1.example.net', port: 22, user: 'root' },
      { address: '2001:db8::11', port: 22, user: 'root' },
      { address: '2001:db8::11', port: 2222, user: 'admin' },
    ],
  )
  for (const text of ['', '-oProxyCommand', '192.0.2.11/24', '192.0.2.11:0', 'a b@pve1', 'pve1=192.0.2.11'])
    await assertRefused(async () => parseServerArgument(text), 'usage', [], 2)
})

test.run()
