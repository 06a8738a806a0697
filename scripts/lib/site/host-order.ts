/** Groups and orders the lab's hosts for display. */
import { listNodes, type Host, type Lab } from '../../../renderers/renderer.ts'

const guestsByNodeCache = new WeakMap<Lab['hosts'], ReadonlyMap<string | undefined, readonly Host[]>>()

/** Cached, because it is called for every host. */
export function guestsOfNode({ hosts }: Lab, node: Host): readonly Host[] {
  const byNode = guestsByNodeCache.get(hosts) ?? Map.groupBy(Object.values(hosts), ({ guest }) => guest?.node)
  guestsByNodeCache.set(hosts, byNode)
  return byNode.get(node.name) ?? []
}

/** Lists each node, followed by its guests. */
export function hostsGroupedByNode(lab: Lab): readonly Host[] {
  return listNodes(lab).flatMap((node) => [node, ...guestsOfNode(lab, node)])
}

const hostIndexCache = new WeakMap<Lab['hosts'], ReadonlyMap<string, number>>()

/** Sorts the names in the lab's host order, and drops those that are not hosts. */
export function sortHostNamesInLabOrder({ hosts }: Lab, names: readonly string[]): readonly string[] {
  const indexByName = hostIndexCache.get(hosts) ?? new Map(Object.keys(hosts).map((name, place) => [name, place]))
  hostIndexCache.set(hosts, indexByName)
  return names.filter((name) => indexByName.has(name)).toSorted((a, b) => indexByName.get(a)! - indexByName.get(b)!)
}
