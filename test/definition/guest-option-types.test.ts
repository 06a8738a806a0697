/** What `check` and the dry run make of the table of passed-through options. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { parseGuestLines } from '../../renderers/shared/guests/keys.ts'
import { isPassThroughOption } from '../../renderers/shared/guests/option-checks.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { refuseRejectedOptions } from '../../scripts/lib/deploy/refusals/guest-hardware.ts'
import { guestLabFiles } from '../deployment/labs/guest-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

function check(type: string, create: string, more = '', defaults?: string): string {
  const source = type === 'vm' && !/clone|existing/.test(create) ? 'image: local:import/a.qcow2, ' : ''
  const nic = more.startsWith('addresses') ? '' : 'addresses: { public: 192.0.2.110 }\n'
  const files = {
    ...guestLabFiles,
    'guests/wiki.yaml': `type: ${type}\nvmid: 110\nnode: pve1\n${nic}create: { ${source}${create} }\n${more}\n`,
    ...(defaults === undefined ? {} : { 'guest-defaults.yaml': defaults }),
  }
  const sources = labValuesToSources(files)
  return parseAndValidateLab(sources, '', renderers)
    .problems.filter(({ file, rule }) => /wiki|defaults/.test(file) && !rule.includes('gateway'))
    .map(({ file, severity, rule, message, help }) => `${severity} ${rule} ${file}: ${message}; ${help}`)
    .join('\n')
}

const nic = (options: string) => `addresses: { public: { address: 192.0.2.110, options: { ${options} } } }`
const pci = (options: string) => `pci: [{ mapping: gpu, options: { ${options} } }]`

for (const [type, create, more, expected] of [
  ['vm', 'options: { agent: "enabled=yes,type=isa", vga: "memory=32", hotplug: false, numa1: cpus=1 }', '', /^$/],
  ['vm', 'options: { balloon: false, hugepages: 2, numa: true, keyboard: no }', '', /^$/],
  ['vm', 'options: { a-future-key: true }', '', /^warning option-unknown .*accept this warning if qm.conf.*$/],
  ['vm', 'diskOptions: { discard: true, ssd: on, mbps: 1.5 }', nic('model: e1000, rate: false'), /^$/],
  [
    'vm',
    'bootDisk: virtio0, diskOptions: { ssd: false }',
    '',
    /^error option-refused .*SCSI disks, SATA.* virtio0 of wiki/,
  ],
  ['lxc', 'mounts: { /a: { disk: 1GiB, options: { discard: true } } }', '', /^error option-refused .* at \/a of wiki/],
  ['lxc', '', nic('model: e1000'), /^error option-refused .*NICs of VMs/],
  ['lxc', 'options: { balloon: 0 }', '', /^error option-refused .*only for VMs.*; remove it$/],
  ['vm', 'options: { balloon: 1GiB }', '', /^error option-value .*whole number of MiB/],
  ['vm', 'existing: true, options: { balloon: 1GiB }', '', /^warning option-rejected /],
  ['vm', 'options: { agent: "maybe,type=isa" }', '', /^error option-value .*true or false/],
  ['vm', 'diskOptions: { cache: false }', '', /^error option-value .*write none, writethrough/],
  ['vm', pci('device-id: 0412'), '', /^error option-value .*write {2}device-id: 0x0412$/],
  ['vm', 'diskOptions: { wwn: 0x1234 }', '', /^error option-value .*16 hexadecimal/],
  ['lxc', 'options: { tty: 7 }', '', /^error option-rejected .*from 0 to 6\. If this is intended/],
  ['vm', 'diskOptions: { cache: writebak }', '', /^warning option-unknown .*did you mean "writeback"/],
  ['vm', 'options: { vga: "type=future" }', '', /^warning option-unknown .*unless your version has more/],
  ['vm', 'options: { baloon: 0 }', '', /^warning option-unknown .*did you mean "balloon"/],
  ['vm', 'options: { balloon: true }', 'memory: 4GiB', /^error value-retyped .*true, but .* 1 MiB.*balloon: 4096/],
  ['vm', '', nic('queues: yes'), /^error value-retyped .*written as yes, but the host gets 1;/],
  [
    'vm',
    'options: { balloon: 2049 }',
    '',
    /^error option-rejected .*2048 MiB of wiki, so a deployment stops before it changes/,
  ],
  ['vm', 'options: { balloon: 2048 }', '', /^$/],
  ['vm', 'clone: 900, options: { balloon: 4096 }', '', /^$/],
  ['vm', 'clone: 900, options: { balloon: 4096 }', 'memory: 1GiB', /^error option-rejected .*memory: 4096MiB/],
] as const)
  test(`${type} with ${create} ${more}`, () => assert.match(check(type, create, more), expected))

test('a default that the bus lacks is reported in its own file, and the guest can opt out as advised', () => {
  const defaults = 'vm: { create: { diskOptions: { ssd: true } } }'
  assert.match(
    check('vm', 'bootDisk: virtio0', '', defaults),
    /^error \S+ \/?guest-defaults.yaml: .*write {2}ssd: null {2}under create.diskOptions in guests\/wiki.yaml$/,
  )
  assert.is(check('vm', 'bootDisk: virtio0, diskOptions: { ssd: null }', '', defaults), '')
})

test('an import leaves out what check would refuse', () => {
  assert.equal([isPassThroughOption('lxc', 'tty', 'many'), isPassThroughOption('lxc', 'tty', 7)], [false, true])
})

test('the dry run stops only what would be sent and rejected', () => {
  const isRefused = (wanted: string, actual = '', plan = {}) => {
    const [next, now] = [parseGuestLines(wanted), parseGuestLines(actual)]
    try {
      refuseRejectedOptions('shop', { tool: 'qm', ...plan }, next, now)
      return false
    } catch (error) {
      return String(error).includes('shop cannot get an option')
    }
  }
  assert.ok(isRefused('cpuunits: 0'))
  assert.ok(isRefused('option/drive/scsi1,queues: 1', 'cores: 1'))
  assert.not(isRefused('cpuunits: 0', 'cpuunits: 0'))
  assert.not(isRefused('ostype: win12\nbaloon: 1'))
  const large = 'balloon: 2048\nmemory: 1024'
  assert.not(isRefused(large), '"qm create" accepts it')
  assert.not(isRefused(`${large}\ncores: 2`, large))
  assert.ok(isRefused(large, '', { clone: { source: 900, options: {} } }))
  assert.ok(isRefused('memory: 1024', 'balloon: 2048\nmemory: 4096'))
  assert.ok(isRefused('balloon: 2048', 'memory: current=1024'))
})

test.run()
