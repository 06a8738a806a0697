/** A plan says what changes about a guest, and not only what it has afterwards. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { GuestChange } from '../../renderers/proxmox/effects/guest-pairs.ts'
import { describeSettingChanges } from '../../renderers/proxmox/effects/setting-effects.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { everydayLab, planEdit } from '../review/everyday-lab.ts'

type Keys = Readonly<Record<string, unknown>>

const network = (vlan: number) => ({ carrier: 'physical', subnets: [`10.${vlan}.0.0/24`], bridge: 'vmbr0', vlan })
const toLab = (guests: readonly Keys[]) => ({
  'lab.yaml': everydayLab['lab.yaml']!,
  'networks.yaml': { ...(everydayLab['networks.yaml'] as object), dmz: network(20), cams: network(30) },
  'nodes/pve1.yaml': everydayLab['nodes/pve1.yaml']!,
  'nodes/pve2.yaml': everydayLab['nodes/pve2.yaml']!,
  'services/proxmox.yaml': { version: 9 },
  ...Object.fromEntries(
    guests.map((guest, index) => [
      `guests/g${index}.yaml`,
      { vmid: 150 + index, node: 'pve1', addresses: { lan: `192.0.2.${150 + index}` }, ...guest },
    ]),
  ),
})

/** The effects, followed by the steps as JSON. */
function plan(from: Keys | readonly Keys[], to: Keys | readonly Keys[]): string {
  const { effects, result } = planEdit(toLab([from].flat()), toLab([to].flat()))
  return `${effects.map(({ detail }) => detail).join(' ')} ${JSON.stringify(result)}`
}

const vm = (create: Keys = {}, keys: Keys = {}) => ({
  type: 'vm',
  os: 'other',
  create: { image: 'local:import/system.qcow2', ...create },
  ...keys,
})
const lxc = (create: Keys = {}, keys: Keys = {}) => ({ type: 'lxc', create, ...keys })
const bind = (mount: Keys) => lxc({ bindMounts: { '/data': mount } })
const nics = (more: Keys) => vm({}, { addresses: { lan: '192.0.2.150', ...more } })
const [dmz, cams] = [{ dmz: '10.20.0.1' }, { cams: '10.30.0.1' }]

for (const [from, to, ...sentences] of [
  [bind({ source: '/a', readOnly: true }), bind({ source: '/a' }), 'In g0, the bind mount at /data becomes writable.'],
  [
    bind({ source: '/a' }),
    bind({ source: '/b', readOnly: true }),
    '/data changes from /a to /b, and becomes read-only.',
  ],
  [
    lxc({ devices: { '/dev/kfd': {} } }),
    lxc({ devices: { '/dev/kfd': { gid: 4 } } }),
    '/dev/kfd changes gid from 0 to 4.',
  ],
  [
    vm({ pci: [{ mapping: 'gpu' }] }),
    vm({ pci: [{ mapping: 'gpu', romBar: false }] }),
    'gpu changes romBar from true to false.',
  ],
  [
    vm({ cdroms: { ide0: 'none' } }),
    vm({ cdroms: { ide0: 'local:iso/a.iso' } }),
    'ide0 changes from none to local:iso/a.iso.',
  ],
  [vm(), vm({ disk: '30GiB' }), 'g0 gets 30 GiB instead of 8 GiB on its first disk.', 'the larger disk of guest 150'],
  [
    lxc({ mounts: { '/a': { disk: '1GiB' } } }),
    lxc({ mounts: { '/a': { disk: '2GiB' } } }),
    '2 GiB instead of 1 GiB at /a.',
  ],
  [vm({ boot: false }), vm(), 'g0 still does not start with its node. To change that, write "boot: true".'],
  [nics(dmz), nics({}), 'the change to the NIC on vmbr0/20 needs a restart'],
  [nics(dmz), nics({ dmz: '10.20.0.2' }), 'the change to its address on vmbr0/20 needs a restart'],
  [
    nics(dmz),
    nics(cams),
    'g0 is connected to cams (ip 10.30.0.1/24).',
    'the changes to the NIC on vmbr0/20 and the NIC on vmbr0/30 need a restart',
  ],
  [lxc({}, { tags: ['a', 'b'] }), lxc({}, { tags: ['a', 'c', 'd'] }), 'g0 gets the tags c, d, and loses the tag b.'],
] as const)
  test(`a plan says: ${sentences[0]}`, () => {
    const text = plan(from, to)
    for (const sentence of sentences) assert.match(text, sentence)
    assert.not.match(text, /gets the (?:bind|device|PCI|CD)/)
  })

test('a disk that keeps its default size is not larger', () =>
  assert.not.match(plan(vm(), vm({ disk: '8GiB' })), 'larger'))

test('a kind without a sentence of its own is described by its label and value', () => {
  const [lab] = planEdit(toLab([vm()]), toLab([vm()])).labs
  const version = { lab, host: lab!.hosts['g0'] }
  const kind = { labKeys: ['create.weight'], proxmoxKeys: ['cpuunits'], lines: ['cpuunits'], label: () => 'CPU weight' }
  const lines = [{ kind, key: 'cpuunits', name: '', old: undefined, next: '200' }]
  const effects = describeSettingChanges({ name: 'g0', old: version, next: version, lines } as unknown as GuestChange)
  assert.equal(
    effects.map(({ detail }) => detail),
    ['g0 gets CPU weight: 200.'],
  )
})

const card = (address: string, keys: Keys = {}) => vm({ pci: [{ address, ...keys }] })
const countWarnings = (from: readonly Keys[], to: readonly Keys[]) => plan(from, to).split('Use two commits').length - 1

test('a device that moves between two VMs of a node needs two commits', () => {
  assert.match(
    plan([vm(), card('02:00')], [card('02:00.1'), vm()]),
    'g0 may get the PCI device 02:00.1 while g1 still has it, and then the deployment fails. Use two commits: remove it from g1 and deploy, then add it to g0.',
  )
  for (const device of [{ usb: [{ port: '1-2' }] }, { nodeDisks: { scsi1: { device: '/dev/disk/by-id/ata-A' } } }])
    assert.is(countWarnings([vm(), vm(device)], [vm(device), vm()]), 1)
  assert.is(countWarnings([card('01:00'), card('02:00')], [card('02:00'), card('01:00')]), 2, 'a swap')
  assert.is(countWarnings([card('01:00')], [vm(), card('01:00')]), 1, 'a new VM')
})

test('a device on another node, a mediated one, and one that stays in its VM need only one commit', () => {
  const [elsewhere, mediated] = [{ node: 'pve2' }, card('01:00', { mdev: 'i915-GVTg_V5_4' })]
  assert.is(countWarnings([card('01:00'), vm({}, elsewhere)], [vm(), { ...card('01:00'), ...elsewhere }]), 0)
  assert.is(countWarnings([mediated, vm()], [vm(), mediated]), 0)
  assert.is(countWarnings([card('01:00')], [card('01:00.1')]), 0)
})

test('the warning for two new VMs with one device advises separate commits', () => {
  const sources = Object.entries(toLab([card('01:00'), card('01:00')])).map(([path, value]) => ({
    path,
    text: JSON.stringify(value),
  }))
  const shared = parseAndValidateLab(sources, '', renderers).problems.find(({ rule }) => rule === 'device-shared')
  assert.match(shared?.help ?? '', 'add it in a commit of its own, and shut the other one down')
})

test.run()
