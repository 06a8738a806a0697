/** Decides which guests are migrated or renamed, and whether that is safe. */
import { findStorageDependants } from '../../bundle/guests/storage-dependants.ts'
import { refused } from '../../failure.ts'
import { findGuestRenameRefusals } from '../../rollout/relocation-refusals.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { uncollectedChecks, type Checks } from '../../hosts/operations/checks.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { findCurrentGuest, type GuestSummary } from '../../proxmox/guests.ts'
import { mustWaitForNewGroups, mustWaitForRepairs, refuseOutage } from '../../engine/guest-gate.ts'
import { isLeftOut } from '../../engine/left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import {
  findRenamedOrMovedGuests,
  collectGuestRenames,
  collectStartedRelocations,
  type GuestRenameOrMove,
} from '../../hosts/state/guest-edits.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import type { MigrationObstacleKind, MigrationObstacle } from '../../proxmox/guests/mobility/migration-obstacles.ts'
import { createMigrationCheck } from '../../proxmox/guests/mobility/migration-check.ts'
import type { ResumeInput } from '../../engine/operation-kind.ts'
import { formatMigrateCommand } from '../../proxmox/migrate-guest.ts'
import { formatGuestPartId } from '../../../../renderers/shared/guests/part-id.ts'
import { listPlannedChanges } from '../step-writes.ts'
import {
  canInterruptServices,
  deployedLab,
  describeInterruption,
  isRunningUnderOldName,
  type Relocation,
} from './migrate-and-rename.ts'
import { planTargetStorages } from './target-storages.ts'
import { blockedMigrationError, describeAmbiguousStorages, isRestartHeld } from './migration-rules.ts'

/**
 * Changes nothing. Refuses (exit 4) each migration or rename that is not safe. `rollout` may remove obstacles, such as
 * a missing bridge.
 */
export async function planRelocations(
  run: ResumeInput['run'],
  facts: LabFacts,
  rollout: Pick<Rollout, 'waves'> = { waves: [] },
  checks: Checks = uncollectedChecks,
): Promise<readonly Relocation[]> {
  const renames = collectGuestRenames(facts)
  const [refusal] =
    renames.size === 0 ? [] : findGuestRenameRefusals(renames, deployedLab(run, facts).hosts, run.renderers)
  if (refusal !== undefined)
    throw refused('guest-rename-refused', refusal.host, { what: refusal.why, next: refusal.waysOut.join('; or ') })
  if (run.relocatesGuests !== true) return []
  const edits = await listRenamesAndMoves(run, facts)
  const relocations: Relocation[] = []
  const selected = edits.filter(({ host, node, guest }) =>
    [host, node, guest.node].some((name) => isSelectedByOnly(run, name)),
  )
  const planRelocation = async (edit: GuestRenameOrMove): Promise<Relocation> => {
    const { host, guest, node } = edit
    const hasNodes = facts.has(node) && facts.has(guest.node)
    const live = hasNodes ? await findCurrentGuest(run.commands, node, guest.vmid) : undefined
    if (live === undefined)
      throw refused('node-excluded', host, {
        what: `${host} cannot be migrated or renamed without ${node} and ${guest.node}`,
        next: 'bring the nodes back online, or undo the change',
      })
    const storages = edit.needsMove ? await planTargetStorages(run, facts, edit) : undefined
    const allowed = applyRestartPolicy(run, { ...edit, ...(storages && { storages }) }, live)
    const waitsForGroups = await mustFollowSteps(run, facts, allowed, rollout)
    const relocation: Relocation = waitsForGroups ? { ...allowed, waitsForGroups } : allowed
    if (!relocation.needsMove) return relocation
    const removed = listObstaclesThatStepsMayRemove(rollout, guest.node)
    const waitsFor = await refuseObstacles(run, relocation, relocations, selected, removed)
    return waitsFor.length === 0 ? relocation : { ...relocation, waitsFor: waitsFor.map(({ what }) => what) }
  }
  for (const edit of selected) {
    await run.keepLease?.()
    const relocation = await checks.attempt(() => planRelocation(edit))
    if (relocation !== undefined) relocations.push(relocation)
  }
  return relocations
}

/** Whether its groups can spare the guest only after the steps. Throws a FailureError if they cannot at all. */
async function mustFollowSteps(
  run: DeploymentRun,
  facts: LabFacts,
  relocation: Relocation,
  { waves }: Pick<Rollout, 'waves'>,
): Promise<boolean> {
  const { host, node, restarts } = relocation
  if (!restarts && !canInterruptServices(relocation)) return false

  const interruption = describeInterruption(run, facts, relocation)
  if (restarts && mustWaitForNewGroups(run, interruption, node)) return true
  if (restarts) refuseOutage(run, interruption)
  const steps = waves.flat().filter(({ part }) => part !== formatGuestPartId(host))
  return canInterruptServices(relocation) && (await mustWaitForRepairs(run, facts, interruption, steps))
}

