/** What is interrupted while a whole host is, and in which order hosts are. By the same model as every step. */
import { netId, type Group, type Id, type Member, type PerHost } from '../../../../renderers/renderer.ts'
import { hostLosses, interruptionAmong } from './interruption.ts'

export interface HostAway {
  /** Sorted. */
  readonly interrupts: readonly Id[]
  /** Each that loses a member, or a way of one: in votes of a quorum, members of a pool. */
  readonly groups: readonly {
    readonly group: Id
    readonly before: number
    readonly during: number
    readonly needs: number
  }[]
}

/** `nodes`: by guest, where it is now. `lost`: hosts that are away already. A node takes its guests along: those that can move may restart for that. */
export function hostAway(
  groups: readonly Group[],
  nodes: PerHost<string>,
  lost: readonly string[],
): (host: string) => HostAway {
  const members = groups.flatMap((group) =>
    group.members.map((member) => (group.id === `guest@${member.host}` ? moved(member, nodes) : member)),
  )
  const [interruption, losses] = [interruptionAmong(members), hostLosses(members)]
  const idsOn = (host: string) =>
    [host, ...Object.keys(nodes).filter((guest) => nodes[guest] === host)].flatMap((each) => [
      ...(losses.get(each) ?? []),
    ])
  const gone = interruption(lost.flatMap(idsOn))
  return (host) => {
    const [away, touched] = [interruption([...gone, ...idsOn(host)]), interruption(idsOn(host), 'doubtful')]
    return {
      interrupts: [...away].filter((id) => !gone.has(id)).toSorted(),
      groups: groups
        .filter((group) => group.members.some(({ id }) => touched.has(id)))
        .map((group) => ({
          group: group.id,
          before: left(group, gone),
          during: left(group, away),
          needs: group.minimum,
        })),
    }
  }
}

/** Backups before masters: by where each stands in the groups of which one member is in charge. */
export function inTurn(hosts: readonly string[], groups: readonly Group[]): readonly string[] {
  const led = groups.filter(({ agree }) => agree.some(({ across }) => across === 'one'))
  const rank = (host: string) =>
    Math.max(0, ...led.map(({ members }) => members.findIndex((member) => member.host === host)))
  return hosts.toSorted((a, b) => rank(a) - rank(b))
}

function moved(member: Member, nodes: PerHost<string>): Member {
  const network = member.id.slice('guest.'.length, member.id.indexOf('@'))
  return { ...member, needs: [[netId(network, nodes[member.host] ?? '')]] }
}

function left({ kind, members }: Group, away: ReadonlySet<Id>): number {
  return members.reduce((sum, { id, votes }) => sum + (away.has(id) ? 0 : kind === 'quorum' ? votes : 1), 0)
}
