/** Records a deployment's failed steps on their hosts, so that a later run from any machine does not repeat them. */
import { canonicalJson } from '../../bundle/canonical.ts'
import type { FileChange } from '../../bundle/compare.ts'
import { mergeSameHostStepsInWave, type MergedStep } from '../../rollout/steps/merge-steps.ts'
import { storeFailedRunOnHost } from '../../hosts/client/host-state.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { DeployOutcome } from '../outcome.ts'
import type { StepResult, FailedStepResult } from '../step/step-result.ts'
import { firstHost } from '../../rollout/rollout.ts'
import { isPartHeld } from '../held-applications.ts'
import { mapLeftOutHosts } from '../left-out.ts'
import type { DeploymentRun, RunProgress } from '../run.ts'
import type { FailedDeploymentRecord } from '../../hosts/open-work/records.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { nullForFailure, type FailureTraits } from '../../failure.ts'
import { formatHostPath } from '../../hosts/host-path.ts'

/**
 * Stores the failed steps, and adds their files to the outcome. Stores nothing outside a repository, if the run started
 * no step, or if no step failed because of its files.
 */
export async function recordFailedSteps(run: DeploymentRun, outcome: DeployOutcome): Promise<DeployOutcome> {
  const { session, commit, progress } = run
  const { failure } = outcome
  if (commit === null || run.checkout === undefined || failure === null || !hasStartedStep(outcome)) return outcome
  const isAfterLastStep = failure.code === 'stopped-working'
  // If the rollback has not helped, the cause is probably elsewhere.
  if (isAfterLastStep && outcome.exit !== 3) return outcome

  const changes = isAfterLastStep ? [listAllChanges(progress)] : listChangesOfFailedSteps(progress)
  const steps = changes
    .filter(({ length }) => length > 0)
    .map((each) => Object.fromEntries(each.map((change) => [formatHostPath(change), change.after])))
  const json = `${canonicalJson({ commit, fence: session.fence, steps, ...(isAfterLastStep && { isAfterLastStep }) })}\n`
  const hosts = unique(changes.flat().map(({ host }) => host)).filter((host) => isExpectedToAnswer(run, outcome, host))
  const store = (host: string) => storeFailedRunOnHost(session, host, json).then(() => true, nullForFailure)
  const stored = await mapConcurrently(hosts, store)
  if (!stored.includes(true)) return outcome
  const failedFiles = steps.flatMap((files) => Object.keys(files)).toSorted()
  const cause = isAfterLastStep ? 'the change' : `the step (${abbreviateFileList(failedFiles)})`
  const hint = `a commit that reverts or corrects ${cause} is deployed as usual`
  return { ...outcome, failedFiles, failure: { ...failure, next: `${failure.next}; ${hint}` } }
}

function listAllChanges(progress: RunProgress): readonly FileChange[] {
  const changes = (progress.rollout?.waves.flat() ?? []).flatMap(({ writes }) =>
    writes.flatMap((write) => write.changes),
  )
  return changes.filter((change) => !isPartHeld(progress, change))
}

/** An application that is left out has a record of its own, and holds no commit. */
function listChangesOfFailedSteps(progress: RunProgress): readonly (readonly FileChange[])[] {
  const { rollout, stepResults } = progress
  return (rollout?.waves ?? []).flatMap(mergeSameHostStepsInWave).flatMap((step) => {
    const result = stepResults.get(step.id)
    if (isPartHeld(progress, { host: firstHost(step), part: step.parts[0]! })) return []
    return isCausedByFiles(result) ? [listSuspectChanges(step, result.traits)] : []
  })
}

/** The run would only wait for a host whose state is unknown, or for a new guest that it has shut down. */
function isExpectedToAnswer(run: DeploymentRun, outcome: DeployOutcome, host: string): boolean {
  return mapLeftOutHosts(run).get(host)?.kind !== 'shut-down' && outcome.hosts[host]?.outcome !== 'unknown'
}

/** For each failed step that `changes` would repeat in full, the changes that repeat it. */
export function findRepeatedChanges({ steps }: FailedDeploymentRecord, changes: readonly FileChange[]): FileChange[][] {
  return steps.flatMap((files) => {
    const repeated = Object.entries(files).map(([name, hash]) =>
      changes.find((change) => formatHostPath(change) === name && change.after === hash),
    )
    return repeated.every((change) => change !== undefined) ? [repeated] : []
  })
}

export function hasStartedStep({ steps }: Pick<DeployOutcome, 'steps'>): boolean {
  return steps.some(({ outcome }) => outcome !== 'not-started' && outcome !== 'nothing-to-do')
}

/** Merged steps fail together. If the failure concerns files, only the parts that have those files are suspected. */
function listSuspectChanges({ writes }: MergedStep, { paths = [] }: FailureTraits = {}): readonly FileChange[] {
  const changes = writes.flatMap((write) => write.changes)
  const concerned = new Set(paths.map((named) => findNamedPath(named, changes)))
  const parts = new Set(changes.filter(({ path }) => concerned.has(path)).map(({ part }) => part))
  return parts.size === 0 ? changes : changes.filter(({ part }) => parts.has(part))
}

/** The longest match counts, because /opt/app/etc/app.conf is not a staged copy of /etc/app.conf if both are changed. */
function findNamedPath(named: string, changes: readonly FileChange[]): string | undefined {
  const matches = changes.map(({ path }) => path).filter((path) => named.endsWith(path))
  return matches.toSorted((a, b) => b.length - a.length)[0]
}

/** A step that did not start for another reason, such as an unhealthy group, did not fail because of its files. */
function isCausedByFiles(result: StepResult | undefined): result is FailedStepResult {
  return result?.kind === 'undone' || (result?.kind === 'not-started' && result.exit === 3)
}

/** Shortens a long list, for example to "n1:/etc/a, n2:/etc/a and 4 more". */
export function abbreviateFileList(files: readonly string[]): string {
  return files.length <= 3 ? files.join(', ') : `${files.slice(0, 2).join(', ')} and ${files.length - 2} more`
}
