/**
 * Updates and reboots one host. A new kernel is tried for one boot, and becomes the default only if the host is then
 * healthy. An update cannot be rolled back, so every step is idempotent, and a run that finds an unfinished update
 * repeats it.
 */
import { isDeepStrictEqual } from 'node:util'
import { findBackupInterval } from '../../../../renderers/shared/model/backups.ts'
import { FailureError, type Failure } from '../../failure.ts'
import { backUpGuest } from '../../proxmox/guests/back-up-guest.ts'
import { listGuestsOnNode } from '../../proxmox/guests.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { runOrFail } from '../../hosts/command-runner.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { removeNooutFromNode, setNooutOnNode } from './ceph-noout.ts'
import { findCephPackageRisks, mustRestartCephFirst } from './ceph-updates.ts'
import { requireCephDaemonsUp, waitForCephDaemons, waitUntilCephCanSpareNode } from './ceph-waits.ts'
import {
  queryUpdateStatus,
  runUpkeepAction,
  queryAptUpdates,
  saveProgress,
  queryStatusWithUnitObstacles,
  type UpdateStatus,
} from './host-status.ts'
import {
  bootTimeoutSeconds,
  listReasonsToWait,
  waitOrAbort,
  queryFailingServices,
  requireHostAndGroupsHealthy,
  requireHostCanGoDown,
  requireNoNewFailedUnits,
  upkeepError,
  waitUntilHostIsReady,
  locateLabGuests,
  listGuestsDownWithHost,
} from './health-gates.ts'
import {
  listDependantsToStop,
  planDependantShutdown,
  planDependantStart,
  type DependantsRecord,
} from './drain-dependants.ts'
import { drainNode, listGuestsToDrain, mergeDrainedGuests, planHaMaintenance } from './drain-node.ts'
import { needsHaMaintenance, runGuestOperations, toVmids, queryRunningVmids } from './guest-operations.ts'
import { returnGuestsToNode } from './return-guests.ts'
import { pinNicNames } from './nic-names.ts'
import { listDrainedVmids, type DrainedGuests, type UnfinishedUpdate } from './update-progress-record.ts'
import {
  includesKernelUpdate,
  updatesMayRenameNics,
  findPackageUpgradeRisks,
  packagesToUpgradeFirst,
  type AptUpdates,
  type PackageUpdate,
} from './pending-updates.ts'
import { hostRunsProxmox, type UpkeepRequest } from './request.ts'
import { lacksImportantUpdates, queryProgramVersions } from './survey-updates.ts'
import { isInMaintenanceWindow } from './maintenance-window.ts'
import { willReboot, describeProgramUpdate } from './plan-updates.ts'

/** The update of one host. `turn` gains the guests that a reboot stops. */
interface HostUpdate {
  readonly request: UpkeepRequest
  readonly host: string
  turn: UnfinishedUpdate
}

const maxDrainAttempts = 3

/**
 * Checks the preconditions and marks the update as started. Changes nothing on the host except its record of the
 * update's progress.
 */
export async function beginHostUpdate(
  request: UpkeepRequest,
  host: string,
  cephDaemons: readonly string[] = [],
  reboots = true,
): Promise<void> {
  const definition = request.lab.hosts[host]
  if (request.backupFirst && definition?.guest != null && findBackupInterval(request.lab, definition) !== undefined) {
    const { guest } = definition
    // vzdump suspends a container whose storage has no snapshots.
    await requireHostCanGoDown(request, host)
    request.reportProgress(host, 'backing up')
    await backUpGuest(request.commands, (await locateLabGuests(request))[host] ?? guest.node, guest.vmid)
  }
  const isProxmoxNode = hostRunsProxmox(request, host)
  const guests = isProxmoxNode ? await listGuestsToDrain(request, host, reboots) : { guests: [], managed: [] }
  const unsafe = `it is not safe to start updating ${host}`
  await requireHostAndGroupsHealthy(request, host, unsafe)
  const status = await queryUpdateStatus(request, host)
  const { progress, boot, failed } = status
  const busy = listReasonsToWait(request, status)
  if (busy.length > 0) throw upkeepError('upkeep-blocked', `${unsafe}: ${busy.join('; ')}`)
  // Check the disk space before guests are migrated, and while a deployment can still free some.
  if (progress.kept !== undefined) await runUpkeepAction(request, host, 'check_room')
  const programs = Object.fromEntries(request.programs.map(({ name, version }) => [name, version]))
  const turn = { boot, failed, programs, ...guests, ...(cephDaemons.length > 0 && { cephDaemons }) }
  const containers = await queryFailingServices(request, host)
  await saveProgress(request, host, { ...progress, turn: { ...turn, ...(containers && { containers }) } })
}

