/** What only some services are asked: those that carry networks, make a cluster of the nodes, route or filter, start guests again, or check requirements. */
import type { Flow, FlowSnippet, PacketFilter, SuggestedFlow } from './flow.ts'
import type { Json, Lab, Id, PerHost, Place, Platform } from './lab.ts'
import type { Finding } from '../../renderer.ts'

/** Members of a renderer that most of them lack. */
export interface SpecialServices<S extends Json> {
  /**
   * Hosts that do the same work, so that one of them is enough, where only this service knows of it: the servers behind a proxy. By name
   * ("haproxy.wiki"); a name that is no host's stands for somebody outside the lab. For the analysis of failures; no step waits for them.
   */
  pools?(lab: Lab): Readonly<Record<Id, readonly string[]>>
  /**
   * Of a service that carries networks between nodes: what its file says where it carries one, over another network, and needs no secret of the lab
   * for it. A new lab begins with that. `more`: others that it carries as well. `detours`: there is a third node, by way of which packets go round a
   * line between two that breaks.
   */
  carrying?(network: string, over: string, more?: readonly string[], detours?: boolean): Json
  /**
   * Of a service that it takes for the nodes to be the router of a network of guests: what its file says in a new lab, and the user's own files that
   * belong to it, by their path below files/. `outside`: the network that leads to the internet. `nodes`: the one that is the router first comes first.
   * `detours`: as for "carrying"; until the way round is found some seconds go by.
   */
  routing?(
    network: string,
    outside: string,
    nodes: readonly string[],
    detours?: boolean,
  ): { readonly service: Json; readonly files?: Readonly<Record<string, string>> }
  /** What its file says in a new lab with guests, so that the lab can say how they are made; null where it is not for the nodes' platform. */
  hosting?(platform: Platform, repository?: string): Json | null
  /** By node, which of Proxmox's package repositories a deployment switches on: "enterprise" or "no-subscription". */
  repositories?(lab: Lab): PerHost<string>
  /** Of a service that turns connections away: on which hosts, and what it lets in besides what the other services need. */
  filtering?(lab: Lab): { readonly hosts: readonly string[]; readonly flows: readonly Flow[] } | null
  /** Of the same service: the flows that the user has listed in its file. */
  listedFlows?(lab: Lab): readonly Flow[]
  /** Of the same service: what a host accepts. Also called with the settings that an older release stored on the host. */
  packetFilter?(settings: S): PacketFilter
  /** Of the same service: the YAML that adds these flows to its file. `listed`: the names of the flows that the file has already. */
  flowSnippet?(flows: readonly SuggestedFlow[], listed: readonly string[]): FlowSnippet
  /** Warnings about what a lab without this service says in vain, because no other one would carry it out. */
  missed?(lab: Lab): readonly Finding[]
  /**
   * Of a service that makes one cluster of the nodes: what its file says in a new lab. `networks`: all nodes stand in each; the preferred one first.
   * `witness`: the address of a machine elsewhere that has a vote, too, and the network by which the nodes reach it. `detours`: as for "routing".
   */
  clustering?(
    lab: string,
    networks: readonly string[],
    witness: { readonly host: string; readonly network: string } | null,
    detours?: boolean,
  ): Json
  /**
   * The cluster of Proxmox VE that these hosts have to be in before what its nodes share below /etc/pve is written; null where they need none. A
   * deployment makes it, and has nodes join it.
   */
  cluster?(all: PerHost<S>): NodeCluster | null
  /** Guests that are started on another node when theirs dies, where this service sees to that. For the analysis of failures, too. */
  failover?(lab: Lab): Failover | null
  /** Guests that a deployment makes where they do not exist yet. Asked of any lab without errors, whether it runs the service or not. */
  making?(lab: Lab): PerHost<NewGuest>
  /** The networks that this service carries from node to node. For the analysis of failures, too. */
  carried?(lab: Lab): readonly Carried[]
  /** The service's program, where no package brings it and the lab names its version. Asked of any lab without errors. */
  program?(lab: Lab): Program | null
  /** Checks by name that requirements.yaml can ask for besides those of every lab: what only this service can see. */
  readonly checks?: Readonly<Record<string, Check>>
}

