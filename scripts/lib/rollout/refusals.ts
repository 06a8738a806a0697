/** Builds refusals, which explain why no safe rollout exists and what the user can do about it. */
import { compareStringsByCodeUnit, unique } from '../../../renderers/shared/collections.ts'
import type { Id } from '../../../renderers/renderer.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import type { DraftStep } from './steps/draft.ts'
import type { RemovedButReferencedIps } from './dangling-addresses.ts'
import type { GroupFailureMargin, RolloutPlanRefusal } from './rollout.ts'

/**
 * Refuses a step that takes a group below its minimum in any order. `total` is the group's votes or members, and
 * `waysOut` are the group's own suggestions. `isCarried` means that only the network under the members changes, such as
 * their VPN.
 */
export function buildGroupOutageRefusal(
  draft: DraftStep,
  margin: GroupFailureMargin,
  total: number,
  { waysOut, isCarried }: { readonly waysOut: readonly string[]; readonly isCarried: boolean },
): RolloutPlanRefusal {
  const host = draft.writes[0]?.host ?? ''
  const unit = margin.kind === 'quorum' ? 'votes' : 'members'
  const singular = margin.kind === 'quorum' ? 'vote' : 'member'
  const verb = draft.kind === 'removed' ? 'removing' : 'changing'
  const accepted = acceptOutageHint(margin.group)
  return {
    group: margin.group,
    service: draft.service,
    part: draft.part,
    host,
    why: `${verb} ${draft.part} on ${describeHosts(draft)} reduces ${margin.group} from ${margin.before} to ${margin.during} of ${total} ${unit} (needs ${margin.needs})`,
    // Adding a member does not help if all members must change together (lockstep), because the new one would be
    // interrupted too.
    waysOut:
      draft.lockstep === null
        ? [...waysOut, `give ${margin.group} one more ${singular} that does not depend on ${host}`, accepted]
        : [
            ...(isCarried && margin.kind === 'quorum' ? [secondNetworkHint(margin.group)] : []),
            `${accepted}  (up to ${draft.maxSeconds} s)`,
          ],
  }
}

/** For a step that removes a group's last member while files of the lab still refer to the group's addresses. */
export function buildIpStillReferencedRefusal(
  draft: DraftStep,
  group: Id,
  { addresses, referencedBy }: RemovedButReferencedIps,
): RolloutPlanRefusal {
  const [which, it] = [addresses.join(', '), inflect(addresses, 'it', 'them')]
  const others = referencedBy.length > 2 ? ` and ${referencedBy.length - 2} more files` : ''
  return {
    group,
    service: draft.service,
    part: draft.part,
    host: draft.writes[0]?.host ?? '',
    why: `without ${group}, no host has ${which}, but files in the lab still refer to ${it} (${referencedBy.slice(0, 2).join('; ')}${others})`,
    waysOut: [`remove ${which} from networks.yaml as well`, acceptOutageHint(group)],
  }
}

function secondNetworkHint(group: Id): string {
  return `avoid the outage by first deploying a second network for ${group}, if the service supports one ("quorate check" shows how)`
}

export function acceptOutageHint(group: Id): string {
  return `accept the outage for this change with  deploy --accept-outage ${group}`
}

/**
 * Suggests one command that accepts all outages, because each has to be accepted. Null if only one group is affected or
 * a refusal has another cause.
 */
export function acceptAllOutagesHint(refusals: readonly RolloutPlanRefusal[]): string | null {
  const groups = refusals.map(({ group, waysOut }) =>
    group !== null && waysOut.some((hint) => hint.startsWith(acceptOutageHint(group))) ? group : null,
  )
  const all = unique(groups)
  return all.length < 2 || all.includes(null)
    ? null
    : `accept all these outages together with  deploy --accept-outage ${all.join(' ')}`
}

function describeHosts({ lockstep, writes }: DraftStep): string {
  const hosts = writes.map(({ host }) => host)
  return lockstep === null ? (hosts[0] ?? '') : `${hosts.join(', ')} together (${lockstep.why})`
}

/** Sorts by service, part, host and group. */
export function sortRolloutRefusals(refusals: readonly RolloutPlanRefusal[]): readonly RolloutPlanRefusal[] {
  const key = (refusal: RolloutPlanRefusal) =>
    [refusal.service, refusal.part, refusal.host, refusal.group ?? ''].join('\n')
  return refusals.toSorted((a, b) => compareStringsByCodeUnit(key(a), key(b)))
}
