/** /etc/pve/quorate/volumes/VMID says which volumes a guest's disks had at the last deployment. It has one line of JSON. */
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import type { GuestLines } from '../../../../renderers/shared/guests/kind.ts'
import { isProxmoxNicKey } from '../../../../renderers/shared/guests/nics.ts'
import { canonicalJson } from '../../bundle/canonical.ts'

export interface VolumeRecord {
  /**
   * By place, for each disk that the lab has or had: its line in the guest's configuration, "unknown" if it was detached
   * before its volume was recorded, or "gone" if the guest no longer has its volume.
   */
  readonly disks: Readonly<Record<string, string>>
  /** The detached volumes that belong to none of these disks. */
  readonly unrelated: readonly string[]
  /** The VM's boot order, from which Proxmox VE removes a disk that is detached. */
  readonly boot?: string
  /** The guest's MAC addresses and UUID. The record outlasts the guest, and another one may get its VMID. */
  readonly identity?: readonly string[]
  /** By key, a digest of each value that the guest has kept when its setting left the lab. */
  readonly leftovers?: Readonly<Record<string, string>>
}

export const emptyVolumeRecord: VolumeRecord = { disks: {}, unrelated: [] }

/** If `path` is a guest's configuration, returns the paths of this record and of a container's resizes, to read them with it. */
export function listVolumeRecordPaths(path: string): readonly string[] {
  const guest = parseGuestConfigPath(path)
  if (guest === null) return []
  const record = `/etc/pve/quorate/volumes/${guest.vmid}`
  return guest.type === 'lxc' ? [record, formatResizeRecordPath(guest.vmid)] : [record]
}

/** See host-script/grow-disk.sh. */
export function formatResizeRecordPath(vmid: number): string {
  return `/etc/pve/quorate/resizes/${vmid}`
}

/** The requested sizes, by volume. */
export function parseResizeRecord(text: string): ReadonlyMap<string, string> {
  return new Map(text.matchAll(/^(\S+): (\S+)$/gm).map(([, volume = '', size = '']) => [volume, size]))
}

/** A damaged record counts as none, as for a guest that an earlier release has deployed. */
export function parseVolumeRecord(text: string): VolumeRecord {
  try {
    const { disks, unrelated, boot, identity, leftovers } = JSON.parse(text) as VolumeRecord
    const values = [...Object.values(disks), ...unrelated, ...(identity ?? []), boot ?? '']
    if (values.some((each) => typeof each !== 'string')) return emptyVolumeRecord
    return {
      disks,
      unrelated,
      ...(boot !== undefined && { boot }),
      ...(identity && { identity }),
      ...(leftovers && { leftovers }),
    }
  } catch {
    return emptyVolumeRecord
  }
}

/** ASCII, because texts are read from the hosts with one character per byte. */
export function formatVolumeRecord(record: VolumeRecord): string {
  return canonicalJson(record).replaceAll(/[^ -~]/g, (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

export function listIdentifiers(actual: GuestLines): readonly string[] {
  const values = [...actual].flatMap(([key, value]) => (isProxmoxNicKey(key) || key === 'smbios1' ? [value] : []))
  return extractIdentifiers(values.join())
}

function extractIdentifiers(text: string): readonly string[] {
  return text.toLowerCase().match(/(?:[\da-f]{2}:){5}[\da-f]{2}|uuid=[\da-f-]+/g) ?? []
}

/** If both texts have a UUID, that decides, because a MAC address may be given to another guest to keep its DHCP lease. */
export function haveCommonIdentifier(one: string, other: string): boolean {
  const [first, second] = [extractIdentifiers(one), extractIdentifiers(other)]
  const isUuid = (each: string) => each.startsWith('uuid=')
  const deciding = first.some(isUuid) && second.some(isUuid) ? first.filter(isUuid) : first
  return deciding.some((each) => second.includes(each))
}

/** Forgets the volumes of an earlier guest with this VMID. A guest that returns to the lab keeps its record. */
export function omitEarlierGuest(guest: {
  readonly actual: GuestLines
  readonly deployed: GuestLines
  readonly record: VolumeRecord
}): VolumeRecord {
  const { identity = [] } = guest.record
  const current = listIdentifiers(guest.actual)
  const isOther = identity.length > 0 && current.length > 0 && !current.some((each) => identity.includes(each))
  return isOther && guest.deployed.size === 0 ? { disks: {}, unrelated: [], identity } : guest.record
}
