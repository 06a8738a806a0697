/** Builds the outcome of a run from its progress so far. */
import { leftoverFileCommand } from '../bundle/leftover-files.ts'
import { isFileMissing, findOutdatedFiles, describeOutdatedHost } from '../hosts/state/assess.ts'
import { groupByKey, unique } from '../../../renderers/shared/collections.ts'
import type { Step } from '../rollout/rollout.ts'
import type { HostFacts } from '../hosts/state/facts.ts'
import type { DeploymentRunProgress, DeploymentOutcomeInput } from '../engine/run.ts'
import { buildJournalctlCommands } from '../engine/after-failure/journal-commands.ts'
import type { OperationRecord } from '../hosts/operations/operation.ts'
import { isHostSelectedByOnlyOption } from '../hosts/host-selection.ts'
import type { HostDeployOutcome, DeployOutcome, RolloutStepOutcome, RunFailureWithExitCode } from '../engine/outcome.ts'
import { pluralize, inflect } from '../../../renderers/shared/words.ts'
import { toStoppedGuestsKey } from '../proxmox/guests/pending-changes.ts'
import type { RolloutStepResult } from '../engine/step/step-result.ts'
import { addOperationsToHostOutcome, buildOperationsOutcome } from './operations-outcome.ts'
import { addNodeStepsToGuestOutcome } from './guest-outcome.ts'
import { skippedForMaintenance } from './deployment-coverage.ts'
import { buildPackageInstallOutcome } from './packages-outcome.ts'

/** Builds the outcome per host and per step, using only what was observed. */
export function buildDeploymentOutcome(
  run: DeploymentOutcomeInput,
  runFailure: RunFailureWithExitCode | null,
): DeployOutcome {
  const { target, progress } = run
  const steps = progress.rollout?.waves.flat() ?? []
  const hosts = Object.keys(target.hosts).toSorted()
  const outdated = findOutdatedHosts(run)
  const records = progress.operations.listRecords()
  const describeHost = (host: string) => {
    const operations = records.filter((record) => record.hosts.includes(host))
    return hostOutcome(run, steps, host, outdated.get(host) ?? null, operations)
  }
  const logs = steps.flatMap(({ id, writes }) => {
    const result = progress.stepResults.get(id)
    return result?.kind === 'undone' ? buildJournalctlCommands(writes, result.armedAt) : []
  })
  return {
    format: 1,
    lab: target.lab,
    rollout: progress.rollout?.digest ?? null,
    commit: run.commit,
    exit: runFailure?.exit ?? 0,
    hosts: Object.fromEntries(hosts.map((host) => [host, describeHost(host)])),
    steps: steps.map((step) => ({ id: step.id, ...stepOutcome(run, step) })),
    ...buildOperationsOutcome(progress, runFailure?.failure ?? null, run.apply),
    ...(logs.length === 0 ? {} : { logs }),
    ...(progress.adopted === undefined || progress.adopted.length === 0 ? {} : { adopted: progress.adopted }),
    ...listReleasedFiles(progress, steps),
    ...toStoppedGuestsKey(progress.stoppedGuests),
    ...buildPackageInstallOutcome(run),
    ...(progress.repairedUnits === undefined
      ? {}
      : { repairedUnits: Object.fromEntries([...progress.repairedUnits].toSorted(([a], [b]) => (a < b ? -1 : 1))) }),
    ...(progress.edits === undefined ? {} : { edits: progress.edits }),
  }
}

/** The files that quorate stopped managing in a confirmed step, and that remain on their hosts. */
function listReleasedFiles(
  { stepResults, rollbackResults, facts }: DeploymentRunProgress,
  steps: readonly Step[],
): Pick<DeployOutcome, 'left'> {
  const done = steps.filter(({ id }) => stepResults.get(id)?.kind === 'confirmed' && !rollbackResults.has(id))
  const changes = done.flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  const left = changes.flatMap(({ host, path, stays, leftover }) => {
    if (leftover !== 'certain') return stays === true ? [{ host, path }] : []
    return isFileMissing(facts.get(host), path) ? [] : [{ host, path, command: leftoverFileCommand(path) }]
  })
  return left.length === 0 ? {} : { left }
}

