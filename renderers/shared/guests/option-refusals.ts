/**
 * Decides which keys and values `create.options` accepts. A key that is not listed here is passed on, and Proxmox VE
 * validates it. Based on qemu-server 9.2.6 and pve-container 6.1.10.
 */
import { joinWithAnd } from '../words.ts'
import { driveKeyPattern } from './disks.ts'
import { guestKeyKinds } from './keys.ts'
import type { GuestType } from './kind.ts'
import { findOptionFault } from './option-faults.ts'
import { isGuestScope, knownOptions } from './option-table.ts'
import { formatOptionValue, type GuestOptionValue } from './options.ts'
import type { OptionRefusal } from './sub-options.ts'

function refuseAll(keys: string, reason: string, help: string): readonly (readonly [string, OptionRefusal])[] {
  return keys.split(/\s+/).map((key) => [key, { reason, help }])
}

const byHand = 'remove it, and set it in Proxmox VE, where quorate leaves it alone'

/** What to write in the lab instead of each key of Proxmox VE, or of a line, that the description has. */
const labKeys = new Map([
  ['copies', 'survives'],
  ['disk', 'create.disk'],
  ['hostname', 'the name of the file'],
  ['name', 'the name of the file'],
])
for (const kind of guestKeyKinds) {
  const text = joinWithAnd(kind.labKeys)
  for (const key of text === '' ? [] : kind.proxmoxKeys)
    labKeys.set(key, labKeys.has(key) ? `${labKeys.get(key)} or ${text}` : text)
}

const refusals: ReadonlyMap<string, OptionRefusal> = new Map([
  // The parameters of create, set and clone, and the options of pvesh.
  ...refuseAll(
    `archive background_delay bwlimit delete digest force format full ha-managed help human-readable
     ignore-unpack-errors import-working-storage live-restore newid noborder node noheader noproxy ostemplate
     output-format pool quiet restore revert skip_cloud_init skiplock snapname start storage target unique vmid`,
    'is a parameter of the call, not a configuration key',
    'remove it',
  ),
  ...refuseAll('args hookscript', 'can run commands as root on the node', byHand),
  ...refuseAll(
    'lxc',
    'is raw LXC configuration, which Proxmox VE cannot set or validate',
    'remove it, and add it to /etc/pve/lxc/VMID.conf, where quorate leaves it alone',
  ),
  ...refuseAll('cipassword env password', 'can hold a secret, which would be readable in git', byHand),
  ...refuseAll('ciuser ssh-public-keys sshkeys', "controls quorate's SSH access to the guest", 'remove it'),
  ...refuseAll('parallel# serial# unused# virtiofs#', 'is a disk or a device of the node', byHand),
  ...refuseAll(
    `lock meta parent pending running-nets-host-mtu runningcpu runningmachine snapshots snapstate snaptime template
     vmgenid vmstate`,
    'is state that Proxmox VE maintains',
    'remove it',
  ),
  ...[...labKeys.keys()].toSorted().flatMap((key) => refuseAll(key, 'has a key of its own', `use ${labKeys.get(key)}`)),
])

/** Only used to recognize abbreviations, which qm and pct would accept and store under the full name. */
const fullNames = knownOptions.flatMap(({ scope, name }) =>
  isGuestScope(scope) && !name.endsWith('#') && !refusals.has(name) ? name : [],
)

/** Returns why the key may not be in `create.options`, or null if it may. */
export function findOptionKeyRefusal(type: GuestType, key: string, value?: GuestOptionValue): OptionRefusal | null {
  if (fullNames.includes(key) || (type === 'vm' && /^serial\d$/.test(key) && value === 'socket')) return null
  const specific = findKeyForValue(key, String(value))
  if (specific !== null) return { reason: 'has a key of its own', help: `use ${specific}` }
  const stripSeparators = (name: string) => name.replaceAll(/[-_]/g, '')
  const name = stripSeparators(key.replace(/\..*/, '').replace(/\d+$/, '#'))
  const exact = [...refusals].find(([refused]) => stripSeparators(refused) === name)
  if (exact !== undefined) return exact[1]
  if (!/^[a-z][a-z_-]*\d*$/.test(key)) return { reason: 'is not a configuration key', help: 'remove it' }
  const fullName = [...fullNames, ...refusals.keys()].find((full) => stripSeparators(full).startsWith(name))
  if (fullName === undefined) return null
  const reason = `is an abbreviation or another spelling of "${fullName.replace('#', '0')}"`
  return { reason, help: refusals.get(fullName)?.help ?? `write ${fullName}` }
}

function findKeyForValue(key: string, value: string): string | null {
  if (key === 'lxc.idmap') return 'create.idmap, or the option "idmap" of a bind mount'
  if (/^net\d+$/.test(key)) return 'addresses, where each NIC takes "mac", "bridge", "vlan" and "options"'
  if (/^usb\d+$/.test(key) && value.includes('spice')) return '"usb" under "guests" in services/proxmox.yaml'
  if (!driveKeyPattern.test(key)) return null
  if (value.includes('cloudinit')) return 'create.cloudInit; a VM from an image gets its cloud-init drive without that'
  if (/media=cdrom|:iso\//.test(value)) return 'create.cdroms'
  return value.includes('/dev/')
    ? 'create.nodeDisks'
    : 'create.disk and create.diskOptions for the first disk, and create.disks for the others'
}

/** A value is one line of ASCII text. A description can have more, because Proxmox VE encodes it. */
export function findForbiddenCharacter(key: string, value: GuestOptionValue): string | undefined {
  const forbidden = key === 'description' ? /(?![\t\n\r])[\p{Cc}\p{Co}\p{Cs}\u2028\u2029]/u : /[^ -~]/u
  return forbidden.exec(String(value))?.[0]
}

export function isValidOptionValue(key: string, value: GuestOptionValue): boolean {
  return findForbiddenCharacter(key, value) === undefined && String(value).trim() !== ''
}

/** Whether `check` accepts the key under `create.options`, and the value if one is given. */
export function isPassThroughOption(type: GuestType, key: string, value?: GuestOptionValue): boolean {
  if (findOptionKeyRefusal(type, key, value) !== null) return false
  if (value === undefined) return true
  if (!isValidOptionValue(key, value)) return false
  const fault = findOptionFault({ name: '', type }, key, formatOptionValue(key, value))
  return fault?.kind !== 'misplaced' && fault?.kind !== 'type'
}
