/** Voters that had no quorum while the line between two nodes was broken: a minute of that, and a node with HA is reset. Pure. */
import type { Group } from '../../../../renderers/renderer.ts'
import { ofLine } from '../faults/line-fault.ts'
import { floorSeconds, shown } from '../report.ts'
import type { Round } from '../rounds.ts'
import { gapsIn, longest, type Series } from './series.ts'

/** In sentences. Those that a step of the rollout interrupts are away for that, too, and are left out. */
export function withoutQuorum(
  { rolled: { struck, rollout }, whole }: Round,
  groups: readonly Pick<Group, 'kind' | 'members'>[],
  series: readonly Series[],
): readonly string[] {
  if (struck === null || !ofLine(struck.fault.name)) return []
  const interrupted = new Set((rollout?.waves ?? []).flat().flatMap(({ interrupts }) => interrupts))
  const voters = groups.filter(({ kind }) => kind === 'quorum').flatMap(({ members }) => members)
  return voters.flatMap(({ id }) => {
    const own = series.find((each) => each.kind === 'member' && each.id === id)
    const seconds = own === undefined || interrupted.has(id) ? 0 : longest(gapsIn(own, struck.at, whole))
    return seconds < floorSeconds ? [] : [`${id} was without quorum for ${shown(seconds)} s`]
  })
}
