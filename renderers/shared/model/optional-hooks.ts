/** The hooks that only some services implement, by role, and what they return. */
import type { OrderedGuest } from './ordered-guest.ts'
import type { BackendQuery } from './backend-query.ts'
import type { Flow } from './flow.ts'
import type { PciDevice, UsbDevice } from './guest-create-options.ts'
import type { GuestCreateOptions } from './guest-create-options.ts'
import type { GuestSourcePlan } from './guest-source-plan.ts'
import type { DebianRelease, Json, Lab, Id, PerHost, LabPath, Platform } from './lab.ts'
import type { Listener, Relay } from './listener.ts'
import type { FileContent, SecretPlaceholder } from './managed-file.ts'
import type { FlowSnippet, PacketFilter, SuggestedFlow } from './packet-filter.ts'
import type { Finding } from './findings.ts'
import type { SecretRecipe } from './secret-recipe.ts'
import type { DhcpHooks } from './dhcp.ts'

/**
 * The renderer methods that most renderers omit.
 *
 * This interface does not grow for the needs of the platform, because every member is public. scripts/lib imports
 * renderers/proxmox and renderers/corosync instead. It still calls the existing hooks, because a custom registry may
 * implement them.
 */
export interface OptionalRendererHooks<S extends Json>
  extends NewLabHooks, GuestHooks, ClusterHooks<S>, FirewallHooks<S>, VpnHooks, DhcpHooks<S> {
  /**
   * Returns pools of redundant hosts that only this service knows about, such as the backends of a proxy, keyed by name
   * ("haproxy.wiki"). A member that is not a lab host is an external server. Used only for failure analysis; no step
   * waits for these pools.
   */
  pools?(lab: Lab): Readonly<Record<Id, readonly string[]>>
  /**
   * For a proxy: returns how to ask one instance about its backends. A deployment reports those that it has left without
   * a working server. Also called with the settings that are stored on the host, if they have the renderer's version.
   */
  backendQuery?(settings: S): BackendQuery
  /**
   * Returns the texts and certificates that need no outside party, by secret name, for `secrets generate --all`. Names
   * that no file uses are ignored. Key pairs, VRRP passwords and secrets with a `format` need no entry.
   */
  secretRecipes?(lab: Lab): Readonly<Record<Id, SecretRecipe>>
  /** Returns the problems that depend on `lab.flows`. Only called with a lab without other errors. */
  flowProblems?(lab: Lab): readonly Finding[]
  /**
   * Returns the sockets at which the service gives data or control to clients without authentication, unless it is meant
   * for the public, as a web site is. One that the internet can reach is an error. Only called with a lab without other
   * errors.
   */
  unauthenticatedListeners?(lab: Lab): readonly Listener[]
  /** For a proxy: returns its sockets, each of which exposes the servers behind it. Called like the above. */
  relays?(lab: Lab): readonly Relay[]
  /**
   * Called if the lab does not run this service. Returns warnings about lab settings that have no effect without it.
   */
  missed?(lab: Lab): readonly Finding[]
  /** Set if `settings` or `flowProblems` reads `lab.guestOrder`. */
  readonly needsGuestOrder?: true
  /**
   * Returns the service's program, if it is not installed from a package and the lab sets its version. Called with any
   * lab without errors.
   */
  program?(lab: Lab): UpgradableProgram | null
  /** Additional checks for requirements.yaml that only this service can evaluate, keyed by name. */
  readonly checks?: Readonly<Record<string, RequirementCheck>>
}

/** A program that `quorate upkeep` updates on each host, after the host's packages. */
export interface UpgradableProgram {
  readonly name: string
  readonly version: string
  /** The hosts, in update order. */
  readonly hosts: readonly string[]
  /** The command that prints the running version. */
  readonly ask: readonly string[]
  /** Returns the command that installs the version and restarts the program. */
  install(host: string): readonly string[]
  /** Returns why the host must not be updated while these versions are running, or null if the update is allowed. */
  refusal(host: string, versions: PerHost<string>): string | null
}

