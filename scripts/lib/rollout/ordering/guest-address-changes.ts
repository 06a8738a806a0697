/**
 * A guest gets a new address in this order: its NIC, then its own files, then the files on other hosts that refer to
 * the address.
 */
import { findSocketReferences } from '../address-references.ts'
import type { StepClaims } from '../safety/claims.ts'
import type { DraftStep } from '../steps/draft.ts'
import type { PlannerModel } from '../planner-model.ts'

/** The steps involved in changing one guest's addresses. */
export interface GuestReaddressSteps {
  readonly guest: string
  readonly nic: DraftStep
  /** Steps that write to the guest. */
  readonly onGuest: ReadonlySet<DraftStep>
  /** Steps that write a file, on any host, that refers to a new address. */
  readonly referring: ReadonlySet<DraftStep>
}

export function findGuestReaddressSteps(
  { after }: PlannerModel,
  drafts: readonly DraftStep[],
): readonly GuestReaddressSteps[] {
  return drafts.flatMap((nic) =>
    nic.readdresses.flatMap(({ guest, gains }) => {
      if (gains.length === 0) return []
      const contents = findSocketReferences(after.rendering, gains)
      const isReferring = ({ writes }: DraftStep) =>
        writes.some(({ changes }) => changes.some(({ contentAfter }) => contents.has(contentAfter ?? '')))
      const onGuest = new Set(drafts.filter(({ writes }) => writes.some(({ host }) => host === guest)))
      return { guest, nic, onGuest, referring: new Set(drafts.filter((draft) => draft !== nic && isReferring(draft))) }
    }),
  )
}

/**
 * Whether `steps` write to a guest whose NIC `others` change. A service cannot bind an address that its host does not
 * have yet.
 */
export function needsNewGuestAddress(
  all: readonly GuestReaddressSteps[],
  steps: readonly DraftStep[],
  others: readonly DraftStep[],
): boolean {
  return all.some(({ nic, onGuest }) => others.includes(nic) && steps.some((step) => onGuest.has(step)))
}

/** Whether `steps` point other hosts at an address that `others` bring up, on the NIC or in a service of the guest. */
export function refersToNewGuestAddress(
  all: readonly GuestReaddressSteps[],
  steps: readonly DraftStep[],
  others: readonly DraftStep[],
): boolean {
  return all.some(({ nic, onGuest, referring }) => {
    if (!steps.some((step) => referring.has(step)) || steps.some((step) => onGuest.has(step))) return false
    return others.some((other) => other === nic || (onGuest.has(other) && referring.has(other)))
  })
}

/** Keeps the three kinds of steps in separate waves. */
export function guestReaddressClaims(draft: DraftStep, all: readonly GuestReaddressSteps[]): StepClaims {
  return new Map(
    all.flatMap(({ guest, nic, onGuest, referring }) => {
      const mode = draft === nic ? 'NIC' : onGuest.has(draft) ? 'own files' : referring.has(draft) ? 'named' : null
      return mode === null ? [] : [[`addresses of ${guest}`, mode] as const]
    }),
  )
}
