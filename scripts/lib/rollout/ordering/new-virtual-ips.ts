/**
 * Brings up a new virtual IP before any file points other hosts at it. For example, DHCP must not announce a router
 * that is not up yet.
 */
import type { Group, Id } from '../../../../renderers/renderer.ts'
import type { StepLocks } from '../safety/claims.ts'
import type { DraftStep } from '../steps/draft.ts'
import { groupAddresses, findContentsMentioningIps } from '../address-references.ts'
import type { PlannerModel } from '../planner-model.ts'

/** The steps involved when a group gets a new address. */
export interface NewVirtualIpSteps {
  readonly group: Id
  /** Steps that change the members which will have the address. */
  readonly providingSteps: ReadonlySet<DraftStep>
  /** Steps of other members that write a file referring to the address. */
  readonly referringSteps: ReadonlySet<DraftStep>
}

/**
 * Covers only groups that already existed, because a new lab has no clients yet. A service that itself listens on the
 * address does not wait.
 */
export function findNewVirtualIpSteps(model: PlannerModel, drafts: readonly DraftStep[]): readonly NewVirtualIpSteps[] {
  return [...model.after.groups.values()].flatMap((group) => {
    const old = model.before.groups.get(group.id)
    const addresses =
      old === undefined ? [] : groupAddresses(group).filter((address) => !groupAddresses(old).includes(address))
    if (addresses.length === 0) return []
    const holders = new Set(group.members.map(({ id }) => id))
    const contents = findContentsMentioningIps(model.after.rendering, addresses)
    const listening = listeningMembers(model, addresses)
    const isOther = ({ ownMembers }: DraftStep) => !ownMembers.some((id) => holders.has(id) || listening.has(id))
    const refersToVip = ({ writes }: DraftStep) =>
      writes.some(({ changes }) => changes.some(({ contentAfter }) => contents.has(contentAfter ?? '')))
    return {
      group: group.id,
      providingSteps: new Set(drafts.filter(({ ownMembers }) => ownMembers.some((id) => holders.has(id)))),
      referringSteps: new Set(drafts.filter((draft) => isOther(draft) && refersToVip(draft))),
    }
  })
}

/**
 * Keeps the steps that bring up a virtual IP and the steps that refer to it in separate waves, even if their hosts are
 * otherwise unrelated.
 */
export function newVirtualIpOrderingLocks(draft: DraftStep, all: readonly NewVirtualIpSteps[]): StepLocks {
  return new Map(
    all.flatMap(({ group, providingSteps, referringSteps }) => {
      const mode = providingSteps.has(draft) ? 'held' : referringSteps.has(draft) ? 'named' : null
      return mode === null ? [] : [[`addresses of ${group}`, mode] as const]
    }),
  )
}

/** The members of groups that offer a port on one of the addresses. */
function listeningMembers({ after }: PlannerModel, addresses: readonly string[]): ReadonlySet<Id> {
  const isListening = ({ offers = [] }: Group) =>
    offers.some((offer) => offer.kind === 'port' && addresses.includes(offer.address))
  return new Set([...after.groups.values()].filter(isListening).flatMap(({ members }) => members.map(({ id }) => id)))
}
