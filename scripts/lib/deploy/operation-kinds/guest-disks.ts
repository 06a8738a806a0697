/** Protects the data on guests' disks from the steps that change those disks. */
import { describeDiskPlace } from '../../bundle/guests/guest-disks.ts'
import { refused } from '../../failure.ts'
import { quoteShellWord } from '../../../../renderers/shared/quote-shell-word.ts'
import { typicalTime, transferTime } from '../../rollout/typical-times.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { findDiskProblems } from '../../proxmox/guests/disk-problems.ts'
import { listGuestHardwareStates } from '../../proxmox/guests/hardware-state.ts'
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import type { PerHost } from '../../../../renderers/renderer.ts'
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import { isDiskKey } from '../../../../renderers/shared/guests/keys.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { backUpGuest, findBackupJob } from '../../proxmox/guests/back-up-guest.ts'
import { isSuspendedByBackup } from '../../proxmox/guests/backup-suspends.ts'
import {
  assertGuestSafeToInterrupt,
  describeGuestInterruption,
  mustWaitForRepairs,
  refuseOutage,
} from '../../engine/guest-gate.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { createBundleLookup, markStepsConfirmed, type RolloutState } from '../../engine/step/rollout-state.ts'
import type { Step } from '../../rollout/rollout.ts'
import { listChangesOfStep, listPlannedChanges } from '../step-writes.ts'
import { filterValues, mapValues } from '../../../../renderers/shared/collections.ts'
import { defineOperation } from './define.ts'

export const attachDiskKind = 'attach-disk'

/** Attaches the volumes of the lab's detached disks again, before a step would create those disks empty. */
export const detachedDisks: OperationKind = {
  plan({ run: { progress }, facts, state }) {
    if (state === null) return []
    const paths = new Set(listPlannedChanges(state.rollout).map(({ path }) => path))
    if (paths.size === 0) return []
    const guests = listGuestHardwareStates(facts, state.target).filter(({ path }) => paths.has(path))
    return findDiskProblems(guests).flatMap(({ guest: { name, node, tool, vmid }, place, repair }) => {
      if (repair === undefined) return []
      const disk = `${repair.volume} again as ${describeDiskPlace(place)}`
      const operation: DeployOperation = defineOperation(attachDiskKind, `${name} ${place}`, {
        title: `attach ${disk}`,
        done: `attached ${disk}`,
        hosts: [name],
        when: 'before-rollout',
        // A node runs one task at a time.
        queue: `disks on ${node}`,
        needsFreshFacts: true,
        // The review covered the step that would have added the disk.
        supersedesReview: true,
        duration: typicalTime('hostCommands'),
        check() {
          if (facts.has(node) && !progress.operations.hasStarted(operation)) return
          const why = facts.has(node) ? 'is still detached' : `cannot be attached without ${node}`
          const next = `attach it on ${node}, and deploy again: ${tool} set ${vmid} ${repair.options[0]} ${quoteShellWord(tool === 'pct' ? `${repair.volume},mp=${place}` : repair.volume)}`
          throw refused('hardware-conflict', name, { what: `${describeDiskPlace(place)} of ${name} ${why}`, next })
        },
        run({ run }) {
          const action = `attaching ${repair.volume} to ${name}`
          return new Cluster(run, node).configure({ node, tool, vmid }, repair.options, action)
        },
      })
      return operation
    })
  },
}

/** Implements `deploy --backup-first`: backs up the guests whose disks the rollout changes. */
export const backUpFirst: OperationKind = {
  async plan({ run, facts, state, checks }) {
    if (run.backupFirst !== true || state === null) return []
    const existing = [...facts.values()].flatMap(({ guests = [] }) => guests).filter(({ tool }) => tool !== null)
    const backups: DeployOperation[] = []

    for (const [host, { node, vmid }] of Object.entries(state.target.guests ?? {})) {
      const isChanged = listDiskLines(state.before, vmid) !== listDiskLines(state.target.hosts, vmid)
      const live = existing.find((guest) => guest.vmid === vmid)
      const backupNode = facts.has(node) ? node : live?.node
      if (!isChanged || live === undefined || backupNode == null) continue

      const guest = { host, node: backupNode, vmid }
      const steps = (await checks.attempt(() => findStepsToPrecede(run, facts, state, guest))) ?? []
      backups.push(
        defineOperation('back-up-guest', host, {
          title: 'back up before its disks change',
          done: 'backed up',
          ...(steps.length === 0 ? { when: 'before-rollout' } : { when: 'before-step', steps }),
          queue: 'backups',
          duration: transferTime('backup', host),
          async run({ run: locked }) {
            const reached = steps.length === 0 ? undefined : listReachedBundles(locked, state)
            const suspension = await findSuspension(locked, facts, guest, reached)
            if (suspension !== null) await assertGuestSafeToInterrupt(locked, suspension)

            locked.report({ kind: 'guest', host, detail: 'backing up before its disks are changed' })
            await backUpGuest(locked.commands, backupNode, vmid)
          },
        }),
      )
    }
    return backups
  },
}

interface GuestToBackUp {
  readonly host: string
  readonly node: string
  readonly vmid: number
}

/**
 * If the backup has to wait for repairs, returns the steps that change the guest's disks. Otherwise it precedes all steps.
 * Throws a FailureError if the guest's groups cannot spare it.
 */
async function findStepsToPrecede(
  run: DeploymentRun,
  facts: LabFacts,
  { rollout }: RolloutState,
  guest: GuestToBackUp,
): Promise<readonly number[]> {
  const suspension = await findSuspension(run, facts, guest)
  if (suspension === null) return []
  refuseOutage(run, suspension)

  const changesDisks = (step: Step) => listChangesOfStep(step).some(({ path }) => isConfigOfGuest(path, guest.vmid))
  const position = rollout.waves.findIndex((wave) => wave.some(changesDisks))
  const earlier = rollout.waves.slice(0, Math.max(position, 0)).flat()
  if (!(await mustWaitForRepairs(run, facts, suspension, earlier))) return []
  return rollout.waves.flat().flatMap((step) => (changesDisks(step) ? [step.id] : []))
}

function listReachedBundles({ progress }: DeploymentRun, state: RolloutState): PerHost<HostConfigBundle> {
  const confirmed = state.rollout.waves.flat().filter(({ id }) => progress.stepResults.get(id)?.kind === 'confirmed')
  return mapValues(state.target.hosts, createBundleLookup(markStepsConfirmed(state, confirmed)))
}

/** Null if the backup does not interrupt the guest. Throws a FailureError if no job covers the guest. */
async function findSuspension(
  run: DeploymentRun,
  facts: LabFacts,
  { host, node, vmid }: GuestToBackUp,
  reached?: PerHost<HostConfigBundle>,
) {
  const { guest } = await findBackupJob(run.commands, node, vmid)
  if (!(await isSuspendedByBackup(run.commands, guest))) return null

  const action = `back up ${host}, which vzdump suspends because a storage of its disks has no snapshots`
  return describeGuestInterruption(run, facts, {
    guest: host,
    action,
    node: guest.node,
    affectsDependants: true,
    reached,
  })
}

/** Looks on every node, because the same commit may move the guest. */
function listDiskLines(bundles: PerHost<HostConfigBundle>, vmid: number): string {
  const files = Object.values(bundles).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const entries = files.find(({ path }) => isConfigOfGuest(path, vmid))?.entries ?? {}
  const lines = Object.values(filterValues(entries, (_, key) => isDiskKey(key)))
  return lines.toSorted().join('\n')
}
