/**
 * The lab model that renderers receive: parsed, validated against the schema and resolved. It is plain, deterministic
 * JSON.
 */
import type { Flow } from './flow.ts'
import type { GuestCreateOptions, SubOptions } from './guest-create-options.ts'
import type { OrderedGuest } from './ordered-guest.ts'
import type { Json } from './json.ts'

export type { GuestCreateOptions, Json }

/**
 * Identifies something that a step can interrupt or a member can depend on, such as "corosync@pve1" or
 * "net:cluster@pve1".
 */
export type Id = string

/**
 * The location of a value in the lab definition. `file` is relative to the lab folder and uses "/". `path` lists the
 * keys and indexes that lead to the value.
 */
export interface LabPath {
  readonly file: string
  readonly path: readonly (string | number)[]
}

export type Platform = 'proxmox' | 'debian'

export const debianReleases = [12, 13] as const

/** A major Debian version. Proxmox VE 8 is based on 12, and Proxmox VE 9 on 13. */
export type DebianRelease = (typeof debianReleases)[number]

/** The release that is assumed if the lab specifies none. It keeps labs that predate the setting unchanged. */
export const defaultDebianRelease: DebianRelease = 12
/** The release that a new lab uses. */
export const newestDebianRelease: DebianRelease = 13

/** Parses the content of /etc/debian_version, such as "13.2". Returns undefined for an unsupported release. */
export function parseDebianRelease(version: string): DebianRelease | undefined {
  return debianReleases.find((release) => version === String(release) || version.startsWith(`${release}.`))
}

export interface Lab {
  readonly name: string
  /** The DNS zone of the lab's host names, such as "example.lab". */
  readonly domain: string | null
  readonly management: ManagementAccess
  /** If set, deployments install the packages that services need. Otherwise the administrator does. */
  readonly packages?: 'install'
  /** Multiplies the time limits of deployments. Absent if the lab does not set it. */
  readonly timeoutFactor?: number
  readonly upkeep?: UpkeepPolicy
  /** Set if `acceptWarnings` lets a deployment remove the last SSH key of a person from a node. */
  readonly acceptsLastSshKey?: true
  /** The entries of `acceptWarnings` for what does not work on the hosts. Absent if there are none. */
  readonly acceptedFaults?: readonly { readonly rule: string; readonly subject: string }[]
  readonly networks: Readonly<Record<string, Network>>
  /** Nodes and guests, keyed and sorted by name. */
  readonly hosts: Readonly<Record<string, Host>>
  /** The guests whose files have "destroy", keyed and sorted by name. They are not in `hosts`. Absent if there are none. */
  readonly guestsToDestroy?: Readonly<Record<string, GuestToDestroy>>
  /**
   * The content of each lab/services/<service>.yaml, and of "notify" in lab.yaml, already validated against the
   * service's schema.json.
   */
  readonly services: Readonly<Record<string, Json>>
  /**
   * The user's files in lab/files/, keyed by relative path with "/", such as "nodes/etc/sysctl.d/60-router.conf". The
   * text of a binary file is empty.
   */
  readonly files: Readonly<Record<string, string>>
  /** The contents of the binary files among `files`. Absent if there are none. */
  readonly binaryFiles?: Readonly<Record<string, BinaryContent>>
  /** The files in lab/apps/, keyed by relative path with "/", such as "photos/compose.yaml". Absent if there are none. */
  readonly appFiles?: Readonly<Record<string, CopiedFile>>
  /**
   * Files imported from hosts, keyed by host and path, such as "pve1/etc/tinc/cluster/tinc.conf". Each overrides the
   * file that a service would render there. Absent if there are none.
   */
  readonly asFound?: Readonly<Record<string, string>>
  /** The flows that the lab's services declare. Not yet set while the lab is being validated. */
  readonly flows?: readonly Flow[]
  /** Like `flows`, but set only if one of the lab's services has `needsGuestOrder`. */
  readonly guestOrder?: readonly OrderedGuest[]
}

/** A file that reaches its host byte for byte. Text keeps its byte order mark and its line ends. */
export type CopiedFile = string | BinaryContent

/** All bytes of a file that is not UTF-8 text. */
export type BinaryContent = { readonly base64: string }

