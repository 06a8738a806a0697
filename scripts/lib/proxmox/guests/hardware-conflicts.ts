/** Finds the hardware in a guest's file that conflicts with what the guest has. A run and a review use these rules. Pure. */
import { listAttachedDisks } from '../../bundle/guests/guest-disks.ts'
import { refused, type FailureError } from '../../failure.ts'
import type { GuestHardwareState } from './hardware-state.ts'
import { adviseOnMovingDisk, suspendProtection } from '../../../../renderers/shared/formats/guest-commands.ts'
import { bindMountKind, nodeDiskKind, usbKind } from '../../../../renderers/shared/guests/devices.ts'
import {
  bootDiskSlot,
  diskKind,
  firstDiskKind,
  formatDiskKey,
  storageKind,
  tpmKind,
  tpmSlot,
} from '../../../../renderers/shared/guests/disks.ts'
import { driveKinds, isProxmoxKeyOfKind, parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../renderers/shared/guests/kind.ts'
import { unpinnedMachineKey } from '../../../../renderers/shared/guests/settings.ts'

export type GuestHardware = Pick<
  GuestHardwareState,
  'tool' | 'vmid' | 'actual' | 'deployed' | 'wanted' | 'isComingBack'
>

interface HardwareConflict {
  readonly what: string
  readonly next: string
}

/** `isMoving` is set if a migration copies each disk to the storage that the lab names. */
export function findHardwareConflict(state: GuestHardware, isMoving: boolean): HardwareConflict | undefined {
  const keys = [...state.wanted.keys()].filter((key) => !isMoving || parseGuestKey(key).kind !== storageKind)
  return keys.map((key) => findConflict(key, state)).find((found) => found !== null)
}

export function hardwareConflictError(name: string, { what, next }: HardwareConflict): FailureError {
  return refused('hardware-conflict', name, { what: `${name} ${what}`, next })
}

function findConflict(key: string, state: GuestHardware): HardwareConflict | null {
  const { vmid, actual, wanted } = state
  if (actual.get(key) === wanted.get(key)) return null
  const { kind, name, owner } = parseGuestKey(key)
  if (kind === diskKind || kind === tpmKind) return findSlotConflict(name || tpmSlot, state)
  const isForeign = !actual.has(key) || (kind === nodeDiskKind && !state.deployed.has(key))
  if (driveKinds.includes(kind) && actual.has(name) && isForeign)
    return { what: `already has ${actual.get(name)} in ${name}`, next: 'use a free slot' }
  const isFirstDiskOfVm =
    kind === firstDiskKind
      ? name !== '' || actual.has(unpinnedMachineKey)
      : owner?.kind === diskKind && !wanted.has(owner.key)
  const slot = (owner?.name ?? name) || bootDiskSlot({})
  if (isFirstDiskOfVm && !actual.has(kind === firstDiskKind && name !== '' ? key : slot))
    return { what: `has no disk ${slot}`, next: 'set "bootDisk" to the slot of its first disk' }
  if (kind === storageKind && actual.has(key)) return describeOtherStorage(key, name, state)
  if (kind === bindMountKind && !actual.has(key)) return findMountConflict(name, state)
  const device = isProxmoxKeyOfKind(usbKind, key) ? actual.get(key) : undefined
  if (device === undefined || /^(?:host=)?spice\b/i.test(device)) return null
  const free = Array.from({ length: 14 }, (_, index) => `usb${index}`).find((to) => !actual.has(to) && !wanted.has(to))
  return {
    what: `has the USB device ${device} in ${key}, which a SPICE port would replace`,
    next: `move the device: qm set ${vmid} --delete ${key} && qm set ${vmid} --${free ?? 'usbN'} ${device}`,
  }
}

/** A disk that the lab did not list before is only adopted at its current size, because growing it cannot be undone. */
function findSlotConflict(slot: string, state: GuestHardware): HardwareConflict | null {
  const { actual, deployed, wanted, isComingBack } = state
  const key = formatDiskKey(slot)
  const [size, wantedSize] = [actual, wanted].map((lines) => lines.get(key)?.split(',')[0])
  if (size === undefined || size === wantedSize) return null
  const what = `already has ${actual.get(slot)} in ${slot}`
  if (slot === tpmSlot) return { what, next: 'remove "tpm", because quorate does not replace a TPM' }
  if (size === 'other') return { what, next: 'use a free slot under "disks"' }
  if (deployed.has(key) || isComingBack === true) return null
  return { what, next: `use a free slot under "disks", or write  disk: ${size}iB  to manage that disk` }
}

function describeOtherStorage(key: string, place: string, state: GuestHardware): HardwareConflict {
  const storage = state.actual.get(key)
  const slot = findSlot(place, state.actual) ?? place
  const protection = { before: state.actual.get('protection') === '1', after: true }
  const move = adviseOnMovingDisk(state, slot, state.wanted.get(key) ?? '', (command) =>
    suspendProtection(state, command, protection),
  )
  return {
    what: `has its disk ${place.startsWith('/') ? 'at ' : ''}${place} on ${storage}, and quorate does not move disks`,
    next: `write  storage: ${storage}  for that disk, or ${move}`,
  }
}

function findSlot(place: string, actual: GuestLines): string | undefined {
  return listAttachedDisks(actual).find((disk) => disk.place === place)?.slot
}

function findMountConflict(folder: string, { vmid, actual, wanted }: GuestHardware): HardwareConflict | null {
  const slot = findSlot(folder, actual)
  if (slot === undefined) return null
  // Protection stays off, because it would also keep the deployment from adding the bind mount.
  const protection = { before: actual.get('protection') === '1', after: false }
  const detach = suspendProtection({ tool: 'pct', vmid }, `pct set ${vmid} --delete ${slot}`, protection)
  const followUps = [
    `if the container is running, then run: pct reboot ${vmid}`,
    wanted.get('protection') === '1' && 'write  protection: false  under create.options',
    protection.before && 'turn protection on again after the deployment',
  ].filter((step) => step !== false)
  return {
    what: `has a disk at ${folder}, which the bind mount would hide`,
    next: `use another mount point, or detach the disk, which keeps its data but ends its backups: ${detach}; ${followUps.join('; ')}`,
  }
}

/** Compares two "copies" lines. Only a replication that exists can be changed for the wrong storage. */
export function changesReplication(deployed: string | undefined, wanted: string | undefined): boolean {
  return deployed !== undefined && deployed !== wanted
}

export function storageMismatchError(name: string, wanted: string | undefined, actual: string): FailureError {
  return refused('storage-mismatch', name, {
    what: `the replication of ${name} would be changed for the storage ${wanted}, but its disk is on ${actual}`,
    next: `write  storage: ${actual}  under "create" in guests/${name}.yaml`,
  })
}
