/** Builds the outcome of a run from its progress so far. Pure. */
import { leftoverFileCommand } from '../bundle/leftover-files.ts'
import { isFileMissing } from '../hosts/state/assess.ts'
import { omitUndefined, unique, unlessEmpty } from '../../../renderers/shared/collections.ts'
import { parseApplicationPartId } from '../../../renderers/shared/model/application.ts'
import { findBundlePart } from '../hosts/state/bundle-lookup.ts'
import { isConfigOfGuest } from '../../../renderers/shared/guests/config-path.ts'
import { isPartHeld } from '../engine/held-applications.ts'
import { firstHost, type Step, type Rollout } from '../rollout/rollout.ts'
import { mapStoppedGuests } from '../engine/left-out.ts'
import type { RunProgress, DeploymentOutcomeInput } from '../engine/run.ts'
import { buildJournalctlCommands } from '../engine/after-failure/journal-commands.ts'
import {
  operationId,
  describeStateAfterFailure,
  type OperationRecord,
  type OperationTiming,
} from '../hosts/operations/operation.ts'
import { isSelectedByOnly, abbreviateHostList } from '../hosts/host-selection.ts'
import type {
  DeployOutcome,
  RolloutStepOutcome,
  RunFailure,
  OperationOutcome,
  HostPackageInstallOutcome,
} from '../engine/outcome.ts'
import { toStoppedGuestsKey } from '../proxmox/guests/pending-changes.ts'
import type { Failure } from '../failure.ts'
import type { DurationEstimate } from '../rollout/typical-times.ts'
import { estimateRunDuration } from '../hosts/operations/durations.ts'
import { packagesToInstall } from '../hosts/state/readiness.ts'
import { buildHostOutcomes, stateOfUndoneStep } from './host-outcome.ts'
import { listChangesOfStep } from './step-writes.ts'

const timings: readonly OperationTiming[] = [
  'first',
  'before-rollout',
  'before-step',
  'after-step',
  'after-rollout',
  'after-rollback',
]

const confirmedStepDetails = {
  confirmed: 'confirmed',
  reverted: 'confirmed, then rolled back',
  unknown: 'confirmed; the rollback failed',
}

/** Builds the outcome per host and per step, using only what was observed. */
export function buildDeploymentOutcome(run: DeploymentOutcomeInput, end: RunFailure | null): DeployOutcome {
  const { target, progress, apply } = run
  const { checks, stepResults, rollout, repairedUnits } = progress
  const steps = rollout?.waves.flat() ?? []
  const records = progress.operations
    .listRecords()
    .toSorted((a, b) => timings.indexOf(a.when) - timings.indexOf(b.when))
  const hasConfirmedSteps = [...stepResults.keys()].some((id) => remainsApplied(progress, id))
  const withState = (cause: Failure) => ({
    ...cause,
    now: describeStateAfterFailure(cause.now, records, hasConfirmedSteps),
  })
  const refusals = checks.refusals.map((error) => ({ ...withState(error.failure), exit: error.exit }))
  const unchecked = apply && refusals.length === 0 ? [] : [...checks.unchecked, ...listUncheckedOperations(records)]
  const logs = unique(steps.flatMap((step) => listLogCommands(progress, step)))
  // Merged steps share their result.
  const undone = unique([...stepResults.values()]).filter((result) => result.kind === 'undone')
  const containerLogs = undone.flatMap((result) => result.containerLogs ?? [])
  const destroyed = records.flatMap((record) => (record.destroyed ? [[record.subject, record.destroyed] as const] : []))
  const isDeleted = (path: string) => destroyed.some(([, { vmid }]) => isConfigOfGuest(path, vmid))
  return omitUndefined({
    format: 1,
    lab: target.lab,
    rollout: rollout?.digest ?? null,
    commit: run.commit,
    exit: end?.exit ?? 0,
    hosts: buildHostOutcomes(run, steps),
    steps: steps.map((step) => stepOutcome(run, step)),
    failure: end === null ? null : withState(end.failure),
    operations: unlessEmpty(records.map(toOperationOutcome)),
    destroyed: destroyed.length === 0 ? undefined : Object.fromEntries(destroyed),
    refusals: unlessEmpty(refusals),
    unchecked: unlessEmpty(unchecked),
    estimate: apply || rollout === null ? undefined : estimateRemainingRun(progress, rollout),
    logs: unlessEmpty(logs),
    containerLogs: unlessEmpty(containerLogs),
    adopted: unlessEmpty(progress.adopted),
    left: unlessEmpty(listReleasedFiles(progress, steps).filter(({ path }) => !isDeleted(path))),
    ...toStoppedGuestsKey(mapStoppedGuests(progress)),
    packages: unlessEmpty(listPackageOutcomes(run)),
    repairedUnits: repairedUnits && Object.fromEntries([...repairedUnits].toSorted(([a], [b]) => (a < b ? -1 : 1))),
    edits: progress.edits,
  })
}

/** Containers do not log to the journal, and those of a new application are gone after the rollback. */
function listLogCommands({ stepResults, facts }: RunProgress, { id, part, writes }: Step): readonly string[] {
  const result = stepResults.get(id)
  if (result?.kind !== 'undone') return []
  if (parseApplicationPartId(part) === null) return buildJournalctlCommands(writes, result.armedAt)

  return writes.flatMap(({ host }) => {
    const project = findBundlePart(facts.get(host)?.manifest ?? undefined, part)?.application?.project
    return project === undefined ? [] : `${host}: docker compose --project-name ${project} logs --tail 50`
  })
}