/** The update policy from lab.yaml. */
export interface UpkeepPolicy {
  /** The maintenance window in UTC, such as "Sun 03:00-05:00". */
  readonly window?: string
  readonly restart?: 'attended' | 'unattended'
  readonly headStartHours?: number
}

/** How the deployer connects to the hosts over SSH. */
export interface ManagementAccess {
  readonly user: string
  /** The SSH port to try first (1–65535). */
  readonly port: number
  /** Additional ports on which sshd listens while the port is being changed. Absent if there are none. */
  readonly otherPorts?: readonly number[]
  /** The network in which nodes are reached. Guests are reached through their node. */
  readonly network: string
}

export interface Network {
  readonly name: string
  readonly title: string
  /** "physical", or the name of the service that carries the network, such as "tinc". */
  readonly carrier: string
  /** IPv4 and IPv6 subnets in CIDR notation. Empty if every member is in its own subnet, as rented servers are. */
  readonly subnets: readonly string[]
  /**
   * The name of the VPN's tap device on a node, at most 15 bytes. Null for a physical network, where each node names
   * its own port.
   */
  readonly interface: string | null
  /** The bridge that contains the interface, and to which guests connect. */
  readonly bridge: string | null
  /** The VLAN tag of guests' NICs on the bridge. Absent if the network is untagged. */
  readonly vlan?: number
  /** The addresses of a router outside the lab, at most one per address family. Absent if not specified. */
  readonly gateway?: readonly string[]
  /** In bytes. Null uses the kernel's default. */
  readonly mtu: number | null
  /** The virtual router's addresses, without prefix. Empty if there is no virtual router. */
  readonly router: readonly string[]
  /** Other virtual IPs, without prefix, keyed by the name of what they serve. Absent if there are none. */
  readonly virtual?: Readonly<Record<string, readonly string[]>>
}

export interface Host {
  readonly name: string
  readonly kind: 'node' | 'guest'
  readonly title: string
  readonly platform: Platform
  /** Absent if neither the host nor the lab sets it. `defaultDebianRelease` applies then. */
  readonly debian?: DebianRelease
  /** Absent if the host's own file does not set it. */
  readonly timeoutFactor?: number
  /** The unique node ID, which is also corosync's nodeid. Null for a guest. */
  readonly id: number | null
  /** The host groups that this host belongs to, besides "all" and "nodes" or "guests". */
  readonly tags: readonly string[]
  /** The installed memory of a node, or the memory limit of a guest. Absent if not specified. */
  readonly memoryMiB?: number
  /**
   * The address that deployments connect to, for a node whose own addresses cannot be reached from outside its site. If
   * absent, the node's own addresses are used.
   */
  readonly reachedAt?: string
  /** Keyed and sorted by network name. */
  readonly addresses: Readonly<Record<string, Attachment>>
  /** The guest-specific settings. Null for a node. */
  readonly guest: Guest | null
}

export interface Guest {
  readonly type: 'lxc' | 'vm'
  readonly vmid: number
  readonly node: string
  /** Absent for Debian. quorate never logs in to an "other" guest. */
  readonly os?: 'ubuntu' | 'other'
  /**
   * A one-word role that marks guests as redundant, if no service does so. Of all guests with the same role, at least
   * one must be up.
   */
  readonly work?: string
  /** How a deployment creates the guest if it does not exist. If absent, the guest is created outside quorate. */
  readonly create?: GuestCreateOptions
  /**
   * If set, the guest fails over when its node fails, and loses at most this many minutes of data. If absent, the guest
   * stays down until its node returns.
   */
  readonly lossMinutes?: number
  /** As its file says. If absent, "backups" in services/proxmox.yaml decides; see `findBackupInterval`. */
  readonly backup?: 'daily' | 'weekly' | false
  /** The guests that it needs, as its file lists them. */
  readonly after?: readonly string[]
}

export interface GuestToDestroy {
  /** As its file describes it, without its addresses in networks that the lab no longer has. */
  readonly host: Host & { readonly guest: Guest }
  readonly finalBackup: boolean
}

