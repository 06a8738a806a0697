/**
 * Analyzes a broken link between two nodes, while both nodes still reach all others. Finds which voters of a quorum
 * lose contact. Pure.
 */
import {
  warningFinding,
  networkLabPath,
  type OverlayNetwork,
  type Finding,
  type Group,
  type Lab,
  type GroupMember,
} from '../../../renderers/renderer.ts'
import { isStaticMesh } from '../../../renderers/shared/network/mesh.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { maxNodesForFullPairFailureAnalysis } from './node-pairs.ts'

export interface NodeToNodeLinkFailure {
  readonly ends: readonly [string, string]
  /**
   * The networks in which the voters at the two ends lose contact with no alternative path, so that one of them loses
   * quorum. Sorted.
   */
  readonly splitNetworks: readonly string[]
  /** Empty if there is no third node through which traffic could be rerouted. */
  readonly fixes: readonly Finding[]
}

/**
 * Returns one failure per pair of nodes, or none if there are more than `maxNodesForFullPairFailureAnalysis` nodes.
 * `nodes` must be sorted.
 */
export function listNodeLinkFailureScenarios(
  lab: Lab,
  nodes: readonly string[],
  groups: readonly Group[],
  carried: readonly OverlayNetwork[],
): readonly NodeToNodeLinkFailure[] {
  if (nodes.length > maxNodesForFullPairFailureAnalysis) return []
  const quorums = groups.filter(({ kind }) => kind === 'quorum')
  return nodes.flatMap((one, index) =>
    nodes.slice(index + 1).map((other): NodeToNodeLinkFailure => {
      const lost = quorums.flatMap((group) => {
        const splitNetworks = findSplitNetworks(lab, group, one, other, carried)
        return splitNetworks.length === 0 ? [] : [{ group, apart: splitNetworks }]
      })
      const splitNetworks = unique(lost.flatMap((loss) => loss.apart)).toSorted()
      const fixes = nodes.length < 3 ? [] : lost.map((loss) => noRerouteWarning(lab, loss.group, loss.apart, carried))
      return { ends: [one, other], splitNetworks, fixes }
    }),
  )
}

/**
 * Returns the networks that two voters share if a link failure cuts every one of them. Otherwise returns an empty list.
 */
function findSplitNetworks(
  lab: Lab,
  { members }: Group,
  one: string,
  other: string,
  carried: readonly OverlayNetwork[],
) {
  const networks = (node: string) =>
    members.filter(({ host, votes }) => host === node && votes > 0).flatMap(requiredNetworks)
  const otherNetworks = networks(other)
  const shared = networks(one).filter((network) => otherNetworks.includes(network))
  const staysConnected = (name: string) => {
    const carrier = carried.find(({ network }) => network === name)
    if (carrier !== undefined) return carrier.detours
    // Any other physical network with a shared subnet goes through a switch, or has a routing daemon.
    return (lab.networks[name]?.subnets.length ?? 0) > 0 && !isStaticMesh(lab, name)
  }
  return shared.some(staysConnected) ? [] : shared
}

function requiredNetworks({ needs }: GroupMember): readonly string[] {
  return needs.flat().flatMap((id) => (id.startsWith('net:') ? [id.slice('net:'.length, id.indexOf('@'))] : []))
}

function noRerouteWarning(
  lab: Lab,
  { id }: Group,
  splitNetworks: readonly string[],
  carried: readonly OverlayNetwork[],
): Finding {
  const message = `${id} cannot reroute around a broken link between two nodes, so one of them would lose quorum`
  const carrier = carried.find(({ network }) => splitNetworks.includes(network))
  if (carrier !== undefined) return warningFinding('no-way-round', carrier.at, message, carrier.help)
  return warningFinding(
    'no-way-round',
    networkLabPath(splitNetworks[0] ?? ''),
    message,
    isStaticMesh(lab, splitNetworks[0] ?? '')
      ? 'replace the static routes with a routing daemon, such as FRR, and give each node a /32 on lo'
      : 'connect the nodes through a VPN that can reroute traffic (detours)',
  )
}
