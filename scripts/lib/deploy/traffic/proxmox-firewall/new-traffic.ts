/** Determines whether dropped traffic is new in this run or was already part of the lab. Pure. */
import type { Renderer } from '../../../../../renderers/renderer.ts'
import type { ServiceNetworkFlow } from '../../../bundle/lab-traffic.ts'
import type { RolloutState } from '../../../engine/step/rollout-state.ts'
import { numbersAndIpsInServiceSettings } from '../deployed-flows.ts'
import { packetFilterFromHostBundle } from '../filter-changes.ts'
import { matchingAcceptRules } from '../filter-rules.ts'
import { portListContainsRange, isWithinSubnet, toPortRange } from '../address-and-port-ranges.ts'
import type { FlowDroppedByPveFirewall } from './dropped-flows.ts'

/** `deployedFlows` are the flows of the commits that are deployed on the hosts, or null if they are unknown. */
export function createIsNewlyAddedFlowPredicate(
  state: RolloutState,
  renderers: readonly Renderer[],
  deployedFlows: readonly ServiceNetworkFlow[] | null,
): (drop: FlowDroppedByPveFirewall) => boolean {
  const predicates = new Map<string, (drop: FlowDroppedByPveFirewall) => boolean>()
  for (const renderer of renderers) {
    if (state.rollout.waves.flat().some(({ service }) => service === renderer.service)) {
      predicates.set(renderer.service, createServicePredicate(state, renderer, deployedFlows))
    }
  }
  return (drop) => predicates.get(drop.flow.service)?.(drop) ?? false
}

function createServicePredicate(
  state: RolloutState,
  renderer: Renderer,
  deployedFlows: readonly ServiceNetworkFlow[] | null,
): (drop: FlowDroppedByPveFirewall) => boolean {
  const { service } = renderer
  const steps = state.rollout.waves.flat().filter((step) => step.service === service)
  const written = new Set(steps.flatMap(({ writes }) => writes.map(({ host }) => host)))
  // Includes hosts that ran the service before quorate managed them.
  const members = new Set(
    Object.values(state.assumed)
      .filter(({ parts }) => parts.some((part) => part.service === service))
      .map(({ host }) => host),
  )
  const isNewMember = (host: string): boolean => written.has(host) && !members.has(host)
  const [before, after] = [state.before, state.target.hosts].map((hosts) =>
    numbersAndIpsInServiceSettings(Object.values(hosts), service),
  )
  return (drop) => {
    const { to, client, source, destination, protocol, ports } = drop
    if (renderer.packetFilter !== undefined) {
      const filter = packetFilterFromHostBundle(state.before[to], renderer)
      if (filter === null || !written.has(to)) return isNewMember(to)
      const from = client.kind === 'anywhere' ? null : source.text
      if (ports !== null)
        return matchingAcceptRules(filter.rules, { protocol, source: from, ports, interfaces: null }).length === 0
    } else if (members.size === 0 || isNewMember(to) || (client.kind === 'host' && isNewMember(client.name)))
      return true
    if (deployedFlows !== null) return !deployedFlows.some((flow) => includesDrop(flow, drop))
    // Without the deployed commit, traffic counts as new if its port or address is new in the service's settings.
    const values = [...firstPorts(drop), source.text.replace(/\/.*/, ''), destination]
    return (
      before !== null &&
      before !== undefined &&
      values.some((value) => after?.has(value) === true && !before.has(value))
    )
  }
}

function includesDrop(flow: ServiceNetworkFlow, { to, source, protocol, ports }: FlowDroppedByPveFirewall): boolean {
  return (
    flow.to.includes(to) &&
    (flow.from === null || flow.from.some((from) => isWithinSubnet(source.text, from))) &&
    flow.traffic.some(
      (each) =>
        each.protocol === protocol && (ports === null || ('ports' in each && portListContainsRange(each.ports, ports))),
    )
  )
}

/** Finds the flow's port ranges that contain the dropped ports, and returns the first port of each. */
function firstPorts({ flow, ports }: FlowDroppedByPveFirewall): readonly string[] {
  return flow.traffic
    .flatMap((traffic) => ('ports' in traffic ? traffic.ports : []))
    .filter((range) => ports !== null && portListContainsRange([range], ports))
    .map((range) => String(toPortRange(range)[0]))
}