function stepOutcome(
  { apply, progress: { stepResults, rollbackResults } }: DeploymentOutcomeInput,
  { id }: Step,
): Omit<RolloutStepOutcome, 'id'> {
  const result = stepResults.get(id)
  if (result === undefined) return { outcome: 'not-started', detail: apply ? 'not started' : 'would run' }
  return {
    ...describeStepResult(result, rollbackResults.get(id)),
    ...(result.ha === undefined ? {} : { ha: result.ha.kind }),
  }
}

function describeStepResult(
  result: RolloutStepResult,
  rollbackResult: 'reverted' | 'unknown' | undefined,
): Omit<RolloutStepOutcome, 'id'> {
  const faults = result.kind !== 'confirmed' && result.faults.length > 0 ? { faults: result.faults } : {}
  if (result.kind === 'not-started') return { outcome: 'not-started', detail: result.why, ...faults }
  if (result.kind === 'undone') {
    const clean = Object.values(result.hosts).every(({ state }) => state === 'reverted')
    return { outcome: clean ? 'reverted' : 'unknown', detail: result.why, ...faults }
  }
  if (rollbackResult === undefined) return { outcome: 'confirmed', detail: 'confirmed' }
  return {
    outcome: rollbackResult,
    detail: rollbackResult === 'reverted' ? 'confirmed, then rolled back' : 'confirmed; the rollback failed',
  }
}

function hostOutcome(
  run: DeploymentOutcomeInput,
  steps: readonly Step[],
  host: string,
  outdated: string | null,
  operations: readonly OperationRecord[],
): HostDeployOutcome {
  const { progress } = run
  const fromSteps = progress.facts.has(host)
    ? hostOutcomeFromSteps(run, steps, host, outdated)
    : uninspectedHostOutcome(run, host)
  const own = addOperationsToHostOutcome(fromSteps, operations, run.apply)
  // The state of a skipped guest is not known, and its detail says only why.
  const outcome = fromSteps.outcome === 'unknown' ? own : addNodeStepsToGuestOutcome(own, run, steps, host)
  // A run that ends before it has a plan has no operation for a new guest, and neither has a run with --only.
  if (progress.facts.get(host)?.isUncreated === true && outcome.detail === '')
    return { ...outcome, detail: 'not created', behind: true }
  const isRecorded = progress.recorded.has(host) && fromSteps.outcome === 'unchanged'
  return { ...outcome, detail: `${outcome.detail || 'up to date'}${isRecorded ? '; state recorded' : ''}` }
}

/** Whether a step that wrote to the host is confirmed, and has not been rolled back. */
export function hasConfirmedStepOnHost(progress: DeploymentRunProgress, host: string): boolean {
  const steps = progress.rollout?.waves.flat() ?? []
  return steps.some(
    (step) => affectsHost(progress, step, host) && stepStateOnHost(progress, step, host) === 'confirmed',
  )
}

function hostOutcomeFromSteps(
  run: DeploymentOutcomeInput,
  steps: readonly Step[],
  host: string,
  outdated: string | null,
): HostDeployOutcome {
  const { progress } = run
  const hostSteps = steps.filter((step) => affectsHost(progress, step, host))
  const states = hostSteps.map((step) => stepStateOnHost(progress, step, host))
  const stepIds = (state: string) => hostSteps.filter((_, index) => states[index] === state).map(({ id }) => id)
  const list = (state: string) => `${inflect(stepIds(state), 'step')} ${stepIds(state).join(', ')}`
  if (stepIds('unknown').length > 0) {
    const result = progress.stepResults.get(stepIds('unknown')[0] as number)
    const reason = result?.kind === 'undone' ? result.hosts[host]?.detail : undefined
    return { outcome: 'unknown', detail: `${list('unknown')}: ${reason ?? 'its current state is unknown'}` }
  }
  const left = {
    ...(stepIds('none').length > 0 ? { notBegun: stepIds('none') } : {}),
    ...(outdated === null ? {} : { behind: true as const }),
  }
  const rest = `${stepIds('none').length > 0 ? `, ${list('none')} not started` : ''}${outdated === null ? '' : `; ${outdated}`}`
  if (stepIds('confirmed').length > 0)
    return { outcome: 'applied', detail: `${list('confirmed')} confirmed${rest}`, ...left }
  if (stepIds('reverted').length > 0)
    return { outcome: 'reverted', detail: `${list('reverted')} rolled back${rest}`, ...left }
  const pendingText = hostSteps.length === 0 ? null : `${list('none')} ${run.apply ? 'not started' : 'would run'}`
  const detail = [pendingText, outdated].filter((item) => item !== null).join('; ')
  return { outcome: 'unchanged', detail, ...left }
}

