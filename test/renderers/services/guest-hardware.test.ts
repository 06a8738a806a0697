/** What `create.options` accepts, and how the plan classifies changes to a guest's hardware. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { isPassThroughOption } from '../../../renderers/shared/guests/option-checks.ts'
import { formatOptionValue } from '../../../renderers/shared/guests/options.ts'
import { adaptGuestsForRealPveRehearsal } from '../../../scripts/lib/rehearsal/node-image/adapt-rehearsal.ts'
import { renderHardwareLab } from '../../deployment/labs/guest-lab.ts'
import { applyMergePatch, readLabValues } from '../../settings/lab-files.ts'
import { planEdit } from '../../review/everyday-lab.ts'

/** The parameters of create and set in qemu-server 9.2.6 and pve-container 6.1.10 that are not configuration keys. */
const parameters = `archive background_delay bwlimit delete digest force ha-managed ignore-unpack-errors
import-working-storage live-restore node ostemplate password pool restore revert skiplock ssh-public-keys start storage
unique vmid`.split(/\s/)
const others = 'args hookscript lock template cipassword sshkeys cicustom cdrom memory bios unprivileged'.split(' ')

test('parameters of create and set are not accepted as options, in any abbreviation or spelling', () => {
  const abbreviations = [...parameters, ...others].flatMap((key) => Array.from(key, (_, end) => key.slice(0, end + 1)))
  const spellings = ['Force', 'skip-lock', 'ssh_public_keys', 'lxc.mount.entry', 'force=1', '-force', 'ballo', 'disk']
  const slots = [
    'scsi1',
    'unused0',
    'mp12',
    'dev0',
    'hostpci3',
    'usb0',
    'net0',
    'efidisk',
    'tpm',
    'virtiofs0',
    'serial0',
  ]
  for (const type of ['vm', 'lxc'] as const)
    assert.equal(
      [...abbreviations, ...spellings, ...slots].filter((key) => isPassThroughOption(type, key)),
      // An exact name is never read as an abbreviation.
      ['arch'],
    )
})

test('other keys pass through, including those that quorate does not know', () => {
  for (const key of ['balloon', 'boot', 'numa', 'numa1', 'scsihw', 'allow-ksm', 'startdate', 'a-future-key'])
    assert.ok(isPassThroughOption('vm', key), key)
  assert.ok(isPassThroughOption('vm', 'serial0', 'socket'))
  assert.not(isPassThroughOption('vm', 'serial0', '/dev/ttyS0'))
  assert.ok(isPassThroughOption('vm', 'description', 'two\n\tlines'))
  assert.not(isPassThroughOption('vm', 'description', 'a\u0001b'))
  assert.not(isPassThroughOption('vm', 'searchdomain', 'two\nlines'))
})

test('values are spelled as Proxmox VE stores them', () => {
  const values = { tablet: 'No', keyboard: 'no', numa: true, cpulimit: '1.50', nameserver: 'a, b', description: 'ä: %' }
  assert.equal(
    Object.entries(values).map(([key, value]) => formatOptionValue(key, value)),
    ['0', 'no', '1', '1.5', 'a b', '%C3%A4%3A %25'],
  )
  assert.is(formatOptionValue('keyboard', '007'), '007')
})

test('a value that looks like an option or a placeholder is not an argument of the create command', () => {
  const { guests = {} } = renderHardwareLab({ shop: { options: { affinity: '--force', keyboard: '{template}' } } })
  assert.not.match(JSON.stringify(guests['shop']?.commands), /force|template/)
  assert.equal(guests['shop']?.settings?.slice(1), [
    'affinity: --force',
    'card/vmbr0: ip=192.0.2.111/24',
    'keyboard: {template}',
  ])
})

const base = readLabValues('guests.yaml')
type Create = Parameters<typeof applyMergePatch>[1]

function describeChange(guest: string, from: Create, to: Create): string {
  const patch = (create: Create) => ({ [`guests/${guest}.yaml`]: { create } })
  const before = applyMergePatch(base, patch(from))
  const { result, effects } = planEdit(before, applyMergePatch(before, patch(to)))
  if (result.kind === 'refused') return `refused ${JSON.stringify(result)}`
  const steps = result.rollout.waves.flat()
  const kind =
    steps.length === 0 ? 'ignored' : steps.some(({ restarts }) => restarts !== undefined) ? 'restart' : 'live'
  return `${kind} ${JSON.stringify([steps.flatMap(({ writes }) => writes.map(({ rollback }) => rollback)), effects])}`
}

