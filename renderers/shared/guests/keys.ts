/** The description of guest keys: the list of all kinds, and the questions that it answers. Start with kind.ts. */
import type { GuestCreateOptions } from '../model/guest-create-options.ts'
import { bindMountKind, cdromKind, containerDeviceKind, nodeDiskKind, pciKind, usbKind } from './devices.ts'
import {
  bootDiskKind,
  diskKind,
  firstDiskKind,
  mountKind,
  pendingRemovalKind,
  rootDiskKind,
  storageKind,
  tpmKind,
} from './disks.ts'
import { escapePath, unescapePath, type GuestItem, type GuestKeyKind, type GuestLines, type LabGuest } from './kind.ts'
import { dhcpKind, macKind, nicAliasKind, nicKind } from './nics.ts'
import { outerMountKind } from './nested-mounts.ts'
import { optionKind } from './options.ts'
import {
  coresKind,
  cpuKind,
  featuresKind,
  firmwareKind,
  idMapKind,
  machineKind,
  memoryKind,
  noFeaturesKind,
  onbootKind,
  privilegedKind,
  replicationKind,
  restartKind,
  secureBootKind,
  sourceKinds,
  startupKind,
  swapKind,
  tagsKind,
} from './settings.ts'
import { formatSubOptionKey, formatSubOptionValue, subOptionKind } from './sub-options.ts'

/** In the order in which an import writes their keys. */
export const guestKeyKinds: readonly GuestKeyKind[] = [
  ...sourceKinds,
  storageKind,
  firstDiskKind,
  rootDiskKind,
  bootDiskKind,
  diskKind,
  cdromKind,
  nodeDiskKind,
  cpuKind,
  machineKind,
  firmwareKind,
  secureBootKind,
  tpmKind,
  pciKind,
  usbKind,
  swapKind,
  privilegedKind,
  featuresKind,
  mountKind,
  bindMountKind,
  containerDeviceKind,
  noFeaturesKind,
  idMapKind,
  memoryKind,
  coresKind,
  onbootKind,
  startupKind,
  restartKind,
  tagsKind,
  replicationKind,
  nicKind,
  macKind,
  dhcpKind,
  outerMountKind,
  nicAliasKind,
  pendingRemovalKind,
  subOptionKind,
  optionKind,
]

/** Manifests store this order. */
const removedKinds = guestKeyKinds
  .filter(({ removalGroup }) => removalGroup !== undefined)
  .toSorted((a, b) => (`${a.removalGroup} ${a.lines[0]}` < `${b.removalGroup} ${b.lines[0]}` ? -1 : 1))

/** What a guest gets from its node, and loses again when it leaves the lab. None of these holds data. */
export const deviceKinds = removedKinds.filter((kind) => kind.removalGroup !== 'always' && kind !== subOptionKind)

/** The kinds that share the slots of a VM with its first disk. */
export const driveKinds = [diskKind, nodeDiskKind, cdromKind]

/** The key of a line, taken apart. */
export interface GuestKey {
  readonly key: string
  readonly kind: GuestKeyKind
  /** The slot, path or ID, or the name of an option. Empty for a kind that has one value. */
  readonly name: string
  /** For a sub-option: the key of its disk, NIC or device. */
  readonly owner?: GuestKey
}

const toPrefix = (line: string) => line.replace(/(?:NAME|PATH)$/, '')
const linePatterns = guestKeyKinds.flatMap((kind) => kind.lines.map((line) => ({ kind, line, prefix: toPrefix(line) })))
const kindsByKey = new Map(linePatterns.flatMap(({ kind, line, prefix }) => (line === prefix ? [[line, kind]] : [])))
const namedPatterns = linePatterns.filter(({ line, prefix }) => line !== prefix)

/** "bind/srv" is the `bindMountKind` with the name "/srv". A key of no other kind is an `optionKind`. */
export function parseGuestKey(key: string): GuestKey {
  const exact = kindsByKey.get(key)
  if (exact !== undefined) return { key, kind: exact, name: '' }
  const pattern = namedPatterns.find(({ prefix }) => key.startsWith(prefix))
  if (pattern === undefined) return { key, kind: optionKind, name: key }
  const { kind, line, prefix } = pattern
  const name = key.slice(prefix.length)
  if (kind !== subOptionKind) return { key, kind, name: line.endsWith('PATH') ? `/${unescapePath(name)}` : name }
  const [owner = '', option = ''] = name.split(',')
  return { key, kind, name: option, owner: parseGuestKey(owner) }
}

