/** The lab as every renderer sees it: read, checked against the schema and resolved; plain JSON, the same bytes every time. */
import type { Flow } from './flow.ts'

export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json }

/** What a step may interrupt, or a member may need: "corosync@pve1", "net:cluster@pve1". */
export type Id = string

/** A place in the definition: the file, relative to the lab's folder with "/", and the way down to a value in it. */
export interface Place {
  readonly file: string
  readonly path: readonly (string | number)[]
}

export type Platform = 'proxmox' | 'debian'

const releases = [12, 13] as const

/** A release of Debian by its number. Proxmox VE 8 stands on 12, Proxmox VE 9 on 13. */
export type Release = (typeof releases)[number]

/** What a host runs of which the lab says nothing: labs were there before they could say it. */
export const unsaidRelease: Release = 12
/** What a new lab begins with. */
export const newestRelease: Release = 13

/** Of what /etc/debian_version says, "13.2"; undefined for one that no lab can name. */
export function releaseIn(version: string): Release | undefined {
  return releases.find((release) => version === String(release) || version.startsWith(`${release}.`))
}

export interface Lab {
  readonly name: string
  /** The DNS zone of the lab's own names, "example.lab". */
  readonly domain: string | null
  readonly management: Management
  /** Deployments install the packages that services need. Absent: a person does. */
  readonly packages?: 'install'
  readonly upkeep?: Upkeep
  readonly networks: Readonly<Record<string, Network>>
  /** Nodes and guests by name, sorted by name. */
  readonly hosts: Readonly<Record<string, Host>>
  /** What lab/services/<service>.yaml holds, already valid against that service's schema.json. */
  readonly services: Readonly<Record<string, Json>>
  /** The user's own files below lab/files/, by path relative to it with "/": "nodes/etc/sysctl.d/60-router.conf". Text only. */
  readonly files: Readonly<Record<string, string>>
  /**
   * Files that were found on hosts, by host and path: "pve1/etc/tinc/cluster/tinc.conf". Each stands in for what a service would write there.
   * Absent where there are none.
   */
  readonly asFound?: Readonly<Record<string, string>>
  /** What comes in to hosts, as the services say that the lab runs. Not there yet while the lab is searched for problems. */
  readonly flows?: readonly Flow[]
}

/** How hosts get their updates, as lab.yaml says. */
export interface Upkeep {
  /** "Sun 03:00-05:00", in UTC. */
  readonly window?: string
  readonly restart?: 'attended' | 'unattended'
  readonly headStartHours?: number
}

/** How a deployer reaches the hosts. */
export interface Management {
  readonly user: string
  /** TCP port of sshd, 1–65535: the one to connect to first. */
  readonly port: number
  /** Ports on which sshd listens besides, while the port is being changed; absent where there is none. */
  readonly otherPorts?: readonly number[]
  /** The network whose address of a node is used; guests are reached through the node that carries them. */
  readonly network: string
}

export interface Network {
  readonly name: string
  readonly title: string
  /** "physical", or the name of the service that carries it ("tinc"). */
  readonly carrier: string
  /** CIDR, IPv4 and IPv6. Empty where every member stands in a subnet of its own (rented servers). */
  readonly subnets: readonly string[]
  /** The network's interface on a node: the tap of a VPN, at most 15 bytes. Null for a physical network: the port is named per node. */
  readonly interface: string | null
  /** The bridge that the interface is a port of; guests hang on it. */
  readonly bridge: string | null
  /** Bytes. Null: the kernel's default. */
  readonly mtu: number | null
  /** The virtual router's addresses, without prefix; empty where there is none. */
  readonly router: readonly string[]
  /** Other addresses that move between hosts, without prefix, by a name for what is behind them; absent where there are none. */
  readonly virtual?: Readonly<Record<string, readonly string[]>>
}