/** A check that a service adds to requirements.yaml. */
export interface RequirementCheck {
  /** JSON Schema (2020-12) of the check's value, with a title and a description that says when the check passes. */
  readonly schema: object
  /**
   * Evaluates the check. Called with any lab without errors, even if it does not run the service. `expected` is valid
   * against the schema.
   */
  verdict(lab: Lab, expected: Json): RequirementVerdict
}

export interface RequirementVerdict {
  readonly holds: boolean
  /** The observed state, whether or not the check passes, such as "the lab has 2 nodes". */
  readonly found: string
  /** How to make the check pass. */
  readonly help: string
}

/** For a service that `quorate init` adds to a new lab. */
interface NewLabHooks {
  /**
   * For a VPN service: returns its definition for a new lab. The definition must need no lab secret.
   * `network`: the network that the VPN provides.
   * `over`: the underlying network.
   * `more`: additional networks to provide.
   * `detours`: a third node exists, through which packets can be rerouted if the link between two nodes fails.
   */
  carrying?(network: string, over: string, more?: readonly string[], detours?: boolean): Json
  /**
   * For a service that the nodes need to route a guest network: returns its definition for a new lab, and its custom
   * files keyed by path below files/.
   * `outside`: the network that leads to the internet.
   * `nodes`: the nodes, starting with the initially active router.
   * `detours`: the VPN reroutes around a failed link, which takes a few seconds.
   */
  routing?(
    network: string,
    outside: string,
    nodes: readonly string[],
    detours?: boolean,
  ): { readonly service: Json; readonly files?: Readonly<Record<string, string>> }
  /**
   * Returns the service's definition for a new lab with guests, which enables guest creation. Null if the service does
   * not support the platform.
   */
  hosting?(platform: Platform, repository?: string, debian?: DebianRelease): Json | null
  /**
   * For a clustering service: returns its definition for a new lab.
   * `networks`: networks that connect all nodes, preferred one first.
   * `witness`: the address of a quorum device, and the network through which the nodes reach it.
   * `detours`: the VPN reroutes around a failed link, which takes a few seconds.
   */
  clustering?(
    lab: string,
    networks: readonly string[],
    witness: { readonly host: string; readonly network: string } | null,
    detours?: boolean,
  ): Json
}

/** For a service that creates guests, stores their disks or restarts them on another node. */
interface GuestHooks {
  /**
   * Returns the guests that a deployment creates if they do not exist. Called with any lab without errors, even if it
   * does not run the service.
   */
  making?(lab: Lab): PerHost<GuestCreationPlan>
  /** Returns the guests in the order in which they are created and restored. */
  guestOrder?(lab: Lab): readonly OrderedGuest[]
  /** Returns the nodes that serve a storage, by storage ID. `guestOrder` names the guests that do. */
  storageNodes?(lab: Lab): Readonly<Record<string, string>>
  /** Returns the guests that get PCI or USB devices of their node. */
  passthrough?(lab: Lab): PerHost<GuestPassthrough>
  /** Returns the guests that this service restarts on another node if their node fails. Used for failure analysis. */
  failover?(lab: Lab): FailoverPolicy | null
  /** Returns the groups that store each guest's disks, such as Ceph's. Used for failure analysis. */
  diskGroups?(lab: Lab): PerHost<readonly Id[]>
  /** Returns the VMIDs of the guests that must run on different nodes, keyed by rule name. */
  antiAffinity?(lab: Lab): Readonly<Record<string, readonly number[]>>
}

