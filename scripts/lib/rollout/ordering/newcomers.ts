/** Groups that nobody relies on yet: their members come side by side, but for the first voter of a quorum. */
import type { Id } from '../../../../renderers/renderer.ts'
import { alone, type Claims, joins } from '../safety/claims.ts'
import type { Draft } from '../steps/draft.ts'
import { grouped } from '../grouped.ts'
import { isNewGroup, type World } from '../world.ts'

/** What keeps the voters of a new quorum waiting for the first of them, who begins what the others join. `inOrder`: all steps. */
export function newcomerClaims(world: World, inOrder: readonly Draft[]): (draft: Draft) => Claims {
  const groups = [...world.after.groups.values()].filter(({ id }) => isNewGroup(world, id))
  const quorums = new Set(groups.flatMap(({ id, kind }) => (kind === 'quorum' ? [id] : [])))
  const seats = grouped(
    groups.flatMap(({ id: group, members }) => members.map(({ id }) => ({ id, group }))),
    ({ id }) => id,
  )
  const groupsOf = ({ own }: Draft) => new Set(own.flatMap((id) => (seats.get(id) ?? []).map(({ group }) => group)))
  const first = new Map<Id, Draft>()
  for (const draft of inOrder) for (const group of groupsOf(draft)) if (!first.has(group)) first.set(group, draft)
  const isFounder = (draft: Draft, group: Id) => quorums.has(group) && first.get(group) === draft
  return (draft) =>
    new Map([...groupsOf(draft)].map((group) => [`group ${group}`, isFounder(draft, group) ? alone : joins]))
}