/** Includes the VMs that an earlier run renamed but did not reboot. Renaming a VM again only reboots it. */
async function listRenamesAndMoves(run: DeploymentRun, facts: LabFacts): Promise<readonly GuestRenameOrMove[]> {
  const { commands, target } = run
  const byHost = new Map(findRenamedOrMovedGuests(facts, target).map((edit) => [edit.host, edit]))
  const reported = [...facts.values()].flatMap((fact) => fact.guests ?? [])
  const newNames = new Set(collectGuestRenames(facts).values())
  const started = collectStartedRelocations(facts)
  for (const [host, guest] of Object.entries(target.guests ?? {})) {
    const edit = byHost.get(host)
    const wasRenamed = newNames.has(host) || started.get(guest.vmid)?.names.includes(host) === true
    if (!wasRenamed || isLeftOut(run, host)) continue
    if (guest.tool !== 'qm' || target.hosts[host]?.os === 'other' || edit?.needsRename === true) continue
    const node = reported.find((each) => each.vmid === guest.vmid && each.node !== null)?.node
    if (node == null || !facts.has(node) || !(await isRunningUnderOldName(commands, node, guest.vmid))) continue
    byHost.set(host, { host, guest, node, needsMove: edit?.needsMove === true, needsRename: true })
  }
  return [...byHost.values()]
}

/**
 * Skips the restart, with a warning, if restarts are postponed or the guest must keep running. A container needs a
 * restart to migrate, and a managed VM needs one to get its new name.
 */
function applyRestartPolicy(
  run: DeploymentRun,
  edit: Omit<Relocation, 'live' | 'restarts'>,
  live: GuestSummary,
): Relocation {
  const { host, guest, node, storages } = edit
  const takesNewName = edit.needsRename && run.target.hosts[host]?.os !== 'other'
  if (guest.tool === 'qm' && takesNewName && live.hasUnknownStatus === true)
    throw refused('guest-status-unknown', host, {
      what: `Proxmox VE does not know whether ${host} is running, so quorate cannot reboot it for its new name`,
      next: `fix the error that "qm status ${guest.vmid}" reports on ${node}, and deploy again`,
    })
  const restarts = live.isRunning && (guest.tool === 'pct' ? edit.needsMove : takesNewName)
  const isHeld = restarts && isRestartHeld(run.target, host)
  if (!restarts || (run.postponeRestarts !== true && !isHeld)) return { ...edit, live, restarts }
  const migration = formatMigrateCommand({ type: 'lxc', vmid: guest.vmid, isRunning: true }, guest.node, storages?.map)
  const command = guest.tool === 'pct' ? migration.join(' ') : `qm reboot ${guest.vmid}`
  const dependants = findStorageDependants(run.target, [host]).map(({ name }) => name)
  const first = dependants.length === 0 ? '' : `shut down ${dependants.toReversed().join(', ')} and `
  const what = guest.tool === 'pct' ? `stays on ${node}` : 'keeps its old host name'
  const postponed = (run.progress.postponedRelocations ??= new Map())
  postponed.set(host, `${what}, because its restart is held back`)
  reportWarningsOnce(run, [
    `${host} will not be restarted, so it ${what}. At a convenient time, ${first}run on ${node}: ${command}`,
  ])
  return { ...edit, live, restarts: false, needsMove: edit.needsMove && guest.tool === 'qm' }
}

function listObstaclesThatStepsMayRemove(rollout: Pick<Rollout, 'waves'>, node: string): MigrationObstacleKind[] {
  return listPlannedChanges(rollout).flatMap(({ host, path }): MigrationObstacleKind[] => {
    if (path === '/etc/pve/datacenter.cfg') return ['bandwidth']
    if (path === '/etc/pve/storage.cfg') return ['storage']
    return host === node && path.startsWith('/etc/network/interfaces') ? ['bridge'] : []
  })
}

/** `ignoredKinds` are the obstacles that the run removes before the migration. Returns those of them that exist. */
export async function refuseObstacles(
  run: DeploymentRun,
  relocation: Relocation,
  earlier: readonly Relocation[],
  all: readonly GuestRenameOrMove[],
  ignoredKinds: readonly MigrationObstacleKind[] = [],
): Promise<readonly MigrationObstacle[]> {
  const found = await queryMigrationObstacles(run, relocation, earlier, all)
  const obstacles = found.filter(({ kind }) => !ignoredKinds.includes(kind))
  if (obstacles.length === 0) return found
  throw blockedMigrationError(relocation, obstacles)
}

/** `earlier` are the relocations planned so far. Guests that migrate to the same node also need memory there. `all` includes the later ones. */
export async function queryMigrationObstacles(
  { target, commands }: DeploymentRun,
  { guest, node, live, storages }: Relocation,
  earlier: readonly Relocation[],
  all: readonly GuestRenameOrMove[],
): Promise<readonly MigrationObstacle[]> {
  const check = await createMigrationCheck(commands, node, [live], {
    antiAffinity: target.antiAffinity,
    storageMap: storages?.map,
    earlier: earlier.flatMap((each) => (each.needsMove ? [{ guest: each.live, to: each.guest.node }] : [])),
    destinations: new Map(all.flatMap((each) => (each.needsMove ? [[each.guest.vmid, each.guest.node] as const] : []))),
  })
  // If the lab has a cluster, the nodes join it before any guest migrates.
  const files = target.hosts[guest.node]?.parts.flatMap((part) => part.files) ?? []
  const isLabCluster = files.some(({ path }) => path === '/etc/pve/corosync.conf')
  const members = check.files.get('corosync.conf')?.match(/(?<=^\s*name: *)\S+/gm) ?? ([] as string[])
  if (!isLabCluster && !members.includes(guest.node))
    return [{ kind: 'cluster', what: `${node} and ${guest.node} are not in the same cluster` }]

  return [...describeAmbiguousStorages(storages?.ambiguous ?? []), ...(await check.findObstacles(live, guest.node))]
}
