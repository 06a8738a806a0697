/**
 * The options within the value of a disk, NIC or device, such as "discard". Each has a line of its own, which
 * host-script/guest-options.sh explains.
 */
import { parsePvePropertyString } from '../formats/parse-property-string.ts'
import type { SubOptions } from '../model/guest-create-options.ts'
import type { GuestConfigReader } from './config-reader.ts'
import type { GuestKeyKind, GuestLine, SubOptionRefusal } from './kind.ts'
import { formatFlag } from './properties.ts'

/** The kind of an option's hardware says whether a change restarts the guest. */
export const subOptionKind: GuestKeyKind = {
  labKeys: [],
  proxmoxKeys: [],
  lines: ['option/NAME'],
  removalGroup: 'options',
}

/** `owner` is the key of the hardware's own line, such as "drive/scsi1". */
export function formatSubOptionKey(owner: string, name: string): string {
  return `option/${owner},${name}`
}

export function formatSubOptionValue(name: string, value: SubOptions[string]): string {
  const text = formatFlag(value)
  return name === 'discard' ? text.replace(/^1$/, 'on').replace(/^0$/, 'ignore') : text
}

/** A NIC cannot be without these, so they stay when they leave the lab. */
export function isPermanentSubOption(key: string): boolean {
  return /^option\/card\/.*,(?:model|name)$/.test(key)
}

/** What identifies the hardware, or is part of another line. */
const ownProperties = /^(?:bridge|file|gw6?|host|hwaddr|ip6?|macaddr|mapping|media|mp|mtu|size|tag|type|volume)$/

function parseSubOptions(value: string): readonly GuestLine[] {
  return [...parsePvePropertyString(value, 'volume')].flatMap(([name, setting]) =>
    ownProperties.test(name) ? [] : [[name, formatSubOptionValue(name, setting)] as const],
  )
}

/** `value` is from the guest's configuration. */
export function viewSubOptions(owner: string, value: string): readonly GuestLine[] {
  return parseSubOptions(value).map(([name, text]) => [formatSubOptionKey(owner, name), text])
}

/** `link_down` is left, because it is usually temporary. */
export function readSubOptions(
  config: Pick<GuestConfigReader, 'markUnmanaged'>,
  kind: GuestKeyKind,
  key: string,
  value: string,
): SubOptions {
  const options = new Map<string, string | number>()
  for (const [name, text] of parseSubOptions(value)) {
    if (Object.hasOwn(kind.properties ?? {}, name)) continue
    if (findSubOptionRefusal(kind, name) !== null || name === 'link_down') config.markUnmanaged(`${name} of ${key}`)
    else options.set(name, /^[\d.]+$/.test(text) && String(Number(text)) === text ? Number(text) : text)
  }
  return Object.fromEntries(options)
}

const refusals: readonly SubOptionRefusal[] = [
  [/^media$/, 'would make the disk a CD drive', "remove it; a VM's CD drives go under create.cdroms"],
  [
    /^format$/,
    'describes the volume, and a wrong value makes it unreadable',
    'remove it; for new disks, run: pvesm set STORAGE --format qcow2',
  ],
  [/^shared$/, 'lets the guest start on nodes that may not have its data', 'remove it, and use a shared storage'],
  [/^(?:size|type)$/, 'is maintained by Proxmox VE', 'remove it'],
  [/^bps(?:_rd|_wr)?$/, 'is converted to MB/s by Proxmox VE', 'use mbps, mbps_rd or mbps_wr'],
  [/_(?:rd|wr)_length$/, 'is stored under another name by Proxmox VE', 'write _max_length instead of _length'],
]

export const backupOptionRefusal: SubOptionRefusal = [
  /^backup$/,
  'has no effect, because a root disk is always backed up, and a bind mount never',
  'remove it',
]

export interface OptionRefusal {
  /** Completes a sentence that starts with the key. */
  readonly reason: string
  readonly help: string
  /** Set if the option has no place in the lab, but can be set in Proxmox VE. */
  readonly isSetByHand?: true
}

export const setByHand = {
  help: 'remove it, and set it in Proxmox VE, where quorate leaves it alone',
  isSetByHand: true,
} as const

/** Returns null if Proxmox VE gets the option, and validates it. */
export function findSubOptionRefusal(kind: GuestKeyKind, name: string): OptionRefusal | null {
  const { properties = {}, refusedOptions = [] } = kind
  if (Object.hasOwn(properties, name))
    return { reason: 'has a key of its own', help: `use "${properties[name]?.labKey}", one level further out` }
  if (/^(?:file|import-from|mp|path|romfile|volume|\w*script)$/.test(name))
    return { reason: 'names a volume, a path or a command', ...setByHand }

  const found = [...refusals, ...refusedOptions].find(([pattern]) => pattern.test(name))
  return found === undefined ? null : { reason: found[1], help: found[2] }
}

const risks: ReadonlyMap<string, string> = new Map([
  ['backup=0', 'backups leave it out'],
  ['cache=unsafe', 'a crash of the node can corrupt it'],
  ['link_down=1', 'it is disconnected'],
  ['replicate=0', 'replication leaves it out'],
  ['snapshot=1', 'all writes to it are lost when the VM stops'],
])

/** Says what the option means for the data or the availability of its disk or NIC, if anything. */
export function describeSubOptionRisk(name: string, value: string): string | undefined {
  return risks.get(`${name}=${value}`)
}
