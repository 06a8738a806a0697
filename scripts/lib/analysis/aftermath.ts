/** What every single failure, and that of two nodes at once, costs the lab. Pure. */
import {
  netId,
  nodesIn,
  type Failover,
  type Finding,
  type Group,
  type Id,
  type Lab,
  type Member,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { byCodeUnits } from '../bundle/canonical.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { groupsOf } from '../rollout/groups.ts'
import { brokenLines, type BrokenLine } from './broken-line.ts'
import { death, failedIn, singleFailures, type FailureCase } from './failure-case.ts'
import { fallAmong, type Fall } from './cascade.ts'
import { reliedOn } from './relied-on.ts'
import { comesBack, remaindersAmong, type Remainder, type Remainders } from './remainder.ts'
import { restarts, type Restart } from './restart.ts'
import { onlyNode, onlyWay, singlePoint } from './single-point.ts'
import { giversAmong, takingPart, type GiversOf } from './taking-part.ts'
import { twoNodes } from './two-nodes.ts'

export interface Aftermath extends FailureCase {
  /**
   * outage: somebody misses something. pause: only until other nodes have started guests of a dead one, which takes minutes. no-margin: everything
   * goes on, and one failure more could change that.
   */
  readonly outcome: 'outage' | 'pause' | 'no-margin' | 'fine'
  /** All that is away before anything is started elsewhere, sorted: "corosync@pve1", "net:cluster@pve1". */
  readonly away: readonly Id[]
  /** What is left of each group that loses somebody, the worst first. */
  readonly groups: readonly Remainder[]
  readonly moves: readonly Movement[]
  /** Nodes that are reset a minute later, because they are without quorum and run guests that others may start. Sorted. */
  readonly resets: readonly string[]
  /** Guests that others are to start. */
  readonly restarts: readonly Restart[]
  /** Of a single failure, for each group that falls: why, and the place in the lab where it can be fixed. */
  readonly fixes: readonly Finding[]
}

/** An address that goes on elsewhere. */
export interface Movement {
  readonly address: string
  readonly from: string
  readonly to: string
}

/** The worst first: what a single failure brings down, then what two nodes do, then what goes on without a margin. `kinds`: these only. */
export function aftermaths(
  lab: Lab,
  rendering: Rendering,
  renderers: readonly Renderer[],
  kinds: readonly FailureCase['kind'][] = ['node', 'two-nodes', 'guest', 'carrier', 'network', 'line'],
): readonly Aftermath[] {
  const groups = [...groupsOf(rendering).values()]
  const relied = reliedOn(lab, groups, renderers)
  const members = [...new Set([...groups, ...relied].flatMap((group) => group.members))]
  const running = renderers.filter(({ service }) => Object.hasOwn(lab.services, service))
  const failover = running.flatMap((renderer) => renderer.failover?.(lab) ?? [])[0] ?? null
  const scenery = {
    lab,
    members,
    failover,
    fall: fallAmong(lab, members),
    giversOf: giversAmong(groups),
    remainders: remaindersAmong(relied),
  }
  const isAsked = ({ kind }: FailureCase) => kinds.includes(kind)
  const nodes = nodesIn(lab)
    .map(({ name }) => name)
    .toSorted(byCodeUnits)
  const single = singleFailures(lab, nodes, members)
    .filter(isAsked)
    .map((each) => aftermath(scenery, each))
  const deaths = single.filter(({ kind }) => kind === 'node')
  const pairs = kinds.includes('two-nodes') ? twoNodes(nodes, deaths) : []
  const carried = running.flatMap((renderer) => renderer.carried?.(lab) ?? [])
  const lines = kinds.includes('line') ? brokenLines(lab, nodes, groups, carried) : []
  const all = [
    ...single,
    ...pairs.map((both) => aftermath(scenery, death('two-nodes', both))),
    ...lines.map((line) => withoutLine(scenery, line)),
  ]
  return all.toSorted((a, b) => rank(a) - rank(b) || fallenIn(b) - fallenIn(a) || b.groups.length - a.groups.length)
}

interface Scenery {
  readonly lab: Lab
  readonly members: readonly Member[]
  readonly failover: Failover | null
  readonly fall: Fall
  readonly giversOf: GiversOf
  /** Of all that people rely on. */
  readonly remainders: Remainders
}

/** Nobody can say which of the two is left alone: it is told of the one whose loss costs more. */
function withoutLine(scenery: Scenery, { ends, apart, fixes }: BrokenLine): Aftermath {
  const failure: FailureCase = { kind: 'line', hosts: ends, carrier: null, network: null }
  const alone = (node: string) =>
    aftermath(
      scenery,
      failure,
      apart.map((network) => netId(network, node)),
    )
  const [one, other] = [alone(ends[0]), alone(ends[1])]
  return { ...(rank(other) < rank(one) || other.resets.length > one.resets.length ? other : one), fixes }
}

function aftermath(scenery: Scenery, failure: FailureCase, failed = failedIn(failure)): Aftermath {
  const { lab } = scenery
  const { away, later, resets, restarts: restarted } = courseOf(scenery, failure, failed)
  const hit = scenery.remainders(away, later)
  const groups = hit.map(({ rest }) => rest)
  const fallen = failure.kind === 'two-nodes' ? [] : hit.filter(({ rest }) => isLost(rest)).map(({ group }) => group)
  const isOnlyNode = failure.kind === 'node' && nodesIn(lab).length === 1
  return {
    ...failure,
    outcome: isOnlyNode ? 'outage' : outcomeOf(groups),
    away: [...away].toSorted(byCodeUnits),
    groups: groups.toSorted((a, b) => a.margin - b.margin || byCodeUnits(a.group, b.group)),
    moves: hit.flatMap(({ group }) => movements(group, away)),
    resets,
    restarts: restarted,
    fixes:
      failure.network === null
        ? [
            ...(isOnlyNode ? nodesIn(lab).map(onlyNode) : []),
            ...fallen.map((group) => singlePoint(lab, failure, group)),
          ]
        : onlyWay(failure.network, fallen),
  }
}

/** What is away at once, and later, when others have started what they can. */
function courseOf(
  { lab, members, failover, fall, giversOf }: Scenery,
  { hosts, kind }: FailureCase,
  failed: readonly Id[],
) {
  const dead = failed.length === 0 && kind !== 'line' ? hosts : []
  // A guest that fails by itself has nobody who would start it elsewhere.
  if (failover === null || kind === 'guest') {
    const away = fall(dead, failed)
    return { away, later: away, resets: [], restarts: [] }
  }
  const { nodes, resets, away } = takingPart(lab, failover, giversOf, dead, (more) => fall([...dead, ...more], failed))
  const gone = [...dead, ...resets]
  const restarted = restarts(lab, failover, new Set(gone), { nodes, away })
  const back = new Map(restarted.flatMap(({ guest, to, runs }) => (runs === 'yes' && to !== null ? [[guest, to]] : [])))
  const later = back.size === 0 ? away : fallAmong(lab, members, back)(gone, failed)
  return { away, later, resets, restarts: restarted }
}

/** Where one member alone holds addresses, it is the last one in the group's order. */
function movements({ members, agree, offers = [] }: Group, away: ReadonlySet<Id>): readonly Movement[] {
  const from = members.at(-1)
  const to = members.findLast(({ id }) => !away.has(id))
  if (!agree.some(({ across }) => across === 'one') || from === undefined || to === undefined || from === to) return []
  return offers.flatMap((offer) =>
    offer.kind === 'address' ? [{ address: offer.address, from: from.host, to: to.host }] : [],
  )
}

function outcomeOf(groups: readonly Remainder[]): Aftermath['outcome'] {
  const margin = Math.min(1, ...groups.map((group) => group.margin))
  if (margin < 0) return groups.some(isLost) ? 'outage' : 'pause'
  return margin === 0 ? 'no-margin' : 'fine'
}

function isLost(group: Remainder): boolean {
  return group.margin < 0 && !comesBack(group)
}

function rank({ outcome, kind }: Aftermath): number {
  return ['outage', 'pause', 'no-margin', 'fine'].indexOf(outcome) * 2 + Number(kind === 'two-nodes')
}

function fallenIn({ groups }: Aftermath): number {
  return groups.filter(({ margin }) => margin < 0).length
}
