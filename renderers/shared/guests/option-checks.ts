/**
 * Decides which keys and values `create.options` accepts, and compares a passed-through option with option-table.ts, for
 * `check` and for the dry run. A key that is not listed is passed on with a warning, and
 * Proxmox VE validates it. Based on qemu-server 9.2.6 and pve-container 6.1.10.
 */
import { joinWithAnd, joinWithOr } from '../words.ts'
import { findClosestName, findOppositeName, formatOppositeHelp } from '../did-you-mean.ts'
import { findNearestPlaces, formatMoveHelp } from '../key-places.ts'
import { parsePvePropertyString } from '../formats/parse-property-string.ts'
import { driveKeyPattern, rootDiskKind } from './disks.ts'
import { guestKeyKinds, describeGuestKey, driveKinds, parseGuestKey, type GuestKey } from './keys.ts'
import type { GuestType, GuestLines } from './kind.ts'
import {
  isGuestScope,
  knownOptions,
  findOption,
  listOptionsNamed,
  type KnownOption,
  type OptionScope,
} from './option-table.ts'
import { formatOptionValue, optionKind, type GuestOptionValue } from './options.ts'
import { setByHand, type OptionRefusal } from './sub-options.ts'
import { pciKind } from './devices.ts'
import { listGuestKeyPlaces, listOwnKeyPlaces } from './misplaced-keys.ts'
import { nicKind } from './nics.ts'
import { formatFlag } from './properties.ts'

function refuseAll(
  keys: string,
  reason: string,
  help: string | typeof setByHand,
): readonly (readonly [string, OptionRefusal])[] {
  const advice = typeof help === 'string' ? { help } : help
  return keys.split(/\s+/).map((key) => [key, { reason, ...advice }])
}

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
  ...refuseAll('args hookscript', 'can run commands as root on the node', setByHand),
  ...refuseAll(
    'lxc',
    'is raw LXC configuration, which Proxmox VE cannot set or validate',
    'remove it, and add it to /etc/pve/lxc/VMID.conf, where quorate leaves it alone',
  ),
  ...refuseAll('cipassword env password', 'can hold a secret, which would be readable in git', setByHand),
  ...refuseAll('ciuser ssh-public-keys sshkeys', "controls quorate's SSH access to the guest", 'remove it'),
  ...refuseAll('parallel# serial# unused# virtiofs#', 'is a disk or a device of the node', setByHand),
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
  if (exact !== undefined) return { ...exact[1], help: findOwnKeyHelp(type, exact[0], String(value)) ?? exact[1].help }
  if (!/^[a-z][a-z_-]*\d*$/.test(key)) return { reason: 'is not a configuration key', help: 'remove it' }
  const fullName = [...fullNames, ...refusals.keys()].find((full) => stripSeparators(full).startsWith(name))
  if (fullName === undefined) return null
  const reason = `is an abbreviation or another spelling of "${fullName.replace('#', '0')}"`
  const refusal = refusals.get(fullName)
  if (refusal === undefined) return { reason, help: `write ${fullName}` }
  return { reason, help: findRenamedKeyHelp(fullName, String(value)) ?? refusal.help }
}

const optionsPath = ['create', 'options']

/** For a key in `create.options` that the lab has elsewhere. */
function findOwnKeyHelp(type: GuestType, key: string, value: string): string | null {
  // As a switch, it turns the guest itself into a template.
  if (key === 'template' && /^[01]$/.test(formatFlag(value))) return null
  return findRenamedKeyHelp(key, value) ?? formatMoveHelp(key, optionsPath, listOwnKeyPlaces(key, type))
}

/** The parameters of "qm create" and "pct create" that the lab has under other names. */
const labKeysByParameter: ReadonlyMap<string, string> = new Map([
  ['ostemplate', 'create.template'],
  ['pool', '"pools" in services/proxmox.yaml'],
])

/** Says what to write for a key of a whole guest in Proxmox VE. Null unless the lab has it under another name. */
export function findRenamedKeyHelp(key: string, value: string): string | null {
  // With a typo in its prefix, it would pass for a misspelling of "privileged".
  if (findClosestName(key, ['unprivileged'], 1) !== null) return formatOppositeHelp('privileged', value, 'create')

  if (['nesting', 'keyctl', 'fuse', 'mknod', 'force_rw_sys'].includes(key)) {
    if (formatFlag(value) === '0') return 'remove it, and list only the features that you want in create.features'
    // The list replaces the default, which is nesting.
    const features = key === 'nesting' ? key : `nesting, ${key}`
    return `write  features: [${features}]  under create instead, or add ${key} to the list that is there`
  }

  const line = translateSetting(key, value)
  if (line !== null) return `write  ${line}  under create instead`

  const labKey = findKeyForValue(key, value) ?? labKeys.get(key.replace(/\d+$/, '#')) ?? labKeysByParameter.get(key)
  return labKey === undefined || labKey === key || labKey === `create.${key}` ? null : `use ${labKey}`
}

