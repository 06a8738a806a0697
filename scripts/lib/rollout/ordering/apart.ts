/** Which hosts a rollout leaves apart: what goes on in one cell disturbs no other, so that each can be deployed by a run of its own. */
import type { Id, PerHost } from '../../../../renderers/renderer.ts'
import { byCodeUnits } from '../../bundle/canonical.ts'
import type { Bundle, Rendering } from '../../bundle/rendering.ts'
import { cells } from './cells.ts'
import { grouped } from '../grouped.ts'
import type { Step } from '../rollout.ts'
import type { Strand } from './strands.ts'
import { type World, worldOf } from '../world.ts'

/**
 * Every host of the two sides, by its cell; a cell has the name of its first host. Sorted. All that a strand of steps writes on, takes something from or
 * asks is in one cell, and so is whom a host is reached through.
 */
export function apart(
  before: PerHost<Bundle>,
  after: Rendering,
  strands: readonly Strand[],
): Readonly<Record<string, readonly string[]>> {
  const world = worldOf({ ...after, hosts: before }, after)
  const bundles = [...Object.values(before), ...Object.values(after.hosts)]
  const ways = bundles.map(({ host, way }) => [host, ...way.via])
  const membersOf = membersIn(world)
  const asked = strands.map((strand) =>
    strand.flat().flatMap((step) => [...hostsOf(step), ...[...step.gate, ...step.whole].flatMap(membersOf)]),
  )
  const hosts = [...new Set(bundles.map(({ host }) => host))].toSorted(byCodeUnits)
  const byCell = grouped(hosts, cells(world, [...ways, ...asked]).of)
  return Object.fromEntries([...byCell].toSorted(([a], [b]) => byCodeUnits(a, b)))
}

function membersIn({ before, after }: World): (group: Id) => readonly string[] {
  const sides = [before, after]
  return (group) => sides.flatMap(({ groups }) => groups.get(group)?.members.map(({ host }) => host) ?? [])
}

function hostsOf({ affects, writes }: Step): readonly string[] {
  return [...affects, ...writes.map(({ host }) => host)]
}