/** Adds the guests that were started on the node, or migrated to it, since the run that began its update. */
export async function recordNewGuests(request: UpkeepRequest, host: string): Promise<void> {
  if (!hostRunsProxmox(request, host)) return
  const { progress, boot } = await queryUpdateStatus(request, host)
  if (progress.turn === undefined || hasRebootedForUpdate(progress.turn, boot)) return
  const turn = addGuestsToUpdate(progress.turn, await listGuestsToDrain(request, host, false))
  if (!isDeepStrictEqual(turn, progress.turn)) await saveProgress(request, host, { ...progress, turn })
}

function hasRebootedForUpdate(turn: UnfinishedUpdate, boot: string): boolean {
  return turn.kernel !== undefined && boot !== turn.boot
}

/**
 * Returns the host's status after the update. Throws a FailureError if the host is not healthy; the update then stays
 * marked as unfinished.
 */
export async function completeHostUpdate(
  request: UpkeepRequest,
  host: string,
  onInstalled: (installed: AptUpdates) => void,
): Promise<UpdateStatus> {
  const { progress, boot } = await queryUpdateStatus(request, host)
  if (progress.turn === undefined)
    throw upkeepError('upkeep-state-lost', `/var/lib/quorate/upkeep/note is missing on ${host}`)
  // Any reboot since the update began has stopped the host's guests.
  const turn = boot === progress.turn.boot ? progress.turn : { ...progress.turn, isCleared: true }
  const hasRestarted = hasRebootedForUpdate(turn, boot)
  const update = { request, host, turn }
  if (!hasRestarted) await runGuestOperations(request, planHaMaintenance(host, turn))
  if (progress.kept !== undefined) onInstalled(await installUpdates(update))
  onInstalled({ packages: await updatePrograms(update), removed: [] })
  await requireHealthyAfterChange(update, 'after its update')
  if (!hasRestarted) await rebootIfDue(update)
  // Guests may need the node's OSDs, but a failed disk must not keep them shut down.
  const lateDaemons = await waitForCephDaemons(request, host, turn.cephDaemons ?? [], 120)
  await removeNooutFromNode(request, host)
  if (hostRunsProxmox(request, host)) await returnGuestsToNode(request, host, update.turn)
  else if (update.turn.dependants !== undefined)
    await runGuestOperations(request, [planDependantStart(host, update.turn.dependants)])
  if (lateDaemons.length > 0) {
    await requireCephDaemonsUp(request, host, lateDaemons)
    await removeNooutFromNode(request, host)
  }
  await requireHostAndGroupsHealthy(
    request,
    host,
    `health checks failed after the update of ${host}`,
    [],
    turn.containers,
  )
  return await recordUpdateResult(request, host)
}

async function installUpdates(update: HostUpdate): Promise<AptUpdates> {
  const { request, host, turn } = update
  const bundle = request.target.hosts[host]!
  const pending = await queryAptUpdates(request, host, 'kept')
  const objections = [...findPackageUpgradeRisks(pending, bundle), ...findCephPackageRisks(request, host, pending)]
  if (objections.length > 0) throw upkeepError('package-plan-refused', objections.join('; '))
  // Pin NIC names and the kernel before installing, because the host could be rebooted at any time afterwards.
  if (updatesMayRenameNics(pending)) await pinNicNames(request, host)
  if (includesKernelUpdate(pending)) await runUpkeepAction(request, host, 'pin')
  // Check again, because HA may have needed an hour to migrate the guests.
  if (turn.managed.length > 0) await requireHostCanGoDown(request, host)
  if (pending.packages.length > 0)
    await setNooutOnNode(request, host, await waitUntilCephCanSpareNode(request, host, { isRepair: true }))
  for (const name of packagesToUpgradeFirst(pending, bundle)) {
    request.reportProgress(host, `updating ${name}`)
    await runUpkeepAction(request, host, 'install', name)
    await requireHealthyAfterChange(update, `after the update of ${name}`)
  }
  request.reportProgress(host, 'updating packages')
  await runUpkeepAction(request, host, 'install')
  return pending
}