/** Whether the host's files depend on the step's result. One node writes a shared file on behalf of all nodes. */
function affectsHost({ stepResults }: DeploymentRunProgress, { id, writes }: Step, host: string): boolean {
  const result = stepResults.get(id)
  if (result?.kind === 'undone' && Object.hasOwn(result.hosts, host)) return true
  return writes.some((write) => write.host === host && (write.changes.length > 0 || result?.kind !== 'confirmed'))
}

function stepStateOnHost(
  { stepResults, rollbackResults }: DeploymentRunProgress,
  { id }: Step,
  host: string,
): 'none' | 'confirmed' | 'reverted' | 'unknown' {
  const result = stepResults.get(id)
  if (result === undefined || result.kind === 'not-started') return 'none'
  if (result.kind === 'confirmed') return rollbackResults.get(id) ?? 'confirmed'
  const isRolledBack = Object.values(result.hosts).every(({ state }) => state === 'reverted')
  return result.hosts[host]?.state ?? (isRolledBack ? 'reverted' : 'unknown')
}

/** For each outdated host, describes the missing changes that this rollout would not apply. */
function findOutdatedHosts(run: DeploymentOutcomeInput): ReadonlyMap<string, string> {
  const { target, only, progress } = run
  const { facts, rollout } = progress
  const byHand = new Set(rollout?.byHand?.map(({ service }) => service))
  if (rollout !== null && only.length === 0 && byHand.size === 0) return new Map()
  const byHost = groupByKey(findOutdatedFiles(facts, target), ({ host }) => host)
  const outdated = (fact: HostFacts): string | null => {
    const all = byHost.get(fact.host) ?? []
    const reason = describeOutdatedHost(fact, all)
    if (rollout === null || reason === null) return reason
    if (!isHostSelectedByOnlyOption(run, fact.host)) return `skipped (--only), ${reason}`
    const services = unique(all.flatMap(({ service }) => service ?? [])).filter((item) => byHand.has(item))
    return services.length === 0 ? null : `${services.join(', ')} unchanged until you make the change manually`
  }
  return new Map(
    [...facts.values()].flatMap((fact) => {
      const reason = outdated(fact)
      return reason === null ? [] : [[fact.host, reason] as const]
    }),
  )
}

function uninspectedHostOutcome(
  { target, without, skipReasons = {}, progress }: DeploymentOutcomeInput,
  host: string,
): HostDeployOutcome {
  if (progress.maintenance?.skipped.includes(host) === true)
    return { outcome: 'unknown', detail: skippedForMaintenance }
  const pending = progress.stoppedGuests?.get(host)?.status.pendingChanges.length
  if (pending === 0) return { outcome: 'unchanged', detail: 'stopped; nothing is pending' }
  if (pending !== undefined)
    return { outcome: 'unchanged', detail: `stopped; ${pluralize(pending, 'change')} pending`, behind: true }
  const reason = Object.hasOwn(skipReasons, host) ? skipReasons[host] : '--without'
  if (without.includes(host)) return { outcome: 'unknown', detail: `skipped (${reason})` }
  if (target.hosts[host]?.os === 'other') return { outcome: 'unchanged', detail: 'no login (os: other)' }
  if (target.hosts[host]?.parts.length === 0 && target.hosts[host]?.kind === 'guest') {
    return { outcome: 'unchanged', detail: 'no managed files' }
  }
  return { outcome: 'unknown', detail: 'not inspected; nothing was written to it' }
}
