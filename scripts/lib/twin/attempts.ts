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

export interface RehearsalRolloutAttempt {
  readonly rolled: RehearsalRolloutResult
  /** Describes what was still unhealthy at the end. Null if everything was healthy. */
  readonly unwell: string | null
  /** When the health check ended, in milliseconds since the epoch. */
  readonly whole: number
  /** The state of each host's files: "old", "new", or a list of paths if it is mixed. */
  readonly held: Readonly<Record<string, string>>
}

export interface RehearsalAttemptResults {
  /** At least one, in the order of the faults. */
  readonly attempts: readonly RehearsalRolloutAttempt[]
  /** Why the remaining faults were skipped. Null if all were tried. */
  readonly stopReason: string | null
}

/**
 * `isBare` means that nothing was deployed before, in which case there is at most one fault. `resume` is called for
 * each machine that is powered on again.
 */
export async function rehearseRolloutOncePerFault(
  context: RehearsalContext,
  faults: readonly RehearsalFault[],
  isBare: boolean,
  resume: (host: string) => void,
): Promise<RehearsalAttemptResults> {
  const attempts = [await runAttempt(context, faults[0] ?? null, isBare, resume)]
  for (const [index, fault] of faults.slice(1).entries()) {
    const reason = attempts.at(-1)?.unwell ?? (fault.step === 0 ? null : await redeployBase(context))
    if (reason !== null) {
      const remaining = faults.length - index - 1
      return {
        attempts,
        stopReason: `${remaining} ${remaining === 1 ? 'fault was' : 'faults were'} not tested: ${reason}`,
      }
    }
    attempts.push(await runAttempt(context, fault, isBare, resume))
  }
  return { attempts, stopReason: null }
}

async function runAttempt(
  context: RehearsalContext,
  fault: RehearsalFault | null,
  isBare: boolean,
  resume: (host: string) => void,
): Promise<RehearsalRolloutAttempt> {
  const { twin, sides, groups } = context
  const result = await rollOutOnRehearsalHosts(context, fault, isBare, resume)
  const healthProblem = await waitForHealthyRehearsalGroups(groups, twin.machine, rehearsalHealthTimeoutMs)
  const checkedAt = Date.now()
  return {
    rolled: result,
    unwell: healthProblem,
    whole: checkedAt,
    held: await classifyHostFilesAsOldOrNew(twin, sides),
  }
}

/** Returns to the base revision with an ordinary deployment. Returns an error message, or null on success. */
async function redeployBase({
  twin,
  sides,
  deploy,
  reportStage,
  reportEvent,
}: RehearsalContext): Promise<string | null> {
  reportStage('redeploying the base revision for the next fault')
  const options = {
    former: sides.after.rendering,
    adopt: false,
    without: [],
    fullSoaksFrom: stepThresholdToShortenAllSoaks,
  }
  const outcome = await deploy(sides.before, options, reportEvent).outcome
  if (outcome?.exit !== 0)
    return `redeploying the base revision failed: ${outcome?.failure?.what ?? 'the deployment ended without a result'}`
  const healthProblem = await waitForHealthyRehearsalGroups(
    listRenderedAvailabilityGroups(sides.before.rendering),
    twin.machine,
    rehearsalHealthTimeoutMs,
  )
  return healthProblem === null
    ? null
    : `the hosts are not healthy after redeploying the base revision: ${healthProblem}`
}
