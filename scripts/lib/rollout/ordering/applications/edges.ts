/** Lists which steps should come before and after those of applications. */
import { applicationRuntimePartId } from '../../../../../renderers/shared/model/application.ts'
import type { PlannerModel } from '../../planner-model.ts'
import { firstHost } from '../../rollout.ts'
import type { ApplicationStep } from '../../steps/application-steps.ts'
import type { DraftStep } from '../../steps/draft.ts'
import type { StepEdge } from '../step-edges.ts'

export interface ExplainedEdge extends StepEdge {
  /** Shown with the later step. */
  readonly reason?: string
}

/** The most important edges come first, because an edge is dropped if it closes a cycle. */
export function listApplicationEdges(
  _model: PlannerModel,
  drafts: readonly DraftStep[],
  steps: readonly ApplicationStep[],
): readonly ExplainedEdge[] {
  return listRuntimeEdges(drafts, steps)
}

/** The shared part has the program that every step of an application runs, also its removal. */
function listRuntimeEdges(drafts: readonly DraftStep[], steps: readonly ApplicationStep[]): readonly StepEdge[] {
  const runtimes = drafts.filter(({ part }) => part === applicationRuntimePartId)
  const runtimeByHost = new Map(runtimes.map((draft) => [firstHost(draft), draft]))
  return steps.flatMap(({ draft, host }) => {
    const runtime = runtimeByHost.get(host)
    if (runtime === undefined) return []
    return runtime.kind === 'removed' ? { earlier: draft, later: runtime } : { earlier: runtime, later: draft }
  })
}
