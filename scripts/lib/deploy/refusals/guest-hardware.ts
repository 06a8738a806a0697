/** Refuses changes to a guest's disks, devices and options that conflict with what it has in Proxmox VE. */
import { findLargerDisks, listAttachedDisks } from '../../bundle/guests/guest-disks.ts'
import { refused } from '../../failure.ts'
import { findDiskProblems } from '../../proxmox/guests/disk-problems.ts'
import { listGuestHardwareStates, type GuestHardwareState } from '../../proxmox/guests/hardware-state.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { nodeDiskKind } from '../../../../renderers/shared/guests/devices.ts'
import { bootDiskSlot, firstDiskKind } from '../../../../renderers/shared/guests/disks.ts'
import { describeGuestKeyWithoutArticle, parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../renderers/shared/guests/kind.ts'
import { formatSubOptionKey } from '../../../../renderers/shared/guests/sub-options.ts'
import { findOtherOwner } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { isConfigOfGuest, withWildcardNode } from '../../../../renderers/shared/guests/config-path.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { describeLentVolume } from '../../proxmox/storage-users.ts'
import type { HostComparison } from '../compare-with-hosts.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { PerHost, GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { listUnappliedSettings } from '../../proxmox/guests/unapplied/list.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { findBalloonFault, findOptionFault } from '../../../../renderers/shared/guests/option-checks.ts'
import { listOptionConflicts } from '../../../../renderers/shared/guests/option-conflicts.ts'
import { findRenamedOrMovedGuests, type GuestRenameOrMove } from '../../hosts/state/guest-edits.ts'
import {
  changesReplication,
  findHardwareConflict,
  hardwareConflictError,
  storageMismatchError,
} from '../../proxmox/guests/hardware-conflicts.ts'

/**
 * Keeps a run from giving a guest an empty disk in place of its data, and from changing the wrong volume. A problem of a
 * guest that the run has no reason to change is only a warning.
 */
export function refuseDiskProblems(run: DeploymentRun, { facts, target, assessment }: HostComparison): void {
  const drifted = assessment.drifted.filter(({ host }) => isSelectedByOnly(run, host))
  const changing = new Set([...assessment.changes, ...drifted].map(({ path }) => withWildcardNode(path)))
  const guests = listGuestHardwareStates(facts, target)
  const problems = findDiskProblems(guests)
  const inRun = problems.filter(({ guest }) => changing.has(withWildcardNode(guest.path)))
  const blocking = inRun.filter(({ isBlocking }) => isBlocking === true)
  const settled = [...blocking, ...inRun.filter(({ repair }) => repair !== undefined && run.override.length > 0)]
  const isLeaving = (owner: number) =>
    assessment.changes.some(({ path }) => isConfigOfGuest(path, owner)) &&
    target.guestOrder?.some(({ vmid }) => vmid === owner) !== true
  const warnings = problems.filter((each) => !settled.includes(each)).map(({ what, next }) => `${what}; ${next}`)
  for (const { name, vmid, actual } of guests)
    for (const disk of listAttachedDisks(actual)) {
      const owner = findOtherOwner(disk, vmid)
      if (owner !== undefined && isLeaving(owner))
        warnings.push(describeLentVolume(name, disk.source, `guest ${owner}`))
    }
  reportWarningsOnce(run, warnings)
  if (blocking.length === 0) return
  throw refused('hardware-conflict', unique(blocking.map(({ guest }) => guest.name)).join(', '), {
    what: blocking.map(({ what }) => what).join('; '),
    next: unique(blocking.map(({ next }) => next)).join('; '),
  })
}

/** They block nothing, because only an administrator can decide between the guest and its file. */
export function warnAboutUnappliedSettings(run: DeploymentRun, { facts, target }: HostComparison): void {
  const warnings = listUnappliedSettings(facts, target, 'deploy').map(({ what, next }) => `${what}; ${next}`)
  reportWarningsOnce(run, warnings)
}

/**
 * Refuses to change a guest's replication if its disk is not on the storage that the lab assumes. Adding a storage can
 * change the default storage, but does not move existing disks.
 */
export function refuseGuestStorageMismatch({ before, target, facts }: RolloutState): void {
  for (const [host, { node, vmid, storage }] of Object.entries(target.guests ?? {})) {
    const [old, next] = [before, target.hosts].map((bundles) => findDefinition(bundles, node, vmid))
    if (old?.entries === undefined || !changesReplication(old.entries['copies'], next?.entries?.['copies'])) continue
    const keys = Object.keys(old.entries).map(parseGuestKey)
    const slot = keys.find(({ kind }) => kind === firstDiskKind)?.name || bootDiskSlot({})
    const actual = new RegExp(`^(?:rootfs|${slot}): ([^:\n]+):`, 'm').exec(facts.get(node)?.texts[old.path] ?? '')?.[1]
    if (actual === undefined || actual === storage) continue
    throw storageMismatchError(host, storage, actual)
  }
}

function findDefinition(bundles: PerHost<HostConfigBundle>, node: string, vmid: number) {
  return bundles[node]?.parts.find(({ files }) => isConfigOfGuest(files[0]?.path ?? '', vmid))?.files[0]
}

/**
 * Refuses hardware for which a guest's slot or mount point is already in use. Returns warnings. A migration among
 * `relocations` copies each disk to the storage that the lab names.
 */
export function refuseGuestHardwareConflict(
  planned: Pick<RolloutState, 'before' | 'target' | 'facts'>,
  relocations: readonly GuestRenameOrMove[] = findRenamedOrMovedGuests(planned.facts, planned.target),
): string[] {
  const { before, target, facts } = planned
  const warnings: string[] = []
  for (const state of listGuestHardwareStates(facts, target, Object.values(before))) {
    const { name } = state
    refuseRejectedOptions(name, state, state.wanted, state.actual)
    refuseNewOptionConflicts(state, target.guests?.[name])
    const isMoving = relocations.some(({ host, needsMove }) => host === name && needsMove)
    const conflict = findHardwareConflict(state, isMoving)
    warnings.push(...describeLargerDisks(state), ...findIgnoredIoThreads(state))
    if (state.namedIn !== undefined) warnings.push(...findDisksThatPreventFailover(state))
    if (conflict === undefined) continue
    // Such a disk has a refusal of its own, or is attached again before the run is planned once more.
    if (findDiskProblems([state]).some(({ isBlocking, repair }) => isBlocking === true || repair !== undefined))
      continue
    throw hardwareConflictError(name, conflict)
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
  return [...actual].flatMap(([key, path]) => {
    if (parseGuestKey(key).kind !== nodeDiskKind || actual.get(formatSubOptionKey(key, 'shared')) === '1') return []
    return `HA cannot start ${host} on another node, because it has the disk ${path}; take it out of HA, or detach the disk`
  })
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

/**
 * Stops a run before Proxmox VE would reject an option in the middle of it. `actual` is empty for a new guest. A value
 * that the guest already has is never sent, so it may stay.
 */
export function refuseRejectedOptions(
  name: string,
  { tool, clone }: Pick<GuestCreationPlan, 'tool' | 'clone'>,
  wanted: GuestLines,
  actual: GuestLines = new Map(),
): void {
  const type = tool === 'qm' ? 'vm' : 'lxc'
  const changed = new Map([...wanted].filter(([key, value]) => actual.get(key) !== value))
  const setsMemory = (actual.size > 0 || clone !== undefined) && (changed.has('memory') || changed.has('balloon'))
  const faults = [...changed].map(([key, value]) => findOptionFault({ name, type }, key, value))
  if (setsMemory) faults.push(findBalloonFault(name, new Map([...actual, ...wanted])))
  const fault = faults.find((each) => each !== null && each.kind !== 'unknown')
  if (fault == null) return
  throw refused('hardware-conflict', name, { what: `${name} cannot get an option: ${fault.message}`, next: fault.help })
}

/**
 * Stops a run before it leaves a VM unable to start. Only here are the values known that the lab does not have. A conflict
 * that the VM has already, or that is an error of `check` and has been accepted, stops nothing.
 */
function refuseNewOptionConflicts(
  { name, tool, actual, wanted, isUnfinished }: GuestHardwareState,
  { clone, existing }: Pick<GuestCreationPlan, 'clone' | 'existing'> = {},
): void {
  // A creation that continues also resets what has left the lab.
  if (tool !== 'qm' || isUnfinished) return
  const present = listOptionConflicts({ lines: actual, isComplete: true })
  const inLab = existing === true ? [] : listOptionConflicts({ lines: wanted, isComplete: clone === undefined })
  const known = [...present, ...inLab].flatMap(({ reason, isUncertain }) => (isUncertain === true ? [] : reason))
  const conflicts = listOptionConflicts({ lines: new Map([...actual, ...wanted]), isComplete: true })
  const conflict = conflicts.find(({ reason }) => !known.includes(reason))
  if (conflict === undefined) return
  const what = `${name} could not start with its new settings, because ${conflict.reason}`
  throw refused('hardware-conflict', name, { what, next: conflict.help })
}