async function updatePrograms({ request, host, turn }: HostUpdate): Promise<readonly PackageUpdate[]> {
  const versions = await queryProgramVersions(request, host)
  const updated: PackageUpdate[] = []
  for (const { name, version, install } of request.programs) {
    const from = versions[name] ?? version
    if (from === version || turn.programs?.[name] !== version) continue
    request.reportProgress(host, `updating ${name} to ${version}`)
    await runOrFail(request.commands, host, install(host), `the update of ${name} on ${host}`)
    updated.push(describeProgramUpdate(name, from, version))
  }
  return updated
}

async function rebootIfDue(update: HostUpdate): Promise<void> {
  const { request, host } = update
  const status = await queryStatusWithUnitObstacles(request, host)
  const { boot, newKernel, runningKernel } = status
  const isLate = request.unattended && !isInMaintenanceWindow(request.lab.upkeep?.window, request.clock.now())
  if (isLate || !willReboot(request, status)) return
  if (update.turn.isCleared !== true && mustRestartCephFirst(request, status))
    return request.reportProgress(host, "the reboot follows after Ceph's daemons have been restarted in order")
  await waitUntilCephCanSpareNode(request, host, { isRepair: true })
  if (newKernel !== null) await pinNicNames(request, host)
  const kernel = newKernel ?? runningKernel
  await clearHostForReboot(update, status, kernel)
  request.reportProgress(host, `rebooting: ${status.restart.join('; ')}`)
  await runUpkeepAction(request, host, 'restart', kernel)
  const minutes = (bootTimeoutSeconds * timeoutFactor(request.target)) / 60
  request.reportProgress(host, `waiting up to ${minutes} min for the host to come back online`)
  const isTrial = newKernel !== null && status.trialBootMethod !== null
  const help = isTrial ? `a power cycle boots ${runningKernel} again` : 'check its console'
  await waitOrAbort(request, `${host} has not come back online (${help})`, bootTimeoutSeconds, async () =>
    (await queryUpdateStatus(request, host)).boot === boot ? 'it has not rebooted' : null,
  )
  await requireHealthyAfterChange(update, 'after its reboot')
}

/**
 * Moves or stops every guest that the reboot would harm, and records the reboot. Guests may start or arrive during any
 * of the waits, so it begins again until its last look finds none.
 */
async function clearHostForReboot(update: HostUpdate, { progress, boot }: UpdateStatus, kernel: string): Promise<void> {
  const { request, host } = update
  update.turn = { ...update.turn, isCleared: true }
  const save = (turn: UnfinishedUpdate) => saveProgress(request, host, { ...progress, turn })
  const saveDependants: DependantsRecord['save'] = (dependants) => save((update.turn = { ...update.turn, dependants }))
  for (let attempt = 1; attempt <= maxDrainAttempts; attempt += 1) {
    if (hostRunsProxmox(request, host)) {
      const found = await listGuestsToDrain(request, host)
      const known = [...update.turn.guests, ...update.turn.managed]
      if (listDrainedVmids(found).some((vmid) => !known.includes(vmid))) await requireHostCanGoDown(request, host)
      await save((update.turn = addGuestsToUpdate(update.turn, found)))
      if (needsHaMaintenance(found)) await runGuestOperations(request, planHaMaintenance(host, update.turn))
      await drainNode(request, host, update.turn, saveDependants)
    } else {
      const record = { recorded: update.turn.dependants ?? [], save: saveDependants }
      await runGuestOperations(request, [planDependantShutdown(host, () => [], record)])
    }
    await requireHostCanGoDown(request, host)
    await setNooutOnNode(request, host, await waitUntilCephCanSpareNode(request, host, { isRepair: true }))
    await save({ ...update.turn, boot, kernel })
    const running = (await listGuestsHarmedByReboot(update)).join(', ')
    if (running === '') return
    const what = `${host} was not rebooted, because guests keep starting: ${running}`
    const next = 'find out what starts them, stop that, and run "quorate upkeep --apply" again'
    if (attempt === maxDrainAttempts) throw upkeepError('guests-still-running', what, next)
    request.reportProgress(host, `started meanwhile: ${running}`)
    // The cluster's list needs ten seconds to show them.
    await request.clock.sleep(15_000)
  }
}

