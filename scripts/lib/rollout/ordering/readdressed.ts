/** A guest gets a new address in this order: its NIC, then its own files, then the files of other hosts that name the address. */
import { contentsNamingSocket } from '../naming.ts'
import type { Claims } from '../safety/claims.ts'
import type { Draft } from '../steps/draft.ts'
import type { World } from '../world.ts'

/** The steps that concern one guest's new addresses. */
export interface Readdressed {
  readonly guest: string
  readonly nic: Draft
  /** Steps that write on the guest. */
  readonly own: ReadonlySet<Draft>
  /** Steps that write a file, on any host, that names a new address. */
  readonly naming: ReadonlySet<Draft>
}

export function readdressedIn({ after }: World, drafts: readonly Draft[]): readonly Readdressed[] {
  return drafts.flatMap((nic) =>
    nic.readdresses.flatMap(({ guest, gains }) => {
      if (gains.length === 0) return []
      const contents = contentsNamingSocket(after.rendering, gains)
      const isNaming = ({ writes }: Draft) =>
        writes.some(({ changes }) => changes.some(({ contentAfter }) => contents.has(contentAfter ?? '')))
      const own = new Set(drafts.filter(({ writes }) => writes.some(({ host }) => host === guest)))
      return { guest, nic, own, naming: new Set(drafts.filter((draft) => draft !== nic && isNaming(draft))) }
    }),
  )
}

/** Whether `steps` write on a guest whose NIC `others` change. A service cannot bind an address that its host does not have yet. */
export function needsAddress(all: readonly Readdressed[], steps: readonly Draft[], others: readonly Draft[]): boolean {
  return all.some(({ nic, own }) => others.includes(nic) && steps.some((step) => own.has(step)))
}

/** Whether `steps` send other hosts to an address that `others` bring up: on the NIC, or in a service of the guest. */
export function refersToAddress(
  all: readonly Readdressed[],
  steps: readonly Draft[],
  others: readonly Draft[],
): boolean {
  return all.some(({ nic, own, naming }) => {
    if (!steps.some((step) => naming.has(step)) || steps.some((step) => own.has(step))) return false
    return others.some((other) => other === nic || (own.has(other) && naming.has(other)))
  })
}

/** Keeps the three kinds of steps in separate waves. */
export function readdressedClaims(draft: Draft, all: readonly Readdressed[]): Claims {
  return new Map(
    all.flatMap(({ guest, nic, own, naming }) => {
      const company = draft === nic ? 'NIC' : own.has(draft) ? 'own files' : naming.has(draft) ? 'named' : null
      return company === null ? [] : [[`addresses of ${guest}`, company] as const]
    }),
  )
}
