/** Compares the line of a passed-through option with option-table.ts, for `check` and for the dry run. */
import { joinWithAnd, joinWithOr } from '../words.ts'
import { closestNameByEditDistance } from '../did-you-mean.ts'
import { parsePvePropertyString } from '../formats/parse-property-string.ts'
import { pciKind } from './devices.ts'
import { rootDiskKind } from './disks.ts'
import { describeGuestKey, driveKinds, parseGuestKey, type GuestKey } from './keys.ts'
import type { GuestLines, GuestType } from './kind.ts'
import { nicKind } from './nics.ts'
import {
  findOption,
  isGuestScope,
  knownOptions,
  listOptionsNamed,
  type KnownOption,
  type OptionScope,
} from './option-table.ts'
import { optionKind } from './options.ts'
import { formatFlag } from './properties.ts'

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
  return owner.kind === pciKind ? 'hostpci' : owner.kind === rootDiskKind ? 'rootfs' : 'mp'
}

/** `key` and `value` are any line of the guest. */
export function findOptionFault(
  { name: guest, type }: { readonly name: string; readonly type: GuestType },
  key: string,
  value: string,
): OptionFault | null {
  const line = parseGuestKey(key)
  const { name, owner } = line
  const scope = findScope(type, line)
  if (scope === undefined) return null
  const option = findOption(scope, name)
  if (option !== undefined) return findValueFault(option, value)
  const others = listOptionsNamed(isGuestScope(scope) ? 'guest' : 'hardware', name).map(
    (each) => scopeLabels[each.scope],
  )
  if (others.length > 0) {
    const place = owner === undefined ? guest : `${describeGuestKey(owner.key)} of ${guest}`
    const message = `"${name}" works only for ${joinWithAnd(others)}, and not for ${place}`
    return { kind: 'misplaced', message, help: 'remove it' }
  }
  const names = knownOptions.flatMap((each) => (each.scope === scope ? each.name.replace('#', '0') : []))
  const similar = closestNameByEditDistance(name, names, name.length < 6 ? 1 : 2)
  if (similar === null) return null
  const message = `quorate does not know the option "${name}", and passes it to Proxmox VE as it is`
  return { kind: 'unknown', message, help: `did you mean "${similar}"?` }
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
    const similar = closestNameByEditDistance(value.toLowerCase(), values)
    return {
      kind: 'unknown',
      message: `quorate does not know ${value} as a value of "${name}", and passes it to Proxmox VE as it is`,
      help:
        similar === null ? `write ${joinWithOr(values)}, unless your version has more` : `did you mean "${similar}"?`,
    }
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
