/** A lab's addresses and flows, which a deployment compares with the hosts' connections and firewalls. */
import type { Flow, Host, Lab, PerHost, Renderer } from '../../../renderers/renderer.ts'
import { nodeBridgeName } from '../../../renderers/shared/network/attachments.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'

export interface LabTraffic {
  /** The subnets of each network. */
  readonly networks: Readonly<Record<string, readonly string[]>>
  readonly addresses: readonly LabIpAddressAssignment[]
  readonly guests: PerHost<{ readonly node: string; readonly vmid: number }>
  readonly flows: readonly ServiceNetworkFlow[]
}

export interface LabIpAddressAssignment {
  readonly ip: string
  readonly network: string
  /** Null for a virtual IP, which moves between hosts. */
  readonly host: string | null
  /** A node's interface, or the bridge that a guest is attached to. Null if the lab names none. */
  readonly interface: string | null
}

export interface ServiceNetworkFlow extends Pick<Flow, 'title' | 'from' | 'network' | 'to' | 'traffic'> {
  readonly service: string
}

/**
 * `running` has the renderers of the lab's services. Returns null if the lab has neither a packet filter nor a flow.
 */
export function collectLabTraffic(lab: Lab, running: readonly Renderer[]): LabTraffic | null {
  const hosts = Object.values(lab.hosts)
  const hasFilter = running.some(({ packetFilter }) => packetFilter !== undefined)
  const flows = running.flatMap((renderer) => serviceFlows(lab, renderer))
  if (!hasFilter && flows.length === 0) return null
  const guests: Record<string, { node: string; vmid: number }> = {}
  for (const { name, guest } of hosts) if (guest !== null) guests[name] = { node: guest.node, vmid: guest.vmid }
  return {
    networks: mapValues(lab.networks, ({ subnets }) => subnets),
    addresses: [...hosts.flatMap((host) => hostAddresses(lab, host)), ...virtualAddresses(lab)],
    guests,
    flows,
  }
}

function hostAddresses(lab: Lab, host: Host): readonly LabIpAddressAssignment[] {
  return Object.entries(host.addresses).flatMap(([network, { addresses, port }]) => {
    const { bridge = null, interface: networkInterface = null } = lab.networks[network] ?? {}
    const nodeBridge = bridge && nodeBridgeName(lab.networks[network]!, port)
    const name = host.kind === 'node' ? (nodeBridge ?? networkInterface ?? port) : bridge
    return addresses.map(({ ip }) => ({ ip, network, host: host.name, interface: name }))
  })
}

function virtualAddresses(lab: Lab): readonly LabIpAddressAssignment[] {
  return Object.entries(lab.networks).flatMap(([network, { router, virtual = {}, bridge }]) =>
    [...router, ...Object.values(virtual).flat()].map((ip) => ({ ip, network, host: null, interface: bridge })),
  )
}

function serviceFlows(lab: Lab, renderer: Renderer): readonly ServiceNetworkFlow[] {
  const { service } = renderer
  const flows = [...(renderer.flows?.(lab) ?? []), ...(renderer.listedFlows?.(lab) ?? [])]
  return flows.map(({ title, from, network, to, traffic }) => ({ service, title, from, network, to, traffic }))
}
