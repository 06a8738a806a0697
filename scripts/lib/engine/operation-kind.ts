/** How a kind of operation takes part in a deployment. The kinds are listed in operation-kinds/index.ts. */
import type { CollectedChecks } from '../hosts/operations/checks.ts'
import type { Operation, OperationDescription } from '../hosts/operations/operation.ts'
import type { RolloutState } from './step/rollout-state.ts'
import type { DeploymentRun, LockedRun } from './run.ts'
import type { LabFacts } from '../hosts/state/facts.ts'

export interface LockedContext {
  readonly run: LockedRun
}

export interface DeployContext extends LockedContext {
  readonly state: RolloutState
}

export type ResumeOperation = Operation<LockedContext> & { readonly when: 'first' }
export type DeployOperation = Operation<DeployContext> & {
  /** For "after-rollout": it waits until the run has found that everything still works. */
  readonly isFinal?: boolean
}

export interface ResumeInput {
  /** Has `keepLease` only if it holds the lease. */
  readonly run: DeploymentRun & Partial<Pick<LockedRun, 'keepLease'>>
  readonly facts: LabFacts
}

export interface PlanInput extends ResumeInput {
  /** Null if the rollout could not be planned. The run is then refused, and only looks for further refusals. */
  readonly state: RolloutState | null
  /** The operations of the kinds that come earlier in the list. */
  readonly earlier: readonly OperationDescription[]
  /** Whether the run writes to any host, judging by the rollout and the earlier operations. */
  readonly hasWork: boolean
  /** For a kind that finds several refusals while it plans. */
  readonly checks: Pick<CollectedChecks, 'attempt' | 'addUnchecked'>
}

/** `resume` and `plan` change nothing, and may throw a FailureError to refuse the run. */
export interface OperationKind {
  /** Lists the unfinished work of an earlier run that would mislead the planner. */
  resume?(input: ResumeInput): Promise<readonly ResumeOperation[]> | readonly ResumeOperation[]
  /** Lists what the hosts still need. Called again whenever there are fresh facts. */
  plan?(input: PlanInput): Promise<readonly DeployOperation[]> | readonly DeployOperation[]
  /** Lists the cleanup after a failed rollout and its rollback. The last kind goes first, and no failure stops it. */
  planCleanup?(context: DeployContext): readonly DeployOperation[]
}
