/** Refuses hardware for which a guest's slot or mount point is already in use. */
import { findLargerDisks } from '../../bundle/guests/keep-guest-disks.ts'
import { listAttachedDisks } from '../../bundle/guests/guest-disks.ts'
import { refused } from '../../failure.ts'
import { findDiskProblems } from '../../proxmox/guests/disk-problems.ts'
import { listGuestHardwareStates, type GuestHardwareState } from '../../proxmox/guests/hardware-state.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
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
import {
  describeGuestKeyWithoutArticle,
  driveKinds,
  isProxmoxKeyOfKind,
  parseGuestKey,
} from '../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../renderers/shared/guests/kind.ts'
import { unpinnedMachineKey } from '../../../../renderers/shared/guests/settings.ts'
import { formatSubOptionKey } from '../../../../renderers/shared/guests/sub-options.ts'
import { refuseRejectedOptions } from './refuse-rejected-options.ts'

interface HardwareConflict {
  readonly what: string
  readonly next: string
}

/** Returns warnings. */
export function refuseGuestHardwareConflict({
  before,
  target,
  facts,
}: Pick<RolloutState, 'before' | 'target' | 'facts'>): readonly string[] {
  const warnings: string[] = []
  for (const state of listGuestHardwareStates(facts, target, Object.values(before))) {
    const { name } = state
    refuseRejectedOptions(name, state, state.wanted, state.actual)
    const conflict = [...state.wanted.keys()].map((key) => findConflict(key, state)).find((found) => found !== null)
    warnings.push(
      ...describeLargerDisks(state),
      ...findIgnoredIoThreads(state),
      ...(state.namedIn === undefined ? [] : findDisksThatPreventFailover(state)),
    )
    if (conflict === undefined) continue
    // Such a disk has a refusal of its own, or is attached again before the run is planned once more.
    if (findDiskProblems([state]).some(({ isBlocking, repair }) => isBlocking === true || repair !== undefined))
      continue
    throw refused('hardware-conflict', name, { what: `${name} ${conflict.what}`, next: conflict.next })
  }
  return warnings
}

function describeLargerDisks({ name: host, wanted: lab, actual }: GuestHardwareState): readonly string[] {
  const print = (lines: GuestLines) => [...lines].map((line) => `${line.join(': ')}\n`).join('')
  return findLargerDisks(print(lab), print(actual)).map(({ key, wanted, size }) => {
    const disk = describeGuestKeyWithoutArticle(key)
    const next = /^\d+[GT]$/.test(size)
      ? `write that size in guests/${host}.yaml`
      : 'run "quorate pull", which says how to round it up to whole GiB'
    return `the ${disk} of ${host} stays at ${size}iB instead of ${wanted}iB, because a disk cannot shrink; ${next}`
  })
}

function findDisksThatPreventFailover({ name: host, actual }: GuestHardwareState): readonly string[] {
  return [...actual]
    .filter(
      ([key]) => parseGuestKey(key).kind === nodeDiskKind && actual.get(formatSubOptionKey(key, 'shared')) !== '1',
    )
    .map(
      ([, path]) =>
        `HA cannot start ${host} on another node, because it has the disk ${path}; take it out of HA, or detach the disk`,
    )
}

/** `check` reports them if the lab names the controller. */
function findIgnoredIoThreads({ name: host, actual, wanted }: GuestHardwareState): readonly string[] {
  const hasThread = [...wanted].some(([key, value]) => {
    const { name, owner } = parseGuestKey(key)
    return name === 'iothread' && value === '1' && owner?.name.startsWith('scsi') === true
  })
  if (!hasThread || wanted.has('scsihw') || actual.get('scsihw') === 'virtio-scsi-single') return []
  return [`the SCSI controller of ${host} ignores "iothread"; write  scsihw: virtio-scsi-single  under create.options`]
}

function findConflict(key: string, state: GuestHardwareState): HardwareConflict | null {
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
function findSlotConflict(slot: string, { actual, deployed, wanted }: GuestHardwareState): HardwareConflict | null {
  const key = formatDiskKey(slot)
  const [size, wantedSize] = [actual, wanted].map((lines) => lines.get(key)?.split(',')[0])
  if (size === undefined || size === wantedSize) return null
  const what = `already has ${actual.get(slot)} in ${slot}`
  if (slot === tpmSlot) return { what, next: 'remove "tpm", because quorate does not replace a TPM' }
  if (size === 'other') return { what, next: 'use a free slot under "disks"' }
  if (deployed.has(key)) return null
  return { what, next: `use a free slot under "disks", or write  disk: ${size}iB  to manage that disk` }
}

function describeOtherStorage(key: string, place: string, state: GuestHardwareState): HardwareConflict {
  const [storage, slot = place] = [state.actual.get(key), findSlot(place, state.actual)]
  return {
    what: `has its disk ${place.startsWith('/') ? 'at ' : ''}${place} on ${storage}, and quorate does not move disks`,
    next: `write  storage: ${storage}  for that disk, or ${adviseOnMovingDisk(state, slot, state.wanted.get(key) ?? '')}`,
  }
}

function findSlot(place: string, actual: GuestLines): string | undefined {
  return listAttachedDisks(actual).find((disk) => disk.place === place)?.slot
}

function findMountConflict(folder: string, { vmid, actual, wanted }: GuestHardwareState): HardwareConflict | null {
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
