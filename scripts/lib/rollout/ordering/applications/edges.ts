/** Lists which steps should come before and after those of applications. */
import { applicationPartId, applicationRuntimePartId } from '../../../../../renderers/shared/model/application.ts'
import { isCustomPart, layers } from '../../../../../renderers/shared/model/part.ts'
import { findHeir, isDockerPackage, listSuccessors, needsDocker } from '../../../bundle/item-projects.ts'
import { findHostBundle, findServicePartOnHost, type PlannerModel } from '../../planner-model.ts'
import { firstHost, writtenHosts } from '../../rollout.ts'
import { isPartOfApps, type ApplicationStep } from '../../steps/application-steps.ts'
import type { DraftStep } from '../../steps/draft.ts'
import { findHostVersions } from '../../steps/handover.ts'
import type { StepEdge } from '../step-edges.ts'
import { listChangedPorts, listMoveEdges, listNeighbourEdges } from './neighbours.ts'
import { createReferenceTest, listItemCommands } from './references.ts'

/** The most important edges come first, because an edge is dropped if it closes a cycle. */
export function listApplicationEdges(
  model: PlannerModel,
  drafts: readonly DraftStep[],
  steps: readonly ApplicationStep[],
): readonly StepEdge[] {
  const runtimes = drafts.filter(({ part }) => part === applicationRuntimePartId)
  // The first and the last layer have their places already.
  const others = drafts.filter(
    ({ part, layer }) => !isPartOfApps(part) && layer !== layers.allowing && layer !== layers.revoking,
  )
  const byHost = Map.groupBy(others, firstHost)
  const listOnHost = (host: string) => byHost.get(host) ?? []
  return [
    ...listRuntimeEdges(runtimes, steps),
    ...steps.flatMap((step) => listHandoverEdges(model, step, listOnHost(step.host))),
    ...listNeighbourEdges(model, steps),
    ...listReferenceEdges(model, others, steps),
    ...steps.flatMap((step) => listOnHost(step.host).map((other) => orderOnHost(step, other))),
    ...runtimes.flatMap((runtime) => listDockerEdges(model, runtime, listOnHost(firstHost(runtime)))),
    ...steps.flatMap((step) => listRemoteEdges(model, step, drafts)),
    ...listMoveEdges(steps),
  ]
}

/** The shared part has the program that every step of an application runs, also its removal. */
function listRuntimeEdges(runtimes: readonly DraftStep[], steps: readonly ApplicationStep[]): readonly StepEdge[] {
  const runtimeByHost = new Map(runtimes.map((draft) => [firstHost(draft), draft]))
  return steps.flatMap(({ draft, host }) => {
    const runtime = runtimeByHost.get(host)
    if (runtime === undefined) return []
    return runtime.kind === 'removed' ? { earlier: draft, later: runtime } : { earlier: runtime, later: draft }
  })
}

/** The part that gets a project goes first, so that a failure still finds the files that the project has run from. */
function listHandoverEdges(model: PlannerModel, { draft, host }: ApplicationStep, onHost: readonly DraftStep[]) {
  const versions = findHostVersions(model, host)
  const heir = findHeir(versions, draft.part)
  return onHost.flatMap((other): readonly StepEdge[] => {
    if (other.part === heir?.id)
      return [
        { earlier: other, later: draft, reason: `${other.part} has taken over the Compose project of ${draft.part}` },
      ]
    const isSuccessor = listSuccessors(versions, other.part).some(({ name }) => applicationPartId(name) === draft.part)
    return isSuccessor ? [{ earlier: draft, later: other }] : []
  })
}

/** A part that points at an application follows it, and lets go of it before it is removed. */
function listReferenceEdges(model: PlannerModel, others: readonly DraftStep[], steps: readonly ApplicationStep[]) {
  const [before, after] = [model.before.rendering, model.after.rendering]
  const ports = steps.map((step) => ({ ...step, ...listChangedPorts(step) }))
  return others.flatMap((other) => {
    const didRefer = createReferenceTest(before, other, {})
    const refers = createReferenceTest(after, other, after.contents)
    return ports.flatMap(({ draft, host, old, next, gained, lost }): readonly StepEdge[] => {
      if (next === undefined) return didRefer(host, old!, lost) ? [{ earlier: other, later: draft }] : []
      const reason = `${other.part} follows ${draft.part}, because it points at that application`
      return refers(host, next, gained) ? [{ earlier: draft, later: other, reason }] : []
    })
  })
}

/**
 * Any other step on the host may provide a folder, a mount, a route or a setting of Docker, whatever its layer is. An
 * application therefore starts after those steps, and stops before them. It is also changed before a part is removed,
 * unless it may need that part's port.
 */
function orderOnHost(step: ApplicationStep, other: DraftStep): StepEdge {
  const { draft, old, next } = step
  const { gained, lost } = listChangedPorts(step)
  const onlyGivesUp = gained.length === 0 && (other.kind === 'removed' || lost.length > 0)
  const goesFirst = next === undefined || (old !== undefined && onlyGivesUp)
  return goesFirst ? { earlier: draft, later: other } : { earlier: other, later: draft }
}

/** Docker is installed and started for the shared part. It reads its settings then, and other items can use it afterwards. */
function listDockerEdges(model: PlannerModel, runtime: DraftStep, onHost: readonly DraftStep[]): readonly StepEdge[] {
  if (runtime.kind !== 'new') return []

  return onHost.map((other) => {
    const item = isCustomPart(other.part)
      ? findServicePartOnHost(model.after.rendering, firstHost(runtime), other.part)
      : undefined
    const waits =
      item !== undefined &&
      needsDocker(listItemCommands(item)) &&
      !Object.keys(item.needs.packages).some(isDockerPackage)
    return waits ? { earlier: runtime, later: other } : { earlier: other, later: runtime }
  })
}

/** An application also needs name servers, routers, and the guests that its own starts after. */
function listRemoteEdges(
  { after }: PlannerModel,
  { draft, host, next }: ApplicationStep,
  drafts: readonly DraftStep[],
) {
  if (next === undefined) return []

  const nodes = findHostBundle(after.rendering, host)?.way.via ?? []
  const neededGuests = after.rendering.guestOrder?.find(({ name }) => name === host)?.after ?? []
  const isNeeded = (other: DraftStep) => {
    const { kind, layer, ownMembers } = other
    const hosts = writtenHosts(other)
    if (kind === 'removed' || layer === layers.revoking) return false
    if (hosts.some((each) => neededGuests.includes(each))) return true
    const carriesTraffic = layer === layers.nameServices || layer === layers.infrastructure
    return carriesTraffic && (ownMembers.length > 0 || hosts.some((each) => nodes.includes(each)))
  }
  return drafts.filter(isNeeded).map((earlier) => ({ earlier, later: draft }))
}
