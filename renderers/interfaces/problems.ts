import {
  hostPlace,
  hostsOf,
  isAsFound,
  mistake,
  nodesIn,
  serviceOf,
  servicePlace,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { subnetOf } from '../shared/network/subnet.ts'
import { madePorts } from './made-port.ts'
import { unknownMembers } from '../shared/unknown-name.ts'

/** Hosts that are not there or no nodes, and ports that nobody makes. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<{ hosts: readonly string[] }>(lab, 'interfaces')
  if (service === null) return []
  const at = servicePlace('interfaces', 'hosts')
  const guests = hostsOf(lab, service.hosts).filter(({ kind }) => kind === 'guest')
  return [
    ...unknownMembers(lab, service.hosts, at),
    ...guests.map(({ name }) => {
      const message = `"${name}" is a guest; the node that carries it configures its network`
      return mistake('interfaces-of-a-guest', at, message, 'name nodes only')
    }),
    ...hostsOf(lab, service.hosts).flatMap((host) => [...madePorts(lab, host), ...missingRoute(lab, host)]),
  ]
}

/** It is only a warning if a file of the user's may add the route. */
function missingRoute(lab: Lab, host: Host): readonly Finding[] {
  const attachments = host.kind === 'node' ? Object.values(host.addresses) : []
  if (attachments.some(({ gateways, byDhcp }) => gateways.length > 0 || byDhcp === true)) return []
  const hasOwnRoutes = () =>
    isAsFound(lab, host.name, '/etc/network/interfaces') ||
    Object.values(lab.files).some((text) => /\b(?:gateway|route)\b/i.test(text))
  return attachments.flatMap(({ network, addresses, port }) => {
    const subnets = addresses.map(({ ip, prefix }) => `${ip}/${prefix}`)
    const isNear = ({ addresses: all }: Host) =>
      all[network]?.addresses.some(({ ip }) => subnetOf(ip, subnets) !== null)
    const far = port === null ? undefined : nodesIn(lab, network).find((node) => isNear(node) === false)
    if (far === undefined) return []
    const message = `${host.name} has no gateway, so it cannot reach ${far.name}, which is in another subnet`
    const found = mistake(
      'no-route',
      hostPlace(host, 'addresses', network),
      message,
      'add "gateway:" with the address of its router',
    )
    // A second network may join the same nodes, and then nothing has to use this one.
    const isNeeded = network === lab.management.network && !hasOwnRoutes()
    return [isNeeded ? found : { ...found, severity: 'warning' as const }]
  })
}
