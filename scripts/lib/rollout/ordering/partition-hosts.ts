/**
 * Splits the hosts of a rollout into cells that cannot affect each other, so that each cell can be deployed by a
 * separate run.
 */
import type { Id, PerHost } from '../../../../renderers/renderer.ts'
import { compareCodeUnits } from '../../bundle/canonical.ts'
import type { Bundle, Rendering } from '../../bundle/rendering.ts'
import { computeHostCells } from './cells.ts'
import { groupByKey } from '../group-by-key.ts'
import type { Step } from '../rollout.ts'
import type { StepStrand } from './strands.ts'
import { type PlannerModel, buildPlannerModel } from '../planner-model.ts'

/**
 * Returns the hosts of both sides by cell, sorted. A cell is named after its first host. All hosts that a strand writes
 * to, interrupts or probes are in one cell, as are a host and its jump hosts.
 */
export function partitionHostsIntoCells(
  before: PerHost<Bundle>,
  after: Rendering,
  strands: readonly StepStrand[],
): Readonly<Record<string, readonly string[]>> {
  const model = buildPlannerModel({ ...after, hosts: before }, after)
  const bundles = [...Object.values(before), ...Object.values(after.hosts)]
  const routeHosts = bundles.map(({ host, way }) => [host, ...way.via])
  const groupHosts = groupHostLookup(model)
  const strandHosts = strands.map((strand) =>
    strand.flat().flatMap((step) => [...stepHosts(step), ...[...step.gate, ...step.whole].flatMap(groupHosts)]),
  )
  const hosts = [...new Set(bundles.map(({ host }) => host))].toSorted(compareCodeUnits)
  const byCell = groupByKey(hosts, computeHostCells(model, [...routeHosts, ...strandHosts]).findCell)
  return Object.fromEntries([...byCell].toSorted(([a], [b]) => compareCodeUnits(a, b)))
}

function groupHostLookup({ before, after }: PlannerModel): (group: Id) => readonly string[] {
  const sides = [before, after]
  return (group) => sides.flatMap(({ groups }) => groups.get(group)?.members.map(({ host }) => host) ?? [])
}

function stepHosts({ affects, writes }: Step): readonly string[] {
  return [...affects, ...writes.map(({ host }) => host)]
}
