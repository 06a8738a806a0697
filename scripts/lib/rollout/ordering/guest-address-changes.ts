/**
 * A guest gets a new address in this order: its NIC, then its own files, then the files on other hosts that refer to
 * the address.
 */
import { findContentsMentioningIpOrSocket } from '../address-references.ts'
import type { StepLocks } from '../safety/claims.ts'
import type { DraftStep } from '../steps/draft.ts'
import type { PlannerModel } from '../planner-model.ts'

/** The steps involved in changing one guest's addresses. */
export interface GuestIpChangeSteps {
  readonly guest: string
  readonly nic: DraftStep
  /** Steps that write to the guest. */
  readonly guestSteps: ReadonlySet<DraftStep>
  /** Steps that write a file, on any host, that refers to a new address. */
  readonly referringSteps: ReadonlySet<DraftStep>
}

export function findGuestIpChangeSteps(
  { after }: PlannerModel,
  drafts: readonly DraftStep[],
): readonly GuestIpChangeSteps[] {
  return drafts.flatMap((nic) =>
    nic.readdresses.flatMap(({ guest, gains }) => {
      if (gains.length === 0) return []
      const contents = findContentsMentioningIpOrSocket(after.rendering, gains)
      const isReferring = ({ writes }: DraftStep) =>
        writes.some(({ changes }) => changes.some(({ contentAfter }) => contents.has(contentAfter ?? '')))
      const guestSteps = new Set(drafts.filter(({ writes }) => writes.some(({ host }) => host === guest)))
      return {
        guest,
        nic,
        guestSteps,
        referringSteps: new Set(drafts.filter((draft) => draft !== nic && isReferring(draft))),
      }
    }),
  )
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

/**
 * Puts the steps for the NIC, for the guest's own files and for files that refer to the new address in separate waves.
 */
export function guestIpChangeOrderingLocks(draft: DraftStep, all: readonly GuestIpChangeSteps[]): StepLocks {
  return new Map(
    all.flatMap(({ guest, nic, guestSteps, referringSteps }) => {
      const mode =
        draft === nic ? 'NIC' : guestSteps.has(draft) ? 'own files' : referringSteps.has(draft) ? 'named' : null
      return mode === null ? [] : [[`addresses of ${guest}`, mode] as const]
    }),
  )
}
