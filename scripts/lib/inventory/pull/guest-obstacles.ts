/** Decides whether a changed line of a guest can be pulled, and if not, says why and what to do next. Pure. */
import type { Host } from '../../../../renderers/renderer.ts'
import { findOtherOwner, isGuestVolumeKey } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { cdromKind } from '../../../../renderers/shared/guests/devices.ts'
import {
  bootDiskSlot,
  diskKind,
  firstDiskKind,
  formatDiskKey,
  tpmKind,
  storageKind,
} from '../../../../renderers/shared/guests/disks.ts'
import { readOptionValue } from '../../../../renderers/shared/guests/import-settings.ts'
import {
  describeGuestKey,
  parseGuestKey,
  formatGuestKey,
  type GuestKey,
} from '../../../../renderers/shared/guests/keys.ts'
import type { GuestLines, GuestKeyKind } from '../../../../renderers/shared/guests/kind.ts'
import { nicKind, macKind } from '../../../../renderers/shared/guests/nics.ts'
import { findOptionKeyRefusal, isValidOptionValue } from '../../../../renderers/shared/guests/option-checks.ts'
import { optionKind } from '../../../../renderers/shared/guests/options.ts'
import { replicationKind, tagsKind } from '../../../../renderers/shared/guests/settings.ts'
import { findSubOptionRefusal } from '../../../../renderers/shared/guests/sub-options.ts'
import { listAttachedDisks, listLabDiskKeys } from '../../bundle/guests/guest-disks.ts'
import { listInheritedLayers, type GuestDefaults } from '../../definition/guest-defaults/defaults.ts'
import { valueAtPath } from '../../definition/value-at-path.ts'
import type { SettingDifference } from '../../hosts/state/setting-drift.ts'
import { mayOptionContainSecret } from '../detect-secrets.ts'
import type { GuestFile } from './guest-file.ts'
import { changeByHandAdvice, type KeyPath, type PullObstacle, type PullSubject } from './lab-edit.ts'

export interface PulledGuest {
  readonly host: Host
  /** The node that has the guest now. */
  readonly node: string
  readonly defaults: GuestDefaults
  readonly working: GuestFile
  /** As an import would write it. */
  readonly imported: GuestFile
  readonly view: GuestLines
  readonly changes: readonly SettingDifference[]
  /** The tags that the guest no longer has, and that it keeps in the lab. */
  readonly lostTags: readonly string[]
  /** Set if only drift gets a note. */
  readonly isQuiet: boolean
}

type Obstacle = Pick<PullObstacle, 'reason' | 'next' | 'isQuiet'>

/** Returns null unless the lab's keys must stay as they are. `check` can still refuse a value that has no obstacle. */
export function findGuestObstacle(guest: PulledGuest, change: SettingDifference): Obstacle | null {
  const { working, imported, lostTags } = guest
  const { entry, wanted, actual } = change
  const line = parseGuestKey(entry)
  const { kind } = line
  const hardware = findHardwareKey(line)
  // Replication jobs are not in the guest's configuration.
  if (kind === replicationKind) return null
  if (wanted !== undefined && line.owner === undefined && !working.lines.has(entry))
    return { reason: 'it is set under "guests" in services/proxmox.yaml', next: 'change or remove it there' }
  if (kind === tagsKind && lostTags.length > 0) {
    const next = 'change the tags in the lab yourself, or add it again in Proxmox VE'
    return { reason: `the lab selects hosts by the removed tag "${lostTags[0]}"`, next }
  }
  const firstDisk = bootDiskSlot(guest.host.guest?.create ?? {})
  const foundFirstDisk = valueAtPath(imported.content, ['create', 'bootDisk']) ?? bootDiskSlot({})
  if (firstDisk !== foundFirstDisk && [firstDiskKind, diskKind].includes(hardware.kind)) {
    const next = 'attach it again, or write its new slot as create.bootDisk, and pull again'
    const isQuiet = line !== hardware || (guest.isQuiet && wanted === undefined)
    return { reason: `the first disk is not in ${firstDisk}`, next, isQuiet }
  }
  if (actual === undefined) return findRemovalObstacle(guest, hardware)
  if (kind === optionKind || line.owner !== undefined) return findOptionObstacle(guest, line, change)
  // An import reads every value of the other kinds.
  if (imported.lines.has(entry) || !(hasItems(kind) || kind.holdsData === true)) return null
  if (kind.holdsData === true && kind !== tpmKind) return findDiskObstacle(guest, line, change)
  // Another note counts the NICs, and the installer's CD drive is changed by hand.
  const isQuiet = wanted === undefined && (kind === nicKind || kind === cdromKind) ? { isQuiet: true } : {}
  const reason =
    kind === nicKind ? 'it has no address in a network of networks.yaml' : `the lab cannot express ${actual}`
  return { reason, ...isQuiet }
}