/** The commands and prerequisites for creating a guest on its node. */
export interface GuestCreationPlan extends GuestSourcePlan {
  readonly node: string
  readonly tool: 'pct' | 'qm'
  readonly vmid: number
  /**
   * The container template (a name without version, or a volume) and the storage to download it to. Null if no template
   * is needed.
   */
  readonly template: { readonly name: string; readonly storage: string } | null
  /**
   * Run in this order. "{template}" is replaced with the template, and "{keys}" with a file that contains the node's
   * authorized SSH keys.
   */
  readonly commands: readonly (readonly string[])[]
  /** The storage of the guest's disks. */
  readonly storage?: string
  /** For a VM: the volume that its disk is imported from, and the size to which the disk is then grown. */
  readonly image?: { readonly volume: string; readonly diskGiB: number }
  /**
   * "key: value" configuration lines that are applied after the commands, before the guest starts. They are also applied
   * when an unfinished creation continues, which skips the commands.
   */
  readonly settings?: readonly string[]
  /** The keys of `create` that only a new guest gets, as far as the lab sets them. Absent if it sets none. */
  readonly fixed?: Pick<GuestCreateOptions, 'bootDisk' | 'firmware' | 'privileged' | 'secureBoot' | 'storage'>
  /** All values of a container's lxc.idmap. */
  readonly idMap?: readonly string[]
  /** The user that quorate logs in to the node as, unless that is root. The guest accepts this user's keys too. */
  readonly keyUser?: string
  /** Dependencies that must be available on the node first. */
  readonly needs: readonly Id[]
  /** The networks in which the guest gets its address by DHCP. Absent if there are none. */
  readonly dhcpNetworks?: readonly string[]
  /** The guests that must exist first, as in `OrderedGuest`. */
  readonly after?: readonly string[]
  /** Files that may refer to the guest only after it exists. Absent if there are none. */
  readonly namedIn?: readonly string[]
  /** Set if a deployment must not restart the guest. */
  readonly keepsRunning?: true
  /** What a container needs on its node in order to start. Absent if there is nothing. */
  readonly nodePaths?: readonly GuestNodePath[]
  /** A short description of the guest that is created. */
  readonly title: string
}

/** The source of a bind mount, or a device. */
export interface GuestNodePath {
  readonly resource: 'folder' | 'device'
  readonly path: string
  /** The key of its line. */
  readonly key: string
  /** The storage below whose mount point it is. */
  readonly storage?: string
  /** The nodes that HA may start the container on, if the lab says that they have the path. */
  readonly sharedWith: readonly string[]
}

export interface GuestPassthrough {
  readonly vmid: number
  /** The guest's node, followed by the nodes that HA may start it on. */
  readonly nodes: readonly string[]
  readonly pci: readonly PciDevice[]
  readonly usb: readonly UsbDevice[]
  /** The paths of the node's disks, by slot. */
  readonly disks?: Readonly<Record<string, string>>
}

/** Describes which guests fail over to which nodes, and what that requires. */
export interface FailoverPolicy {
  /** The running guests, in the order in which they are assigned to nodes. */
  readonly guests: readonly FailoverGuest[]
  /**
   * For each node, the ID of the dependency that represents its quorum, without which it cannot start guests. If a node
   * with an HA guest loses quorum, the node is reset with all its guests.
   */
  readonly needs: PerHost<Id>
  /** The memory that a node reserves for itself. */
  readonly ownMemoryMiB: number
  /** The memory of guests that have no `memory`, as far as it is known. */
  readonly guestMemoryMiB?: PerHost<number>
}

export interface FailoverGuest {
  readonly guest: string
  /**
   * The candidate nodes, grouped by descending priority. Within a group, the node with the fewest HA guests wins, then
   * the first by name.
   */
  readonly ranks: readonly (readonly string[])[]
  /** The nodes that have the guest's disks, or null if the lab does not specify the storage. */
  readonly disks: readonly string[] | null
  /** The maximum data loss in minutes, if the nodes in `disks` have replicas. If absent, no data is lost. */
  readonly lossMinutes?: number
  /** The HA guests whose nodes this guest must avoid. Absent if there are none. */
  readonly apartFrom?: readonly string[]
  /** Set if the lab lists the nodes that the guest is restricted to, and so vouches for its mapped devices there. */
  readonly hasListedNodes?: true
  /** The lab path that enables failover for the guest. */
  readonly at: LabPath
  /** The lab path where the guest's storage is set, or would be set. */
  readonly disksAt: LabPath
}