/** A host's attachment to a network. */
export interface Attachment {
  readonly network: string
  /** IPv4 and IPv6 addresses, in definition order. Empty for a guest that uses DHCP without a reserved address. */
  readonly addresses: readonly InterfaceAddress[]
  /** The default gateways, at most one per address family. */
  readonly gateways: readonly string[]
  /** The physical port, such as "eno1". Null if the network has its own interface. */
  readonly port: string | null
  /** The bond's definition, if the port is a bond or a VLAN on a bond. Absent if not specified. */
  readonly bond?: Bond
  /**
   * Set if the address and gateway come from a DHCP server. The IPv4 address in `addresses` is then the one that the
   * server reserves. A node has only that address, which must never change. Absent for a static address.
   */
  readonly byDhcp?: true
  /** The MAC address of a guest's NIC, in upper case. Absent if Proxmox VE chooses it. */
  readonly mac?: string
  /** Set if a guest's NIC does not use the bridge or VLAN of its network. See `locateGuestNic`. */
  readonly bridge?: string
  readonly vlan?: number
  readonly options?: SubOptions
  /** Set if a guest's NIC gets neither the MTU nor the gateway of its network. */
  readonly inherit?: false
  /**
   * The quality of the link behind the port, or null if not specified. Used for rehearsals, and never configured on a
   * host.
   */
  readonly line: LinkQuality | null
}

/** Physical interfaces that are combined into one. */
export interface Bond {
  /** The preferred port comes first. */
  readonly ports: readonly string[]
  /** The kernel's name of the bonding mode, such as "active-backup" or "802.3ad". */
  readonly mode: string
}

/**
 * The quality of one server's network link, per direction. Traffic between two servers is affected by the links of
 * both.
 */
export interface LinkQuality {
  readonly latencyMs: number
  readonly lossPercent: number
}

export interface InterfaceAddress {
  readonly ip: string
  /** The prefix length: 0–32 or 0–128. */
  readonly prefix: number
  readonly family: 4 | 6
}

/** A map keyed by host name. */
export type PerHost<T> = Readonly<Record<string, T>>

export const networksFile = 'networks.yaml'
export const labFile = 'lab.yaml'

/** The lab folder that has a folder for each application. */
export const appsFolder = 'apps/'

/** The lab folder for files that were imported from hosts unchanged. */
export const asFoundFolder = 'as-found/'

/** Whether the lab keeps this file of a host as it was imported. */
export function isAsFound({ asFound = {} }: Lab, host: string, path: string): boolean {
  return Object.hasOwn(asFound, `${host}${path}`)
}

/** Returns the lab file that defines a host. */
export function hostDefinitionFile(host: Pick<Host, 'name' | 'kind'>): string {
  return `${host.kind}s/${host.name}.yaml`
}

/** Returns a location in lab/services/<service>.yaml. */
export function serviceLabPath(service: string, ...path: readonly (string | number)[]): LabPath {
  return { file: `services/${service}.yaml`, path }
}

/** Returns a location in the file that defines a host. */
export function hostLabPath(host: Pick<Host, 'name' | 'kind'>, ...path: readonly (string | number)[]): LabPath {
  return { file: hostDefinitionFile(host), path }
}

/** Returns a location below one network in networks.yaml. */
export function networkLabPath(network: string, ...path: readonly (string | number)[]): LabPath {
  return { file: networksFile, path: [network, ...path] }
}

/** Returns a network's virtual IPs with this name, or an empty list. The name "router" selects the virtual router. */
export function virtualIps(network: Network | undefined, name: string): readonly string[] {
  return (name === 'router' ? network?.router : network?.virtual?.[name]) ?? []
}

/** Returns the location in networks.yaml that defines these virtual IPs. */
export function virtualIpLabPath(network: string, name: string): LabPath {
  return name === 'router' ? networkLabPath(network, 'router') : networkLabPath(network, 'virtual', name)
}

/** The host groups that exist in every lab. */
export const builtinHostGroups = ['all', 'nodes', 'guests'] as const

/**
 * Returns the hosts that match a list of host and group names, sorted by name and without duplicates. A group is "all",
 * "nodes", "guests" or a tag. Names that match nothing are ignored; `unknownHostNames` finds them.
 */
export function selectHosts(lab: Lab, names: readonly string[]): readonly Host[] {
  const { hosts, positionsBySelector } = indexHosts(lab)
  const selected = new Set(names.flatMap((name) => positionsBySelector.get(name) ?? []))
  return [...selected].toSorted((a, b) => a - b).map((position) => hosts[position]!)
}

