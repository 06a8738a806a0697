/** Who sends others to an address that is new comes after those who hold it: DHCP names no router that nobody plays yet. */
import type { Group, Id } from '../../../../renderers/renderer.ts'
import type { Claims } from '../safety/claims.ts'
import type { Draft } from '../steps/draft.ts'
import { addressesOf, contentsNaming } from '../naming.ts'
import type { World } from '../world.ts'

/** A group gets an address that it did not have. */
export interface Announced {
  readonly group: Id
  /** Steps of those who will hold it. */
  readonly holding: ReadonlySet<Draft>
  /** Steps that write a file of somebody else's that names it. */
  readonly naming: ReadonlySet<Draft>
}

/** Only of groups that there were before: in a new lab nobody has been sent anywhere yet. Who answers at the address himself waits for nobody. */
export function announced(world: World, drafts: readonly Draft[]): readonly Announced[] {
  return [...world.after.groups.values()].flatMap((group) => {
    const old = world.before.groups.get(group.id)
    const addresses = old === undefined ? [] : addressesOf(group).filter((each) => !addressesOf(old).includes(each))
    if (addresses.length === 0) return []
    const holders = new Set(group.members.map(({ id }) => id))
    const contents = contentsNaming(world.after.rendering, addresses)
    const answering = membersAt(world, addresses)
    const isOther = ({ own }: Draft) => !own.some((id) => holders.has(id) || answering.has(id))
    const names = ({ writes }: Draft) =>
      writes.some(({ changes }) => changes.some(({ contentAfter }) => contents.has(contentAfter ?? '')))
    return {
      group: group.id,
      holding: new Set(drafts.filter(({ own }) => own.some((id) => holders.has(id)))),
      naming: new Set(drafts.filter((draft) => isOther(draft) && names(draft))),
    }
  })
}

/** Keeps the two apart, also where their hosts have nothing else to do with each other. */
export function announcedClaims(draft: Draft, all: readonly Announced[]): Claims {
  return new Map(
    all.flatMap(({ group, holding, naming }) => {
      const company = holding.has(draft) ? 'held' : naming.has(draft) ? 'named' : null
      return company === null ? [] : [[`addresses of ${group}`, company] as const]
    }),
  )
}

/** Members of what can be reached at the addresses. */
function membersAt({ after }: World, addresses: readonly string[]): ReadonlySet<Id> {
  const isThere = ({ offers = [] }: Group) =>
    offers.some((offer) => offer.kind === 'port' && addresses.includes(offer.address))
  return new Set([...after.groups.values()].filter(isThere).flatMap(({ members }) => members.map(({ id }) => id)))
}
