/** Reads the disks from a guest's view (host-script/guest-config.sh), and from the lines that the lab gives it. */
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
import { describeGuestKey, parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../renderers/shared/guests/kind.ts'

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
  const unused = [...view].flatMap(([key, value]) =>
    key.startsWith('unused') ? (parseGuestDisk(key, value) ?? []) : [],
  )
  const volumes = new Set([...unused, ...listLeavingDisks(view)].map(({ source }) => source))
  return [...volumes].filter((volume) => !attached.includes(volume))
}

/** The keys of the lab's disks, by place. */
export function listLabDiskKeys(lines: GuestLines, tool: 'pct' | 'qm'): ReadonlyMap<string, string> {
  return new Map(
    [...lines.keys()].flatMap((key) => {
      const { kind, name } = parseGuestKey(key)
      const first = tool === 'pct' ? 'rootfs' : bootDiskSlot({})
      return kind.holdsData === true ? [[name || (kind === tpmKind ? tpmSlot : first), key] as const] : []
    }),
  )
}

/** For example "the disk scsi1" or "the disk at /srv". */
export function describeDiskPlace(place: string): string {
  return place === tpmSlot ? 'the TPM state' : describeGuestKey(formatDiskKey(place))
}
