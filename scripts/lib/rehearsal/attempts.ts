/**
 * Rolls out the change once per fault. The hosts return to the base revision in between, so that one fault cannot hide
 * another. Faults that come after the rollout do not need that reset.
 */
import type { RehearsalFault } from './faults/fault.ts'
import { classifyHostFilesAsOldOrNew } from './machines/file-states.ts'
import { rollOutOnRehearsalHosts, type RehearsalRolloutResult } from './rollout-with-fault.ts'
import { listRenderedAvailabilityGroups } from '../bundle/list-groups.ts'
import { stepThresholdToShortenAllSoaks, rehearsalHealthTimeoutMs, type RehearsalContext } from './rehearsal-context.ts'
import { waitForHealthyRehearsalGroups } from './sampling/group-health.ts'

export interface RolloutAttempt {
  readonly result: RehearsalRolloutResult
  /** Describes what was still unhealthy at the end. Null if everything was healthy. */
  readonly healthProblem: string | null
  /** When the health check ended, in milliseconds since the epoch. */
  readonly checkedAt: number
  /** The state of each host's files: "old", "new", or a list of paths if it is mixed. */
  readonly fileStates: Readonly<Record<string, string>>
}

export interface AttemptResults {
  /** At least one, in the order of the faults. */
  readonly attempts: readonly RolloutAttempt[]
  /** Why the remaining faults were skipped. Null if all were tried. */
  readonly stopReason: string | null
}

/**
 * `isFirstDeployment` means that nothing was deployed before, in which case there is at most one fault. `resume` is called for
 * each machine that is powered on again.
 */
export async function rehearseRolloutOncePerFault(
  context: RehearsalContext,
  faults: readonly RehearsalFault[],
  isFirstDeployment: boolean,
  resume: (host: string) => void,
): Promise<AttemptResults> {
  const attempts = [await runAttempt(context, faults[0] ?? null, isFirstDeployment, resume)]
  for (const [index, fault] of faults.slice(1).entries()) {
    const reason = attempts.at(-1)?.healthProblem ?? (fault.step === 0 ? null : await redeployBase(context))
    if (reason !== null) {
      const remaining = faults.length - index - 1
      return {
        attempts,
        stopReason: `${remaining} ${remaining === 1 ? 'fault was' : 'faults were'} not tested: ${reason}`,
      }
    }
    attempts.push(await runAttempt(context, fault, isFirstDeployment, resume))
  }
  return { attempts, stopReason: null }
}

async function runAttempt(
  context: RehearsalContext,
  fault: RehearsalFault | null,
  isFirstDeployment: boolean,
  resume: (host: string) => void,
): Promise<RolloutAttempt> {
  const { twin, revisions, groups } = context
  const result = await rollOutOnRehearsalHosts(context, fault, isFirstDeployment, resume)
  const healthProblem = await waitForHealthyRehearsalGroups(groups, twin.machine, rehearsalHealthTimeoutMs)
  const checkedAt = Date.now()
  return {
    result,
    healthProblem,
    checkedAt,
    fileStates: await classifyHostFilesAsOldOrNew(twin, revisions),
  }
}

/** Returns to the base revision with an ordinary deployment. Returns an error message, or null on success. */
async function redeployBase({
  twin,
  revisions,
  deploy,
  reportStage,
  reportEvent,
}: RehearsalContext): Promise<string | null> {
  reportStage('redeploying the base revision for the next fault')
  const options = {
    previous: revisions.after.rendering,
    adopt: false,
    without: [],
    fullSoaksFrom: stepThresholdToShortenAllSoaks,
  }
  const outcome = await deploy(revisions.before, options, reportEvent).outcome
  if (outcome?.exit !== 0)
    return `redeploying the base revision failed: ${outcome?.failure?.what ?? 'the deployment ended without a result'}`
  const healthProblem = await waitForHealthyRehearsalGroups(
    listRenderedAvailabilityGroups(revisions.before.rendering),
    twin.machine,
    rehearsalHealthTimeoutMs,
  )
  return healthProblem === null
    ? null
    : `the hosts are not healthy after redeploying the base revision: ${healthProblem}`
}
