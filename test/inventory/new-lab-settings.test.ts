/** An import for `init --import`: the manual's examples work in the lab, and its first deployment changes nothing. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { mapValues } from '../../renderers/shared/collections.ts'
import type { LabImportResult } from '../../scripts/lib/inventory/inventory.ts'
import type { NewLabSettings } from '../../scripts/lib/inventory/new-lab-settings.ts'
import { renderLabFiles } from '../definition/valid-lab.ts'
import { listYamlBlocks } from '../docs/manual.ts'
import { importFromFiles, rootOwnedFile } from './import-from-files.ts'

const interfacesPath = '/etc/network/interfaces'
const bridge = (name: string, ...lines: readonly string[]) =>
  `auto ${name}\niface ${name} inet static\n${lines.map((line) => `\t${line}\n`).join('')}\n`
const uplink = (subnet: string) =>
  bridge('vmbr0', `address ${subnet}.11/24`, `gateway ${subnet}.1`, 'bridge-ports nic0')

const local = 'dir: local\n\tpath /var/lib/vz\n\tcontent iso,vztmpl,backup\n'
const thin = '\nlvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n'

const settings: NewLabSettings = {
  name: 'home',
  domain: undefined,
  defaultDomain: 'home.internal',
  shape: undefined,
  gateways: [],
}

/** The node is given by a DNS name. With null, imports as `quorate import` does. */
function importNode(texts: Readonly<Record<string, string>>, newLab: Partial<NewLabSettings> | null = {}) {
  const all = { [interfacesPath]: uplink('192.168.1'), '/etc/pve/storage.cfg': local + thin, ...texts }
  const files = { pve1: mapValues(all, (text) => rootOwnedFile(text)) }
  const [, name = 'vmbr0', address = '192.168.1.11/24'] =
    /iface (\S+) inet static\n\taddress (\S+)/.exec(all[interfacesPath]) ?? []
  const standing = { pve1: [{ interface: name, address }] }
  const result = importFromFiles(
    files,
    'proxmox',
    {},
    [],
    standing,
    {},
    newLab ? { ...settings, ...newLab } : undefined,
  )
  assert.equal(result.definition.errors, [])
  assert.equal(
    result.files.filter(({ same }) => same === 'other'),
    [],
  )
  return result
}

function readLabFile({ sources }: LabImportResult, path: string): Record<string, Record<string, unknown>> {
  return parse(sources.find((source) => source.path === path)?.text ?? '') as ReturnType<typeof readLabFile>
}

/** Adds the README's container, and returns how it would be created. */
function planWiki({ sources }: LabImportResult) {
  const files = Object.fromEntries(sources.map(({ path, text }) => [path, text]))
  const wiki = renderLabFiles({ ...files, 'guests/wiki.yaml': listYamlBlocks('README.md')[0]! }).guests?.['wiki']
  return { command: wiki?.commands.flat().join(' ') ?? '', storages: [wiki?.storage, wiki?.template?.storage] }
}

const wikiNic = /bridge=vmbr0,gw=192\.168\.1\.1,ip=192\.168\.1\.20\/24/

test('a private LAN is called lan and has its gateway, but only for a new repository', () => {
  const imported = importNode({})
  assert.match(planWiki(imported).command, wikiNic)
  const { name, domain, packages } = imported.definition.lab!
  assert.equal([name, domain, packages], ['home', 'home.internal', 'install'])
  const alone = importNode({}, null)
  assert.equal(readLabFile(alone, 'networks.yaml'), {
    public: { carrier: 'physical', subnets: ['192.168.1.0/24'], bridge: 'vmbr0' },
  })
  assert.equal([alone.definition.lab?.domain, alone.definition.lab?.packages], [null, undefined])
})

test('a public subnet stays public and gets no gateway, unless the shape says otherwise', () => {
  for (const [subnet, shape, expected] of [
    ['198.51.100', undefined, ['public', undefined]],
    ['198.51.100', 'lan', ['lan', '198.51.100.1']],
    ['192.168.1', 'rented', ['public', undefined]],
  ] as const) {
    const networks = readLabFile(importNode({ [interfacesPath]: uplink(subnet) }, { shape }), 'networks.yaml')
    assert.equal(
      Object.entries(networks).flatMap(([name, { gateway }]) => [name, gateway]),
      expected,
    )
  }
})