/** The inverse of `parseGuestKey`, for a kind with one pattern. */
export function formatGuestKey({ lines: [line = ''] }: GuestKeyKind, name: string): string {
  return line.replace(/NAME$|\/PATH$/, (part) => (part === 'NAME' ? name : escapePath(name)))
}

/** For example "the PCI device 0000:01:00", "cache of the disk scsi1", or "memory". */
export function describeGuestKey(key: string): string {
  const { kind, name, owner } = parseGuestKey(key)
  return owner === undefined ? (kind.label?.(name) ?? key) : `${name} of ${describeGuestKey(owner.key)}`
}

/** For a sentence that has an article of its own. */
export function describeGuestKeyWithoutArticle(key: string): string {
  return describeGuestKey(key).replace(/^the /, '')
}

export function isDiskKey(key: string): boolean {
  return parseGuestKey(key).kind.holdsData === true
}

export function isFirstDiskKey(key: string): boolean {
  return parseGuestKey(key).kind === firstDiskKind
}

/** The mount points of a container's disks and bind mounts. */
export function listMountFolders(lines: GuestLines): readonly string[] {
  const keys = [...lines.keys()].map(parseGuestKey)
  return keys.filter(({ kind }) => kind === mountKind || kind === bindMountKind).map(({ name }) => name)
}

/** Whether a key of the guest's configuration, such as "mp3", can be of this kind. */
export function isProxmoxKeyOfKind({ proxmoxKeys }: GuestKeyKind, key: string): boolean {
  return proxmoxKeys.includes(key) || proxmoxKeys.includes(key.replace(/\d+$/, '#'))
}

/** `key` is one of `create`, as the guest's file spells it. */
export function findCreateKeyKind(key: string): GuestKeyKind | undefined {
  return guestKeyKinds.find(({ labKeys }) => labKeys.includes(`create.${key}`))
}

/** The keys of `create` that are set, as the guest's file spells them. */
export function listCreateKeys(create: GuestCreateOptions): readonly string[] {
  return Object.keys(create).map((key) => key.replace(/(?:[GM]iB|Download)$/, ''))
}

/** Reads "key: value" lines. */
export function parseGuestLines(text: string): GuestLines {
  return new Map([...text.matchAll(/^([^:\n]+): (.*)$/gm)].map(([, key = '', value = '']) => [key, value]))
}

export type GuestItemOfKind = GuestItem & { readonly kind: GuestKeyKind }

export function listGuestItems(guest: LabGuest, kinds = guestKeyKinds): readonly GuestItemOfKind[] {
  return kinds.flatMap((kind) => kind.format?.(guest).map((item) => ({ ...item, kind })) ?? [])
}

/** The lines for the kinds, without those for sub-options. What the lab does not set is left to the administrator. */
export function formatGuestLines(guest: LabGuest, kinds = guestKeyKinds): GuestLines {
  const items = kinds.flatMap((kind) => kind.format?.(guest) ?? [])
  return new Map(items.flatMap(({ key, value }) => (value === undefined ? [] : [[key, value]])))
}

export function formatSubOptionLines(guest: LabGuest): GuestLines {
  const lines = new Map<string, string>()
  const items = listGuestItems(guest)
  // Plans list the lab's defaults first.
  for (const { key, optionLines = {} } of items)
    for (const [name, value] of Object.entries(optionLines))
      if (value !== undefined) lines.set(formatSubOptionKey(key, name), value)
  for (const { key, options = {}, optionLines = {} } of items)
    for (const [name, value] of Object.entries(options))
      if (!Object.hasOwn(optionLines, name)) lines.set(formatSubOptionKey(key, name), formatSubOptionValue(name, value))
  return lines
}

/** The slots of a VM that the lab uses besides that of the first disk, each with its key of `create`. */
export function listUsedSlots(guest: LabGuest): readonly (readonly [slot: string, labKey: string])[] {
  return listGuestItems(guest, driveKinds).map(({ path = [] }) => [String(path[2]), String(path[1])])
}

/** The prefixes of the keys that are removed from a guest with these keys when they leave the lab. */
export function listRemovedKeyPrefixes(keys: readonly string[]): readonly string[] {
  const groups = new Set(['always', ...keys.map((key) => parseGuestKey(key).kind.removalGroup)])
  return removedKinds.flatMap(({ removalGroup, lines }) => (groups.has(removalGroup) ? lines.map(toPrefix) : []))
}
