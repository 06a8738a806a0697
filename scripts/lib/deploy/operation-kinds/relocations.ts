/**
 * Renames and migrates guests, one at a time. That happens before the first step, unless the steps provide something
 * that a migration needs.
 */
import { findStorageDependants } from '../../bundle/guests/storage-dependants.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import { runBatchedHostCommands } from '../../hosts/probe.ts'
import { estimateRelocation } from '../../hosts/operations/durations.ts'
import type { OperationEffect } from '../../hosts/operations/operation.ts'
import { findClusterGuestByVmid } from '../../proxmox/guests.ts'
import { adviseToStart } from '../../proxmox/guests/stopped-guests.ts'
import { migrateOrRenameGuest, type GuestMigrationOrRename } from '../relocation/migrate-and-rename.ts'
import { planGuestMigrationsAndRenames } from '../relocation/plan-relocations.ts'
import { refuseObstacles } from '../relocation/refuse-obstacles.ts'
import { addLiveStorageUsers } from '../../proxmox/storage-users.ts'
import type { DeployContext, DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { refuseUnstoppableDependants } from '../../engine/stopped-dependants.ts'
import {
  collectGuestRenames,
  collectStartedRelocations,
  findRenamedOrMovedGuests,
} from '../../hosts/state/guest-edits.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { planRelocationRecords } from './relocation-records.ts'

export const relocations: OperationKind = {
  async plan({ run: requested, facts, state, checks }) {
    const run = { ...requested, target: await addUsersOfRelocatedGuests(requested, facts) }
    const planned = await planGuestMigrationsAndRenames(run, facts, state?.rollout, checks)
    for (const { host, guest, needsRename } of planned)
      if (needsRename && guest.tool === 'qm' && guest.unmanaged !== true && !facts.has(host))
        // The rename logs in to keep the VM's host keys.
        await checks.attempt(() => requireLoginForRename(run, host))
    const changes = planned.flatMap((relocation) => {
      const { needsMove, needsRename, restarts, guest, waitsFor } = relocation
      if (waitsFor === undefined)
        return needsMove || needsRename ? [relocateBeforeRollout(run.target, facts, relocation)] : []
      // A VM restarts for its name, and a container to migrate.
      const rename = { ...relocation, needsMove: false, restarts: restarts && guest.tool === 'qm' }
      const move = { ...relocation, needsRename: false, restarts: restarts && guest.tool === 'pct' }
      return [
        ...(needsRename ? [relocateBeforeRollout(run.target, facts, rename)] : []),
        migrateAfterRollout(run.target, facts, move, waitsFor),
      ]
    })
    for (const { host, node, restarts } of planned)
      if (restarts) await checks.attempt(() => refuseUnstoppableDependants(run, node, host))
    return [...planRelocationRecords(facts, planned), ...changes.map((change) => addDependants(run.target, change))]
  },
}

/** Asks the nodes only if a guest may have to move or to get a new name. */
async function addUsersOfRelocatedGuests({ commands, target }: DeploymentRun, facts: LabFacts): Promise<LabRendering> {
  const count =
    findRenamedOrMovedGuests(facts, target).length +
    collectGuestRenames(facts).size +
    collectStartedRelocations(facts).size
  if (count === 0) return target
  const isAvailable = (node: string) => facts.get(node)?.pve?.isMounted === true
  return await addLiveStorageUsers(commands, target, isAvailable)
}

async function requireLoginForRename({ session, progress }: DeploymentRun, host: string): Promise<void> {
  const stopped = progress.stoppedGuests?.get(host)
  if (stopped === undefined) return void (await runBatchedHostCommands(host, session, [['true']]))
  throw refused('guest-rename-refused', host, {
    what: `${host} is stopped, and under a new name cloud-init would replace its SSH host keys at its next start`,
    next: `${adviseToStart(host, stopped)} and deploy again, or undo the rename`,
  })
}

function addDependants(lab: LabRendering, operation: DeployOperation): DeployOperation {
  const { title, interrupts = [] } = operation
  const names = findStorageDependants(lab, interrupts).map(({ name }) => name)
  if (names.length === 0) return operation
  return {
    ...operation,
    title: `${title}; shut down ${names.toReversed().join(', ')} meanwhile`,
    interrupts: [...interrupts, ...names],
  }
}

function relocateBeforeRollout(
  lab: LabRendering,
  facts: LabFacts,
  relocation: GuestMigrationOrRename,
): DeployOperation {
  return {
    ...describeOperation(relocation),
    kind: 'relocate-guest',
    when: 'before-rollout',
    needsFreshFacts: true,
    duration: estimateRelocation(lab, relocation),
    run: ({ run }) => migrateOrRenameGuest({ ...run, target: lab }, facts, relocation),
  }
}

function migrateAfterRollout(
  lab: LabRendering,
  facts: LabFacts,
  move: GuestMigrationOrRename,
  waitsFor: readonly string[],
): DeployOperation {
  return {
    ...describeOperation(move),
    kind: 'migrate-guest',
    when: 'after-rollout',
    unchecked: `whether the steps remove what prevents its migration: ${waitsFor.join('; ')}`,
    duration: estimateRelocation(lab, move),
    run: (context) => checkAgainAndMigrate({ ...context, run: { ...context.run, target: lab } }, facts, move),
  }
}

async function checkAgainAndMigrate(
  { run, state }: DeployContext,
  facts: LabFacts,
  planned: GuestMigrationOrRename,
): Promise<OperationEffect<DeployContext> | void> {
  const live = (await findClusterGuestByVmid(run.commands, planned.node, planned.guest.vmid)) ?? planned.live
  if (live.node === planned.guest.node) return 'nothing-to-do'
  const move = { ...planned, live, node: live.node }
  await refuseObstacles(run, move, [], [move])
  // The steps may have changed the groups, and the probes that show their health. New guests may not exist yet.
  const deployed = [...facts]
    .filter(([, { isUncreated }]) => isUncreated !== true)
    .map(([host, fact]) => [host, { ...fact, manifest: state.target.hosts[host] ?? null }] as const)
  await migrateOrRenameGuest(run, new Map(deployed), move)
}

function describeOperation({ host, guest, node, needsMove, needsRename, restarts }: GuestMigrationOrRename) {
  const describe = (rename: string, migrate: string) =>
    [
      ...(needsRename ? [`${rename} in Proxmox VE`] : []),
      ...(needsMove ? [`${migrate} from ${node} to ${guest.node}`] : []),
    ].join(' and ')
  return {
    subject: host,
    title: `${describe('rename', 'migrate')}${restarts ? ', with a restart' : ''}`,
    done: describe('renamed', 'migrated'),
    hosts: [host],
    interrupts: restarts ? [host] : [],
    queue: 'relocations',
  }
}
