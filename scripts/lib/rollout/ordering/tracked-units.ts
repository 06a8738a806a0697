/** keepalived holds no virtual IP while a tracked unit is down, so a new unit starts before keepalived tracks it. */
import type { HostAction, Id } from '../../../../renderers/renderer.ts'
import { systemdUnitDependencyId } from '../../../../renderers/shared/model/group.ts'
import { findHostBundle, membersOfGroups, type PlannerModel } from '../planner-model.ts'
import type { DraftStep } from '../steps/draft.ts'
import { toStepDependency, type StepDependency, type StepEdge } from './step-edges.ts'

/** Returns a test of whether any of `steps` needs a unit that one of `others` starts for the first time. */
export function createTrackedUnitDependency(model: PlannerModel, drafts: readonly DraftStep[]): StepDependency {
  const members = Map.groupBy(membersOfGroups(model.after.groups), ({ id }) => id)
  const needs = drafts.flatMap((draft) => {
    const own = draft.ownMembers.flatMap((id) => members.get(id) ?? [])
    return own.flatMap((member) => member.needs.flat()).map((id) => ({ id, draft }))
  })
  const needsById = Map.groupBy(needs, ({ id }) => id)

  const edges: StepEdge[] = []
  for (const earlier of drafts)
    for (const unit of listNewlyStartedUnits(model, earlier))
      for (const { draft: later } of needsById.get(unit) ?? []) if (later !== earlier) edges.push({ earlier, later })
  return toStepDependency(edges)
}

function listNewlyStartedUnits({ before }: PlannerModel, { writes }: DraftStep): readonly Id[] {
  return writes.flatMap(({ host, acts }) => {
    const started = listStartedUnits(acts)
    if (started.length === 0) return []

    const oldFiles = findHostBundle(before.rendering, host)?.parts.flatMap(({ files }) => files) ?? []
    const running = listStartedUnits(oldFiles.flatMap(({ onChange }) => onChange.acts))
    return started.filter((unit) => !running.includes(unit)).map((unit) => systemdUnitDependencyId(unit, host))
  })
}

function listStartedUnits(acts: readonly HostAction[]): readonly string[] {
  return acts.flatMap((act) => ('unit' in act && ['start', 'restart'].includes(act.do) ? [act.unit] : []))
}
