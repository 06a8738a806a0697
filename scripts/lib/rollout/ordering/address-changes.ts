/**
 * Brings up a new address before any file points other hosts at it. For example, DHCP must not announce a router that
 * is not up yet. A guest gets a new address in this order: its NIC, its own files, and the files on other hosts.
 */
import {
  findContentsMentioningIpOrSocket,
  groupAddresses,
  findContentsMentioningIps,
  findContentsWithUrlsOfIps,
} from '../address-references.ts'
import type { DraftStep } from '../steps/draft.ts'
import type { PlannerModel } from '../planner-model.ts'
import type { Group, Id } from '../../../../renderers/renderer.ts'
import type { LockLookup } from '../safety/claims.ts'
import type { Sha256 } from '../../bundle/rendering.ts'
import { listLeasePrerequisites } from '../steps/new-guests.ts'

/**
 * Keeps the steps that bring up an address and the steps that refer to it in separate waves, even if their hosts are
 * otherwise unrelated.
 */
export function addressOrderingLocks(model: PlannerModel, drafts: readonly DraftStep[]): LockLookup {
  const newVips = findNewVirtualIpSteps(model, drafts)
  const readdressed = findGuestIpChangeSteps(model, drafts)
  return (draft) => {
    const locks = new Map<string, string>()
    for (const { group, providingSteps, referringSteps } of newVips) {
      if (providingSteps.has(draft)) locks.set(`addresses of ${group}`, 'held')
      else if (referringSteps.has(draft)) locks.set(`addresses of ${group}`, 'named')
    }
    for (const { guest, nic, guestSteps, referringSteps } of readdressed) {
      if (draft === nic) locks.set(`addresses of ${guest}`, 'NIC')
      else if (guestSteps.has(draft)) locks.set(`addresses of ${guest}`, 'own files')
      else if (referringSteps.has(draft)) locks.set(`addresses of ${guest}`, 'named')
    }
    return locks
  }
}

/** The steps involved in changing one guest's addresses. */
export interface GuestIpChangeSteps {
  readonly guest: string
  readonly nic: DraftStep
  /** Steps that write to the guest. */
  readonly guestSteps: ReadonlySet<DraftStep>
  /** Steps that write a file, on any host, that refers to a new address. */
  readonly referringSteps: ReadonlySet<DraftStep>
}

export function findGuestIpChangeSteps(model: PlannerModel, drafts: readonly DraftStep[]): GuestIpChangeSteps[] {
  const found: GuestIpChangeSteps[] = []
  for (const nic of drafts) {
    for (const { guest, gains } of nic.readdresses) {
      if (gains.length === 0) continue
      const contents = findContentsMentioningIpOrSocket(model.after.rendering, gains)
      const guestSteps = new Set(drafts.filter(({ writes }) => writes.some(({ host }) => host === guest)))
      // The DHCP server names the address before the guest can have it.
      const needed = listLeasePrerequisites(model, nic)
      const mayWait = (draft: DraftStep) => draft !== nic && !draft.ownMembers.some((id) => needed.includes(id))
      const referringSteps = new Set(drafts.filter((draft) => mayWait(draft) && writesContent(draft, contents)))
      found.push({ guest, nic, guestSteps, referringSteps })
    }
  }
  return found
}

function writesContent({ writes }: DraftStep, contents: ReadonlySet<Sha256>): boolean {
  return writes.some(({ changes }) => changes.some(({ contentAfter }) => contents.has(contentAfter ?? '')))
}

/**
 * Whether `steps` write to a guest while `others` change that guest's NIC. The NIC must come first, because a service
 * cannot bind an address that its host does not have yet.
 */
export function mustWaitForGuestNicChange(
  all: readonly GuestIpChangeSteps[],
  steps: readonly DraftStep[],
  others: readonly DraftStep[],
): boolean {
  return all.some(({ nic, guestSteps }) => others.includes(nic) && steps.some((step) => guestSteps.has(step)))
}

/** Whether `steps` point other hosts at an address that `others` bring up, on the NIC or in a service of the guest. */
export function mustWaitForReferencedGuestIp(
  all: readonly GuestIpChangeSteps[],
  steps: readonly DraftStep[],
  others: readonly DraftStep[],
): boolean {
  return all.some(({ nic, guestSteps, referringSteps }) => {
    if (!steps.some((step) => referringSteps.has(step)) || steps.some((step) => guestSteps.has(step))) return false
    return others.some((other) => other === nic || (guestSteps.has(other) && referringSteps.has(other)))
  })
}

/** The steps involved when a group gets a new address. */
export interface NewVirtualIpSteps {
  readonly group: Id
  /** Steps that change the members which will have the address. */
  readonly providingSteps: ReadonlySet<DraftStep>
  /** Steps of other members that write a file referring to the address. */
  readonly referringSteps: ReadonlySet<DraftStep>
}

/**
 * The address of a new group has no clients yet, so only the members of other groups that connect to it by a URL wait,
 * as a k3s agent does when it joins. A service that itself listens on the address does not wait.
 */
export function findNewVirtualIpSteps(model: PlannerModel, drafts: readonly DraftStep[]): NewVirtualIpSteps[] {
  const found: NewVirtualIpSteps[] = []
  for (const group of model.after.groups.values()) {
    const old = model.before.groups.get(group.id)
    const addresses = groupAddresses(group).filter(
      (address) => old === undefined || !groupAddresses(old).includes(address),
    )
    if (addresses.length === 0) continue
    const holders = new Set(group.members.map(({ id }) => id))
    const mentions = findContentsMentioningIps(model.after.rendering, old === undefined ? [] : addresses)
    const urls = findContentsWithUrlsOfIps(model.after.rendering, addresses)
    const refers = (draft: DraftStep) =>
      writesContent(draft, mentions) || (draft.ownMembers.length > 0 && writesContent(draft, urls))
    const listening = listeningMembers(model, addresses)
    const isOther = ({ ownMembers }: DraftStep) => !ownMembers.some((id) => holders.has(id) || listening.has(id))
    const providingSteps = new Set(drafts.filter(({ ownMembers }) => ownMembers.some((id) => holders.has(id))))
    const referringSteps = new Set(drafts.filter((draft) => isOther(draft) && refers(draft)))
    if (referringSteps.size > 0) found.push({ group: group.id, providingSteps, referringSteps })
  }
  return found
}

/** The members of groups that offer a port on one of the addresses. */
function listeningMembers({ after }: PlannerModel, addresses: readonly string[]): ReadonlySet<Id> {
  const isListening = ({ offers = [] }: Group) =>
    offers.some((offer) => offer.kind === 'port' && addresses.includes(offer.address))
  return new Set([...after.groups.values()].filter(isListening).flatMap(({ members }) => members.map(({ id }) => id)))
}
