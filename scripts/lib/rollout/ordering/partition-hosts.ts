/**
 * Splits the hosts of a rollout into cells that cannot affect each other, so that each cell can be deployed by a
 * separate run.
 */
import type { Id, PerHost } from '../../../../renderers/renderer.ts'
import { compareStringsByCodeUnit, groupByKey, unique } from '../../../../renderers/shared/collections.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import type { Step } from '../rollout.ts'
import { buildRolloutPlannerModel, type PlannerModel } from '../planner-model.ts'
import { computeIndependentHostCells } from './cells.ts'
import type { StepSequence } from './step-sequences.ts'

/**
 * Returns the old and new hosts by cell (a set of hosts that can be deployed on its own), sorted. A cell is named after
 * its first host. It contains every host that a chain of dependent steps writes to, interrupts or probes, and the jump
 * hosts of those hosts.
 */
export function partitionHostsForSeparateDeploys(
  before: PerHost<HostConfigBundle>,
  after: LabRendering,
  sequences: readonly StepSequence[],
): Readonly<Record<string, readonly string[]>> {
  const model = buildRolloutPlannerModel({ ...after, hosts: before }, after)
  const bundles = [...Object.values(before), ...Object.values(after.hosts)]
  const routeHosts = bundles.map(({ host, way }) => [host, ...way.via])
  const groupHosts = groupHostLookup(model)
  const sequenceHosts = sequences.map((sequence) =>
    sequence.flat().flatMap((step) => [...stepHosts(step), ...[...step.gate, ...step.whole].flatMap(groupHosts)]),
  )
  const hosts = unique(bundles.map(({ host }) => host)).toSorted(compareStringsByCodeUnit)
  const byCell = groupByKey(hosts, computeIndependentHostCells(model, [...routeHosts, ...sequenceHosts]).findCell)
  return Object.fromEntries([...byCell].toSorted(([a], [b]) => compareStringsByCodeUnit(a, b)))
}

function groupHostLookup({ before, after }: PlannerModel): (group: Id) => readonly string[] {
  const sides = [before, after]
  return (group) => sides.flatMap(({ groups }) => groups.get(group)?.members.map(({ host }) => host) ?? [])
}

function stepHosts({ affects, writes }: Step): readonly string[] {
  return [...affects, ...writes.map(({ host }) => host)]
}
