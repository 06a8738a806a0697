import {
  doubt,
  hostPlace,
  hostsOf,
  mistake,
  mistakenKey,
  movingAddresses,
  serviceOf,
  servicePlace,
} from '../renderer.ts'
import type { Finding, Host, Lab } from '../renderer.ts'
import { remedyForName } from '../shared/nearest.ts'
import { isAddress, overlap } from '../shared/network/subnet.ts'
import { unknownMembers, unknownNetwork } from '../shared/unknown-name.ts'
import { rangesOf, serversOf } from './settings.ts'
import type { K3sService } from './schema.ts'
import { addressIn } from '../shared/network/address-in.ts'

/** What k3s only finds when it runs, or when a node is lost. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<K3sService>(lab, 'k3s')
  if (service === null) return []
  const { network, agents = [] } = service
  const servers = serversOf(lab, service)
  return [
    ...unknownMembers(lab, service.servers, servicePlace('k3s', 'servers')),
    ...unknownMembers(lab, agents, servicePlace('k3s', 'agents')),
    ...(lab.networks[network] === undefined
      ? [unknownNetwork(lab, network, servicePlace('k3s', 'network'))]
      : [...addresses([...servers, ...hostsOf(lab, agents)], network), ...api(lab, service)]),
    ...both(servers, hostsOf(lab, agents)),
    ...apart(servers, service),
    ...ranges(lab, service),
    ...containers([...servers, ...hostsOf(lab, agents)]),
  ]
}

function addresses(hosts: readonly Host[], network: string): readonly Finding[] {
  return hosts
    .filter((host) => addressIn(host, network) === null)
    .map((host) => {
      const message = `${host.name} runs k3s and has no IPv4 address in "${network}"`
      return mistakenKey('k3s-without-address', hostPlace(host, 'addresses'), message, `give ${host.name} one`)
    })
}

function api(lab: Lab, { network, api: name }: K3sService): readonly Finding[] {
  if (name === undefined || movingAddresses(lab.networks[network], name).length > 0) return []
  const help = remedyForName(
    name,
    Object.keys(lab.networks[network]?.virtual ?? {}),
    'name under "virtual:" in networks.yaml',
  )
  const message = `network "${network}" has no virtual address "${name}"`
  return [mistake('unknown-virtual-address', servicePlace('k3s', 'api'), message, help)]
}

function both(servers: readonly Host[], agents: readonly Host[]): readonly Finding[] {
  return agents
    .filter((host) => servers.includes(host))
    .map(({ name }) => {
      const message = `${name} is already a server, and a server does all that an agent does`
      return mistake('server-and-agent', servicePlace('k3s', 'agents'), message, `remove ${name} from one of the two`)
    })
}

function apart(servers: readonly Host[], { datastore }: K3sService): readonly Finding[] {
  const at = servicePlace('k3s', 'servers')
  const nodeOf = (host: Host) => host.guest?.node ?? host.name
  const together = servers.flatMap((host, index) => {
    const other = servers.slice(0, index).find((each) => nodeOf(each) === nodeOf(host))
    if (other === undefined) return []
    const message = `if the node ${nodeOf(host)} fails, two servers are lost: ${other.name} and ${host.name}`
    return [mistake('servers-on-one-node', at, message, 'use hosts on different nodes')]
  })
  const count = servers.length
  if (datastore !== undefined || count % 2 === 1 || count === 0) return together
  const message = `k3s has ${count} servers, an even number: its etcd survives the loss of ${count / 2 - 1}, the same as with ${count - 1}`
  return [...together, doubt('even-servers', at, message, 'add a server, or make one an agent')]
}

/** Packets to what has such an address would go into the cluster. */
function ranges(lab: Lab, service: K3sService): readonly Finding[] {
  const { pods, services } = rangesOf(service)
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
    const at = servicePlace('k3s', ...(service[key] === undefined ? [] : [key]))
    const [ip = '', bits] = range.split('/')
    if (!isAddress(ip) || Number(bits) > 28)
      return [mistake('k3s-range', at, `${range} is not a range of addresses for ${key}`, 'write it like 10.42.0.0/16')]
    const others = [...networks, ...hosts, ...(key === 'services' ? [{ subnet: pods, of: 'the pods' }] : [])]
    const taken = others.find(({ subnet }) => isAddress(baseOf(subnet)) && overlap(range, subnet))
    if (taken === undefined) return []
    const message = `${range}, the addresses of ${key}, overlaps with ${taken.of} (${taken.subnet})`
    return [mistake('k3s-range-taken', at, message, `set "${key}" to a range that nothing else in the lab uses`)]
  })
}

function baseOf(subnet: string): string {
  return subnet.split('/')[0] ?? ''
}

/** quorate creates unprivileged containers. */
function containers(hosts: readonly Host[]): readonly Finding[] {
  return hosts
    .filter(({ guest }) => guest?.type === 'lxc' && guest.create !== undefined)
    .map((host) => {
      const message = `${host.name} is an unprivileged container, in which k3s does not start without manual changes`
      return doubt('k3s-in-container', hostPlace(host, 'type'), message, 'use a VM:  type: vm')
    })
}
