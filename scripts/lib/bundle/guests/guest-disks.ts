/**
 * Reads the disks from a guest's view (host-script/guest-config.sh), and from the lines that the lab gives it. A disk
 * never shrinks and is never removed, whatever the lab or a rollback wants.
 */
import {
  isGuestVolumeKey,
  parseGuestVolume,
  type GuestConfigVolume,
} from '../../../../renderers/shared/formats/parse-guest-config.ts'
import {
  bootDiskSlot,
  findDiskPlace,
  formatDiskKey,
  pendingRemovalKind,
  tpmKind,
  tpmSlot,
} from '../../../../renderers/shared/guests/disks.ts'
import { describeGuestKey, parseGuestKey, isDiskKey } from '../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../renderers/shared/guests/kind.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { EntryTexts } from '../entries/format.ts'

export interface GuestDisk extends GuestConfigVolume {
  /** Where the guest sees it: at a container's mount point, or else in its slot. The lab names a disk by its place. */
  readonly place: string
  /** The key in the guest's configuration. */
  readonly slot: string
  readonly value: string
}

/** Null for a CD drive, a bind mount, a disk of the node, and any other setting. */
export function parseGuestDisk(slot: string, value: string, view?: GuestLines): GuestDisk | null {
  if (!isGuestVolumeKey(slot)) return null
  const volume = parseGuestVolume(value)
  if (volume.storage === undefined || volume.properties.get('media') === 'cdrom') return null
  return { ...volume, place: findDiskPlace(slot, volume, view), slot, value }
}

/** The disks that the guest has from its next start. */
export function listAttachedDisks(view: GuestLines): readonly GuestDisk[] {
  return [...view].flatMap(([key, value]) => (key.startsWith('unused') ? [] : (parseGuestDisk(key, value, view) ?? [])))
}

/** The disks that a pending change detaches at the next start. */
export function listLeavingDisks(view: GuestLines): readonly GuestDisk[] {
  return [...view].flatMap(([key, value]) => {
    const { kind, name } = parseGuestKey(key)
    return kind === pendingRemovalKind ? (parseGuestDisk(name, value, view) ?? []) : []
  })
}

/** The IDs of the volumes that are unused, or will be from the next start. */
export function listDetachedVolumes(view: GuestLines): readonly string[] {
  const attached = listAttachedDisks(view).map(({ source }) => source)
  const unused = [...view].filter(([key]) => key.startsWith('unused'))
  const disks = [...unused.flatMap(([key, value]) => parseGuestDisk(key, value) ?? []), ...listLeavingDisks(view)]
  return unique(disks.map(({ source }) => source)).filter((volume) => !attached.includes(volume))
}

/** The keys of the lab's disks, by place. */
export function listLabDiskKeys(lines: GuestLines, tool: 'pct' | 'qm'): ReadonlyMap<string, string> {
  const first = tool === 'pct' ? 'rootfs' : bootDiskSlot({})
  const keys = new Map<string, string>()
  for (const key of lines.keys()) {
    const { kind, name } = parseGuestKey(key)
    if (kind.holdsData === true) keys.set(name || (kind === tpmKind ? tpmSlot : first), key)
  }
  return keys
}

/** For example "the disk scsi1" or "the disk at /srv". */
export function describeDiskPlace(place: string): string {
  return place === tpmSlot ? 'the TPM state' : describeGuestKey(formatDiskKey(place))
}

const anyLine = /^([^:\n]+): ([^,\n]*)(.*)\n/gm

/** The lines of a guest's view that start with the size of a disk. */
function matchDiskLines(view: string): readonly RegExpMatchArray[] {
  return [...view.matchAll(anyLine)].filter(([, key = '']) => isDiskKey(key))
}

const mebibytesPerUnit: Readonly<Record<string, number>> = { K: 1 / 1024, M: 1, G: 1024, T: 1024 * 1024 }

/** NaN for a value that is not a size, such as the version of a TPM. */
export function parseMebibytes(size: string): number {
  return Number(size.slice(0, -1)) * (mebibytesPerUnit[size.slice(-1)] ?? NaN)
}

/** Lists the disks that are larger in the `current` view than in the `wanted` one, as a rollback leaves them. */
export function findLargerDisks(
  wanted: string,
  current: string,
): readonly { readonly key: string; readonly wanted: string; readonly size: string; readonly line: string }[] {
  const sizes = new Map(matchDiskLines(current).map(([, key, size]) => [key, size]))
  return matchDiskLines(wanted).flatMap(([, key = '', wantedSize = '', rest]) => {
    const size = sizes.get(key) ?? ''
    const isLarger = parseMebibytes(size) > parseMebibytes(wantedSize)
    return isLarger ? [{ key, wanted: wantedSize, size, line: `${key}: ${size}${rest}\n` }] : []
  })
}

/**
 * Returns the lab's entries with the sizes of the disks that are already larger, because a disk cannot shrink. A size
 * below the `deployed` one remains, so that the planner refuses that edit.
 */
export function keepLargerDisks(entries: EntryTexts, current: string, deployed: string): EntryTexts {
  const wanted = [...entries.values()].join('')
  const reduced = findLargerDisks(wanted, deployed).map(({ key }) => key)
  const larger = findLargerDisks(wanted, current).filter(({ key }) => !reduced.includes(key))
  return new Map([...entries, ...larger.map(({ key, line }) => [key, line] as const)])
}

/**
 * Returns the `reverted` view with the disks of the `current` one, because a disk cannot shrink and is never removed.
 * Backup flags are still reverted.
 */
export function keepGuestDisks(reverted: string, current: string): string {
  const flags = new Map(matchDiskLines(reverted).map(([, key, , rest]) => [key, rest]))
  const disks = matchDiskLines(current).map(([, key, size, rest]) => `${key}: ${size}${flags.get(key) ?? rest}\n`)
  return reverted.replaceAll(anyLine, (line, key: string) => (isDiskKey(key) ? '' : line)) + disks.join('')
}