/** The VMIDs of the running guests that are on the host, or would lose a storage with it. */
async function listGuestsHarmedByReboot({ request, host, turn }: HostUpdate): Promise<readonly number[]> {
  if (!hostRunsProxmox(request, host)) return toVmids(await listDependantsToStop(request, host, [], []))
  const staying = toVmids(await listGuestsOnNode(request.commands, host)).filter((vmid) => turn.guests.includes(vmid))
  const dependants = await listDependantsToStop(request, host, staying, [])
  return unique([...toVmids(dependants), ...(await queryRunningVmids(request, host))])
}

function addGuestsToUpdate(turn: UnfinishedUpdate, found: DrainedGuests): UnfinishedUpdate {
  const { unmovable, ...lists } = mergeDrainedGuests(turn, found)
  const merged = { ...turn, ...lists, ...(unmovable.length > 0 && { unmovable }) }
  // The node must leave HA's maintenance mode even if its last HA guest has left HA.
  return needsHaMaintenance(turn) && !needsHaMaintenance(merged) ? { ...merged, usesHaMaintenance: true } : merged
}

/**
 * Requires that no further unit has failed, that /etc/pve is writable, and that all groups are healthy except for
 * guests that were shut down.
 */
async function requireHealthyAfterChange({ request, host, turn }: HostUpdate, when: string): Promise<void> {
  const what = `${host} is not healthy ${when}`
  await waitUntilHostIsReady(request, host, what)
  const down =
    turn.isCleared === true ? listGuestsDownWithHost(request.target, await locateLabGuests(request), host) : []
  await requireHostAndGroupsHealthy(request, host, what, down, turn.containers)
  await requireNoNewFailedUnits(request, host, what, turn.failed)
}

async function recordUpdateResult(request: UpkeepRequest, host: string): Promise<UpdateStatus> {
  const status = await queryStatusWithUnitObstacles(request, host)
  const { turn, kept, ...rest } = status.progress
  const at = request.clock.now()
  const trialKernel = turn?.boot === status.boot ? undefined : turn?.kernel
  const hasKernelFailed = trialKernel !== undefined && trialKernel !== status.runningKernel
  if (hasKernelFailed) await runUpkeepAction(request, host, 'pin')
  else if (status.isNewestRunning) await runUpkeepAction(request, host, 'keep_kernel')
  const progress = {
    ...rest,
    ...(kept !== undefined && { round: kept, updated: at }),
    ...(kept !== undefined && !lacksImportantUpdates(status, rest.held) && { current: kept }),
    ...(trialKernel !== undefined && { restarted: at }),
    ...(trialKernel !== undefined && status.isNewestRunning && { badKernel: undefined }),
    ...(hasKernelFailed && { badKernel: trialKernel }),
    restartDue: status.restart.length > 0 && !hasKernelFailed ? status.boot : undefined,
  }
  await saveProgress(request, host, progress)
  await runUpkeepAction(request, host, 'forget')
  if (!hasKernelFailed) return { ...status, progress }
  const what = `${host} booted the kernel ${status.runningKernel} instead of ${trialKernel}`
  const now = 'the host is healthy, and no other host will get the failed kernel'
  const next =
    'when a newer kernel is available, run "quorate upkeep --apply --fresh"; to try this one again, add --retry-kernel'
  throw new KernelBootFailedError({ code: 'kernel-boot-failed', what, where: host, now, next }, trialKernel)
}

/** The host came back with a different kernel than the one on trial. Its update is complete, but the run must stop. */
export class KernelBootFailedError extends FailureError {
  readonly kernel: string

  constructor(failure: Failure, kernel: string) {
    super(failure, 4)
    this.kernel = kernel
  }
}
