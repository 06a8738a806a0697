/** Guests that exist, though no deployment made them: that is written down, so that none is ever made anew where it is gone. */
import type { Rendering } from '../../bundle/rendering.ts'
import { allOf } from '../all-of.ts'
import type { Session } from '../host/session.ts'
import type { Facts } from '../state/facts.ts'
import { recordExistingGuests } from '../host/client/proxmox-guests.ts'

/** By node, number and name of those of which nothing is written down yet, or only an old name. */
export function unseenGuests(
  facts: ReadonlyMap<string, Facts>,
  { guests = {} }: Pick<Rendering, 'guests'>,
): ReadonlyMap<string, readonly (readonly [vmid: number, name: string])[]> {
  const found = Object.entries(guests).flatMap(([name, { vmid }]) => {
    const said = [...facts.values()].flatMap((fact) => fact.guests ?? []).filter((each) => each.vmid === vmid)
    const there = said.find(({ node }) => node !== null && facts.has(node))
    const isNoted = said.some(({ note, called }) => note !== null && (note !== 'made' || called === name))
    return there?.node == null || isNoted ? [] : [[there.node, vmid, name] as const]
  })
  const nodes = [...new Set(found.map(([node]) => node))]
  return new Map(
    nodes.map((node) => [node, found.flatMap(([home, vmid, name]) => (home === node ? [[vmid, name] as const] : []))]),
  )
}

export async function noteGuests(session: Session, unseen: ReturnType<typeof unseenGuests>): Promise<void> {
  await allOf([...unseen], ([node, guests]) => recordExistingGuests(session, node, guests))
}