test('another bridge with the name lan is not taken for the LAN', () => {
  const other = bridge('lan', 'address 10.9.0.11/24', 'bridge-ports nic1')
  const home = importNode({ [interfacesPath]: other + uplink('192.168.1') })
  assert.match(planWiki(home).command, wikiNic)
  assert.is(readLabFile(home, 'networks.yaml')['lan-2']?.['bridge'], 'lan')
  const rented = importNode({ [interfacesPath]: other + uplink('198.51.100') })
  assert.equal([rented.lan, readLabFile(rented, 'networks.yaml')['lan']?.['gateway']], [null, undefined])
})

test('a new guest can join a LAN that the node has in a VLAN, or by DHCP', () => {
  const trunk =
    'auto vmbr0\niface vmbr0 inet manual\n\tbridge-ports nic0\n\tbridge-vlan-aware yes\n\tbridge-vids 2-4094\n\n'
  const tagged = trunk + bridge('vmbr0.10', 'address 192.168.1.11/24', 'gateway 192.168.1.1')
  assert.match(planWiki(importNode({ [interfacesPath]: tagged })).command, new RegExp(`${wikiNic.source},tag=10`))
  const leased = 'auto vmbr0\niface vmbr0 inet dhcp\n\tbridge-ports nic0\n'
  assert.match(planWiki(importNode({ [interfacesPath]: leased }, { gateways: ['192.168.1.1'] })).command, wikiNic)
})

test("each guest keeps its own gateway or the lack of one, and only the LAN's is left out of its file", () => {
  const guests = {
    same: ['ip=192.168.1.50/24,gw=192.168.1.1', '192.168.1.50'],
    other: ['ip=192.168.1.51/24,gw=192.168.1.2', { address: '192.168.1.51', gateway: '192.168.1.2' }],
    none: ['ip=192.168.1.52/24', { address: '192.168.1.52', inherit: false }],
    router: ['ip=192.168.1.1/24', { address: '192.168.1.1', inherit: false }],
    leased: ['ip=dhcp', 'dhcp'],
    half: [
      'ip=192.168.1.53/24,gw=192.168.1.1,ip6=fd00::53/64',
      { address: ['192.168.1.53', 'fd00::53'], gateway: '192.168.1.1', inherit: false },
    ],
  } as const
  const configs = Object.entries(guests).map(([name, [nic]], index) => {
    const disk = `rootfs: local-lvm:vm-${200 + index}-disk-0,size=4G`
    const text = `hostname: ${name}\nmemory: 512\nnet0: name=eth0,bridge=vmbr0,${nic},type=veth\nostype: debian\n${disk}\nunprivileged: 1\n`
    return [`/etc/pve/nodes/pve1/lxc/${200 + index}.conf`, text] as const
  })
  const ipv6 = 'iface vmbr0 inet6 static\n\taddress fd00::11/64\n\tgateway fd00::1\n'
  const imported = importNode({ ...Object.fromEntries(configs), [interfacesPath]: uplink('192.168.1') + ipv6 })
  assert.equal(readLabFile(imported, 'networks.yaml')['lan']?.['gateway'], ['192.168.1.1', 'fd00::1'])
  for (const [name, [, expected]] of Object.entries(guests)) {
    const { addresses, create } = readLabFile(imported, `guests/${name}.yaml`)
    assert.equal(addresses?.['lan'], expected, name)
    assert.ok(create, name)
  }
})

test('a new guest gets storages that the node has, and never a disabled one', () => {
  const btrfs = '\nbtrfs: local-btrfs\n\tpath /var/lib/pve/local-btrfs\n\tcontent iso,vztmpl,backup,images,rootdir\n'
  for (const [config, expected] of [
    [local + thin, ['local-lvm', 'local']],
    [`${local}\tdisable\n${btrfs}`, ['local-btrfs', 'local-btrfs']],
    [`${local}${thin}\tdisable\n\nzfspool: tank\n\tpool tank\n`, ['tank', 'local']],
    ['', ['local', 'local']],
  ] as const)
    assert.equal(planWiki(importNode({ '/etc/pve/storage.cfg': config })).storages, expected, config)
})

test("a DNS server keeps its domain or the lack of one, and may announce the LAN's gateway", () => {
  const conf =
    'interface=vmbr0\nserver=9.9.9.9\ndhcp-range=192.168.1.100,192.168.1.150,12h\ndhcp-option=3,192.168.1.1\n'
  const named = importNode({ '/etc/dnsmasq.conf': `${conf}domain=example.lan\n` })
  assert.is(named.definition.lab?.domain, 'example.lan')
  assert.equal(
    named.remarks.filter(({ message }) => message.includes('dhcp-option')),
    [],
  )
  const generated = named.rendering.hosts['pve1']?.parts.flatMap(({ files }) => files)
  assert.ok(generated?.some(({ path }) => path === '/etc/dnsmasq.conf'))
})

test.run()
