import {
  isManagedHost,
  listNodes,
  runsProxmox,
  selectHosts,
  serviceDefinition,
  type Flow,
  type GuestEndpoint,
  type Host,
  type Lab,
  type PerHost,
} from '../renderer.ts'
import { findUplinkNetwork } from '../shared/network/guest-networks.ts'
import type { GroupsService } from './schema.ts'

export type GuestGroupDefinition = GroupsService[string]

/** Keyed by group name. */
export type GuestGroupSettings = {
  readonly [name: string]: {
    readonly minimum: number
    readonly members: readonly { readonly guest: string; readonly endpoint: GuestEndpoint }[]
  }
}

export function listGuestGroupDefinitions(lab: Lab): readonly (readonly [string, GuestGroupDefinition])[] {
  return Object.entries(serviceDefinition<GroupsService>(lab, 'groups') ?? {})
}

/** Includes any nodes that `guests` selects, which `check` reports. */
export function selectGuestGroupMembers(lab: Lab, name: string, { guests }: GuestGroupDefinition): readonly Host[] {
  return guests === undefined
    ? Object.values(lab.hosts).filter(({ guest }) => guest?.work === name)
    : selectHosts(lab, guests)
}

/** Returns null if the guest has no known address to probe. */
export function resolveGuestEndpoint(
  lab: Lab,
  { guest, addresses }: Host,
  { port, network, http, https, status }: GuestGroupDefinition['probe'],
): GuestEndpoint | null {
  if (guest === null) return null
  const home = lab.hosts[guest.node]
  const candidates = Object.values(addresses).filter(
    (each) => each.addresses.length > 0 && each.network === (network ?? each.network),
  )
  const attachment = candidates.find((each) => home?.addresses[each.network] !== undefined) ?? candidates[0]
  if (attachment === undefined) return null
  const families = home?.addresses[attachment.network]?.addresses.map(({ family }) => family) ?? [4]
  const { ip } = attachment.addresses.find(({ family }) => families.includes(family)) ?? attachment.addresses[0]!
  const others = runsProxmox(home) ? listNodes(lab).filter((node) => node !== home && runsProxmox(node)) : []
  const uplink = home === undefined ? null : findUplinkNetwork(lab, home, attachment.network)
  const path = https ?? http
  return {
    network: attachment.network,
    ...(uplink === null || uplink === attachment.network ? {} : { uplink }),
    address: ip,
    port,
    ...(path === undefined ? {} : { path }),
    ...(https === undefined ? {} : { tls: true }),
    ...(status === undefined ? {} : { status }),
    nodes: [guest.node, ...others.map(({ name }) => name)],
    ...(runsProxmox(home) ? { vmid: guest.vmid } : {}),
    bootSeconds: guest.type === 'vm' ? 300 : 120,
  }
}

/** The settings go to the members' nodes, because the members themselves may have no login. */
export function guestGroupSettingsByNode(lab: Lab): PerHost<GuestGroupSettings> {
  const settings = resolveGroups(lab)
  const nodes = Object.values(settings).flatMap(({ members }) => members.map(({ endpoint }) => endpoint.nodes[0]!))
  return Object.fromEntries(nodes.toSorted().map((node) => [node, settings]))
}

/** Lets the probes through the firewall of a managed member. */
export function guestGroupFlows(lab: Lab): readonly Flow[] {
  return Object.entries(resolveGroups(lab)).flatMap(([name, { members }]) =>
    members
      .filter(({ guest }) => isManagedHost(lab.hosts[guest]))
      .map(({ guest, endpoint: { network, nodes, port } }): Flow => {
        const attachments = nodes.flatMap((node) => {
          const { addresses } = lab.hosts[node]!
          return addresses[network] ?? Object.values(addresses)
        })
        const from = attachments.flatMap(({ addresses }) => addresses.map(({ ip }) => ip))
        return { title: `probe of ${name}`, from, network, to: [guest], traffic: [{ protocol: 'tcp', ports: [port] }] }
      }),
  )
}

function resolveGroups(lab: Lab): GuestGroupSettings {
  const all = listGuestGroupDefinitions(lab).map(([name, definition]) => {
    const members = selectGuestGroupMembers(lab, name, definition).flatMap((host) => {
      const endpoint = resolveGuestEndpoint(lab, host, definition.probe)
      return endpoint === null ? [] : [{ guest: host.name, endpoint }]
    })
    return [name, { minimum: definition.minimum, members }] as const
  })
  return Object.fromEntries(all)
}
