/** Lists the edits that give a guest's file the settings that the guest has, and the changes that have none. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { GuestCreationPlan, Host, Lab } from '../../../../renderers/renderer.ts'
import { defaultDiskGiB } from '../../../../renderers/shared/model/guest-create-options.ts'
import { cdromKind } from '../../../../renderers/shared/guests/devices.ts'
import { diskKind, firstDiskKind } from '../../../../renderers/shared/guests/disks.ts'
import { parseGuestKey, parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import { listRepeatedNicKeys, resolveNicAliases } from '../../../../renderers/shared/guests/view.ts'
import { macKind, nicKind } from '../../../../renderers/shared/guests/nics.ts'
import { machineKind, unpinnedMachineKey, onbootKind } from '../../../../renderers/shared/guests/settings.ts'
import { valueAtPath } from '../../definition/value-at-path.ts'
import type { SettingDifference } from '../../hosts/state/setting-drift.ts'
import { isRecord } from '../../../../renderers/shared/collections.ts'
import { readOptionValue } from '../../../../renderers/shared/guests/import-settings.ts'
import type { GuestKeyKind } from '../../../../renderers/shared/guests/kind.ts'
import { optionKind } from '../../../../renderers/shared/guests/options.ts'
import { listChangedSettings, type FileVersions } from './cluster-snapshot.ts'
import { fitNicsToNetworks, indexGuestFile, setGuestValues, type KeyValue } from './guest-file.ts'
import {
  describeGuestChange,
  findGuestObstacle,
  findHardwareKey,
  hasItems,
  type PulledGuest,
} from './guest-obstacles.ts'
import type { LabEdit, PullObstacle, KeyPath, PullChange, PullSubject } from './lab-edit.ts'

interface GuestVersions extends FileVersions, Pick<PulledGuest, 'host' | 'node' | 'defaults' | 'isQuiet'> {
  readonly plan: GuestCreationPlan
  /** As an import reads it. */
  readonly imported: Host
}

/** A guest neither gains nor loses one of `reservedTags`. */
export function listGuestEdits(lab: Lab, reservedTags: ReadonlySet<string>, versions: GuestVersions): PullChange[] {
  const { host, plan, text, defaults, imported: found } = versions
  const lostTags = host.tags.filter((tag) => reservedTags.has(tag) && !found.tags.includes(tag))
  const tags = [...found.tags, ...lostTags].toSorted()
  const changes = listChanges(versions)
  const working = indexGuestFile(lab, host)
  const imported = indexGuestFile(lab, fitNicsToNetworks(lab, { ...found, tags }, text, host))
  const guest: PulledGuest = { ...versions, lostTags, view: parseGuestLines(text), changes, working, imported }
  const obstacles: PullObstacle[] = []
  const results: { note: PullSubject; values: readonly KeyValue[] }[] = []
  for (const change of changes) {
    const note = describeGuestChange(guest, change)
    const obstacle = findGuestObstacle(guest, change)
    if (obstacle !== null) {
      obstacles.push({ ...note, ...obstacle })
      continue
    }
    const values = listGuestValues(guest, change).filter(([path, value]) => {
      const old = path.join() === 'create,storage' ? plan.storage : valueAtPath(working.content, path)
      // What the lab does not name yet can only add something.
      return (change.wanted !== undefined || value !== undefined) && !isDeepStrictEqual(old, value)
    })
    if (values.length > 0) results.push({ note, values })
  }
  const edits = [...Map.groupBy(results, ({ note }) => note.subject).values()].map((group): LabEdit => {
    const { note } = group.find((each) => each.note.isQuiet !== true) ?? group[0]!
    const values = group.flatMap((each) => each.values)
    const update = (file: unknown) => setGuestValues(defaults, working, file, values)
    return { ...note, file: `guests/${host.name}.yaml`, update }
  })
  return [...edits, ...obstacles]
}

/** A VLAN tag that was set by hand is pulled only if it causes drift, as it does for a NIC with options. */
function listChanges(versions: GuestVersions): readonly SettingDifference[] {
  const list = (each: GuestVersions) =>
    listChangedSettings({ by: 'keys' }, each).filter(
      (change) => change.wanted !== undefined || !isDefaultOrDerived(each, change),
    )
  const changes = list(versions)
  const text = resolveNicAliases(versions.text)
  const hasLostNic = changes.some(({ entry, wanted }) => {
    const { owner } = parseGuestKey(entry)
    return wanted !== undefined && owner?.kind === nicKind && !parseGuestLines(text).has(owner.key)
  })
  return hasLostNic ? list({ ...versions, text }) : changes
}

/** Whether the guest has this line without the lab naming it. */
function isDefaultOrDerived({ plan, deployed, text }: GuestVersions, change: SettingDifference): boolean {
  const { entry, actual = '' } = change
  const args = plan.commands.flat()
  for (const [key, value] of Object.entries(plan.clone?.options ?? {})) args.push(`--${key}`, value)
  const isManaged = (key: string) => deployed?.entries?.[key] !== undefined
  const { kind, name, owner } = parseGuestKey(entry)
  // Proxmox VE pins the machine version of a Windows VM.
  if (kind === machineKind) return kind.lines.some(isManaged) || text.includes(`${unpinnedMachineKey}: pc\n`)
  const isSetAtCreation =
    kind === cdromKind ||
    (kind === firstDiskKind && actual === `${defaultDiskGiB}G`) ||
    (owner?.kind === diskKind && name === 'discard' && actual === 'on')
  return (
    args.some((arg, index) => arg === `--${entry}` && args[index + 1] === actual) ||
    listRepeatedNicKeys(text, isManaged).includes(entry) ||
    kind === macKind ||
    entry === 'description' ||
    /^(?:swap: 512|onboot: 1)$/.test(`${entry}: ${actual}`) ||
    (plan.existing !== true && isSetAtCreation)
  )
}

/** Finds the keys of a guest's file, and their new values, for a changed line of its view that has no obstacle. */
function listGuestValues({ working, imported }: PulledGuest, change: SettingDifference): readonly KeyValue[] {
  const { entry, wanted, actual } = change
  const line = parseGuestKey(entry)
  const { kind, key } = findHardwareKey(line)
  const copy = (path: KeyPath): KeyValue => [path, valueAtPath(imported.content, path)]
  // An import leaves out defaults, and what it does not take over. The lab may name them all the same.
  const readActual = () => (wanted === undefined || actual === undefined ? undefined : readOptionValue(entry, actual))
  const setting = (path: KeyPath): KeyValue[] => [[path, valueAtPath(imported.content, path) ?? readActual()]]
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

/** The keys of a disk, NIC or device that have no line of their own. */
function listItemValues(kind: GuestKeyKind, item: KeyPath, old: object, next: object): readonly KeyValue[] {
  const defaults = new Map(Object.values(kind.properties ?? {}).map((property) => [property.labKey, property.default]))
  const ignored = ['options', 'storage', 'mac', ...(kind.identifiers ?? [])]
  const keys = Object.keys({ ...old, ...next }).filter((key) => !ignored.includes(key))
  const read = (version: object, path: KeyPath) => valueAtPath(version, path) ?? defaults.get(path.join())
  return [...keys.map((key) => [key]), ['options', 'mtu'], ['options', 'ip6']]
    .filter((path) => !isDeepStrictEqual(read(old, path), read(next, path)))
    .map((path) => [[...item, ...path], valueAtPath(next, path)])
}
