/** Services on a guest that has lost an address. Each counts as down until its files name the new one. */
import type { Id, Member } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { hasLostAddress } from '../../bundle/entry.ts'
import type { Draft } from '../steps/draft.ts'
import { bundleOf, type Side, type World } from '../world.ts'

/** Guests that lose an address in one of these steps, or that lost it in an earlier run and still hold their old files. */
export function movedGuests({ before, after }: World, all: readonly Draft[]): ReadonlySet<string> {
  const earlier = Object.keys(after.rendering.guests ?? {}).filter((guest) =>
    hasLostAddress(bundleOf(before.rendering, guest)?.way, bundleOf(after.rendering, guest)?.way),
  )
  return new Set([...earlier, ...all.flatMap(losingAddress)])
}

export function losingAddress({ readdresses }: Draft): readonly string[] {
  return readdresses.flatMap(({ guest, loses }) => (loses.length > 0 ? [guest] : []))
}

/** The members of `moved` guests that are down while the `open` steps are still to come. */
export function staleMembers(world: World, moved: ReadonlySet<string>, open: readonly Draft[]): ReadonlySet<Id> {
  const guests = [...moved].filter(
    (guest) =>
      !open.some((draft) => losingAddress(draft).includes(guest)) &&
      open.some(({ writes }) => writes.some(({ host }) => host === guest)),
  )
  if (guests.length === 0) return new Set()
  const membersIn = ({ groups }: Side) =>
    [...groups.values()].flatMap(({ members }) => members.filter(({ host }) => guests.includes(host)))
  const probes = new Map(membersIn(world.after).map(({ id, up }) => [id, canonicalJson(up)]))
  const isStale = ({ id, up }: Member) =>
    open.some(({ own }) => own.includes(id)) || (probes.get(id) ?? '[]') !== canonicalJson(up)
  return new Set(membersIn(world.before).flatMap((member) => (isStale(member) ? [member.id] : [])))
}
