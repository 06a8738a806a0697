/** Which devices and disks of a node two VMs may both have. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { parseAndValidateLab } from '../../../scripts/lib/definition/definition.ts'
import { guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'

const vm = (vmid: number, node: string, create: string) =>
  `{ type: vm, vmid: ${vmid}, node: ${node}, os: other, addresses: { public: dhcp }, create: { ${create.includes('existing') ? '' : 'iso: local:iso/a.iso, '}${create} } }`

function check(first: string, second: string, node = 'pve1', service = ''): string {
  const files = {
    ...guestLabFiles,
    'guests/one.yaml': vm(201, 'pve1', first),
    'guests/two.yaml': vm(202, node, second),
    'services/corosync.yaml': 'cluster: pair\nlinks: [public]\n',
    'services/proxmox.yaml': `version: 9\n${service}`,
  }
  const sources = labValuesToSources(files)
  return parseAndValidateLab(sources, 'lab', renderers)
    .problems.filter(({ rule }) => /^device-(?:shared|listed|not)/.test(rule))
    .map(({ severity, message, help }) => `${severity} ${message}: ${help}`)
    .join('\n')
}

const pci = (keys: string) => `pci: [{ ${keys} }]`
const usb = (keys: string) => `usb: [{ ${keys} }]`
const disk = (...names: string[]) =>
  `nodeDisks: { ${names.map((name, index) => `scsi${index + 1}: { device: /dev/disk/by-id/ata-${name} }`).join(', ')} }`
const card = pci("address: '05:00'")
const stick = usb('mapping: stick')
const ha = (placement = '') => `ha: { resources: { one: {}, two: {} }, ${placement} }`
const apart =
  'placement: { a: { guests: [one], nodes: { pve1: 1 }, only: true }, b: { guests: [two], nodes: { pve2: 1 }, only: true } }'
const none = /^$/

// prettier-ignore
const cases: readonly (readonly [expected: RegExp, ...Parameters<typeof check>])[] = [
  [/^warning one has the PCI device 0000:05:00.1 too.* on pve1: write {2}boot: false.*$/, card, pci("address: '0000:05:00.1'")],
  [none, pci("address: '05:00.0'"), pci("address: '05:00.1'")],
  [none, card, card, 'pve2'],
  [none, card, `${card}, boot: false`],
  [none, card, card, 'pve1', 'guests: { one: { boot: false } }'],
  [none, card, `${card}, existing: true`],
  [/^warning/, card, `${card}, existing: true, boot: true`],
  [none, pci("address: '05:00.0', mdev: half"), pci("address: '05:00.0', mdev: half")],
  [/^warning/, card, pci("address: '05:00.0', mdev: half")],
  [/^warning .*unless the mapping lists several devices/, pci('mapping: gpu'), pci('mapping: gpu')],
  [none, pci('mapping: stick'), stick],
  [/^warning .*1a86:75ab.*identical devices.*"port"$/, usb("id: '0x1A86:0x75AB'"), usb("id: '1a86:75ab'")],
  [/^warning .*USB device 1-2 too/, usb('port: 1-2'), usb('port: 1-2')],
  [none, usb('port: 1-2'), usb('port: 1-3')],
  [/^warning .*after a failover to .*only: true/, stick, stick, 'pve2', ha()],
  [none, stick, stick, 'pve2', ha(apart)],
  [/^error two has this disk too.*\nerror one has this disk too/, disk('A'), `${disk('A')}, boot: false`],
  [/^error this overlaps \S+ata-A of one.*$/, disk('A'), disk('A-part2')],
  [/^error this overlaps \S+ata-A-part1 of one.*$/, disk('A-part1', 'A'), card],
  [none, disk('A-part1'), disk('A-part2', 'A1')],
  [/^(?:error a device needs exactly one name.*\n?){2}$/, pci('pcie: false'), pci('pcie: false')],
]

for (const [expected, ...input] of cases)
  test(`${input.join(' | ')}: ${expected}`, () => {
    const found = check(...input)
    assert.ok(expected.test(found), found)
  })

test.run()