/** NICs and devices have no slot in the lab, so one that was edited looks like a removed one and a new one. */
function findRemovalObstacle(guest: PulledGuest, { kind, key }: GuestKey): Obstacle | null {
  const { host, working, imported } = guest
  if ((kind.type !== 'list' && kind !== nicKind) || imported.lines.has(key)) return null
  for (const { entry, actual } of guest.changes) {
    const isKnown = imported.lines.has(entry) || working.lines.has(entry)
    if (actual === undefined || isKnown || parseGuestKey(entry).kind !== kind) continue
    const reason = `${describeGuestKey(key)} may have become ${describeGuestKey(entry)}, which the lab cannot express`
    return { reason, next: `${changeByHandAdvice}, or remove the old one from guests/${host.name}.yaml` }
  }
  return null
}

function findOptionObstacle({ host }: PulledGuest, line: GuestKey, change: SettingDifference): Obstacle | null {
  const { name, owner } = line
  const { wanted, actual = '' } = change
  const value = readOptionValue(name, actual)
  const refusal =
    owner === undefined ? findOptionKeyRefusal(host.guest!.type, name, value) : findSubOptionRefusal(owner.kind, name)
  const next = 'it stays on the guest'
  // The other refused keys are pulled through a key of their own, or are maintained by Proxmox VE.
  if (wanted === undefined && refusal !== null)
    return refusal.isSetByHand === true && !isGuestVolumeKey(name) ? { reason: `it ${refusal.reason}`, next } : null
  if (wanted === undefined && name === 'link_down') return { reason: 'it is usually temporary', next }
  if (mayOptionContainSecret(name, value)) return { reason: 'it may contain a secret' }
  return isValidOptionValue(name, value) ? null : { reason: 'it has a character that the lab does not allow' }
}

function findDiskObstacle(guest: PulledGuest, { key, kind }: GuestKey, change: SettingDifference): Obstacle | null {
  const { host, node, view, working } = guest
  const { wanted, actual = '' } = change
  const { type, vmid } = host.guest!
  const [place] = listLabDiskKeys(new Map([[key, actual]]), type === 'vm' ? 'qm' : 'pct').keys()
  const disk = listAttachedDisks(view).find((each) => each.place === place)
  // Each disk of a VM has the lines of both kinds, and each other drive has one too.
  const isFirst = working.lines.get(formatDiskKey(place!))?.optionsPath !== undefined
  if (disk === undefined || (wanted === undefined && isFirst !== (kind === firstDiskKind))) return null
  const owner = findOtherOwner(disk, vmid)
  if (owner !== undefined) return { reason: `${disk.source} belongs to guest ${owner}` }
  const gibibytes = disk.sizeBytes / 2 ** 30
  if (!(gibibytes % 1 > 0)) return { reason: 'it is not a volume with a size in GiB' }
  const command = `${type === 'vm' ? 'qm disk resize' : 'pct resize'} ${vmid} ${disk.slot} ${Math.ceil(gibibytes)}G`
  const reason = `it has ${Number((gibibytes * 1024).toFixed(3))}MiB, and the lab takes only whole GiB`
  return { reason, next: `round it up and pull again; on ${node}, run: ${command}` }
}

/** Names the key that a change is for. The keys of all NICs, of a list and of the start order are valid only together. */
export function describeGuestChange(guest: PulledGuest, { entry, wanted }: SettingDifference): PullSubject {
  const { host, defaults, isQuiet } = guest
  const line = parseGuestKey(entry)
  const path = findLabKey(guest, line)
  const subject = `${path?.join('.') ?? describeGuestKey(entry)} of ${host.name}`
  const { removalGroup, labKeys } = line.kind
  // A deployment leaves such a setting as it is once the lab no longer names it.
  const canLeave =
    wanted !== undefined && removalGroup === undefined && labKeys.length === 1 && findHardwareKey(line) === line
  const layers = listInheritedLayers({ type: host.guest?.type, tags: host.tags }, defaults)
  const isInherited = layers.some(({ value }) => valueAtPath(value, path ?? []) !== undefined)
  const leave = `, or keep it only there: ${isInherited ? 'set the key to null in' : 'remove the key from'} guests/${host.name}.yaml`
  return { subject, next: `${changeByHandAdvice}${canLeave ? leave : ''}`, isQuiet: isQuiet && wanted === undefined }
}

function findLabKey({ working, imported }: PulledGuest, line: GuestKey): KeyPath | undefined {
  const { kind, key } = findHardwareKey(line)
  const own = kind.labKeys[0]?.split('.')
  const place = working.lines.get(key) ?? imported.lines.get(key)
  if (place?.optionsPath !== undefined)
    return line.owner === undefined ? ['create', 'storage'] : [...place.optionsPath, line.name]
  return kind.type === 'map' && kind !== nicKind ? place?.path : own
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
