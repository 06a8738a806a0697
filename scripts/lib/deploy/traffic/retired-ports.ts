/**
 * Finds the ports that a service of the lab stops using in this run. A host's first packet filter is allowed to close
 * them.
 */
import type { ServiceNetworkFlow } from '../../bundle/lab-traffic.ts'
import type { DeployRequest } from '../../engine/request.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { ConnectionBlockedByNewFilter } from './closed-connections.ts'
import { renderDeployedTrafficFlows, numbersAndIpsInServiceSettings } from './deployed-flows.ts'
import { portListContainsRange } from './address-and-port-ranges.ts'

/**
 * If a service stops using a port in this run, marks blocked connections to that port as intended. `filterService` is
 * the service that provides the packet filter.
 */
export async function markClosingUnusedPortsIntended(
  request: Pick<DeployRequest, 'renderCommit'>,
  state: RolloutState,
  filterService: string,
  closed: readonly ConnectionBlockedByNewFilter[],
): Promise<readonly ConnectionBlockedByNewFilter[]> {
  const steps = state.rollout.waves.flat().filter(({ service }) => service !== filterService)
  const changedServices = (host: string): readonly string[] =>
    steps.filter(({ writes }) => writes.some((write) => write.host === host)).map(({ service }) => service)
  const mayBeRetired = ({ host, client, isIntended }: ConnectionBlockedByNewFilter): boolean =>
    client !== null && !isIntended && changedServices(host).length > 0
  if (!closed.some(mayBeRetired)) return closed
  const deployedFlows = await renderDeployedTrafficFlows(request, state)
  const isRetired = (connection: ConnectionBlockedByNewFilter, service: string): boolean => {
    if (hasPort(state.target.traffic?.flows ?? [], service, connection)) return false
    if (deployedFlows !== null) return hasPort(deployedFlows, service, connection)
    const { host, port } = connection
    const [before, after] = [state.before, state.target.hosts].map((hosts) =>
      numbersAndIpsInServiceSettings([hosts[host]], service),
    )
    return before?.has(String(port)) === true && after?.has(String(port)) !== true
  }
  return closed.map((connection) =>
    mayBeRetired(connection) && changedServices(connection.host).some((service) => isRetired(connection, service))
      ? { ...connection, isIntended: true }
      : connection,
  )
}

function hasPort(
  flows: readonly ServiceNetworkFlow[],
  service: string,
  { host, protocol, port }: ConnectionBlockedByNewFilter,
): boolean {
  return flows
    .filter((flow) => flow.service === service && flow.to.includes(host))
    .flatMap(({ traffic }) => traffic)
    .some(
      (traffic) => 'ports' in traffic && traffic.protocol === protocol && portListContainsRange(traffic.ports, port),
    )
}
