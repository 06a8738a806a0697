import {
  hostLabPath,
  selectServiceHosts,
  isAsFound,
  errorFinding,
  listNodes,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { findContainingSubnet } from '../shared/network/subnet.ts'
import { indexBridgeUses, type BridgeUse } from './bridge-uses.ts'
import { findMtuProblems } from './mtu-problems.ts'
import { describeNodeInterfaces } from './node-interfaces.ts'
import {
  findAddressesOnPorts,
  findBondsNamedAsBridges,
  findSharedPorts,
  findUndefinedInterfaces,
} from './virtual-port-problems.ts'
import { errorsForUnknownHostsInList } from '../shared/unknown-name.ts'
import { validateVlanAwareBridges, validateVlanPorts } from './vlan-problems.ts'
import { findVlansMissingFromBridges } from './bridge-vid-problems.ts'
import { findUnusedInterfaceOptions } from './option-problems.ts'
import type { InterfacesService } from './schema.ts'
import { isRoutedAttachment, listCustomLines } from '../shared/network/mesh.ts'

/** Reports hosts that do not exist or are not nodes, and virtual ports that nothing creates. */
export function validateInterfacesService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<InterfacesService>(lab, 'interfaces')
  if (service === null) return []
  const at = serviceLabPath('interfaces', 'hosts')
  const guests = selectServiceHosts(lab, service.hosts).filter(({ kind }) => kind === 'guest')
  const nodes = selectServiceHosts(lab, service.hosts).filter(({ kind }) => kind === 'node')
  const listUses = indexBridgeUses(lab)
  return [
    ...errorsForUnknownHostsInList(lab, service.hosts, at),
    ...guests.map(({ name }) => {
      const message = `"${name}" is a guest, so its network is configured by its node`
      return errorFinding('interfaces-of-a-guest', at, message, 'list only nodes')
    }),
    ...nodes.flatMap((node) => [
      ...missingRouteProblems(lab, node),
      ...(isAsFound(lab, node.name, '/etc/network/interfaces') ? [] : checkStanzas(lab, node, listUses(node.name))),
    ]),
    ...validateVlanAwareBridges(lab, nodes, service.vlanAware ?? []),
    ...findUnusedInterfaceOptions(lab, service),
  ]
}

function checkStanzas(lab: Lab, node: Host, uses: readonly BridgeUse[]): readonly Finding[] {
  const interfaces = describeNodeInterfaces(lab, node)
  // The other checks would report only the consequences.
  const misnamed = findBondsNamedAsBridges(lab, interfaces)
  if (misnamed.length > 0) return misnamed
  return [
    ...findUndefinedInterfaces(lab, interfaces, uses),
    ...findSharedPorts(interfaces),
    ...findAddressesOnPorts(lab, interfaces),
    ...validateVlanPorts(lab, interfaces, uses),
    ...findVlansMissingFromBridges(interfaces, uses),
    ...findMtuProblems(interfaces, uses),
  ]
}

/**
 * Reports a node without a gateway that has peers in another subnet. This is only a warning if a custom file or
 * "options" may add the route.
 */
function missingRouteProblems(lab: Lab, host: Host): readonly Finding[] {
  const attachments = Object.values(host.addresses)
  if (attachments.some(({ gateways, byDhcp }) => gateways.length > 0 || byDhcp === true)) return []
  const lines = listCustomLines(lab, host).map(({ line }) => line)
  if (lines.some((line) => line.startsWith('gateway '))) return []
  const hasOwnRoutes = () =>
    isAsFound(lab, host.name, '/etc/network/interfaces') ||
    [...lines, ...Object.values(lab.files)].some((text) => /\b(?:gateway|route)\b/i.test(text))
  return attachments.flatMap(({ network, addresses, port }) => {
    const subnets = addresses.map(({ ip, prefix }) => `${ip}/${prefix}`)
    const isInSameSubnet = ({ addresses: all }: Host) =>
      all[network]?.addresses.some(({ ip }) => findContainingSubnet(ip, subnets) !== null)
    const remoteNode =
      port === null ? undefined : listNodes(lab, network).find((node) => isInSameSubnet(node) === false)
    if (remoteNode === undefined || isRoutedAttachment(lab, host, network)) return []
    const message = `${host.name} has no gateway, so it cannot reach ${remoteNode.name}, which is in another subnet`
    const finding = errorFinding(
      'no-route',
      hostLabPath(host, 'addresses', network),
      message,
      'add "gateway:" with the address of its router',
    )
    // The route may be unnecessary if a second network connects the same nodes.
    const isNeeded = network === lab.management.network && !hasOwnRoutes()
    return [isNeeded ? finding : { ...finding, severity: 'warning' as const }]
  })
}
