/**
 * Answers which volume a disk of the lab is, and where that volume is now. Pure.
 *
 * The name of a volume is only evidence. A move gives the disk another name, and a restore or a migration numbers all
 * disks of the guest again, so an old name may then mean another disk. The volume in a disk's place therefore counts as
 * that disk, unless the recorded one is demonstrably somewhere else.
 */
import {
  listAttachedDisks,
  listDetachedVolumes,
  listLabDiskKeys,
  listLeavingDisks,
  parseGuestDisk,
  type GuestDisk,
} from '../../bundle/guests/guest-disks.ts'
import { listIdentifiers, type VolumeRecord } from '../../hosts/state/volume-record.ts'
import type { GuestHardwareState } from './hardware-state.ts'

export type DiskLocation =
  | { readonly kind: 'attached'; readonly disk: GuestDisk }
  /** Another volume is in its place. Its own is detached, or is the disk `movedTo`. */
  | { readonly kind: 'replaced'; readonly disk: GuestDisk; readonly earlier: GuestDisk; readonly movedTo?: GuestDisk }
  /** It was moved to another storage, but a pending change still names the volume `earlier`. */
  | { readonly kind: 'outdated'; readonly disk: GuestDisk; readonly earlier: GuestDisk }
  /** `disk` is as it was attached. */
  | { readonly kind: 'detached'; readonly disk: GuestDisk; readonly isPending: boolean }
  /** `disk` has its volume, in another place. */
  | { readonly kind: 'elsewhere'; readonly disk: GuestDisk }
  /** The guest has had this disk. `candidates` are the detached volumes that it may be. */
  | { readonly kind: 'missing'; readonly earlier: GuestDisk | null; readonly candidates: readonly string[] }
  | { readonly kind: 'new' }

type DiskEvidence = Pick<GuestHardwareState, 'tool' | 'actual' | 'deployed' | 'wanted' | 'record'>

export function locateDisk(guest: DiskEvidence, place: string): DiskLocation {
  const { tool, actual, deployed, record } = guest
  const attached = listAttachedDisks(actual)
  const disk = attached.find((each) => each.place === place)
  const leaving = listLeavingDisks(actual).find((each) => each.place === place)
  const earlier = parseRecordedDisk(record.disks[place])
  const movedTo = attached.find(({ source }) => source === (leaving ?? earlier)?.source)
  if (disk !== undefined) {
    if (earlier === null) return { kind: 'attached', disk }
    if (earlier.source !== disk.source) return compareVolumes(guest, disk, earlier, movedTo)
    const isOutdated = leaving?.slot === disk.slot && isMoved(earlier, leaving)
    return isOutdated ? { kind: 'outdated', disk: leaving, earlier } : { kind: 'attached', disk }
  }
  const isDeployed = listLabDiskKeys(deployed, tool).has(place)
  if (!isDeployed && record.disks[place] === undefined) return { kind: 'new' }
  if (leaving !== undefined && movedTo !== undefined) return { kind: 'elsewhere', disk: movedTo }
  if (leaving !== undefined) return { kind: 'detached', disk: leaving, isPending: true }
  const candidates = !isDeployed && record.disks[place] === 'gone' ? [] : listCandidates(guest, place)
  if (earlier !== null && candidates.join() === earlier.source)
    return { kind: 'detached', disk: earlier, isPending: false }
  if (movedTo !== undefined && candidates.length === 0 && !(movedTo.sizeBytes < (earlier?.sizeBytes ?? 0)))
    return { kind: 'elsewhere', disk: movedTo }
  return { kind: 'missing', earlier, candidates }
}

function parseRecordedDisk(line = ''): GuestDisk | null {
  const [slot = '', value = ''] = line.split(/: (.*)/)
  return parseGuestDisk(slot, value)
}

/** Proxmox VE moves a disk only to another storage or format, and keeps the source unless it is told to delete it. */
function isMoved(from: GuestDisk, to: GuestDisk): boolean {
  const format = ({ source }: GuestDisk) => /\.(?:qcow2|vmdk)$/.exec(source)?.[0]
  return from.storage !== to.storage || format(from) !== format(to)
}

/** When disks are numbered again, the sizes stay in their places. In a swap they move with the names. */
function compareVolumes(guest: DiskEvidence, disk: GuestDisk, earlier: GuestDisk, movedTo?: GuestDisk): DiskLocation {
  const hasSameSize = disk.sizeBytes === earlier.sizeBytes
  if (movedTo?.source === earlier.source && movedTo.sizeBytes === earlier.sizeBytes && !hasSameSize)
    return { kind: 'replaced', disk, earlier, movedTo }
  const isCopy = isMoved(earlier, disk) && disk.sizeBytes >= earlier.sizeBytes
  const isRenumbered =
    hasSameSize && Object.values(guest.record.disks).some((line) => parseRecordedDisk(line)?.source === disk.source)
  const isDetached = listDetachedVolumes(guest.actual).includes(earlier.source)
  return isDetached && !isCopy && !isRenumbered ? { kind: 'replaced', disk, earlier } : { kind: 'attached', disk }
}

/** The detached volumes, except those that are known to be something else than the disk in `place`. */
function listCandidates({ tool, actual, deployed, wanted, record }: DiskEvidence, place: string): readonly string[] {
  const attached = listAttachedDisks(actual)
  const [before, after] = [listLabDiskKeys(deployed, tool), listLabDiskKeys(wanted, tool)]
  const others = Object.entries(record.disks).flatMap(([otherPlace, line]) => {
    const [earlier, disk] = [parseRecordedDisk(line), attached.find((each) => each.place === otherPlace)]
    if (otherPlace === place || earlier === null) return []
    // The record still has the old place of a disk that was given another one.
    const isOldPlace = !before.has(otherPlace) && (before.has(place) || !after.has(otherPlace))
    if (isOldPlace && earlier.source === parseRecordedDisk(record.disks[place])?.source) return []
    return disk === undefined || isMoved(earlier, disk) ? [earlier.source] : []
  })
  return listDetachedVolumes(actual).filter((volume) => ![...record.unrelated, ...others].includes(volume))
}

/**
 * Returns the record for the guest as it is now. A disk that has left the lab stays in it, so that a revert finds its
 * volume again.
 */
export function learnVolumes(guest: DiskEvidence): VolumeRecord {
  const { tool, actual, deployed, wanted, record } = guest
  const places = listLabDiskKeys(new Map([...deployed, ...wanted]), tool).keys()
  const leavingSlots = listLeavingDisks(actual).map(({ slot }) => slot)
  const disks: Record<string, string> = {}
  const related: string[] = []
  for (const place of new Set([...places, ...Object.keys(record.disks)])) {
    const found = locateDisk(guest, place)
    const recorded = record.disks[place] ?? 'unknown'
    if (found.kind === 'new') continue
    if (found.kind === 'missing') {
      disks[place] = found.candidates.length === 0 ? 'gone' : recorded
      related.push(...found.candidates)
    } else if (found.kind === 'detached') {
      disks[place] = `${found.disk.slot}: ${found.disk.value}`
      related.push(found.disk.source)
    } else if (found.kind === 'elsewhere' || leavingSlots.includes(found.disk.slot)) disks[place] = recorded
    else disks[place] = `${found.disk.slot}: ${found.disk.value}`
  }
  const boot = related.length > 0 ? record.boot : actual.get('boot')
  const unrelated = listDetachedVolumes(actual).filter((volume) => !related.includes(volume))
  return { disks, unrelated, ...(boot !== undefined && { boot }), identity: listIdentifiers(actual) }
}
