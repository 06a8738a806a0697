/** Finds the keys of a guest's file, and their new values, for a changed line of its view that has no obstacle. Pure. */
import { isDeepStrictEqual } from 'node:util'
import { formatDiskKey, firstDiskKind, storageKind } from '../../../../renderers/shared/guests/disks.ts'
import { readOptionValue } from '../../../../renderers/shared/guests/import-settings.ts'
import { formatGuestKey, parseGuestKey, type GuestKey } from '../../../../renderers/shared/guests/keys.ts'
import type { GuestKeyKind } from '../../../../renderers/shared/guests/kind.ts'
import { macKind, nicKind } from '../../../../renderers/shared/guests/nics.ts'
import { optionKind } from '../../../../renderers/shared/guests/options.ts'
import { onbootKind } from '../../../../renderers/shared/guests/settings.ts'
import { isRecord } from '../../../../renderers/shared/collections.ts'
import { valueAtPath } from '../../definition/value-at-path.ts'
import type { SettingDifference } from '../../hosts/state/setting-drift.ts'
import type { GuestFile, KeyValue } from './guest-file.ts'
import type { KeyPath } from './lab-edit.ts'

export function listGuestValues(
  { working, imported }: Readonly<Record<'working' | 'imported', GuestFile>>,
  { entry, wanted, actual }: SettingDifference,
): readonly KeyValue[] {
  const line = parseGuestKey(entry)
  const { kind, key } = findHardwareKey(line)
  const copy = (path: KeyPath): KeyValue => [path, valueAtPath(imported.content, path)]
  // An import leaves out defaults, and what it does not take over. The lab may name them all the same.
  const setting = (path: KeyPath): readonly KeyValue[] => [
    [
      path,
      copy(path)[1] ?? (wanted === undefined || actual === undefined ? undefined : readOptionValue(entry, actual)),
    ],
  ]
  // The web interface deletes the key to turn it off.
  if (kind === onbootKind) return [[['create', 'boot'], actual === '1']]
  if (kind === optionKind) return setting(['create', 'options', entry])
  const places = [working, imported].flatMap(({ lines }) => lines.get(key) ?? [])
  if (kind === firstDiskKind) return places.length === 0 ? [] : [copy(['create', 'disk'])]
  if (!hasItems(kind) && kind.labKeys.length > 0) return kind.labKeys.map((each) => copy(each.split('.')))
  // A NIC has two places if it has moved to another network.
  return places.flatMap(({ path, ownOptions, optionsPath = [...(path ?? []), 'options'] }) => {
    const option = line.owner === undefined ? null : [...optionsPath, line.name]
    // The first disk has no key of its own.
    if (path === undefined) return option === null ? [copy(['create', 'storage'])] : setting(option)
    const [old, next] = [working, imported].map(({ content }) => valueAtPath(content, path))
    if (key === entry) return isRecord(old) && isRecord(next) ? listItemValues(kind, path, old, next) : [[path, next]]
    if (old === undefined || (next === undefined && actual === undefined)) return []
    if (option === null) return setting([...path, line.kind === macKind ? 'mac' : 'storage'])
    const property = kind.properties?.[line.name]
    if (property === undefined) return setting(option)
    // The hardware's own line has its properties, except for those that it writes as sub-options.
    return ownOptions.includes(line.name) ? [copy([...path, property.labKey])] : []
  })
}

/** Whether each line of the kind has a place of its own in the guest's file. */
export function hasItems({ type }: GuestKeyKind): boolean {
  return type === 'map' || type === 'list'
}

/** The disk, NIC or device that a sub-option, a storage or a MAC address belongs to. Otherwise the key itself. */
export function findHardwareKey(line: GuestKey): GuestKey {
  if (line.kind === storageKind) return parseGuestKey(formatDiskKey(line.name))
  return line.kind === macKind ? parseGuestKey(formatGuestKey(nicKind, line.name)) : (line.owner ?? line)
}

/** The keys of a disk, NIC or device that have no line of their own. */
function listItemValues(
  { properties = {}, identifiers = [] }: GuestKeyKind,
  item: KeyPath,
  old: object,
  next: object,
): readonly KeyValue[] {
  const defaults = new Map(Object.values(properties).map((property) => [property.labKey, property.default]))
  const ignored = ['options', 'storage', 'mac', ...identifiers]
  const own = Object.keys({ ...old, ...next }).flatMap((key) => (ignored.includes(key) ? [] : [[key]]))
  return [...own, ['options', 'mtu'], ['options', 'ip6']].flatMap((path): readonly KeyValue[] => {
    const [before, after] = [old, next].map((each) => valueAtPath(each, path) ?? defaults.get(path.join()))
    return isDeepStrictEqual(before, after) ? [] : [[[...item, ...path], valueAtPath(next, path)]]
  })
}
