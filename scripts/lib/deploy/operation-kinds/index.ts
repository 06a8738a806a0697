import type { OperationKind } from '../../engine/operation-kind.ts'
import { aptSources } from './apt-sources.ts'
import { backUpFirst } from './back-up-first.ts'
import { bootUnitsAfterRollout, bootUnitsBeforeRollout } from './boot-units.ts'
import { clusterMembership } from './cluster-membership.ts'
import { dependants } from './dependants.ts'
import { detachedDisks } from './detached-disks.ts'
import { finishedRecoveries } from './finished-recoveries.ts'
import { guestRecords } from './guest-records.ts'
import { heldBackUnits } from './held-back-units.ts'
import { hostKeys } from './host-keys.ts'
import { hostRecords } from './host-records.ts'
import { killedRun } from './killed-run.ts'
import { newGuests } from './new-guests.ts'
import { packageRetries } from './package-retries.ts'
import { packages } from './packages.ts'
import { partTasks } from './part-tasks.ts'
import { pruning } from './pruning.ts'
import { quorumDevice } from './quorum-device.ts'
import { realmSync } from './realm-sync.ts'
import { finishedRelocations } from './relocation-records.ts'
import { relocations } from './relocations.ts'
import { subordinateIds } from './subordinate-ids.ts'
import { vendorFiles } from './vendor-files.ts'

/** Every kind of change that `deploy` makes outside a step. Operations with the same timing run in this order. */
export const operationKinds: readonly OperationKind[] = [
  killedRun,
  aptSources,
  packages,
  subordinateIds,
  detachedDisks,
  relocations,
  quorumDevice,
  hostKeys,
  backUpFirst,
  bootUnitsBeforeRollout,
  guestRecords,
  clusterMembership,
  newGuests,
  packageRetries,
  dependants,
  vendorFiles,
  hostRecords,
  finishedRelocations,
  finishedRecoveries,
  bootUnitsAfterRollout,
  heldBackUnits,
  pruning,
  realmSync,
  partTasks,
]
