/** Finds the steps that change applications. */
import {
  applicationRuntimePartId,
  parseApplicationPartId,
  type Application,
} from '../../../../renderers/shared/model/application.ts'
import { findServicePartOnHost, type PlannerModel } from '../planner-model.ts'
import { firstHost } from '../rollout.ts'
import type { DraftStep } from './draft.ts'

export interface ApplicationStep {
  readonly draft: DraftStep
  readonly host: string
  /** Undefined if the step adds the application. */
  readonly old: Application | undefined
  /** Undefined if the step removes the application. */
  readonly next: Application | undefined
}

/** Includes the part that all applications of a host need. */
export function isPartOfApps(part: string): boolean {
  return part === applicationRuntimePartId || parseApplicationPartId(part) !== null
}

export function listApplicationSteps(model: PlannerModel, drafts: readonly DraftStep[]): readonly ApplicationStep[] {
  return drafts
    .filter(({ part }) => parseApplicationPartId(part) !== null)
    .map((draft) => {
      const host = firstHost(draft)
      const [old, next] = [model.before, model.after].map(
        ({ rendering }) => findServicePartOnHost(rendering, host, draft.part)?.application,
      )
      return { draft, host, old, next }
    })
}
