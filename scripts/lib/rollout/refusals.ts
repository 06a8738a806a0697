/** Builds refusals, which explain why no safe rollout exists and what the user can do about it. */
import { unique } from '../../../renderers/shared/collections.ts'
import type { Id, Renderer } from '../../../renderers/renderer.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import { listRenderedGroups } from '../bundle/list-groups.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import type { DraftStep } from './steps/draft.ts'
import type { RemovedButReferencedIps } from './address-references.ts'
import { firstHost, writtenHosts, type GroupFailureMargin, type PlanRefusal } from './rollout.ts'
import type { PlannerModel } from './planner-model.ts'

type RefusedChange = Pick<PlanRefusal, 'service' | 'part' | 'host'>

/** For a change that its service cannot make safely. */
export function unsafeChangeRefusal(change: RefusedChange, why: string, manual: string): PlanRefusal {
  return { group: null, service: change.service, part: change.part, host: change.host, why, waysOut: [manual] }
}

/**
 * Refuses to change a cluster-wide part whose old settings cannot be interpreted. Such a change is safe only one host
 * at a time, but cluster-wide files change on all hosts at once.
 */
export function findUnknownTransitionRefusals(draft: DraftStep): readonly PlanRefusal[] {
  if (draft.unknownTransition === null || draft.reach !== 'cluster' || draft.kind !== 'changed') return []
  const why = `${draft.unknownTransition}, and the files of ${draft.part} change on all hosts at once`
  const manual = 'deploy the unchanged lab with the older version of quorate, or make the change manually'
  return [unsafeChangeRefusal({ ...draft, host: firstHost(draft) }, why, manual)]
}

/** Refuses to postpone a restart without which the guest would be unreachable. */
export function findPostponedRestartRefusals({ service, part, restarts }: DraftStep): readonly PlanRefusal[] {
  const postponed = restarts.filter(({ byHand, isRequired }) => byHand === true && isRequired === true)
  return postponed.map(({ guest, heldBy = guest }) => {
    const why = `${guest} moves to another network, and would be unreachable until its next reboot`
    const manual = `deploy without --postpone-restarts, and without "restart: false" in guests/${heldBy}.yaml`
    return unsafeChangeRefusal({ service, part, host: guest }, why, manual)
  })
}

/** Refuses to replace the service that carries an existing network, such as its VPN. */
export function findNetworkCarrierChangeRefusals(
  before: LabRendering,
  after: LabRendering,
  renderers: readonly Renderer[],
): readonly PlanRefusal[] {
  const carriers = renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service)
  const carrierByNetwork = (side: LabRendering) =>
    new Map<Id, RefusedChange>(
      listRenderedGroups(side).flatMap(({ id, members }) => {
        const [service = '', network = ''] = id.split('.')
        return carriers.includes(service) ? [[network, { service, part: id, host: members[0]?.host ?? '' }]] : []
      }),
    )
  const old = carrierByNetwork(before)
  return [...carrierByNetwork(after)].flatMap(([network, current]) => {
    const previous = old.get(network)?.service ?? current.service
    if (previous === current.service) return []
    const why = `"${network}" changes from ${previous} to ${current.service}, so the first node to switch would be cut off from the others`
    const hint = `give ${current.service} its own network and subnet, and move everything that uses "${network}" there (for a quorum, by adding a second link); remove "${network}" in a later commit`
    return [{ ...current, group: null, why, waysOut: [hint] }]
  })
}

/** A group's margin, with its votes or members when all are up. */
export interface MarginWithTotal {
  readonly margin: GroupFailureMargin
  readonly total: number
}

/** Refuses a step that takes a group below its minimum in any order. */
export function groupOutageRefusal(model: PlannerModel, draft: DraftStep, count: MarginWithTotal): PlanRefusal {
  const { group, kind, before, during, needs } = count.margin
  const { service, part, lockstep } = draft
  const host = firstHost(draft)
  const change = { group, service, part, host }
  const dangling = model.danglingAddresses.get(group)
  if (dangling !== undefined) return { ...change, ...explainDanglingAddresses(group, dangling) }
  const unit = kind === 'quorum' ? 'vote' : 'member'
  const verb = draft.kind === 'removed' ? 'removing' : 'changing'
  const hosts = lockstep === null ? host : `${writtenHosts(draft).join(', ')} together (${lockstep.why})`
  const why = `${verb} ${part} on ${hosts} reduces ${group} from ${before} to ${during} of ${count.total} ${unit}s (needs ${needs})`
  return { ...change, why, waysOut: listWaysOut(model, draft, count.margin, unit) }
}

function listWaysOut(model: PlannerModel, draft: DraftStep, margin: GroupFailureMargin, unit: string): string[] {
  const { group, kind } = margin
  const { waysOut = [], members = [] } = model.before.groups.get(group) ?? {}
  // Adding a member does not help if all members must change together (lockstep), because the new one would be
  // interrupted too.
  if (draft.lockstep === null) {
    const addMember = `give ${group} one more ${unit} that does not depend on ${firstHost(draft)}`
    return [...waysOut, addMember, acceptOutageHint(group)]
  }
  const accept = `${acceptOutageHint(group)}  (up to ${draft.maxSeconds} s)`
  const addNetwork = `avoid the outage by first deploying a second network for ${group}, if the service supports one ("quorate check" shows how)`
  // Only the network under the members changes, such as their VPN.
  const isCarried = members.every(({ id }) => !draft.ownMembers.includes(id))
  return isCarried && kind === 'quorum' ? [addNetwork, accept] : [accept]
}

/** For a step that removes a group's last member while files of the lab still refer to the group's addresses. */
function explainDanglingAddresses(
  group: Id,
  { addresses, referencedBy }: RemovedButReferencedIps,
): Pick<PlanRefusal, 'why' | 'waysOut'> {
  const which = addresses.join(', ')
  const it = inflect(addresses, 'it', 'them')
  const others = referencedBy.length > 2 ? ` and ${referencedBy.length - 2} more files` : ''
  const why = `without ${group}, no host has ${which}, but files in the lab still refer to ${it} (${referencedBy.slice(0, 2).join('; ')}${others})`
  return { why, waysOut: [`remove ${which} from networks.yaml as well`, acceptOutageHint(group)] }
}

export function acceptOutageHint(group: Id): string {
  return `accept the outage for this change with  deploy --accept-outage ${group}`
}

/**
 * Suggests one command that accepts all outages, because each has to be accepted. Null if only one group is affected or
 * a refusal has another cause.
 */
export function acceptAllOutagesHint(refusals: readonly PlanRefusal[]): string | null {
  const groups = refusals.map(({ group, waysOut }) =>
    waysOut.some((hint) => isAcceptOutageHint(hint, group)) ? group : null,
  )
  const all = unique(groups)
  if (all.length < 2 || all.includes(null)) return null
  return `accept all these outages together with  deploy --accept-outage ${all.join(' ')}`
}

/** Has one hint for all outages, because accepting only one of them would not help. */
export function listCombinedWaysOut(refusals: readonly PlanRefusal[]): readonly string[] {
  const acceptAll = acceptAllOutagesHint(refusals)
  if (acceptAll === null) return unique(refusals.flatMap(({ waysOut }) => waysOut))
  const others = refusals.flatMap(({ group, waysOut }) => waysOut.filter((hint) => !isAcceptOutageHint(hint, group)))
  return [...unique(others), acceptAll]
}

function isAcceptOutageHint(hint: string, group: Id | null): boolean {
  return group !== null && hint.startsWith(acceptOutageHint(group))
}