/** The line under `create` that means the same. Null if the value has no plain translation. */
function translateSetting(key: string, value: string): string | null {
  if (key === 'onboot' && /^[01]$/.test(formatFlag(value))) return `boot: ${formatFlag(value) === '1'}`
  if (key === 'bios' && /^(?:ovmf|seabios)$/.test(value)) return `firmware: ${value === 'ovmf' ? 'uefi' : 'bios'}`
  if (key === 'smp' && /^[1-9]\d*$/.test(value)) return `cores: ${value}`
  return key === 'ostemplate' && /^[\w-]+:vztmpl\/[\w.-]+$/.test(value) ? `template: ${value}` : null
}

function findKeyForValue(key: string, value: string): string | null {
  if (key === 'lxc.idmap') return 'create.idmap, or the option "idmap" of a bind mount'
  if (/^net\d+$/.test(key)) return 'addresses, where each NIC takes "mac", "bridge", "vlan" and "options"'
  if (/^usb\d+$/.test(key) && value.includes('spice')) return '"usb" under "guests" in services/proxmox.yaml'
  if (!driveKeyPattern.test(key)) return null
  if (value.includes('cloudinit')) return 'create.cloudInit; a VM from an image gets its cloud-init drive without that'
  if (/media=cdrom|:iso\//.test(value)) return 'create.cdroms'
  if (value.includes('/dev/')) return 'create.nodeDisks'
  return 'create.disk and create.diskOptions for the first disk, and create.disks for the others'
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

export interface OptionFault {
  /** Proxmox VE rejects all but "unknown", which is a name or value that a later version may have added. */
  readonly kind: 'misplaced' | 'type' | 'range' | 'unknown'
  readonly message: string
  readonly help: string
}

const scopeLabels: Readonly<Record<OptionScope, string>> = {
  vm: 'VMs',
  lxc: 'containers',
  scsi: 'SCSI disks',
  virtio: 'VirtIO disks',
  sata: 'SATA disks',
  ide: 'IDE disks',
  rootfs: 'root disks of containers',
  mp: 'mount points',
  'vm-net': 'NICs of VMs',
  'lxc-net': 'NICs of containers',
  hostpci: 'PCI devices',
}

/** Returns the table's entry for the key of a line. */
export function findLineOption(type: GuestType, key: string): KnownOption | undefined {
  const line = parseGuestKey(key)
  const scope = findScope(type, line)
  return scope === undefined ? undefined : findOption(scope, line.name)
}

function findScope(type: GuestType, { kind, owner }: GuestKey): OptionScope | undefined {
  if (owner === undefined) return kind === optionKind ? type : undefined
  if (driveKinds.includes(owner.kind))
    return (['scsi', 'virtio', 'sata', 'ide'] as const).find((bus) => owner.name.startsWith(bus))
  if (owner.kind === nicKind) return `${type}-net`
  if (owner.kind === pciKind) return 'hostpci'
  return owner.kind === rootDiskKind ? 'rootfs' : 'mp'
}

type NamedGuest = { readonly name: string; readonly type: GuestType }

/** `key` and `value` are any line of the guest. `from` is the path of the map that has the option in its file. */
export function findOptionFault(
  { name: guest, type }: NamedGuest,
  key: string,
  value: string,
  from: readonly string[] = optionsPath,
): OptionFault | null {
  const line = parseGuestKey(key)
  const { name, owner } = line
  const scope = findScope(type, line)
  // The table lacks ip6, because a VM has it in ipconfigN. `check` has a rule of its own for it.
  if (scope === undefined || (owner?.kind === nicKind && name === 'ip6')) return null
  const option = findOption(scope, name)
  if (option !== undefined) return findValueFault(option, value)

  const ownKeyHelp = owner === undefined ? findOwnKeyHelp(type, name, value) : null
  const others = listOptionsNamed(isGuestScope(scope) ? 'guest' : 'hardware', name)
  if (others.length > 0) {
    const labels = others.map((each) => scopeLabels[each.scope])
    const place = owner === undefined ? guest : `${describeGuestKey(owner.key)} of ${guest}`
    const message = `"${name}" works only for ${joinWithAnd(labels)}, and not for ${place}`
    return { kind: 'misplaced', message, help: ownKeyHelp ?? 'remove it' }
  }

  const message = `quorate does not know the option "${name}", and passes it to Proxmox VE as it is`
  const help =
    ownKeyHelp ??
    formatMoveHelp(name, from, findNearestPlaces(name, from, listGuestKeyPlaces(name, type))) ??
    suggestOption(scope, name, value) ??
    `remove it, or accept this warning if ${type === 'vm' ? 'qm' : 'pct'}.conf(5) on your nodes lists it`
  return { kind: 'unknown', message, help }
}

function suggestOption(scope: OptionScope, name: string, value: string): string | null {
  const options = knownOptions.filter((each) => each.scope === scope)
  const switches = options.filter(({ kind }) => kind === 'boolean').map((each) => each.name)
  const opposite = findOppositeName(name, switches)
  if (opposite !== null) return formatOppositeHelp(opposite, value)

  const names = options.map((each) => each.name.replace('#', '0'))
  const similar = findClosestName(name, names, name.length < 6 ? 1 : 2)
  return similar === null ? null : `did you mean "${similar}"?`
}

function findValueFault(option: KnownOption, text: string): OptionFault | null {
  const { name, kind, defaultKey, digits = 0, values = [], range: [minimum, maximum] = [] } = option
  const value = defaultKey === undefined ? text : (parsePvePropertyString(text, defaultKey).get(defaultKey) ?? '')
  const reject = (fault: 'type' | 'range', valid: string): OptionFault => ({
    kind: fault,
    message: `Proxmox VE rejects ${value} as the value of "${name}"`,
    help: `write ${valid}`,
  })
  if (value === '') return null
  if (kind === 'boolean') return /^[01]$/.test(formatFlag(value)) ? null : reject('type', 'true or false')
  if (kind === 'id') {
    const hex = /^(?:0x)?([\da-f]+)$/i.exec(value)?.[1] ?? ''
    if (hex.length !== digits) return reject('type', `0x and ${digits} hexadecimal digits`)
    return value === `0x${hex}` ? null : reject('type', ` ${name}: 0x${hex}`)
  }
  if (kind === 'enum' && !values.includes(value)) {
    if (/^[01]$/.test(value))
      return { ...reject('type', joinWithOr(values)), message: `"${name}" cannot be switched on or off` }
    const lower = value.toLowerCase()
    if (values.includes(lower)) {
      const corrected = text.replace(value, lower)
      return reject('type', ` ${name}: ${corrected.includes(',') ? `'${corrected}'` : corrected}`)
    }
    const similar = findClosestName(lower, values)
    const message = `quorate does not know ${value} as a value of "${name}", and passes it to Proxmox VE as it is`
    if (similar !== null) return { kind: 'unknown', message, help: `did you mean "${similar}"?` }
    return { kind: 'unknown', message, help: `write ${joinWithOr(values)}, unless your version has more` }
  }
  if (minimum === undefined || maximum === undefined) return null
  const [, size, unit] = /^(\d+(?:\.\d+)?) ?([MGT])(?:i?B)?$/i.exec(value) ?? []
  if (name === 'balloon' && unit !== undefined) {
    const mebibytes = Math.round(Number(size) * 1024 ** 'MGT'.indexOf(unit.toUpperCase()))
    return reject('type', ` balloon: ${mebibytes}  as a whole number of MiB`)
  }
  const limits =
    maximum < Infinity ? ` from ${minimum} to ${maximum}` : minimum > -Infinity ? `, at least ${minimum}` : ''
  const valid = `a ${kind === 'integer' ? 'whole ' : ''}number${name === 'balloon' ? ' of MiB' : ''}${limits}`
  // See is_integer and is_number in pve-common, JSONSchema.pm.
  if (!(kind === 'integer' ? /^[+-]?\d+$/ : /^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i).test(value))
    return reject('type', valid)
  return Number(value) < minimum || Number(value) > maximum ? reject('range', valid) : null
}

/** `lines` are those of a VM. "qm create" accepts such a balloon, and "qm set" does not (API2/Qemu.pm, update_vm_api). */
export function findBalloonFault(guest: string, lines: GuestLines): OptionFault | null {
  const balloon = Number(lines.get('balloon'))
  const memory = Number(parsePvePropertyString(lines.get('memory') ?? 'unknown', 'current').get('current'))
  if (!(balloon > memory)) return null
  return {
    kind: 'range',
    message: `"balloon" is the minimum memory, but ${balloon} MiB is more than the ${memory} MiB of ${guest}`,
    help: `write  balloon: ${memory}  or less under create.options, or  memory: ${balloon}MiB`,
  }
}
