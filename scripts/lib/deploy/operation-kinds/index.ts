import type { OperationKind } from '../../engine/operation-kind.ts'
import { aptSources, heldBackUnits, packageRetries, packages, packagesAfterSettings } from './packages.ts'
import { backUpFirst, detachedDisks } from './guest-disks.ts'
import { bootUnitsAfterRollout, bootUnitsBeforeRollout } from './boot-units.ts'
import { clusterMembership } from './cluster-membership.ts'
import { dependants } from './dependants.ts'
import { finishedRecoveries, guestRecords, hostRecords, releasedGuests } from './records.ts'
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

/** Every kind of change that `deploy` makes outside a step. Operations with the same timing run in this order. */
export const operationKinds: readonly OperationKind[] = [
  killedRun,
  aptSources,
  packages,
  subordinateIds,
  earlierBackups,
  returningGuests,
  detachedDisks,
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
  dependants,
  vendorFiles,
  hostRecords,
  sshKeys,
  leavingNodes,
  releasedGuests,
  finishedRelocations,
  finishedRecoveries,
  bootUnitsAfterRollout,
  heldBackUnits,
  pruning,
  realmSync,
  partTasks,
  destructions,
  leavingJobs,
]
