/** The data that requirement checks work on. */
import type { Group, Id, Lab, Renderer } from '../../../renderers/renderer.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { collectGroups } from '../rollout/groups.ts'
import { analyzeFailures, type FailureImpact } from './failure-impact.ts'

export interface RequirementContext {
  readonly lab: Lab
  readonly groups: ReadonlyMap<Id, Group>
  /** The impact of each single host failure. Computed on first use. */
  readonly hostFailures: () => readonly FailureImpact[]
}

export function createRequirementContext(
  lab: Lab,
  rendering: Rendering,
  renderers: readonly Renderer[],
): RequirementContext {
  let cached: readonly FailureImpact[] | undefined
  const hostFailures = () => (cached ??= analyzeFailures(lab, rendering, renderers, ['node', 'guest']))
  return { lab, groups: collectGroups(rendering), hostFailures }
}

/** Whether `name` is the group's id or its service. For example, "keepalived" also matches "keepalived.services". */
export function matchesGroupName(group: Id, name: string): boolean {
  return group === name || group.startsWith(`${name}.`)
}
