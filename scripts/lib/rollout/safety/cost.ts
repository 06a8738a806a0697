/** What a step costs at the worst. */
import type { Member } from '../../../../renderers/renderer.ts'
import type { Draft } from '../steps/draft.ts'
import { isNewGroup, type World } from '../world.ts'

/** Whether it cannot cost a way in, a network or a quorum. */
export function isCheap({ layer }: Pick<Draft, 'layer'>): boolean {
  return layer >= 1 && layer <= 3
}

/**
 * In layers. One that interrupts nothing is cheaper than all others and comes before them; of those that bring members to
 * new groups, voters first: whoever keeps his data with them may not say that he needs them.
 */
export function costOf(world: World, draft: Draft): number {
  if (!isCheap(draft) || !isQuiet(world, draft)) return draft.layer
  return newcomersOf(world, draft) === 'others' ? 0.75 : 0.5
}

/** Which kind of members a step brings to groups that nobody relies on yet; null where it brings none. */
export function newcomersOf(world: World, { own }: Pick<Draft, 'own'>): 'voters' | 'others' | null {
  if (own.length === 0) return null
  const isOwn = ({ id }: Member) => own.includes(id)
  const groups = [...world.near.seats(own)].filter(({ member }) => isOwn(member)).map(({ group }) => group)
  const young = groups.filter(({ id }) => world.after.groups.has(id) && isNewGroup(world, id))
  if (young.length === 0) return null
  return young.some(({ kind }) => kind === 'quorum') ? 'voters' : 'others'
}

/** Whether nothing is away meanwhile but members that the step itself brings. */
export function isQuiet({ before, near }: World, { own, away }: Draft): boolean {
  if (away.size === 0) return true
  const members = [...near.members(away)].filter(({ id }) => away.has(id))
  const known = new Set(members.flatMap(({ id, provides }) => [id, ...provides]))
  return (
    members.every(({ id }) => own.includes(id) && !before.inPlace.has(id)) && [...away].every((id) => known.has(id))
  )
}