/** For a service that sets up the nodes or clusters them. */
interface ClusterHooks<S extends Json> {
  /**
   * Returns the Proxmox package repository that a deployment enables on each node: "enterprise" or "no-subscription".
   */
  repositories?(lab: Lab): PerHost<string>
  /**
   * Returns the Proxmox VE cluster that these hosts must be in before shared files in /etc/pve are written, or null if
   * none is needed. A deployment creates the cluster and joins the nodes.
   */
  cluster?(all: PerHost<S>): ProxmoxCluster | null
  /** Returns the quorum device that a deployment sets up, or null if there is none. */
  quorumDevice?(lab: Lab): QuorumDevice | null
  /** Returns a host's settings for a rehearsal, which has no quorum device. Null if the settings have none. */
  withoutQuorumDevice?(settings: S): S | null
}

/** A Proxmox VE cluster, with the parameters for `pvecm create` and `pvecm add`. */
export interface ProxmoxCluster {
  readonly name: string
  /** In the order in which they enter the cluster. */
  readonly nodes: readonly ProxmoxClusterMember[]
}

export interface ProxmoxClusterMember {
  readonly host: string
  readonly id: number
  readonly votes: number
  /** The corosync links, numbered 0–7. */
  readonly links: readonly { readonly number: number; readonly address: string; readonly priority: number | null }[]
}

/** A corosync-qnetd that votes for a cluster. */
export interface QuorumDevice {
  /** The name of the service, and of its quorum group. */
  readonly service: string
  readonly cluster: string
  readonly nodes: readonly string[]
  /** A lab host, or else the same as `address`. */
  readonly host: string
  /** The IP address that the nodes connect to. */
  readonly address: string
  readonly algorithm: string
  readonly votes: number
  readonly tls: 'on' | 'off' | 'required'
  /** The login for a device that is not a lab host. */
  readonly ssh: { readonly user: string; readonly port: number }
}

/** For a service that filters packets. */
interface FirewallHooks<S extends Json> {
  /** Returns the filtered hosts, and the flows that it allows besides those of other services. */
  filtering?(lab: Lab): { readonly hosts: readonly string[]; readonly flows: readonly Flow[] } | null
  /** Returns the flows that the user has listed in its file. */
  listedFlows?(lab: Lab): readonly Flow[]
  /**
   * Returns what a host accepts. Also called with settings that an older release stored on the
   * host. Requires `flowSnippet`.
   */
  packetFilter?(settings: S): PacketFilter
  /**
   * Returns the YAML that adds these flows to its file. `listed` are the names of the flows
   * already in the file.
   */
  flowSnippet?(flows: readonly SuggestedFlow[], listed: readonly string[]): FlowSnippet
}

/** For a service that connects the nodes, or people's devices, over another network. */
interface VpnHooks {
  /** Returns the overlay networks that this service provides between nodes. Used for failure analysis. */
  carried?(lab: Lab): readonly OverlayNetwork[]
  /** Returns the configuration files with which people's devices connect. `quorate peer` prints them. */
  clientProfiles?(lab: Lab): readonly ClientProfile[]
}

/** A network that connects the nodes over third-party links, such as the internet. */
export interface OverlayNetwork {
  readonly network: string
  /** Whether packets are rerouted through a third node if the link between two nodes fails. */
  readonly detours: boolean
  /** The lab path that configures rerouting. `help` explains how to enable it. */
  readonly at: LabPath
  readonly help: string
}

/** The configuration with which one device connects to one node. */
export interface ClientProfile {
  readonly client: string
  /** The device's X25519 public key. */
  readonly publicKey: string
  readonly node: string
  /** The node's public key, which is the only placeholder in `text`. */
  readonly nodeKey: SecretPlaceholder
  /** Contains YOUR_PRIVATE_KEY in place of the device's private key. */
  readonly text: FileContent
}
