/**
 * Compares the settings that quorate applies only when it creates a guest. The template, the image and the cloud-init
 * data are not among them, because they only say how the guest began, and its configuration does not record that.
 */
import type { GuestCreationPlan } from '../../../../../renderers/renderer.ts'
import { adviseOnMovingDisk } from '../../../../../renderers/shared/formats/guest-commands.ts'
import { parseGuestVolume } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { isPveTrue } from '../../../../../renderers/shared/formats/parse-property-string.ts'
import { bootDiskSlot } from '../../../../../renderers/shared/guests/disks.ts'
import { omitDefaultIdRanges, parseIdRange, readIdMap } from '../../../../../renderers/shared/guests/id-map.ts'
import { isFirstDiskKey } from '../../../../../renderers/shared/guests/keys.ts'
import { formatNewEfiDisk } from '../../../../../renderers/shared/guests/settings.ts'
import { listAttachedDisks, type GuestDisk } from '../../../bundle/guests/guest-disks.ts'
import type { GuestHardwareState } from '../hardware-state.ts'
import { adviseOnDifference, allowDespiteProtection, type GuestDifference } from './difference.ts'

type Comparison = (guest: GuestHardwareState, plan: GuestCreationPlan) => GuestDifference | null

/** A migration copies the disks to the storage that the lab names. */
export function describeFixedSettings(
  guest: GuestHardwareState,
  plan: GuestCreationPlan,
  { isMigrating }: { readonly isMigrating: boolean },
): readonly GuestDifference[] {
  const ofType =
    guest.tool === 'pct' ? [comparePrivileges, compareIdMap] : [compareFirmware, compareSecureBoot, compareBootDisk]
  const comparisons: readonly Comparison[] = isMigrating ? ofType : [...ofType, compareStorage]
  return comparisons.flatMap((compare) => compare(guest, plan) ?? [])
}

/** A clone or an existing guest has what its file leaves out from elsewhere, and not from quorate's defaults. */
function hasDefaults({ clone, existing }: GuestCreationPlan): boolean {
  return clone === undefined && existing !== true
}

function findFirstDisk({ tool, actual }: GuestHardwareState, { fixed = {} }: GuestCreationPlan): GuestDisk | undefined {
  const slot = tool === 'pct' ? 'rootfs' : bootDiskSlot(fixed)
  return listAttachedDisks(actual).find((disk) => disk.slot === slot)
}

function comparePrivileges(guest: GuestHardwareState, plan: GuestCreationPlan): GuestDifference | null {
  const { name, node, vmid, actual } = guest
  const isPrivileged = !isPveTrue(actual.get('unprivileged'))
  if (isPrivileged === (plan.fixed?.privileged === true)) return null

  const storage = findFirstDisk(guest, plan)?.storage ?? 'STORAGE'
  const restore = `pct restore ${vmid} BACKUP --force 1 --storage ${storage} --unprivileged ${Number(isPrivileged)}`
  const loss =
    'a restore replaces all its disks, so first save what a backup leaves out, such as snapshots, detached disks and mounts without backup'
  const change = `only a restore can change it, and ${loss}; then shut ${name} down, back it up, and run on ${node}: ${allowDespiteProtection(guest, restore)}`
  return {
    what: `${name} is ${isPrivileged ? 'privileged' : 'unprivileged'}, but the lab says that it is not`,
    next: adviseOnDifference(guest, `write "privileged: ${isPrivileged}" under "create"`, change),
  }
}

function compareIdMap(guest: GuestHardwareState, plan: GuestCreationPlan): GuestDifference | null {
  const actual = omitDefaultIdRanges(readIdMap(guest.actual))
  if (
    actual.toSorted().join() ===
    omitDefaultIdRanges(plan.idMap ?? [])
      .toSorted()
      .join()
  )
    return null
  // "check" refuses a map with the node's root, so the file cannot have it.
  const mapsRoot = actual.some((line) => parseIdRange(line).outside === 0)
  if (plan.idMap === undefined && (mapsRoot || !hasDefaults(plan))) return null

  const edit = actual.length === 0 ? 'remove "idmap"' : `write "idmap: [${actual.join(', ')}]" under "create"`
  const change = 'a new map would change the owners of its files, so use the option "idmap" of a bind mount instead'
  return { what: `${guest.name} has another ID map than the lab says`, next: adviseOnDifference(guest, edit, change) }
}

