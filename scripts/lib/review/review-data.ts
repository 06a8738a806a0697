/** The input of the review comment and its verdict. */
import type { AllowedTrafficDiff } from '../analysis/reachability.ts'
import type { FileChange } from '../bundle/compare.ts'
import type { FileDiff } from '../bundle/diff.ts'
import type { CommitsSinceDeployment, UndeployedBase } from '../bundle/revisions/undeployed-commits.ts'
import type { Problem } from '../definition/problem.ts'
import type { RolloutPlan } from '../rollout/rollout.ts'
import type { RehearsalReport } from '../rehearsal/report.ts'
import type { TopologyDiff } from './markdown/topology-diff.ts'
import type { RequirementReport } from './text/requirements-text.ts'

/** absent: the workflow has no run, for example because it was deleted. failed: also if cancelled or out of time. */
export const rehearsalJobStates = ['absent', 'off', 'pending', 'passed', 'failed'] as const

export interface RehearsalJob {
  readonly state: (typeof rehearsalJobStates)[number]
  /** URL of its workflow run. */
  readonly url: string | null
}

/** Everything known about a pull request. A null field was not produced or could not be determined. */
export interface ReviewData {
  /** The lab's name, or null if its definition has an error. */
  readonly lab: string | null
  readonly problems: readonly Problem[] | null
  readonly requirements: readonly RequirementReport[] | null
  readonly changes: {
    readonly base: string | null
    readonly changes: readonly FileChange[]
    readonly diffs: readonly FileDiff[]
    readonly sinceDeployed: CommitsSinceDeployment | null
    /** Absent in documents from older versions of quorate. */
    readonly marks?: TopologyDiff
    /** Absent in documents from older versions, and if the previous lab is unavailable. */
    readonly reach?: AllowedTrafficDiff
    /** If absent, every warning counts as new. */
    readonly baseWarnings?: readonly KnownWarning[]
    /** Absent if the hosts are at the base. */
    readonly undeployedBase?: UndeployedBase
    /** The secrets that a deployment needs, but that have no value. Absent if there are none. */
    readonly unsetSecrets?: readonly string[]
  } | null
  /** Whether the repository is known to deploy its main branch. */
  readonly isDeployEnabled?: boolean
  /** The paths of changed code files. Such code either computes this review or runs during a deployment. */
  readonly code: readonly string[]
  readonly plan: RolloutPlan | null
  readonly rehearsal: RehearsalReport | null
  /** Absent if nothing is known about the job, as outside a workflow. */
  readonly rehearsalJob?: RehearsalJob | undefined
  /** Full hash of the reviewed commit. */
  readonly head: string | null
  /** URL of the artifact with the complete results. */
  readonly artifact: string | null
}

/** A document from an older version lists only the undeployed commits, which all count as included. */
export function getUndeployedBase({ changes }: Pick<ReviewData, 'changes'>): UndeployedBase {
  const included = changes?.sinceDeployed?.ahead ?? []
  return changes?.undeployedBase ?? { unfinished: null, included, reverted: [], missing: [] }
}

/** Without its line, which moves with other edits. */
export type KnownWarning = Pick<Problem, 'rule' | 'file' | 'message'>

export type ProblemsByAge = Readonly<Record<'introduced' | 'older', readonly Problem[]>>

/** Separates the problems that a change introduces from the warnings that the lab already had. */
export function splitProblemsByAge(
  problems: readonly Problem[],
  baseWarnings: readonly KnownWarning[] = [],
): ProblemsByAge {
  // A warning about all HA guests is reported at the first one, which a new guest can replace.
  const toKey = ({ rule, file, message }: KnownWarning) =>
    JSON.stringify([rule, file.replace(/(?<=guests\/)[^/]*$/, ''), message])
  const known = Map.groupBy(baseWarnings, toKey)
  const warnings = problems.filter(({ severity }) => severity === 'warning')
  const byKey = [...Map.groupBy(warnings, toKey)]
  const older = new Set(byKey.flatMap(([key, duplicates]) => duplicates.slice(0, known.get(key)?.length ?? 0)))
  return { introduced: problems.filter((each) => !older.has(each)), older: [...older] }
}
