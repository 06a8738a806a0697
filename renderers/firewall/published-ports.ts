/**
 * The rules for published ports: those that Docker, k3s or anything else redirects with DNAT before routing. Their
 * connections pass the forward hook, and the destination port has already been replaced.
 */
import type { Host, Lab, PacketFilter } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { nodeInterfaceName } from '../shared/network/attachments.ts'
import { buildNftAddressMatches, buildNftOriginalPortMatches } from '../shared/network/nftables.ts'
import { privateSubnets } from '../shared/network/subnet.ts'
import type { PortForward } from './forwards/routes.ts'

export type PublishedPortSettings = {
  /** The lab's interfaces on this host. No container is behind them, whatever their names. */
  readonly labInterfaces: readonly string[]
  /** The subnets of the lab's networks. */
  readonly labAddresses: readonly string[]
  /** Accept statements for the lab's port forwards, which choose their clients themselves. */
  readonly forwards: readonly string[]
  /** Set by "docker: true", with which every bridge named br-* counts as Docker's. */
  readonly coversNamedBridges?: true
}

export const publishedRulesPath = '/etc/quorate/firewall.published.nft'

/** The interfaces of Docker, Podman, flannel, Calico and Cilium. */
const containerInterfaces = ['docker*', 'podman*', 'cni*', 'flannel*', 'cali*', 'cilium_*', 'lxc*']
/** Docker names the bridge of a network after its hexadecimal ID. */
const generatedBridges = '0123456789abcdef'.split('').map((digit) => `br-${digit}*`)

export function publishedPortSettings(lab: Lab, host: Host, forwards: readonly PortForward[]): PublishedPortSettings {
  const networks = Object.values(lab.networks)
  const names = networks.flatMap(({ name, bridge }) => [bridge, nodeInterfaceName(lab, host, name)])
  return {
    labInterfaces: host.kind === 'node' ? unique(names.filter((name) => name !== null)).toSorted() : [],
    labAddresses: unique(networks.flatMap(({ subnets }) => subnets)).toSorted(),
    forwards: unique(forwards.flatMap((forward) => forwardStatements(host, forward))),
  }
}

function forwardStatements(host: Host, { name, routes, traffic }: PortForward): readonly string[] {
  const guestAddresses = routes.filter(({ node }) => node === host.name).map(({ guestAddress }) => guestAddress)
  const matches = traffic.flatMap(({ protocol, ports }) => buildNftOriginalPortMatches(protocol, ports))
  return buildNftAddressMatches('daddr', guestAddresses).flatMap(({ text }) =>
    matches.map((match) => `${text} ${match} accept comment "${name}"`),
  )
}

/** Turns the accept statements of the input chain into those for the port that the client has connected to. */
export function publishedPortStatements(accepts: readonly string[], settings: PublishedPortSettings): string[] {
  const flows = accepts.flatMap((statement) => {
    const [portMatch, protocol = '', ports = ''] = /\b(tcp|udp) dport \{ ([^}]+) \}/.exec(statement) ?? []
    if (portMatch === undefined) return []
    return buildNftOriginalPortMatches(protocol, ports.split(', ')).map((match) => statement.replace(portMatch, match))
  })
  return [...flows, ...settings.forwards]
}

/** The values with which firewall.njk tells the host's own containers from everybody else. */
export function describeContainers({ labInterfaces, labAddresses, coversNamedBridges }: PublishedPortSettings) {
  const matches = (field: 'saddr' | 'daddr', ips: readonly string[]) =>
    buildNftAddressMatches(field, ips).map(({ text }) => text)
  const lookalikes = labInterfaces.filter((name) => name.startsWith('br-'))
  return {
    labInterfaces,
    notFromLab: lookalikes.map((name) => `iifname != "${name}" `).join(''),
    labSources: matches('saddr', labAddresses),
    labDestinations: matches('daddr', labAddresses),
    interfaces: [...containerInterfaces, ...generatedBridges],
    privateSources: matches('saddr', privateSubnets),
    dockerBridges: ['docker*', ...(coversNamedBridges === true ? ['br-*'] : generatedBridges)],
  }
}

/** `docker` is what release 0.3.0 stored for "docker: true", which filtered only the ports on Docker's bridges. */
export function describePublishedPortFilter(
  published: PublishedPortSettings | undefined,
  docker: { readonly lookalikes: readonly string[] } | undefined,
): Pick<PacketFilter, 'publishedPorts'> {
  if (published !== undefined) return { publishedPorts: { closingFile: publishedRulesPath, interfaces: null } }
  if (docker === undefined) return {}
  return { publishedPorts: { closingFile: '/etc/quorate/firewall.docker.nft', interfaces: ['docker*', 'br-*'] } }
}