function compareFirmware(guest: GuestHardwareState, plan: GuestCreationPlan): GuestDifference | null {
  const { name, node, vmid, actual } = guest
  const firmware = actual.get('bios') === 'ovmf' ? 'uefi' : 'bios'
  const wanted = plan.fixed?.firmware ?? (hasDefaults(plan) ? 'bios' : firmware)
  if (firmware === wanted) return null

  const efiDisk = actual.has('efidisk0') ? '' : ` ${formatEfiDiskOption(guest, plan)}`
  const command = `qm set ${vmid} --bios ${wanted === 'uefi' ? `ovmf${efiDisk}` : 'seabios'}`
  const change = `if its system can boot with ${wanted.toUpperCase()}, run on ${node}: ${command}`
  return {
    what: `${name} has the firmware ${firmware}, but the lab says ${wanted}`,
    next: adviseOnDifference(guest, `write "firmware: ${firmware}" under "create"`, change),
  }
}

function compareSecureBoot(guest: GuestHardwareState, plan: GuestCreationPlan): GuestDifference | null {
  const { name, node, vmid, actual } = guest
  if (actual.get('bios') !== 'ovmf' || plan.fixed?.firmware !== 'uefi') return null
  const hasKeys = isPveTrue(parseGuestVolume(actual.get('efidisk0') ?? '').properties.get('pre-enrolled-keys'))
  if (hasKeys === (plan.fixed.secureBoot ?? (hasDefaults(plan) ? false : hasKeys))) return null

  const command = allowDespiteProtection(guest, `qm set ${vmid} ${formatEfiDiskOption(guest, plan)}`)
  const change = `to detach its EFI disk with its boot entries, and give it a new one, run on ${node}: ${command}`
  return {
    what: `${name} ${hasKeys ? 'has' : 'lacks'} the keys for Secure Boot, but the lab says otherwise`,
    next: adviseOnDifference(guest, `write "secureBoot: ${hasKeys}" under "create"`, change),
  }
}

function formatEfiDiskOption(guest: GuestHardwareState, plan: GuestCreationPlan): string {
  return `--efidisk0 ${formatNewEfiDisk(plan.fixed ?? {}, findFirstDisk(guest, plan)?.storage ?? 'STORAGE')}`
}

function compareBootDisk(guest: GuestHardwareState, plan: GuestCreationPlan): GuestDifference | null {
  const { name, node, vmid, actual, wanted } = guest
  const slot = bootDiskSlot(plan.fixed ?? {})
  // disk-problems.ts follows a first disk whose size the lab states.
  if (actual.has(slot) || wanted.keys().some(isFirstDiskKey)) return null
  if (plan.fixed?.bootDisk === undefined && !hasDefaults(plan)) return null

  const order = /order=([^,]+)/.exec(actual.get('boot') ?? '')?.[1]?.split(';') ?? []
  const disks = listAttachedDisks(actual)
  const [disk] = order.flatMap((each) => disks.filter((attached) => attached.slot === each))
  if (disk === undefined) return null

  const move = `qm set ${vmid} --delete ${disk.slot} && qm set ${vmid} --${slot} ${disk.source} --boot order=${slot}`
  const change = `to move the disk, shut ${name} down and run on ${node}: ${allowDespiteProtection(guest, move)}`
  return {
    what: `the first disk of ${name} is ${disk.slot}, but the lab says ${slot}`,
    next: adviseOnDifference(guest, `write "bootDisk: ${disk.slot}" under "create"`, change),
  }
}

/** The default storage only says where a new guest goes. */
function compareStorage(guest: GuestHardwareState, plan: GuestCreationPlan): GuestDifference | null {
  const wanted = plan.fixed?.storage
  const disk = findFirstDisk(guest, plan)
  if (wanted === undefined || disk === undefined || disk.storage === wanted) return null

  const move = adviseOnMovingDisk(guest, disk.slot, wanted, (command) => allowDespiteProtection(guest, command))
  const change = `otherwise, on ${guest.node}, ${move}`
  return {
    what: `the first disk of ${guest.name} is on ${disk.storage}, but the lab says ${wanted}`,
    next: adviseOnDifference(guest, `write "storage: ${disk.storage}" under "create"`, change),
  }
}
