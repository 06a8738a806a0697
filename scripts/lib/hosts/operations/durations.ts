/** Estimates how long a run and its operations take, for a deployment and for a plan without hosts. Pure. */
import type { Rollout, Step } from '../../rollout/rollout.ts'
import {
  addDurations,
  transferTime,
  typicalSeconds,
  typicalTime,
  variableTime,
  type DurationEstimate,
} from '../../rollout/typical-times.ts'
import { addRebootToStepSeconds } from '../../rollout/duration.ts'
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { findStorageDependants } from '../../bundle/guests/storage-dependants.ts'
import { operationId, selectStartable, type OperationDescription, type OperationTiming } from './operation.ts'

export type TimedOperation = Pick<
  OperationDescription,
  'kind' | 'subject' | 'when' | 'steps' | 'startsAfter' | 'needs' | 'queue' | 'duration'
>

/** Follows the order of runner.ts and deploy/execute-run.ts. Parallel work counts once. Nothing is assumed to fail. */
export function estimateRunDuration(
  operations: readonly TimedOperation[],
  { waves }: Pick<Rollout, 'waves'> = { waves: [] },
): DurationEstimate {
  const run = createTimeline()
  const select = (timing: OperationTiming) => operations.filter(({ when }) => when === timing)
  const before = indexByStep(select('before-step'))
  const after = indexByStep(select('after-step'))
  const runStep = (step: Step, start: number) =>
    run(after(step), run(before(step), start) + addRebootToStepSeconds(step))
  let time = run(select('before-rollout'), run(select('first'), 0))
  const confirmed = new Set<number>()
  for (const wave of waves) {
    run(
      selectStartable(operations, (id) => confirmed.has(id)),
      time,
    )
    time = wave.reduce((end, step) => Math.max(end, runStep(step, time)), time)
    for (const { id } of wave) confirmed.add(id)
  }
  return { ...addDurations(operations.map(({ duration }) => duration)), seconds: run(select('after-rollout'), time) }
}

/** The returned function starts operations at a time, and returns the time at which the last has ended. */
function createTimeline(): (operations: readonly TimedOperation[], start: number) => number {
  const ends = new Map<string, number>()
  const queueEnds = new Map<string | undefined, number>()
  const runOnce = (operation: TimedOperation, earliest: number): number => {
    const { queue, needs = [], duration } = operation
    const known = ends.get(operationId(operation))
    if (known !== undefined) return known
    const start = Math.max(earliest, queueEnds.get(queue) ?? 0, ...needs.map((id) => ends.get(id) ?? 0))
    const end = start + duration.seconds
    ends.set(operationId(operation), end)
    if (queue !== undefined) queueEnds.set(queue, end)
    return end
  }
  return (operations, start) =>
    [...Map.groupBy(operations, ({ kind }) => kind).values()].reduce(
      (earliest, batch) => batch.reduce((end, operation) => Math.max(end, runOnce(operation, earliest)), earliest),
      start,
    )
}

function indexByStep(operations: readonly TimedOperation[]): (step: Step) => readonly TimedOperation[] {
  const pairs = operations.flatMap((operation) => (operation.steps ?? []).map((id) => ({ id, operation })))
  const index = Map.groupBy(pairs, ({ id }) => id)
  return ({ id }) => index.get(id)?.map(({ operation }) => operation) ?? []
}

export function estimateReturn(guest: string): DurationEstimate {
  return addDurations([transferTime('restore', guest), typicalTime('startGuests')])
}

export function estimatePackageInstall(host: string): DurationEstimate {
  return addDurations([typicalTime('installPackages'), variableTime('packages', host)])
}

/** If the guest `exists`, an earlier run has copied its disks. */
export function estimateGuestCreation(
  { packages, hosts }: LabRendering,
  host: string,
  { tool, template, download, image, clone, unmanaged, installer }: GuestCreationPlan,
  exists: boolean,
): DurationEstimate {
  const source = [
    download !== undefined && variableTime('image-download', download.url),
    template !== null && !template.name.includes(':') && variableTime('template-download', template.name),
    (image !== undefined || download?.content === 'import') && variableTime('disk-import', host),
    clone !== undefined && variableTime('clone', host),
  ]
  const isAwaited = unmanaged !== true && installer === undefined
  const needsPackages =
    packages === 'install' && hosts[host]?.parts.some(({ needs }) => Object.keys(needs.packages).length > 0) === true
  return addDurations([
    typicalTime('createGuest'),
    ...(exists ? [] : source),
    isAwaited && typicalTime(tool === 'qm' ? 'firstVmBoot' : 'firstContainerBoot'),
    // A new VM gets the guest agent.
    isAwaited && (needsPackages || tool === 'qm') && estimatePackageInstall(host),
  ])
}

export function estimateMigration(guest: string, restarts: boolean): DurationEstimate {
  return addDurations([transferTime('migration', guest), restarts && typicalTime('rebootGuest')])
}

export function estimateRelocation(
  lab: LabRendering,
  { host, needsMove, restarts }: { readonly host: string; readonly needsMove: boolean; readonly restarts: boolean },
): DurationEstimate {
  const hasDependants = restarts && findStorageDependants(lab, [host]).length > 0
  return addDurations([
    needsMove ? estimateMigration(host, restarts) : typicalTime(restarts ? 'rebootGuest' : 'hostCommands'),
    ...(hasDependants ? [typicalTime('stopGuests'), typicalTime('startGuests')] : []),
  ])
}

export function estimateDestruction(guest: string, hasFinalBackup: boolean): DurationEstimate {
  return addDurations([typicalTime('stopGuests'), hasFinalBackup && transferTime('backup', guest)])
}

/** `changes` counts the nodes that join or leave. */
export function estimateClusterChange(isCreated: boolean, changes: number): DurationEstimate {
  return { seconds: (isCreated ? typicalSeconds.createCluster : 0) + changes * typicalSeconds.changeClusterMember }
}
