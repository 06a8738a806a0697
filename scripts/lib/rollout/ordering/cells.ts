/** Hosts that can disturb each other: what is in different cells goes side by side. */
import { byCodeUnits } from '../../bundle/canonical.ts'
import { connected } from '../connected.ts'
import { hostOf } from '../safety/interruption.ts'
import { isNewGroup, type World } from '../world.ts'

export interface Cells {
  /** The cell of a host, named after its first host; the host itself where it has to do with nobody. */
  of(host: string): string
  /** Hosts with a member in a group that has something to lose: one that was there before, not one that this rollout brings. */
  readonly grouped: ReadonlySet<string>
}

/** Connected over groups that have something to lose, and over what members need from other hosts. `together`: hosts that are connected besides. */
export function cells(world: World, together: readonly (readonly string[])[] = []): Cells {
  const providers = new Map(world.members.flatMap((member) => member.provides.map((id) => [id, member.host] as const)))
  const groups = [world.before, world.after].flatMap((side) => [...side.groups.values()])
  const promising = groups.filter((group) => group.minimum > 0)
  const seatsIn = (some: typeof groups) => some.map(({ members }) => members.map(({ host }) => host))
  const needed = world.members.map(({ host, needs }) => [
    host,
    ...needs.flat().flatMap((id) => [providers.get(id) ?? '', hostOf(id)]),
  ])
  const all = [...seatsIn(promising), ...needed, ...together].map((hosts) => hosts.filter((host) => host !== ''))
  const hosts = [...new Set(all.flat())].toSorted(byCodeUnits)
  return {
    of: connected(hosts, all),
    grouped: new Set(seatsIn(promising.filter(({ id }) => !isNewGroup(world, id))).flat()),
  }
}
