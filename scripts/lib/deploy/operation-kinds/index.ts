import type { OperationKind, PlanInput } from '../../engine/operation-kind.ts'
import { addressWait } from './address-wait.ts'
import { applicationNeeds, earlyImagePulls } from './applications.ts'
import { aptSources, heldBackUnits, packageRetries, packages, packagesAfterSettings } from './packages.ts'
import { backUpFirst, detachedDisks } from './guest-disks.ts'
import { bootUnitsAfterRollout, bootUnitsBeforeRollout } from './boot-units.ts'
import { clusterMembership } from './cluster-membership.ts'
import { dependants } from './dependants.ts'
import { finishedRecoveries, guestRecords, hostRecords, releasedGuests } from './records.ts'
import { unfinishedResizes } from './file-systems.ts'
import { hostKeys } from './host-keys.ts'
import { killedRun } from './killed-run.ts'
import { newGuests } from './new-guests.ts'
import { partTasks } from './part-tasks.ts'
import { programs } from './programs.ts'
import { pruning } from './pruning.ts'
import { quorumDevice } from './quorum-device.ts'
import { realmSync } from './realm-sync.ts'
import { finishedRelocations, relocations } from './relocations.ts'
import { subordinateIds, vendorFiles } from './guest-prerequisites.ts'
import { guestSpace } from './guest-space.ts'
import { destructions, returningGuests } from './destructions.ts'
import { earlierBackups } from './earlier-backups.ts'
import { sshKeys } from './ssh-keys.ts'
import { leavingJobs } from './leaving-jobs.ts'
import { leavingNodes } from './leaving-nodes.ts'

/** After the last step, these complete the rollout. The run then compares what works with what worked before. */
const changingKinds: readonly OperationKind[] = [
  killedRun,
  earlyImagePulls,
  aptSources,
  packages,
  subordinateIds,
  earlierBackups,
  returningGuests,
  detachedDisks,
  unfinishedResizes,
  relocations,
  quorumDevice,
  hostKeys,
  backUpFirst,
  bootUnitsBeforeRollout,
  guestRecords,
  clusterMembership,
  newGuests,
  guestSpace,
  packagesAfterSettings,
  packageRetries,
  programs,
  applicationNeeds,
  dependants,
]

/** These wait for that comparison, because they record the commit as deployed, or because no rollback undoes them. */
const finalKinds: readonly OperationKind[] = [
  vendorFiles,
  hostRecords,
  sshKeys,
  leavingNodes,
  releasedGuests,
  finishedRelocations,
  finishedRecoveries,
  bootUnitsAfterRollout,
  heldBackUnits,
  addressWait,
  pruning,
  realmSync,
  partTasks,
  destructions,
  leavingJobs,
]

/** Every kind of change that `deploy` makes outside a step. Operations with the same timing run in this order. */
export const operationKinds: readonly OperationKind[] = [...changingKinds, ...finalKinds.map(markAsFinal)]

function markAsFinal(kind: OperationKind): OperationKind {
  const plan = async (input: PlanInput) => (await kind.plan?.(input))?.map((each) => ({ ...each, isFinal: true })) ?? []
  return { ...kind, plan }
}
