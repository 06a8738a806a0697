/** Decides which guests are migrated or renamed, and whether that is safe. */
import { findRestartBlocker, findStorageDependants } from '../../bundle/guests/storage-dependants.ts'
import { refused } from '../../failure.ts'
import { findGuestRenameRefusals } from '../../rollout/rename-refusals.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { uncollectedChecks, type Checks } from '../../hosts/operations/checks.ts'
import { isHostSelectedByOnlyOption } from '../../hosts/host-selection.ts'
import { findClusterGuestByVmid, type PveClusterGuestSummary } from '../../proxmox/guests.ts'
import { reportDeploymentWarningsOnce } from '../../engine/report-warnings.ts'
import type { LockedDeploymentRun, DeploymentRun } from '../../engine/run.ts'
import { findRenamedOrMovedGuests, collectGuestRenames, type GuestRenameOrMove } from '../../hosts/state/guest-edits.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import type { MigrationObstacleKind } from '../../proxmox/guests/mobility/migration-obstacles.ts'
import { addUnfinishedRenames } from './unfinished-renames.ts'
import { deployedLab, listGroupMargins, migrateCommand, type GuestMigrationOrRename } from './migrate-and-rename.ts'
import { refuseObstacles } from './refuse-obstacles.ts'

/** A read-only run does not hold the lease. */
type MaybeLockedRun = Pick<
  DeploymentRun,
  | 'target'
  | 'renderers'
  | 'only'
  | 'without'
  | 'acceptOutage'
  | 'postponeRestarts'
  | 'relocatesGuests'
  | 'session'
  | 'commands'
  | 'clock'
  | 'report'
  | 'progress'
> &
  Partial<Pick<LockedDeploymentRun, 'keepLease'>>

/**
 * Changes nothing. Refuses (exit 4) each migration or rename that is not safe. `rollout` may remove obstacles, such as
 * a missing bridge.
 */
export async function planGuestMigrationsAndRenames(
  run: MaybeLockedRun,
  facts: LabFacts,
  rollout: Pick<Rollout, 'waves'> = { waves: [] },
  checks: Checks = uncollectedChecks,
): Promise<readonly GuestMigrationOrRename[]> {
  const renames = collectGuestRenames(facts)
  const [refusal] =
    renames.size === 0 ? [] : findGuestRenameRefusals(renames, deployedLab(run, facts).hosts, run.renderers)
  if (refusal !== undefined)
    throw refused('guest-rename-refused', refusal.host, { what: refusal.why, next: refusal.waysOut.join('; or ') })
  if (run.relocatesGuests !== true) return []
  const { commands } = run
  const edits = await addUnfinishedRenames(commands, facts, run, findRenamedOrMovedGuests(facts, run.target))
  const relocations: GuestMigrationOrRename[] = []
  const selected = edits.filter(({ host, node, guest }) =>
    [host, node, guest.node].some((name) => isHostSelectedByOnlyOption(run, name)),
  )
  const planRelocation = async (edit: GuestRenameOrMove): Promise<GuestMigrationOrRename> => {
    const { host, guest, node } = edit
    const live = [node, guest.node].every((name) => facts.has(name))
      ? await findClusterGuestByVmid(commands, node, edit.guest.vmid)
      : undefined
    if (live === undefined)
      throw refused('node-excluded', host, {
        what: `${host} cannot be migrated or renamed without ${node} and ${guest.node}`,
        next: 'bring the nodes back online, or undo the change',
      })
    const relocation = applyRestartPolicy(run, edit, live)
    refuseOutage(run, facts, relocation)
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

function listObstaclesThatStepsMayRemove({ waves }: Pick<Rollout, 'waves'>, node: string): MigrationObstacleKind[] {
  const changes = waves.flat().flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  return changes.flatMap(({ host, path }): MigrationObstacleKind[] => {
    if (path === '/etc/pve/datacenter.cfg') return ['bandwidth']
    if (path === '/etc/pve/storage.cfg') return ['storage']
    return host === node && path.startsWith('/etc/network/interfaces') ? ['bridge'] : []
  })
}

/**
 * Skips the restart, with a warning, if restarts are postponed or the guest must keep running. A container needs a
 * restart to migrate, and a managed VM needs one to get its new name.
 */
function applyRestartPolicy(
  run: Pick<DeploymentRun, 'progress' | 'target' | 'postponeRestarts' | 'report'>,
  edit: GuestRenameOrMove,
  live: PveClusterGuestSummary,
): GuestMigrationOrRename {
  const { host, guest, node } = edit
  const takesNewName = edit.needsRename && run.target.hosts[host]?.os !== 'other'
  if (guest.tool === 'qm' && takesNewName && live.hasUnknownStatus === true)
    throw refused('guest-status-unknown', host, {
      what: `Proxmox VE does not know whether ${host} is running, so quorate cannot reboot it for its new name`,
      next: `run "systemctl restart pvestatd" on ${node}, and deploy again`,
    })
  const restarts = live.isRunning && (guest.tool === 'pct' ? edit.needsMove : takesNewName)
  const isHeld = restarts && (guest.keepsRunning === true || findRestartBlocker(run.target, host) !== undefined)
  if (!restarts || (run.postponeRestarts !== true && !isHeld)) return { ...edit, live, restarts }
  const command = guest.tool === 'pct' ? migrateCommand(edit).join(' ') : `qm reboot ${guest.vmid}`
  const dependants = findStorageDependants(run.target, [host]).map(({ name }) => name)
  const first = dependants.length === 0 ? '' : `shut down ${dependants.toReversed().join(', ')} and `
  const what = guest.tool === 'pct' ? `stays on ${node}` : 'keeps its old host name'
  const postponed = (run.progress.postponedRelocations ??= new Map())
  postponed.set(host, `${what}, because its restart is held back`)
  reportDeploymentWarningsOnce(run, [
    `${host} will not be restarted, so it ${what}. At a convenient time, ${first}run on ${node}: ${command}`,
  ])
  return { ...edit, live, restarts: false, needsMove: edit.needsMove && guest.tool === 'qm' }
}

function refuseOutage(
  run: Pick<DeploymentRun, 'target' | 'without' | 'acceptOutage'>,
  facts: LabFacts,
  relocation: GuestMigrationOrRename,
): void {
  const { host, restarts } = relocation
  const margins = restarts ? listGroupMargins(run, facts, relocation) : []
  const belowMin = margins.filter(({ group, during, needs }) => during < needs && !run.acceptOutage.includes(group))
  if (belowMin.length === 0) return
  const groups = belowMin.map(({ group }) => group).join(' ')
  throw refused('group-below-minimum', host, {
    what: `restarting ${host} would take ${groups} below its minimum`,
    next: `to accept the outage, add --accept-outage ${groups}`,
  })
}
