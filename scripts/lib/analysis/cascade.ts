/** What is away with dead hosts, and with a carrier that failed. */
import type { Id, Lab, Member } from '../../../renderers/renderer.ts'
import { grouped } from '../rollout/grouped.ts'
import { hostLosses, hostOf, interruptionAmong } from '../rollout/safety/interruption.ts'

/** Of nodes with all guests on them, and of anything else by its id. */
export type Fall = (dead: readonly string[], failed: readonly Id[]) => ReadonlySet<Id>

/** `elsewhere`: guests that another node than theirs runs by now, and which; they hang on that one. */
export function fallAmong(
  lab: Lab,
  members: readonly Member[],
  elsewhere: ReadonlyMap<string, string> = new Map(),
): Fall {
  const own = elsewhere.size === 0 ? members : members.map((member) => moved(lab, member, elsewhere))
  const interruption = interruptionAmong(own)
  const losses = hostLosses(own)
  const standing = Object.values(lab.hosts).filter(({ name, guest }) => guest !== null && !elsewhere.has(name))
  const guestsOn = grouped(standing, ({ guest }) => guest?.node ?? '')
  return (dead, failed) => {
    const hosts = [...dead, ...dead.flatMap((node) => (guestsOn.get(node) ?? []).map(({ name }) => name))]
    return interruption([...failed, ...hosts.flatMap((host) => [...(losses.get(host) ?? [])])])
  }
}

function moved({ hosts }: Lab, member: Member, elsewhere: ReadonlyMap<string, string>): Member {
  const to = elsewhere.get(member.host)
  const from = hosts[member.host]?.guest?.node
  if (to === undefined || from === undefined) return member
  const there = (id: Id) => (hostOf(id) === from ? `${id.slice(0, -from.length)}${to}` : id)
  return { ...member, needs: member.needs.map((ways) => ways.map(there)) }
}