function remainsApplied({ stepResults, rollbackResults }: RunProgress, id: number): boolean {
  return stepResults.get(id)?.kind === 'confirmed' && !rollbackResults.has(id)
}

/** The files that quorate stopped managing in a confirmed step, and that remain on their hosts. */
function listReleasedFiles(progress: RunProgress, steps: readonly Step[]): NonNullable<DeployOutcome['left']> {
  const changes = steps.filter(({ id }) => remainsApplied(progress, id)).flatMap(listChangesOfStep)
  return changes.flatMap(({ host, path, stays, leftover }) => {
    if (leftover !== 'certain') return stays === true ? [{ host, path }] : []
    return isFileMissing(progress.facts.get(host), path) ? [] : [{ host, path, command: leftoverFileCommand(path) }]
  })
}

function stepOutcome({ apply, progress }: DeploymentOutcomeInput, step: Step): RolloutStepOutcome {
  const { id, part } = step
  const result = progress.stepResults.get(id)
  const isHeld = isPartHeld(progress, { host: firstHost(step), part })
  if (result === undefined && isHeld) return { id, outcome: 'not-started', detail: 'left out' }
  if (result === undefined) return { id, outcome: 'not-started', detail: apply ? 'not started' : 'would run' }
  const ha = result.ha?.kind
  if (result.kind === 'confirmed') {
    const outcome = progress.rollbackResults.get(id) ?? 'confirmed'
    return omitUndefined({ id, outcome, detail: confirmedStepDetails[outcome], ha })
  }
  const outcome = result.kind === 'undone' ? stateOfUndoneStep(result) : 'not-started'
  return omitUndefined({ id, outcome, detail: result.why, faults: unlessEmpty(result.faults), ha })
}

export function estimateRemainingRun({ operations }: RunProgress, rollout: Rollout): DurationEstimate {
  const pending = operations.listRecords().filter(({ status }) => status === 'not-started')
  return estimateRunDuration(pending, rollout)
}

function listUncheckedOperations(records: readonly OperationRecord[]): readonly string[] {
  const pending = records.filter(({ status, unchecked }) => status === 'not-started' && unchecked !== undefined)
  return [...Map.groupBy(pending, ({ unchecked = '' }) => unchecked)].map(
    ([what, group]) => `${abbreviateHostList(group.map(({ subject }) => subject))}: ${what}`,
  )
}

export function toOperationOutcome(record: OperationRecord): OperationOutcome {
  const { kind, subject, title, when, hosts, steps = [], needs = [], interrupts = [] } = record
  return {
    id: operationId(record),
    kind,
    subject,
    title,
    when,
    ...(hosts.length > 0 && { hosts }),
    ...(steps.length > 0 && { steps }),
    ...(needs.length > 0 && { needs }),
    ...(interrupts.length > 0 && { interrupts }),
    ...(record.pointOfNoReturn !== undefined && { pointOfNoReturn: true }),
    ...(record.isRoutine === true && { routine: true }),
    outcome: record.status,
    ...(record.status === 'done' && { result: record.done }),
  }
}

/** Lists the packages installed on each host, and the missing packages of hosts where nothing was installed. */
function listPackageOutcomes(run: DeploymentOutcomeInput): readonly HostPackageInstallOutcome[] {
  const byHost = new Map<string, HostPackageInstallOutcome>()
  // A run may first finish an earlier installation on the same host, so the last one says what is held back or missing.
  for (const { host, packages: added, heldBack, missing = [] } of run.progress.installed) {
    const packages = [...(byHost.get(host)?.packages ?? []), ...added]
    const off = findUnstartedUnits(run.progress, host, heldBack)
    byHost.set(host, {
      host,
      state: 'installed',
      packages,
      ...omitUndefined({ off: unlessEmpty(off), missing: unlessEmpty(missing) }),
    })
  }
  for (const [host, fact] of run.progress.facts) {
    const packages = packagesToInstall(fact, run.target)
    const isInstalled = (byHost.get(host)?.packages ?? []).length > 0
    if (packages.length > 0 && isSelectedByOnly(run, host) && !isInstalled)
      byHost.set(host, { host, state: 'lacking', packages })
  }
  return [...byHost.values()].toSorted((a, b) => (a.host < b.host ? -1 : 1))
}

/** Returns the units that no step has started on the host. Only confirmed steps count, unless they were rolled back. */
export function findUnstartedUnits(progress: RunProgress, host: string, units: readonly string[]): string[] {
  const started = new Set<string>()
  for (const { id, writes } of progress.rollout?.waves.flat() ?? []) {
    if (progress.stepResults.get(id)?.kind !== 'confirmed' || progress.rollbackResults.get(id) === 'reverted') continue
    for (const action of writes.filter((write) => write.host === host).flatMap(({ acts }) => acts))
      if ('unit' in action && !['stop', 'disable'].includes(action.do)) started.add(action.unit)
  }
  return units.filter((unit) => !started.has(unit))
}