/** What `quorate upkeep` updates in the turn of each host, after its packages. */
export interface Program {
  readonly name: string
  readonly version: string
  /** In the order in which they have to get it. */
  readonly hosts: readonly string[]
  /** Prints the version that runs. */
  readonly ask: readonly string[]
  /** Brings the version, and restarts the program. */
  install(host: string): readonly string[]
  /** Why the host may not get it while these versions run; null where it may. */
  refusal(host: string, versions: PerHost<string>): string | null
}

/** A network that reaches each node by lines of others, such as the internet. */
export interface Carried {
  readonly network: string
  /** Packets go round a line between two nodes that breaks, by way of a third. */
  readonly detours: boolean
  /** Where the lab says whether they do, and what would make them. */
  readonly at: Place
  readonly help: string
}

/** A cluster of Proxmox VE, as "pvecm create" and "pvecm add" are told of it. */
export interface NodeCluster {
  readonly name: string
  /** Those that are first come first. */
  readonly nodes: readonly ClusterMember[]
}

export interface ClusterMember {
  readonly host: string
  readonly id: number
  readonly votes: number
  /** By number, 0–7. */
  readonly links: readonly { readonly number: number; readonly address: string; readonly priority: number | null }[]
}

/** A guest that is made by commands on its node. */
export interface NewGuest {
  readonly node: string
  readonly tool: 'pct' | 'qm'
  readonly vmid: number
  /** A template's name without its version, or a file on a storage; and the storage to which one is fetched. Null where none is needed. */
  readonly template: { readonly name: string; readonly storage: string } | null
  /** In this order. "{template}" stands for the template, "{keys}" for a file with the SSH keys that the node lets in. */
  readonly commands: readonly (readonly string[])[]
  /** The storage of its disks. */
  readonly storage?: string
  /** Of a VM: the volume that its disk is imported from, and the size that the disk then gets. */
  readonly image?: { readonly volume: string; readonly diskGiB: number }
  /** Lines "key: value" of its configuration that are applied and checked after the commands, before it starts. */
  readonly settings?: readonly string[]
  /** What has to be in place on the node before. */
  readonly needs: readonly Id[]
  /** Files that may name it only once it exists. Absent where there is none. */
  readonly namedIn?: readonly string[]
  /** A deployment may not restart it. Absent: it may. */
  readonly keepsRunning?: true
  /** What is made, in a few words. */
  readonly title: string
}

/** Who starts guests of dead nodes, and what that takes. */
export interface Failover {
  /** Those that are running, in the order in which a place is looked for. */
  readonly guests: readonly Refugee[]
  /** By node: what it has to have from a quorum that stands to start any. One that runs such a guest and is without it is reset, with all its guests. */
  readonly needs: PerHost<Id>
  /** What a node needs for itself. */
  readonly ownMemoryMiB: number
}

export interface Refugee {
  readonly guest: string
  /** Nodes that may start it, the preferred first. Of equals, the one with the fewest such guests takes it, then the first by name. */
  readonly ranks: readonly (readonly string[])[]
  /** The nodes that have its disks; null where nobody said where they are. */
  readonly disks: readonly string[] | null
  /** What these nodes have are copies, and so many minutes of what was written before are lost at most. Absent: nothing is. */
  readonly lossMinutes?: number
  /** Where it is said that it is started elsewhere. */
  readonly at: Place
  /** Where its disks are named, or would be. */
  readonly disksAt: Place
}

/** A check of a requirement. */
export interface Check {
  /** JSON Schema (2020-12) of what stands behind its name, with a title, and a description that says when it holds. */
  readonly schema: object
  /** Asked of any lab without errors, whether it runs the service or not. `asked`: as the schema promises. */
  verdict(lab: Lab, asked: Json): Verdict
}

export interface Verdict {
  readonly holds: boolean
  /** What was found, either way: "the lab has 2 nodes". */
  readonly found: string
  /** What would make it hold. */
  readonly help: string
}
