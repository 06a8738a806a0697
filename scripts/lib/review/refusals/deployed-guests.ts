/** Derives from the old lab what a deployment would read from the nodes. Pure. */
import type { Lab } from '../../../../renderers/renderer.ts'
import { parseGuestConfig, type ParsedGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { bootDiskSlot, storageKind, tpmSlot } from '../../../../renderers/shared/guests/disks.ts'
import { parseGuestKey, parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../renderers/shared/guests/kind.ts'
import { formatFlag } from '../../../../renderers/shared/guests/properties.ts'
import { resolveGuestStorage } from '../../../../renderers/shared/guests/storage-servers.ts'
import { normalizeGuestConfig } from '../../../../renderers/shared/guests/view.ts'
import { defaultDiskGiB, type VmDisk } from '../../../../renderers/shared/model/guest-create-options.ts'
import {
  findStorageDefinition,
  listLabGuests,
  type VmOrContainerHost,
} from '../../../../renderers/proxmox/definition.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { BaseRevisionComparison } from '../../bundle/revisions/compare-with-base.ts'
import { plannedFileText } from '../../deploy/step-writes.ts'
import { filesOfBundle } from '../../hosts/state/bundle-lookup.ts'
import type { GuestHardware } from '../../proxmox/guests/hardware-conflicts.ts'

/** A guest of the old lab. `wanted` is empty if the new lab does not manage it. */
export interface DeployedGuest extends GuestHardware {
  readonly host: VmOrContainerHost
  /** Has its plain settings and its drives. */
  readonly config: ParsedGuestConfig
  /** That of its first disk. Undefined if the lab does not know it. */
  readonly storage: string | undefined
}

export interface DeployedGuests {
  /** Empty if the old lab cannot be read. */
  readonly hosts: readonly VmOrContainerHost[]
  find(vmid: number): DeployedGuest | undefined
  /** What the new lab says about a guest. */
  listWantedLines(vmid: number): GuestLines
}

/** Proxmox VE chooses the names of volumes and the numbers of mount points. These never appear in a message. */
export const unknownStorage = 'unknown.storage'
const firstAssumedMount = 900

export function hideAssumedNames(text: string): string {
  return text
    .replaceAll(/([\w.-]+):vm-\d+-assumed-\w+(?:,\w+=[^\s,;)]+)*/g, 'a disk on $1')
    .replaceAll(/(guest \d+ on \S+ \(a disk on [\w.-]+\))(?:, \1)+/g, '$1')
    .replaceAll(` on ${unknownStorage}`, '')
    .replaceAll(/\bmp9\d\d at /g, 'the mount at ')
    .replaceAll(/\bmp9\d\d\b/g, 'mpN')
}

/** Reads a guest only when asked, because a lab may have thousands. */
export function indexDeployedGuests(
  sides: Pick<BaseRevisionComparison, 'before' | 'after' | 'baseLab'>,
): DeployedGuests {
  const { before, after, baseLab } = sides
  const hosts = baseLab === null ? [] : listLabGuests(baseLab)
  const byVmid = new Map(hosts.map((host) => [host.guest.vmid, host]))
  const [listDeployedLines, listWantedLines] = [indexGuestLines(before), indexGuestLines(after)]

  const find = (vmid: number): DeployedGuest | undefined => {
    const host = byVmid.get(vmid)
    if (baseLab === null || host === undefined) return undefined
    return describeGuest(baseLab, host, listDeployedLines(vmid), listWantedLines(vmid))
  }
  return { hosts, find, listWantedLines }
}

function indexGuestLines({ hosts }: LabRendering): (vmid: number) => GuestLines {
  const files = Object.values(hosts).flatMap((bundle) => (bundle.kind === 'node' ? filesOfBundle(bundle) : []))
  const byVmid = new Map(files.map(({ path, entries }) => [parseGuestConfigPath(path)?.vmid, entries]))
  return (vmid) => parseGuestLines(Object.values(byVmid.get(vmid) ?? {}).join(''))
}

function describeGuest(lab: Lab, host: VmOrContainerHost, deployed: GuestLines, wanted: GuestLines): DeployedGuest {
  const { type, vmid, create } = host.guest
  const isCreated = create !== undefined && create.existing !== true
  const storage = isCreated ? resolveGuestStorage(lab, { guest: { ...host.guest, create } }) : create?.storage

  const settings = [...deployed].filter(([key]) => !key.includes('/')).map((line) => line.join(': '))
  const text = [...settings, ...listDrives(lab, host, storage ?? unknownStorage)].join('\n')
  const view = [...parseGuestLines(normalizeGuestConfig(text))]
  const known = view.filter(([key, value]) => parseGuestKey(key).kind !== storageKind || value !== unknownStorage)

  const actual = new Map([...known, ...deployed])
  const tool = type === 'vm' ? 'qm' : 'pct'
  return { host, tool, vmid, storage, config: parseGuestConfig(text), actual, deployed, wanted }
}

function listDrives(lab: Lab, { guest: { type, vmid, create } }: VmOrContainerHost, storage: string): string[] {
  if (create === undefined) return []

  const volume = (slot: string, own = storage) => `${slot}: ${own}:vm-${vmid}-assumed-${slot}`
  const disk = (slot: string, { diskGiB, storage: own, backup = true }: VmDisk) =>
    `${volume(slot, own)},size=${diskGiB}G,backup=${formatFlag(backup)}`

  const hasOwnSize = create.existing === true || create.clone !== undefined
  const firstGiB = create.diskGiB ?? (hasOwnSize ? undefined : defaultDiskGiB)
  const first = [
    volume(type === 'vm' ? bootDiskSlot(create) : 'rootfs'),
    ...(firstGiB === undefined ? [] : [`size=${firstGiB}G`]),
    `backup=${formatFlag(create.diskOptions?.['backup'] ?? true)}`,
  ]

  // The lab cannot tell whether a storage that it does not describe is shared.
  const isDescribed = ([id = '']: readonly string[]) => id === 'local' || findStorageDefinition(lab, id) !== undefined
  const { disks = {}, mounts = {}, cdroms = {}, nodeDisks = {} } = create
  return [
    first.join(','),
    ...Object.entries(disks).map(([slot, each]) => disk(slot, each)),
    ...Object.entries(mounts).map(
      ([folder, each], index) => `${disk(`mp${firstAssumedMount + index}`, each)},mp=${folder}`,
    ),
    ...(create.tpm === true ? [`${volume(tpmSlot)},version=v2.0`] : []),
    ...Object.entries(cdroms).map(
      ([slot, iso]) => `${slot}: ${isDescribed(iso.split(':')) ? iso : 'none'},media=cdrom`,
    ),
    ...Object.entries(nodeDisks).map(([slot, { device }]) => `${slot}: ${device}`),
  ]
}

/** The lab's part of a file in /etc/pve. Empty if it has none. */
export function readClusterFile(lab: LabRendering, node: string, name: string): string {
  return plannedFileText(lab, node, `/etc/pve/${name}`) ?? ''
}
