/** Tracks the services on a guest that has lost an address. Each counts as down until its files use the new address. */
import type { Id, GroupMember } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { hasGuestLostAddress } from '../../bundle/ssh-endpoint.ts'
import type { DraftStep } from '../steps/draft.ts'
import { findHostBundle, type PlannerSide, type PlannerModel } from '../planner-model.ts'

/**
 * The guests that lose an address in one of these steps, or that lost it in an earlier run and still have their old
 * files.
 */
export function guestsWithChangedAddress(
  { before, after }: PlannerModel,
  all: readonly DraftStep[],
): ReadonlySet<string> {
  const earlier = Object.keys(after.rendering.guests ?? {}).filter((guest) =>
    hasGuestLostAddress(findHostBundle(before.rendering, guest)?.way, findHostBundle(after.rendering, guest)?.way),
  )
  return new Set([...earlier, ...all.flatMap(guestsLosingAddress)])
}

export function guestsLosingAddress({ readdresses }: DraftStep): readonly string[] {
  return readdresses.flatMap(({ guest, loses }) => (loses.length > 0 ? [guest] : []))
}

/** The members on `moved` guests that are down until the `pending` steps have run. */
export function findStaleMembers(
  model: PlannerModel,
  moved: ReadonlySet<string>,
  pending: readonly DraftStep[],
): ReadonlySet<Id> {
  const guests = [...moved].filter(
    (guest) =>
      !pending.some((draft) => guestsLosingAddress(draft).includes(guest)) &&
      pending.some(({ writes }) => writes.some(({ host }) => host === guest)),
  )
  if (guests.length === 0) return new Set()
  const guestMembers = ({ groups }: PlannerSide) =>
    [...groups.values()].flatMap(({ members }) => members.filter(({ host }) => guests.includes(host)))
  const probes = new Map(guestMembers(model.after).map(({ id, up }) => [id, canonicalJson(up)]))
  const isStale = ({ id, up }: GroupMember) =>
    pending.some(({ own: ownMembers }) => ownMembers.includes(id)) || (probes.get(id) ?? '[]') !== canonicalJson(up)
  return new Set(guestMembers(model.before).flatMap((member) => (isStale(member) ? [member.id] : [])))
}
