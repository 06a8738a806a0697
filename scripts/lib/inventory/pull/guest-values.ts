/** Finds the keys of a guest's file, and their new values, for a changed line of its view. Pure. */
import { isDeepStrictEqual } from 'node:util'
import { cdromKind } from '../../../../renderers/shared/guests/devices.ts'
import {
  bootDiskSlot,
  diskKind,
  firstDiskKind,
  formatDiskKey,
  rootDiskKind,
  storageKind,
} from '../../../../renderers/shared/guests/disks.ts'
import { parseGuestKey, type GuestKey } from '../../../../renderers/shared/guests/keys.ts'
import type { GuestKeyKind } from '../../../../renderers/shared/guests/kind.ts'
import { macKind, nicKind } from '../../../../renderers/shared/guests/nics.ts'
import { optionKind } from '../../../../renderers/shared/guests/options.ts'
import { onbootKind, replicationKind } from '../../../../renderers/shared/guests/settings.ts'
import { asMap } from '../../definition/guest-defaults/read-defaults.ts'
import type { SettingDifference } from '../../deployment/state/setting-drift.ts'
import { getValue, type KeyPath } from './lab-edit.ts'

/** The content of a guest's file, with each NIC in its long form. */
export interface GuestFileVersions {
  /** With the defaults. */
  readonly working: unknown
  /** As an import would write it. */
  readonly imported: unknown
  /** The names of the networks, by the ID of a NIC of either version. */
  readonly networks: ReadonlyMap<string, string>
}

/** Undefined removes the key. */
export type KeyValue = readonly [path: KeyPath, value: unknown]

export function listGuestValues(
  versions: GuestFileVersions,
  { entry, wanted, actual }: SettingDifference,
): readonly KeyValue[] {
  const { working, imported } = versions
  const copy = (...path: KeyPath): KeyValue => [path, getValue(imported, path)]
  const line = parseGuestKey(entry)
  const { kind, name } = line.owner ?? line
  const option = line.owner === undefined ? null : line.name
  // The import leaves out "boot" for a guest without the line.
  if (kind === onbootKind) return [[['create', 'boot'], actual === '1']]
  if (kind === replicationKind || entry === 'description') return []
  // A single value is copied whole, and so is a list, whose items have no names.
  const isNamed = kind.type === 'map' || [firstDiskKind, rootDiskKind, storageKind, macKind].includes(kind)
  if (!isNamed) return kind.labKeys.map((key) => copy(...key.split('.')))
  const [bootDisk, foundBootDisk] = [working, imported].map(
    (each) => getValue(each, ['create', 'bootDisk']) ?? bootDiskSlot({}),
  )
  // The import takes the first disk from the boot order.
  if ([firstDiskKind, diskKind, storageKind].includes(kind) && bootDisk !== foundBootDisk) return []
  if (kind === firstDiskKind) return (name || bootDiskSlot({})) === bootDisk ? [copy('create', 'disk')] : []
  // An import leaves out defaults, and what it does not take over. The lab may name them all the same.
  const setting = (path: KeyPath): readonly KeyValue[] => [
    [path, getValue(imported, path) ?? (wanted === undefined ? undefined : actual)],
  ]
  if (kind === optionKind) return setting(['create', 'options', name])
  if (kind === rootDiskKind || (name === bootDisk && [diskKind, storageKind, cdromKind].includes(kind)))
    return option === null ? [copy('create', 'storage')] : setting(['create', 'diskOptions', option])
  const item = findItem(versions, kind === storageKind ? parseGuestKey(formatDiskKey(name)) : (line.owner ?? line))
  if (item === null) return []
  const [old, next] = [getValue(working, item), getValue(imported, item)]
  if (kind === cdromKind) return option === null ? setting(item) : []
  if (old === undefined || next === undefined)
    return option === null && (actual === undefined || next !== undefined) ? [[item, next]] : []
  if (kind === storageKind || kind === macKind) return setting([...item, kind === macKind ? 'mac' : 'storage'])
  if (option === null || option === 'backup') return listItemValues(kind, item, old, next)
  return setting([...item, 'options', option])
}

function findItem({ networks }: GuestFileVersions, { kind, name }: GuestKey): KeyPath | null {
  if (kind !== nicKind && kind !== macKind) return [...(kind.labKeys[0]?.split('.') ?? []), name]
  const network = networks.get(name)
  return network === undefined ? null : ['addresses', network]
}

/** The keys of a disk, NIC or device that have no line of their own. */
function listItemValues(
  { properties = {} }: GuestKeyKind,
  item: KeyPath,
  old: unknown,
  next: unknown,
): readonly KeyValue[] {
  const defaults = new Map(Object.values(properties).map((property) => [property.labKey, property.default]))
  // The address that a DHCP server reserves is known only to the lab.
  const isReserved = getValue(old, ['dhcp']) === true && getValue(next, ['dhcp']) === true
  const ignored = ['options', 'storage', 'mac', ...(isReserved ? ['address'] : [])]
  const own = Object.keys({ ...asMap(old), ...asMap(next) }).flatMap((key) => (ignored.includes(key) ? [] : [[key]]))
  return [...own, ['options', 'mtu'], ['options', 'ip6']].flatMap((path): readonly KeyValue[] => {
    const [before, after] = [old, next].map((each) => getValue(each, path) ?? defaults.get(path.join()))
    return isDeepStrictEqual(before, after) ? [] : [[[...item, ...path], getValue(next, path)]]
  })
}
