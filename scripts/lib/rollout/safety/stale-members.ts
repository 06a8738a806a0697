/** Tracks the services on a guest that has lost an address. Each counts as down until its files use the new address. */
import type { Id, GroupMember } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { hasGuestSshAddressBeenRemoved } from '../../bundle/ssh-endpoint.ts'
import type { DraftStep } from '../steps/draft.ts'
import { findRenderedHostBundle, type PlannerRevision, type PlannerModel } from '../planner-model.ts'

/**
 * Returns the guests that lose an IP address in one of the given steps. Also returns guests that lost one in an earlier
 * run and still have their old files.
 */
export function guestsWithChangedIpAddress(
  { before, after }: PlannerModel,
  all: readonly DraftStep[],
): ReadonlySet<string> {
  const earlier = Object.keys(after.rendering.guests ?? {}).filter((guest) =>
    hasGuestSshAddressBeenRemoved(
      findRenderedHostBundle(before.rendering, guest)?.way,
      findRenderedHostBundle(after.rendering, guest)?.way,
    ),
  )
  return new Set([...earlier, ...all.flatMap(guestsLosingIpInStep)])
}

export function guestsLosingIpInStep({ readdresses }: DraftStep): readonly string[] {
  return readdresses.flatMap(({ guest, loses }) => (loses.length > 0 ? [guest] : []))
}

/** The members on `moved` guests that are down until the `pending` steps have run. */
export function findMembersConfiguredForOldIp(
  model: PlannerModel,
  moved: ReadonlySet<string>,
  pending: readonly DraftStep[],
): ReadonlySet<Id> {
  const guests = [...moved].filter(
    (guest) =>
      !pending.some((draft) => guestsLosingIpInStep(draft).includes(guest)) &&
      pending.some(({ writes }) => writes.some(({ host }) => host === guest)),
  )
  if (guests.length === 0) return new Set()
  const guestMembers = ({ groups }: PlannerRevision) =>
    [...groups.values()].flatMap(({ members }) => members.filter(({ host }) => guests.includes(host)))
  const probes = new Map(guestMembers(model.after).map(({ id, up }) => [id, canonicalJson(up)]))
  const isStale = ({ id, up }: GroupMember) =>
    pending.some(({ ownMembers }) => ownMembers.includes(id)) || (probes.get(id) ?? '[]') !== canonicalJson(up)
  return new Set(guestMembers(model.before).flatMap((member) => (isStale(member) ? [member.id] : [])))
}
