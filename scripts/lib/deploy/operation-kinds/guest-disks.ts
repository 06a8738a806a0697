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
import { assertGuestSafeToInterrupt, describeGuestInterruption, refuseOutage } from '../../engine/guest-gate.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { listPlannedChanges } from '../step-writes.ts'
import { filterValues } from '../../../../renderers/shared/collections.ts'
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
  plan({ run, facts, state }) {
    if (run.backupFirst !== true || state === null) return []
    const existing = [...facts.values()].flatMap(({ guests = [] }) => guests).filter(({ tool }) => tool !== null)
    return Object.entries(state.target.guests ?? {}).flatMap(([host, { node, vmid }]) => {
      const isChanged = listDiskLines(state.before, vmid) !== listDiskLines(state.target.hosts, vmid)
      const live = existing.find((guest) => guest.vmid === vmid)
      const backupNode = facts.has(node) ? node : live?.node
      if (!isChanged || live === undefined || backupNode == null) return []
      return defineOperation('back-up-guest', host, {
        title: 'back up before its disks change',
        done: 'backed up',
        when: 'before-rollout',
        queue: 'backups',
        duration: transferTime('backup', host),
        async check() {
          const suspension = await findSuspension(run, facts, { host, node: backupNode, vmid })
          if (suspension !== null) refuseOutage(run, suspension)
        },
        async run({ run: locked }) {
          const suspension = await findSuspension(locked, facts, { host, node: backupNode, vmid })
          if (suspension !== null) await assertGuestSafeToInterrupt(locked, suspension)

          locked.report({ kind: 'guest', host, detail: 'backing up before its disks are changed' })
          await backUpGuest(locked.commands, backupNode, vmid)
        },
      })
    })
  },
}

/** Null if the backup does not interrupt the guest. Throws a FailureError if no job covers the guest. */
async function findSuspension(
  run: DeploymentRun,
  facts: LabFacts,
  { host, node, vmid }: { readonly host: string; readonly node: string; readonly vmid: number },
) {
  const { guest } = await findBackupJob(run.commands, node, vmid)
  if (!(await isSuspendedByBackup(run.commands, guest))) return null

  const action = `back up ${host}, which vzdump suspends because a storage of its disks has no snapshots`
  return describeGuestInterruption(run, facts, { guest: host, action, node: guest.node, affectsDependants: true })
}

/** Looks on every node, because the same commit may move the guest. */
function listDiskLines(bundles: PerHost<HostConfigBundle>, vmid: number): string {
  const files = Object.values(bundles).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const entries = files.find(({ path }) => isConfigOfGuest(path, vmid))?.entries ?? {}
  const lines = Object.values(filterValues(entries, (_, key) => isDiskKey(key)))
  return lines.toSorted().join('\n')
}