/**
 * Whether a list of host and group names includes the host. When testing many hosts, this is faster than searching the
 * result of `selectHosts`.
 */
export function isHostSelected(host: Host, names: readonly string[]): boolean {
  const selectors = hostSelectors(host)
  return names.some((name) => selectors.includes(name))
}

/**
 * Like `selectHosts`, for a list of the hosts that run a service: groups skip guests with `os: other`. Such a guest is
 * still returned if the list names it, which `quorate check` reports as an error.
 */
export function selectServiceHosts(lab: Lab, names: readonly string[]): readonly Host[] {
  return selectHosts(lab, names).filter((host) => isManagedHost(host) || names.includes(host.name))
}

/** Like `isHostSelected`, with the rule of `selectServiceHosts`. */
export function isServiceHost(host: Host, names: readonly string[]): boolean {
  return isManagedHost(host) ? isHostSelected(host, names) : names.includes(host.name)
}

/** Returns all nodes, or only those attached to `network`. */
export function listNodes(lab: Lab, network?: string): readonly Host[] {
  const { nodes, nodesByNetwork } = indexHosts(lab)
  return network === undefined ? nodes : (nodesByNetwork.get(network) ?? [])
}

/** A built-in group exists even if it is empty, as "guests" is before the first guest and after the last. */
export function isHostOrGroup(lab: Lab, name: string): boolean {
  return indexHosts(lab).positionsBySelector.has(name)
}

/** Returns the names in the list that are neither a host nor a group. */
export function unknownHostNames(lab: Lab, names: readonly string[]): readonly string[] {
  return names.filter((name) => !isHostOrGroup(lab, name))
}

interface HostIndex {
  /** In lab order. */
  readonly hosts: readonly Host[]
  readonly nodes: readonly Host[]
  readonly nodesByNetwork: ReadonlyMap<string, readonly Host[]>
  /** Maps each host or group name to positions in `hosts`. */
  readonly positionsBySelector: ReadonlyMap<string, readonly number[]>
}

const hostIndexCache = new WeakMap<Lab['hosts'], HostIndex>()

/** Cached per lab, because it is needed for each of possibly thousands of guests. */
function indexHosts({ hosts: byName }: Lab): HostIndex {
  const cached = hostIndexCache.get(byName)
  if (cached !== undefined) return cached
  const hosts = Object.values(byName)
  const positionsBySelector = new Map<string, number[]>(builtinHostGroups.map((group) => [group, []]))
  for (const [position, host] of hosts.entries())
    for (const selector of hostSelectors(host)) append(positionsBySelector, selector, position)
  const nodes = hosts.filter(({ kind }) => kind === 'node')
  const nodesByNetwork = new Map<string, Host[]>()
  for (const node of nodes) for (const network of Object.keys(node.addresses)) append(nodesByNetwork, network, node)
  const index = { hosts, nodes, nodesByNetwork, positionsBySelector }
  hostIndexCache.set(byName, index)
  return index
}

function append<T>(lists: Map<string, T[]>, key: string, item: T): void {
  const list = lists.get(key)
  if (list === undefined) lists.set(key, [item])
  else list.push(item)
}

/** Returns every name that selects the host in a list of hosts and groups. */
function hostSelectors({ name, kind, tags }: Host): readonly string[] {
  // In a firewall rule, an address must not stand for the hosts that have it as a tag.
  return ['all', `${kind}s`, name, ...tags.filter((tag) => !/^\d+(?:\.\d+){3}$/.test(tag))]
}

/**
 * Returns the content of a service's file, which is valid against its schema.json. Null if the lab does not run the
 * service.
 */
export function serviceDefinition<T>(lab: Lab, service: string): T | null {
  return (lab.services[service] as T | undefined) ?? null
}

/** Whether the host is a Proxmox VE node, even if the lab has no proxmox service. */
export function runsProxmox(host: Pick<Host, 'kind' | 'platform'> | undefined): boolean {
  return host?.kind === 'node' && host.platform === 'proxmox'
}

/** Whether quorate logs in to the host and sends it files. False for a guest with `os: other`. */
export function isManagedHost(host: Pick<Host, 'guest'> | undefined): boolean {
  return host?.guest?.os !== 'other'
}