export interface Host {
  readonly name: string
  readonly kind: 'node' | 'guest'
  readonly title: string
  readonly platform: Platform
  /** Absent where neither the host nor the lab says it: `unsaidRelease`. */
  readonly debian?: Release
  /** A node's number, unique; corosync's nodeid. Null for a guest. */
  readonly id: number | null
  /** Names of groups this host is in, besides "all" and "nodes" or "guests". */
  readonly tags: readonly string[]
  /** What a node has built in, or a guest may take at most. Absent where nobody said. */
  readonly memoryMiB?: number
  /** Where deployments reach a node whose own addresses lead there from its own site only. Absent: by those. */
  readonly reachedAt?: string
  /** By network name, sorted. */
  readonly addresses: Readonly<Record<string, Attachment>>
  /** The guest's own facts; null for a node. */
  readonly guest: Guest | null
}

export interface Guest {
  readonly type: 'lxc' | 'vm'
  readonly vmid: number
  readonly node: string
  /** What it does, in a word, where no service tells: of all that do the same, one has to be there. */
  readonly work?: string
  /** How a deployment makes it where it does not exist yet. Absent: somebody else makes it. */
  readonly create?: Creation
  /** Another node starts it when its own dies, and so many minutes of what was written before are lost at most. Absent: it waits for its node. */
  readonly lossMinutes?: number
  /** How often there is a backup of it. Absent: that is somebody else's business. */
  readonly backup?: 'daily' | 'weekly'
}

/** What a guest is made of, besides its addresses, memory and tags. What is absent is for the platform to choose. */
export interface Creation {
  readonly storage?: string
  readonly diskGiB?: number
  readonly cores?: number
  readonly swapMiB?: number
  /** Of a container: "debian-13-standard", of which the newest is taken, or a file on a storage, "local:vztmpl/own.tar.zst". */
  readonly template?: string
  /** Of a VM: "local:import/debian-13-genericcloud-amd64.qcow2". */
  readonly image?: string
  readonly features?: readonly string[]
  /** More disks, by the folder where they are mounted, sorted. */
  readonly mounts?: Readonly<Record<string, { readonly diskGiB: number; readonly backup?: boolean }>>
  /** It starts when its node does. */
  readonly boot?: boolean
  readonly order?: number
  /** Whether a deployment may start it anew where a change asks for that. Absent: it may. */
  readonly restart?: boolean
}

/** A host's attachment to a network. */
export interface Attachment {
  readonly network: string
  /** In the order of the definition, IPv4 and IPv6. */
  readonly addresses: readonly Address[]
  /** Next hops of the default route, at most one per family. */
  readonly gateways: readonly string[]
  /** The physical port, "eno1"; null where the network has an interface of its own. */
  readonly port: string | null
  /** Where the port is a bond, or a VLAN on one; absent where nobody said of what. */
  readonly bond?: Bond
  /** A DHCP server outside of the lab gives its only address, always the same one, and the gateway with it. Absent where the host has it by itself. */
  readonly byDhcp?: true
  /** What the line behind the port is like; null where nobody said. For rehearsals: no host is set to it. */
  readonly line: Line | null
}

/** Physical interfaces that work as one. */
export interface Bond {
  /** The preferred one first. */
  readonly ports: readonly string[]
  /** As the kernel calls it: "active-backup", "802.3ad". */
  readonly mode: string
}

/** Each way: between two servers the lines of both count. */
export interface Line {
  readonly latencyMs: number
  readonly lossPercent: number
}

export interface Address {
  readonly ip: string
  /** Bits: 0–32 or 0–128. */
  readonly prefix: number
  readonly family: 4 | 6
}

/** Everything that is said per host, by host name. */
export type PerHost<T> = Readonly<Record<string, T>>

export const networksFile = 'networks.yaml'
export const labFile = 'lab.yaml'

/** Where the lab has files that were found on hosts. */
export const foundFolder = 'as-found/'

/** Whether a file of a host stays as it was found there. */
export function isAsFound({ asFound = {} }: Lab, host: string, path: string): boolean {
  return Object.hasOwn(asFound, `${host}${path}`)
}

/** The file that defines a host. */
export function hostFile(host: Pick<Host, 'name' | 'kind'>): string {
  return `${host.kind}s/${host.name}.yaml`
}

/** A place in lab/services/<service>.yaml. */
export function servicePlace(service: string, ...path: readonly (string | number)[]): Place {
  return { file: `services/${service}.yaml`, path }
}

