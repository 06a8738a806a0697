/** Checks the bridges that guests need, but in whose network their node has no address. */
import { isBridgeAdded, isBridgeDefined, isBridgeGenerated } from '../../bundle/guests/defined-bridges.ts'
import { refused } from '../../failure.ts'
import { runBatchedHostCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'

/** Refuses if such a bridge neither exists nor is created, or if the rollout would remove it with the node's address. */
export async function refuseMissingGuestBridges(
  session: Session,
  { before, target, facts, rollout }: Pick<RolloutState, 'before' | 'target' | 'facts' | 'rollout'>,
): Promise<void> {
  const bridges = (target.guestBridges ?? []).filter(({ node }) => facts.has(node))
  const removed = bridges.find((bridge) => isBridgeGenerated(before, bridge) && !isBridgeDefined(target.hosts, bridge))
  if (removed !== undefined) {
    const { node, network, name, guest } = removed
    throw refused('bridge-missing', node, {
      what: `removing the address of ${node} in "${network}" would remove the bridge ${name}, and disconnect ${guest}`,
      next: `keep the address in nodes/${node}.yaml, or remove "${network}" from the guests of ${node} in this commit and add it again in the next`,
    })
  }
  if (rollout.waves.length === 0) return
  const required = bridges.filter(
    (bridge) => bridge.isCreatedOnDemand === undefined && !isBridgeAdded(before, target.hosts, bridge),
  )
  const results = await Promise.all(
    required.map(({ node, name }) => runBatchedHostCommands(node, session, [['ip', 'link', 'show', 'dev', name]])),
  )
  const missing = required.find((_, index) => results[index]?.[0]?.exit !== 0)
  if (missing === undefined) return
  const { node, network, name, guest, isForFailover } = missing
  throw refused('bridge-missing', node, {
    what: `${node} has no bridge ${name}, which ${guest} needs for the network "${network}"${isForFailover === true ? ' after a failover' : ''}`,
    next: `create the bridge on ${node} (for an SDN VNet, apply the configuration: pvesh set /cluster/sdn), correct "bridge" in networks.yaml, or define the bridge under "options" in services/interfaces.yaml so that quorate creates it`,
  })
}
