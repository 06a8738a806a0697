import {
  warningFinding,
  hostLabPath,
  selectServiceHosts,
  errorFinding,
  keyErrorFinding,
  virtualIps,
  serviceDefinition,
  serviceLabPath,
} from '../renderer.ts'
import type { Finding, Host, Lab } from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { isIpAddress, subnetsOverlap } from '../shared/network/subnet.ts'
import { errorsForUnknownHostsInList, unknownNetworkError } from '../shared/unknown-name.ts'
import { k3sAgentTokenSecretId } from './config.ts'
import { k3sPodAndServiceCidrs, k3sServerHosts } from './settings.ts'
import type { K3sService } from './schema.ts'
import { firstHostAddressInNetwork } from '../shared/network/host-address.ts'

/** Finds problems that would only show when k3s runs or when a node fails. */
export function validateK3sService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<K3sService>(lab, 'k3s')
  if (service === null) return []
  const { network, agents = [] } = service
  const servers = k3sServerHosts(lab, service)
  return [
    ...errorsForUnknownHostsInList(lab, service.servers, serviceLabPath('k3s', 'servers')),
    ...errorsForUnknownHostsInList(lab, agents, serviceLabPath('k3s', 'agents')),
    ...(lab.networks[network] === undefined
      ? [unknownNetworkError(lab, network, serviceLabPath('k3s', 'network'))]
      : [
          ...checkAddresses([...servers, ...selectServiceHosts(lab, agents)], network),
          ...checkApiAddress(lab, service),
        ]),
    ...checkRoleOverlap(servers, selectServiceHosts(lab, agents)),
    ...checkAgentToken(service),
    ...checkServerPlacement(servers, service),
    ...checkAddressRanges(lab, service),
    ...checkContainers([...servers, ...selectServiceHosts(lab, agents)]),
  ]
}

function checkAddresses(hosts: readonly Host[], network: string): readonly Finding[] {
  return hosts
    .filter((host) => firstHostAddressInNetwork(host, network) === null)
    .map((host) => {
      const message = `${host.name} runs k3s but has no IPv4 address in "${network}"`
      return keyErrorFinding(
        'k3s-without-address',
        hostLabPath(host, 'addresses'),
        message,
        `give ${host.name} an IPv4 address in "${network}"`,
      )
    })
}

function checkApiAddress(lab: Lab, { network, api: name }: K3sService): readonly Finding[] {
  if (name === undefined || virtualIps(lab.networks[network], name).length > 0) return []
  const help = formatDidYouMeanHelp(
    name,
    Object.keys(lab.networks[network]?.virtual ?? {}),
    'name under "virtual:" in networks.yaml',
  )
  const message = `network "${network}" has no virtual IP "${name}"`
  return [errorFinding('unknown-virtual-address', serviceLabPath('k3s', 'api'), message, help)]
}

function checkRoleOverlap(servers: readonly Host[], agents: readonly Host[]): readonly Finding[] {
  return agents
    .filter((host) => servers.includes(host))
    .map(({ name }) => {
      const message = `${name} is already a server, and every server also acts as an agent`
      return errorFinding(
        'server-and-agent',
        serviceLabPath('k3s', 'agents'),
        message,
        `remove ${name} from "servers" or "agents"`,
      )
    })
}

function checkAgentToken({ agents, agentToken }: K3sService): readonly Finding[] {
  if (agents === undefined || agentToken !== undefined) return []
  const message = 'the agents get the server token, which gives full access to the cluster'
  const help = `add "agentToken: true", and run: openssl rand -hex 32 | npx --no-install quorate secrets set ${k3sAgentTokenSecretId}`
  return [warningFinding('k3s-agents-have-server-token', serviceLabPath('k3s', 'agents'), message, help)]
}

function checkServerPlacement(servers: readonly Host[], { datastore }: K3sService): readonly Finding[] {
  const at = serviceLabPath('k3s', 'servers')
  const nodeName = (host: Host) => host.guest?.node ?? host.name
  const sameNodeFindings = servers.flatMap((host, index) => {
    const other = servers.slice(0, index).find((candidate) => nodeName(candidate) === nodeName(host))
    if (other === undefined) return []
    const message = `if the node ${nodeName(host)} fails, two servers are lost: ${other.name} and ${host.name}`
    return [errorFinding('servers-on-one-node', at, message, 'use hosts on different nodes')]
  })
  const count = servers.length
  if (datastore !== undefined || count % 2 === 1 || count === 0) return sameNodeFindings
  const message = `k3s has an even number of servers (${count}), so its etcd survives the loss of only ${count / 2 - 1}, the same as with ${count - 1}`
  return [...sameNodeFindings, warningFinding('even-servers', at, message, 'add a server, or turn one into an agent')]
}

/**
 * The pod and service ranges must not overlap any address in the lab, because packets for that address would be routed
 * into the cluster.
 */
function checkAddressRanges(lab: Lab, service: K3sService): readonly Finding[] {
  const { pods, services } = k3sPodAndServiceCidrs(service)
  const networks = Object.values(lab.networks).flatMap(({ name, subnets }) =>
    subnets.map((subnet) => ({ subnet, of: `network "${name}"` })),
  )
  const hosts = Object.values(lab.hosts).flatMap(({ name, addresses: attachments }) =>
    Object.values(attachments).flatMap((attachment) =>
      attachment.addresses.map(({ ip }) => ({ subnet: `${ip}/${ip.includes(':') ? 128 : 32}`, of: name })),
    ),
  )
  return (
    [
      ['pods', pods],
      ['services', services],
    ] as const
  ).flatMap(([key, range]) => {
    const at = serviceLabPath('k3s', ...(service[key] === undefined ? [] : [key]))
    const [ip = '', bits] = range.split('/')
    if (!isIpAddress(ip) || Number(bits) > 28)
      return [
        errorFinding(
          'k3s-range',
          at,
          `${range} is not a valid address range for ${key}`,
          'use a range such as 10.42.0.0/16',
        ),
      ]
    const others = [...networks, ...hosts, ...(key === 'services' ? [{ subnet: pods, of: 'the range for pods' }] : [])]
    const conflict = others.find(({ subnet }) => isIpAddress(subnetAddress(subnet)) && subnetsOverlap(range, subnet))
    if (conflict === undefined) return []
    const message = `the range for ${key} (${range}) overlaps ${conflict.of} (${conflict.subnet})`
    return [errorFinding('k3s-range-taken', at, message, `set "${key}" to a range that nothing else in the lab uses`)]
  })
}

function subnetAddress(subnet: string): string {
  return subnet.split('/')[0] ?? ''
}

/** Warns about containers created by quorate, because they are unprivileged. */
function checkContainers(hosts: readonly Host[]): readonly Finding[] {
  return hosts
    .filter(({ guest }) => guest?.type === 'lxc' && guest.create !== undefined)
    .map((host) => {
      const message = `${host.name} is an unprivileged container, in which k3s does not start without manual changes`
      return warningFinding(
        'k3s-in-container',
        hostLabPath(host, 'type'),
        message,
        'use a VM:  type: vm  with an "image" under "create"',
      )
    })
}
