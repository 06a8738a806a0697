/**
 * Renames and migrates guests, one at a time. That happens before the first step, unless the steps provide something
 * that a migration needs, or have to repair the other members of the guest's groups first.
 */
import { findStorageDependants } from '../../bundle/guests/storage-dependants.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import { estimateRelocation } from '../../hosts/operations/durations.ts'
import type { OperationEffect } from '../../hosts/operations/operation.ts'
import { findCurrentGuest } from '../../proxmox/guests.ts'
import { adviseToStart, findStoppedGuests, type StoppedGuest } from '../../proxmox/guests/stopped-guests.ts'
import { UnusableHostError } from '../../ssh/remote.ts'
import { migrateOrRenameGuest, describeRelocation, type Relocation } from '../relocation/migrate-and-rename.ts'
import { planRelocations, refuseObstacles } from '../relocation/plan-relocations.ts'
import { addLiveStorageUsers } from '../../proxmox/storage-users.ts'
import type { DeployContext, DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import { listLeftOutHosts, mapStoppedGuests } from '../../engine/left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { refuseUnstoppableDependants } from '../../engine/storage-dependants.ts'
import {
  collectGuestRenames,
  collectStartedRelocations,
  findRenamedOrMovedGuests,
} from '../../hosts/state/guest-edits.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { recordStartedRelocation, removeRelocationRecords } from '../../hosts/client/proxmox-guests.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { defineOperation, defineBookkeeping } from './define.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { refuseGuestHardwareConflict } from '../refusals/guest-hardware.ts'
import { findMissingCloudInitDrive, restoreCloudInitDrive } from '../relocation/target-storages.ts'

export const relocations: OperationKind = {
  async plan({ run: requested, facts, state, checks }) {
    const run = { ...requested, target: await addUsersOfRelocatedGuests(requested, facts) }
    const planned = await planRelocations(run, facts, state?.rollout, checks)
    for (const { host, guest, needsRename } of planned)
      if (needsRename && guest.tool === 'qm' && guest.unmanaged !== true && !facts.has(host))
        // The rename logs in to keep the VM's host keys.
        await checks.attempt(() => requireLoginForRename(run, facts, host))
    const changes = planned.flatMap((relocation) => planRelocation(run.target, facts, relocation))
    for (const { host, node, restarts } of planned)
      if (restarts) await checks.attempt(() => refuseUnstoppableDependants(run, node, host))

    // The check of the hardware has counted on these migrations to come before the first step.
    const late = planned.filter(
      (relocation) => relocation.storages && (!relocation.needsMove || followsSteps(relocation)),
    )
    const moving = findRenamedOrMovedGuests(facts, run.target).filter(({ host }) =>
      late.every((each) => each.host !== host),
    )
    if (state !== null && late.length > 0) await checks.attempt(() => refuseGuestHardwareConflict(state, moving))

    return [...planRelocationRecords(facts, planned), ...changes, ...(await planCloudInitRepairs(run, facts))]
  },
}

/** A killed run may have ejected a VM's cloud-init drive for its migration. */
async function planCloudInitRepairs(run: DeploymentRun, facts: LabFacts): Promise<readonly DeployOperation[]> {
  const repairs: DeployOperation[] = []

  for (const { vmid, cloudInitSlot: slot } of collectStartedRelocations(facts).values()) {
    const via = [...facts.values()].find((fact) => fact.relocations?.some((each) => each.vmid === vmid))?.host
    if (slot === undefined || via === undefined) continue
    const missing = await findMissingCloudInitDrive(run.commands, via, vmid, slot)
    if (missing === null) continue

    const name = run.target.guestOrder?.find((guest) => guest.vmid === vmid)?.name ?? String(vmid)
    if (!facts.has(missing.node)) {
      reportWarningsOnce(run, [`${name} has no cloud-init drive until a deployment includes ${missing.node}`])
      continue
    }
    repairs.push(
      defineOperation('restore-cloud-init', name, {
        title: 'create its cloud-init drive again',
        done: 'created its cloud-init drive again',
        when: 'before-rollout',
        queue: 'relocations',
        needsFreshFacts: true,
        duration: typicalTime('hostCommands'),
        run: (context) => restoreCloudInitDrive(context.run, via, vmid, slot),
      }),
    )
  }
  return repairs
}

/** Asks the nodes only if a guest may have to move or to get a new name. */
async function addUsersOfRelocatedGuests({ commands, target }: DeploymentRun, facts: LabFacts): Promise<LabRendering> {
  const begun = collectGuestRenames(facts).size + collectStartedRelocations(facts).size
  if (findRenamedOrMovedGuests(facts, target).length + begun === 0) return target
  const isAvailable = (node: string) => facts.get(node)?.pve?.isMounted === true
  return await addLiveStorageUsers(commands, target, isAvailable)
}

async function requireLoginForRename(run: DeploymentRun, facts: LabFacts, host: string): Promise<void> {
  const stopped = mapStoppedGuests(run.progress).get(host) ?? (await logInUnlessStopped(run, facts, host))
  if (stopped === null) return
  throw refused('guest-rename-refused', host, {
    what: `${host} is stopped, and under a new name cloud-init would replace its SSH host keys at its next start`,
    next: `${adviseToStart(host, stopped)} and deploy again, or undo the rename`,
  })
}

/** Returns null after a login. The inspection has not asked whether a guest without managed files is stopped. */
async function logInUnlessStopped(run: DeploymentRun, facts: LabFacts, host: string): Promise<StoppedGuest | null> {
  try {
    await runBatchedCommands(host, run.session, [['true']])
    return null
  } catch (error) {
    // Another machine may have the guest's address.
    if (error instanceof UnusableHostError) throw error
    const inspection = { facts, unreachable: new Map(), reachableErrors: new Map() }
    const stopped = (await findStoppedGuests(run.session, run.target, inspection, [host])).stopped.get(host)
    if (stopped === undefined) throw error
    return stopped
  }
}

function followsSteps({ waitsFor, waitsForGroups }: Relocation): boolean {
  return waitsFor !== undefined || waitsForGroups === true
}

function planRelocation(target: LabRendering, facts: LabFacts, relocation: Relocation): readonly DeployOperation[] {
  const { host, needsMove, needsRename, restarts, guest, waitsFor, waitsForGroups } = relocation
  const beforeRollout = (change: Relocation) =>
    defineOperation('relocate-guest', host, {
      ...describeOperation(target, change),
      when: 'before-rollout',
      needsFreshFacts: true,
      run: ({ run }) => migrateOrRenameGuest({ ...run, target }, facts, change),
    })
  if (!followsSteps(relocation)) return needsMove || needsRename ? [beforeRollout(relocation)] : []
  // A VM restarts for its name, and a container to migrate.
  const rebootsLate = restarts && guest.tool === 'qm' && waitsForGroups === true
  const rename = { ...relocation, needsMove: false, restarts: restarts && guest.tool === 'qm' && !rebootsLate }
  const move = { ...relocation, needsRename: rebootsLate, restarts: rebootsLate || (restarts && guest.tool === 'pct') }
  const migration = defineOperation('migrate-guest', host, {
    ...describeOperation(target, move),
    when: 'after-rollout',
    unchecked:
      waitsFor === undefined
        ? 'whether its groups can spare it after the steps, which they cannot now'
        : `whether the steps remove what prevents its migration: ${waitsFor.join('; ')}`,
    run: ({ run, state }) => checkAgainAndMigrate({ run: { ...run, target }, state }, facts, move),
  })
  return needsRename ? [beforeRollout(rename), migration] : [migration]
}

function describeOperation(lab: LabRendering, relocation: Relocation) {
  const { host, restarts } = relocation
  const restarted = restarts ? [host] : []
  const dependants = findStorageDependants(lab, restarted).map(({ name }) => name)
  const meanwhile = dependants.length === 0 ? '' : `; shut down ${dependants.toReversed().join(', ')} meanwhile`
  return {
    title: describeRelocation(relocation, 'rename', 'migrate') + meanwhile,
    done: describeRelocation({ ...relocation, restarts: false }, 'renamed', 'migrated'),
    hosts: [host],
    interrupts: [...restarted, ...dependants],
    queue: 'relocations',
    duration: estimateRelocation(lab, relocation),
  }
}

async function checkAgainAndMigrate(
  { run, state }: DeployContext,
  facts: LabFacts,
  planned: Relocation,
): Promise<OperationEffect<DeployContext> | void> {
  const live = (await findCurrentGuest(run.commands, planned.node, planned.guest.vmid)) ?? planned.live
  const needsMove = planned.needsMove && live.node !== planned.guest.node
  if (!needsMove && !planned.needsRename) return 'nothing-to-do'

  const move = { ...planned, live, node: live.node, needsMove, reached: state.target.hosts }
  if (needsMove) await refuseObstacles(run, move, [], [move])
  await migrateOrRenameGuest(run, facts, move)
}

/**
 * Records each migration and rename until a deployment is complete. After a failed run, the manifests cannot tell them
 * from an administrator's changes, so the next run would neither finish them nor undo them for a reverted commit.
 */
function planRelocationRecords(facts: LabFacts, edits: readonly Relocation[]): readonly DeployOperation[] {
  const started = collectStartedRelocations(facts)
  return edits.flatMap(({ host, guest: { vmid }, node, needsMove, needsRename, storages }) => {
    if (!needsMove && !needsRename) return []
    const earlier = started.get(vmid)
    const isMove = needsMove || earlier?.isMove === true
    const names = unique([...(earlier?.names ?? []), ...(needsRename ? [host] : [])])
    const cloudInitSlot = storages?.cloudInitSlot ?? earlier?.cloudInitSlot
    return defineBookkeeping('record-relocation', host, {
      title: 'record that its migration or rename has begun',
      done: 'recorded that its migration or rename has begun',
      when: 'before-rollout',
      queue: 'relocations',
      run: ({ run }) => recordStartedRelocation(run.session, node, { vmid, isMove, names, cloudInitSlot }),
    })
  })
}

export const finishedRelocations: OperationKind = {
  plan({ run: planned, facts, state, earlier }) {
    // The manifests must be up to date before the records go.
    const isComplete = planned.only.length === 0 && state !== null && (state.rollout.byHand ?? []).length === 0
    if (!isComplete || planned.relocatesGuests !== true) return []
    const toVmids = (hosts: readonly string[]) => hosts.flatMap((host) => planned.target.guests?.[host]?.vmid ?? [])
    const added = toVmids(earlier.flatMap(({ kind, subject }) => (kind === 'record-relocation' ? [subject] : [])))
    const leftOut = listLeftOutHosts(planned)
    // The record of an ejected cloud-init drive must outlast a run without the VM's node.
    const hasAllNodes = leftOut.every((host) => planned.target.hosts[host]?.kind !== 'node')
    const ejected = [...collectStartedRelocations(facts).values()].filter((each) => each.cloudInitSlot !== undefined)
    const excluded = [...toVmids(leftOut), ...(hasAllNodes ? [] : ejected.map(({ vmid }) => vmid))]
    const recorded = unique([...collectStartedRelocations(facts).keys(), ...added])
    const vmids = recorded.filter((vmid) => !excluded.includes(vmid))
    if (vmids.length === 0) return []
    const nodes = [...facts.values()].filter((fact) => (fact.guests ?? fact.relocations) !== undefined)
    const finish = defineBookkeeping('finish-relocations', 'all nodes', {
      title: 'record that the migrations and renames are finished',
      done: 'recorded that the migrations and renames are finished',
      when: 'after-rollout',
      async run({ run }) {
        for (const { host } of nodes) await removeRelocationRecords(run.session, host, vmids)
      },
    })
    return [finish]
  },
}