/** A place in the file that defines a host. */
export function hostPlace(host: Pick<Host, 'name' | 'kind'>, ...path: readonly (string | number)[]): Place {
  return { file: hostFile(host), path }
}

/** A place in networks.yaml, below one network. */
export function networkPlace(network: string, ...path: readonly (string | number)[]): Place {
  return { file: networksFile, path: [network, ...path] }
}

/** Addresses of a network that move between hosts: those of its virtual router ("router"), or of the name; empty where there are none. */
export function movingAddresses(network: Network | undefined, name: string): readonly string[] {
  return (name === 'router' ? network?.router : network?.virtual?.[name]) ?? []
}

/** Where they are written. */
export function movingPlace(network: string, name: string): Place {
  return name === 'router' ? networkPlace(network, 'router') : networkPlace(network, 'virtual', name)
}

/** Names of groups every lab has. */
export const builtinGroups = ['all', 'nodes', 'guests'] as const

/**
 * The hosts that a list of host and group names stands for, sorted by name, each once.
 * A group is "all", "nodes", "guests" or a tag. Names that stand for nothing are left out; `unknownHosts` finds them.
 */
export function hostsOf(lab: Lab, names: readonly string[]): readonly Host[] {
  const { hosts, places } = roll(lab)
  const meant = new Set(names.flatMap((name) => places.get(name) ?? []))
  return [...meant].toSorted((a, b) => a - b).map((place) => hosts[place]!)
}

/** Whether a list of host and group names stands for a host, among others; quicker for each of many than to look for it in `hostsOf`. */
export function isMeant(host: Host, names: readonly string[]): boolean {
  const words = wordsFor(host)
  return names.some((name) => words.includes(name))
}

/** The nodes among the hosts; of a network, those that stand in it. */
export function nodesIn(lab: Lab, network?: string): readonly Host[] {
  const { nodes, standing } = roll(lab)
  return network === undefined ? nodes : (standing.get(network) ?? [])
}

/** The names in the list that stand for no host. */
export function unknownHosts(lab: Lab, names: readonly string[]): readonly string[] {
  return names.filter((name) => !roll(lab).places.has(name))
}

interface Roll {
  /** In the lab's order. */
  readonly hosts: readonly Host[]
  readonly nodes: readonly Host[]
  /** By network: the nodes that stand in it. */
  readonly standing: ReadonlyMap<string, readonly Host[]>
  /** By every word that stands for hosts: which of them. */
  readonly places: ReadonlyMap<string, readonly number[]>
}

const rolls = new WeakMap<Lab['hosts'], Roll>()

/** Worked out once for a lab: thousands of guests ask for it, each for itself. */
function roll({ hosts: byName }: Lab): Roll {
  const known = rolls.get(byName)
  if (known !== undefined) return known
  const hosts = Object.values(byName)
  const places = new Map<string, number[]>()
  for (const [place, host] of hosts.entries()) {
    for (const word of wordsFor(host)) {
      const there = places.get(word)
      if (there === undefined) places.set(word, [place])
      else there.push(place)
    }
  }
  const nodes = hosts.filter(({ kind }) => kind === 'node')
  const standing = new Map<string, Host[]>()
  for (const node of nodes) {
    for (const network of Object.keys(node.addresses)) {
      const there = standing.get(network)
      if (there === undefined) standing.set(network, [node])
      else there.push(node)
    }
  }
  const made = { hosts, nodes, standing, places }
  rolls.set(byName, made)
  return made
}

/** Every word that stands for the host, in a list of hosts and groups. */
function wordsFor({ name, kind, tags }: Host): readonly string[] {
  return ['all', `${kind}s`, name, ...tags]
}

/** A service's definition, as its schema.json promises it; null where the lab does not run the service. */
export function serviceOf<T>(lab: Lab, service: string): T | null {
  return (lab.services[service] as T | undefined) ?? null
}

/** Whether it is a node of that platform, with or without the service of the same name. */
export function runsProxmox(host: Host | undefined): boolean {
  return host?.kind === 'node' && host.platform === 'proxmox'
}
