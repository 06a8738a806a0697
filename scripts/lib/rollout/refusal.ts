/** Why no safe order exists, and the ways out. */
import { byCodeUnits } from '../bundle/canonical.ts'
import type { Draft } from './steps/draft.ts'
import type { Missed } from './missed.ts'
import type { GroupMargin, Refusal } from './rollout.ts'
import type { Id } from '../../../renderers/renderer.ts'

/**
 * A step that takes a group below its minimum whenever it is carried out. `total`: votes or members that the group has; `waysOut`: its own; `isCarried`:
 * its members do not change themselves, only what carries them.
 */
export function outage(
  draft: Draft,
  margin: GroupMargin,
  total: number,
  { waysOut, isCarried }: { readonly waysOut: readonly string[]; readonly isCarried: boolean },
): Refusal {
  const host = draft.writes[0]?.host ?? ''
  const unit = margin.kind === 'quorum' ? 'votes' : 'members'
  const one = margin.kind === 'quorum' ? 'vote' : 'member'
  const verb = draft.kind === 'removed' ? 'removing' : 'changing'
  const accepted = acceptance(margin.group)
  return {
    group: margin.group,
    service: draft.service,
    part: draft.part,
    host,
    why: `${verb} ${draft.part} on ${where(draft)} takes ${margin.group} from ${margin.before} to ${margin.during} of ${total} ${unit} (needs ${margin.needs})`,
    // Where all change together, one more would change with them.
    waysOut:
      draft.move === null
        ? [...waysOut, `give ${margin.group} one more ${one} that does not depend on ${host}`, accepted]
        : [
            ...(isCarried && margin.kind === 'quorum' ? [secondWay(margin.group)] : []),
            `${accepted}  (${draft.maxSeconds} s at most)`,
          ],
  }
}

/** The last member of a group goes, and files of the lab go on naming its addresses. */
export function missedOutage(draft: Draft, group: Id, { addresses, namedBy }: Missed): Refusal {
  const [which, it] = [addresses.join(', '), addresses.length === 1 ? 'it' : 'them']
  const others = namedBy.length > 2 ? ` and ${namedBy.length - 2} more files` : ''
  return {
    group,
    service: draft.service,
    part: draft.part,
    host: draft.writes[0]?.host ?? '',
    why: `without ${group} no host has ${which}, and files of the lab still name ${it} (${namedBy.slice(0, 2).join('; ')}${others})`,
    waysOut: [`remove ${which} from networks.yaml as well`, acceptance(group)],
  }
}

function secondWay(group: Id): string {
  return `spare ${group} that: deploy a second network for it first, if it can use one ("quorate check" says how)`
}

function acceptance(group: Id): string {
  return `accept the outage for this change with  deploy --accept-outage ${group}`
}

/** What accepts all of several outages, for each has to be; null where there is one, or something else in the way. */
export function acceptedTogether(refusals: readonly Refusal[]): string | null {
  const groups = refusals.map(({ group, waysOut }) =>
    group !== null && waysOut.some((way) => way.startsWith(acceptance(group))) ? group : null,
  )
  const all = [...new Set(groups)]
  return all.length < 2 || all.includes(null)
    ? null
    : `accept all these outages together with  deploy --accept-outage ${all.join(' ')}`
}

function where({ move, writes }: Draft): string {
  const hosts = writes.map(({ host }) => host)
  return move === null ? (hosts[0] ?? '') : `${hosts.join(', ')} together (${move.why})`
}

/** A change that its service knows no safe way for. */
export function noWay(service: string, part: string, host: string, why: string, manual: string): Refusal {
  return { group: null, service, part, host, why, waysOut: [manual] }
}

/** By service, part, host and group. */
export function sortedRefusals(refusals: readonly Refusal[]): readonly Refusal[] {
  const key = (refusal: Refusal) => [refusal.service, refusal.part, refusal.host, refusal.group ?? ''].join('\n')
  return refusals.toSorted((a, b) => byCodeUnits(key(a), key(b)))
}