const disk = (slot: string, size: string) => ({ disks: { [slot]: { disk: size } } })
const bind = (source: string) => ({ bindMounts: { '/new': { source } } })
// prettier-ignore
const changes: readonly (readonly [guest: string, from: Create, to: Create, expected: RegExp])[] = [
  ['desk', {}, { cpu: 'kvm64' }, /^restart .*gets cpu: kvm64/],
  ['desk', {}, { cpu: null }, /keeps its cpu.*qm set 181 --delete cpu/],
  ['desk', {}, { machine: 'pc-q35-9.0' }, /^restart/],
  ['desk', {}, { firmware: 'bios', secureBoot: null }, /^ignored .*qm set 181 --bios seabios/],
  ['desk', {}, { secureBoot: false }, /^ignored .*pre-enrolled-keys=0/],
  ['desk', { tpm: false }, { tpm: true }, /^restart .*"irreversible":\["the new TPM of guest 181"/],
  ['desk', {}, disk('scsi9', '1GiB'), /^live .*"irreversible":\["the new disk scsi9/],
  ['desk', {}, disk('sata2', '1GiB'), /^restart/],
  ['desk', { options: { hotplug: 0 } }, disk('scsi9', '1GiB'), /^restart/],
  ['desk', disk('sata2', '1GiB'), disk('sata2', '2GiB'), /^live .*the larger disk sata2/],
  ['desk', disk('sata2', '2GiB'), disk('sata2', '1GiB'), /^refused .*the disk sata2 of desk would shrink/],
  ['desk', {}, { pci: null }, /^restart .*loses the PCI device 0000:01:00/],
  ['desk', {}, { usb: null }, /^live .*loses the USB device 10c4:ea60/],
  ['desk', { options: { balloon: 0 } }, { options: { balloon: 512 } }, /^restart/],
  ['desk', { options: { balloon: 256 } }, { options: { balloon: 512, cpulimit: 1 } }, /^live/],
  ['films', {}, bind('/a'), /^live .*the new bind mount at \/new of guest 180, until its next start/],
  ['films', bind('/a'), bind('/b'), /^restart/],
  ['films', {}, { devices: null }, /^restart .*loses the device \/dev\/dri/],
  ['films', {}, { privileged: false }, /^ignored .*pct restore 180 .*--unprivileged 1/],
]

for (const [guest, from, to, expected] of changes)
  test(`${guest}: ${JSON.stringify(from)} to ${JSON.stringify(to)}`, () => {
    const described = describeChange(guest, from, to)
    assert.ok(expected.test(described), described)
  })

test('the plan lists the hardware of a new guest', () => {
  const { effects } = planEdit(applyMergePatch(base, { 'guests/desk.yaml': null, 'guests/films.yaml': null }), base)
  assert.match(JSON.stringify(effects), /Secure Boot, 4 GiB in scsi1, a TPM, cpu: host.*the PCI device 0000:01:00/)
  assert.match(JSON.stringify(effects), /films is privileged.*the bind mount at \/media \(\/tank\/media/)
})

test('the plan says that a guest with a bind mount or a device cannot be moved', () => {
  const { effects } = planEdit(base, applyMergePatch(base, { 'guests/films.yaml': { node: 'n2' } }))
  assert.match(JSON.stringify(effects), /films cannot migrate to n2: it uses .* of n1 \(the device \/dev\/dri/)
})

test("a rehearsal on the real Proxmox VE omits bind mounts and devices, which its nodes don't have", () => {
  const rendering = renderHardwareLab({ wiki: { ...bind('/tank'), devices: { '/dev/kfd': {} }, options: { tty: 1 } } })
  const { guests = {}, hosts } = adaptGuestsForRealPveRehearsal(rendering, [])
  const entries = hosts['pve1']?.parts.find(({ id }) => id === 'proxmox.guest.wiki')?.files[0]?.entries ?? {}
  assert.equal(guests['wiki']?.settings, ['card/vmbr0: ip=192.0.2.110/24', 'tty: 1'])
  assert.equal(
    Object.keys(entries).filter((key) => !key.startsWith('card/')),
    ['tty'],
  )
})

test.run()
