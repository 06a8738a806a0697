/** Checks the lab's flows against the Proxmox VE firewall, which a packet must pass besides the lab's own firewall. */
import type { RolloutState } from '../../../engine/step/rollout-state.ts'
import {
  numbersAndIpsInServiceSettings,
  noTrafficFindings,
  renderDeployedFlows,
  type TrafficFindings,
  type TrafficRun,
} from '../traffic-check.ts'
import { queryEachHost } from '../read-network.ts'
import { queryPveFirewall } from '../../../hosts/client/inspection.ts'
import type { Renderer } from '../../../../../renderers/renderer.ts'
import type { ServiceNetworkFlow } from '../../../bundle/lab-traffic.ts'
import { readPacketFilter, matchingAcceptRules } from '../packet-filter.ts'
import { containsPorts, isWithinSubnet, toPortRange } from '../ranges.ts'
import { plannedFileText, collectWrittenHosts } from '../../step-writes.ts'
import { judgeDroppedFlows } from './dropped-flow-findings.ts'
import { findDroppedFlows, type Drop } from './dropped-flows.ts'
import { clusterFirewallPath, listFilteredHosts } from './filtered-hosts.ts'

/** Queries only the nodes on which the Proxmox VE firewall is enabled. */
export async function checkFlowsPassPveFirewall(run: TrafficRun, state: RolloutState): Promise<TrafficFindings> {
  const { session, acceptOutage, target } = run
  const { traffic } = target
  const nodes = [...state.facts.values()]
    .filter((fact) => fact.hasPveFirewall === true || plannedFileText(target, fact.host, clusterFirewallPath) !== null)
    .map(({ host }) => host)
  if (traffic === undefined || traffic.flows.length === 0 || nodes.length === 0) return noTrafficFindings
  const { answers, unreadable } = await queryEachHost(nodes, async (node) => {
    const vmids = Object.values(traffic.guests).flatMap((guest) => (guest.node === node ? [guest.vmid] : []))
    const outputs = await queryPveFirewall(session, node, vmids)
    return listFilteredHosts(node, outputs, traffic, (path) => plannedFileText(target, node, path))
  })
  const hosts = [...answers.values()].flat()
  const drops = findDroppedFlows(traffic, hosts)
  const filtering = hosts.filter(({ host, node }) => host === node).map(({ host }) => host)
  const found = judgeDroppedFlows(drops, await findNewDrops(run, state, drops), filtering, acceptOutage)
  const unchecked = [...unreadable].map(
    ([node, reason]) =>
      `the Proxmox VE firewall on ${node} may drop the lab's flows, and could not be checked: ${reason}; see "pve-firewall compile" there`,
  )
  return { ...found, warnings: [...found.warnings, ...unchecked] }
}

/** Finds the completely dropped traffic that is new in this run, rather than already part of the lab. */
async function findNewDrops(run: TrafficRun, state: RolloutState, drops: readonly Drop[]): Promise<ReadonlySet<Drop>> {
  const changed = new Set(state.rollout.waves.flat().map(({ service }) => service))
  const candidates = drops.filter(({ flow, extent }) => extent === 'complete' && changed.has(flow.service))
  if (candidates.length === 0) return new Set()
  const deployedFlows = await renderDeployedFlows(run, state)
  const renderers = run.renderers.filter(({ service }) => changed.has(service))
  const tests = new Map(renderers.map((each) => [each.service, createNewTrafficTest(state, each, deployedFlows)]))
  return new Set(candidates.filter((drop) => tests.get(drop.flow.service)?.(drop) ?? false))
}

/** `deployedFlows` are the flows of the commits that are deployed on the hosts, or null if they are unknown. */
function createNewTrafficTest(
  state: RolloutState,
  renderer: Renderer,
  deployedFlows: readonly ServiceNetworkFlow[] | null,
): (drop: Drop) => boolean {
  const { service } = renderer
  const written = collectWrittenHosts(state.rollout.waves.flat().filter((step) => step.service === service))
  // Includes hosts that ran the service before quorate managed them.
  const bundles = Object.values(state.assumed).filter(({ parts }) => parts.some((part) => part.service === service))
  const members = new Set(bundles.map(({ host }) => host))
  const isNewMember = (host: string): boolean => written.has(host) && !members.has(host)
  const before = numbersAndIpsInServiceSettings(Object.values(state.before), service)
  const after = numbersAndIpsInServiceSettings(Object.values(state.target.hosts), service)
  return (drop) => {
    const { to, client, source, destination, protocol, ports } = drop
    if (renderer.packetFilter !== undefined) {
      const filter = readPacketFilter(state.before[to], renderer)
      if (filter === null || !written.has(to)) return isNewMember(to)
      const from = client.kind === 'anywhere' ? null : source.text
      if (ports !== null)
        return matchingAcceptRules(filter.rules, { protocol, source: from, ports, interfaces: null }).length === 0
    } else if (members.size === 0 || isNewMember(to) || (client.kind === 'host' && isNewMember(client.name)))
      return true
    if (deployedFlows !== null) return !deployedFlows.some((flow) => includesDrop(flow, drop))
    // Without the deployed commit, traffic counts as new if its port or address is new in the service's settings.
    const values = [...firstPorts(drop), source.text.replace(/\/.*/, ''), destination]
    return before !== null && values.some((value) => after?.has(value) === true && !before.has(value))
  }
}

function includesDrop(flow: ServiceNetworkFlow, { to, source, protocol, ports }: Drop): boolean {
  if (!flow.to.includes(to)) return false
  if (flow.from !== null && !flow.from.some((from) => isWithinSubnet(source.text, from))) return false
  const traffic = flow.traffic.filter((each) => each.protocol === protocol)
  return traffic.some((each) => ports === null || ('ports' in each && containsPorts(each.ports, ports)))
}

/** Finds the flow's port ranges that contain the dropped ports, and returns the first port of each. */
function firstPorts({ flow, ports }: Drop): readonly string[] {
  return flow.traffic
    .flatMap((traffic) => ('ports' in traffic ? traffic.ports : []))
    .filter((range) => ports !== null && containsPorts([range], ports))
    .map((range) => String(toPortRange(range)[0]))
}
