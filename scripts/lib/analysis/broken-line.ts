/** The line between two nodes breaks, and both reach all others: who of a quorum does not hear whom. Pure. */
import {
  doubt,
  networkPlace,
  type Carried,
  type Finding,
  type Group,
  type Lab,
  type Member,
} from '../../../renderers/renderer.ts'
import { mostInPairs } from './two-nodes.ts'

export interface BrokenLine {
  readonly ends: readonly [string, string]
  /** The networks in which voters at its ends do not hear each other, and have no other way: one of them is without quorum then. Sorted. */
  readonly apart: readonly string[]
  /** None where there is no third node, by way of which packets could go. */
  readonly fixes: readonly Finding[]
}

/** Between every two nodes, up to as many nodes as are looked at in pairs. `nodes`: sorted. */
export function brokenLines(
  lab: Lab,
  nodes: readonly string[],
  groups: readonly Group[],
  carried: readonly Carried[],
): readonly BrokenLine[] {
  if (nodes.length > mostInPairs) return []
  const quorums = groups.filter(({ kind }) => kind === 'quorum')
  return nodes.flatMap((one, index) =>
    nodes.slice(index + 1).map((other): BrokenLine => {
      const lost = quorums.flatMap((group) => {
        const apart = apartIn(lab, group, one, other, carried)
        return apart.length === 0 ? [] : [{ group, apart }]
      })
      const apart = [...new Set(lost.flatMap((each) => each.apart))].toSorted()
      const fixes = nodes.length < 3 ? [] : lost.map((each) => fix(each.group, each.apart, carried))
      return { ends: [one, other], apart, fixes }
    }),
  )
}

/** Networks that two voters share, where a broken line takes all of them. */
function apartIn(lab: Lab, { members }: Group, one: string, other: string, carried: readonly Carried[]) {
  const networks = (node: string) => members.filter(({ host, votes }) => host === node && votes > 0).flatMap(networksOf)
  const there = networks(other)
  const shared = networks(one).filter((network) => there.includes(network))
  const isWhole = (name: string) => {
    const carrier = carried.find(({ network }) => network === name)
    // One in which all stand has a switch, and no lines of others.
    return carrier === undefined ? (lab.networks[name]?.subnets.length ?? 0) > 0 : carrier.detours
  }
  return shared.some(isWhole) ? [] : shared
}

function networksOf({ needs }: Member): readonly string[] {
  return needs.flat().flatMap((id) => (id.startsWith('net:') ? [id.slice('net:'.length, id.indexOf('@'))] : []))
}

function fix({ id }: Group, apart: readonly string[], carried: readonly Carried[]): Finding {
  const message = `${id} has no way round a broken line between two nodes: one of them loses the quorum`
  const carrier = carried.find(({ network }) => apart.includes(network))
  if (carrier !== undefined) return doubt('no-way-round', carrier.at, message, carrier.help)
  return doubt('no-way-round', networkPlace(apart[0] ?? ''), message, 'let a VPN with detours connect the nodes')
}
