/**
 * A rendering is the desired state of every host in a lab, with its metadata. It is plain JSON, and the same lab always
 * gives the same bytes.
 */
import type {
  ManagedFile,
  Group,
  Host,
  Id,
  Json,
  Lab,
  GuestCreationPlan,
  GuestPassthrough,
  Part,
  PerHost,
  QuorumDevice,
  DebianRelease,
  SecretFormat,
  SecretKind,
  FileContent,
} from '../../../renderers/renderer.ts'
import type { OrderedGuest } from '../../../renderers/shared/model/ordered-guest.ts'
import type { LabTraffic } from './lab-traffic.ts'
import type { TimeoutFactors } from './timeout-factors.ts'
import type { GuestDestructionPlan } from './guests/destruction-plans.ts'

export type Sha256 = string

export interface LabRendering {
  readonly format: 1
  readonly lab: string
  /** If set, deployments install the packages that parts need. Otherwise the user installs them. */
  readonly packages?: 'install'
  /** The Proxmox package repository that each node uses. Absent if the lab does not manage the APT sources. */
  readonly repositories?: PerHost<string>
  readonly hosts: HostBundles
  /** File contents by digest. Identical contents are stored once. */
  readonly contents: Readonly<Record<Sha256, FileContent>>
  readonly secrets: Readonly<Record<Id, RenderedSecretMetadata>>
  /** Guests that a deployment creates if they do not exist yet. Absent if there are none. */
  readonly guests?: PerHost<GuestCreationPlan>
  /** Guests that a deployment destroys, once. They are not among the hosts. Absent if there are none. */
  readonly guestsToDestroy?: PerHost<GuestDestructionPlan>
  /** Absent if the lab has no services/proxmox.yaml, and in renderings by older releases. */
  readonly guestOrder?: readonly OrderedGuest[]
  /** By storage ID, the node that serves the storage to the other nodes. Absent if there is none. */
  readonly storageNodes?: Readonly<Record<string, string>>
  /** Never rendered. A command adds it once it has asked the nodes; see guests/storage-dependants.ts. */
  readonly liveGuests?: readonly LiveGuest[]
  /** The VMIDs of the guests on Proxmox VE. Only set if there are some, and `guestOrder` is absent. */
  readonly guestVmids?: PerHost<number>
  /** The bridges that guests need, but on which their node has no address. Absent if there are none. */
  readonly guestBridges?: readonly GuestBridge[]
  /** Absent if the lab has none, and in renderings by older releases. */
  readonly quorumDevice?: QuorumDevice
  /** The VMIDs of the guests that must run on different nodes, by rule name. Absent if there are none. */
  readonly antiAffinity?: Readonly<Record<string, readonly number[]>>
  /** The guests that get PCI or USB devices. Absent if there are none. */
  readonly passthrough?: PerHost<GuestPassthrough>
  /** Set for disposable hosts, which lack the real hosts' disks and the software that was installed by hand. */
  readonly isRehearsal?: true
  /** Absent if the lab has neither a firewall nor a flow, and in renderings by older releases. */
  readonly traffic?: LabTraffic
  /** See `Lab`. */
  readonly acceptsLastSshKey?: true
  /** See `Lab`. */
  readonly acceptedFaults?: NonNullable<Lab['acceptedFaults']>
  /** Absent if every factor is 1. */
  readonly timeoutFactors?: TimeoutFactors
}

/** A guest as its node has it. One that the lab does not name goes by its VMID. */
export interface LiveGuest extends OrderedGuest {
  /** The nodes that share its /etc/pve. Absent if no node has reported it. */
  readonly clusterNodes?: readonly string[]
}

export interface RenderedSecretMetadata {
  readonly kind: SecretKind
  /**
   * The fingerprint of the ciphertext, which reveals nothing about the value. It is "unset" if the secret has no value
   * yet, and "on-host" if the secret is generated on a host.
   */
  readonly fingerprint: string
  /** The host that generates this key pair. Only set for pairs that are not stored in the lab. */
  readonly madeOn?: string
  readonly format?: SecretFormat
}

export type HostBundles = PerHost<HostConfigBundle>

/** The desired state of one host. It is stored on the host as manifest.json. */
export interface HostConfigBundle {
  readonly format: 1
  readonly lab: string
  readonly host: string
  readonly kind: Host['kind']
  readonly platform: Host['platform']
  /**
   * The Debian release that the lab specifies. Absent if it specifies none, and in manifests that predate this field.
   */
  readonly debian?: DebianRelease
  /** Absent for Debian. An "other" guest has no services, no parts and no SSH addresses. */
  readonly os?: 'ubuntu' | 'other'
  /** Only set for an "other" guest, whose state is read from its node. */
  readonly vmid?: number
  /** How quorate reaches the host. The key is stored in the hosts' manifests. */
  readonly way: SshRoute
  /** The host has been removed from the lab, and this bundle is its final state. */
  readonly leaves?: true
  /** The settings of each service, against which a later change is evaluated. */
  readonly services: Readonly<Record<string, { readonly version: number; readonly settings: Json }>>
  readonly parts: readonly PartManifest[]
  /** The groups with a member on this host or on one of its guests. */
  readonly groups: readonly Group[]
}

/** How quorate connects to a host over SSH. */
export interface SshRoute {
  /** In order of preference. */
  readonly addresses: readonly string[]
  /** Set for a guest with `os: other`. quorate refuses to connect to it. */
  readonly noLogin?: true
  readonly port: number
  /** Additional ports on which sshd listens while the port is being changed. Absent if there are none. */
  readonly otherPorts?: readonly number[]
  readonly user: string
  /** Alternative jump hosts, in order of preference. Empty for a direct connection. */
  readonly via: readonly string[]
  /** Only set for a guest whose SSH host keys are read from its node, so the user does not need to pin them. */
  readonly guest?: { readonly tool: 'pct' | 'qm'; readonly vmid: number }
  /** Set for a guest that its node cannot simply connect to. Only the node that has the guest can then reach it. */
  readonly indirect?: {
    /** See `GuestAccess`. */
    readonly through: 'namespace' | 'agent' | 'link'
    readonly vmid: number
    /** While the route changes: the old addresses, which alone are reached this way. */
    readonly addresses?: readonly string[]
  }
  /** The network attachments that the connection depends on. Absent in manifests that predate this field. */
  readonly carriers?: readonly SshRouteNetworkDependency[]
}

/**
 * A network attachment that an SSH route depends on. It belongs to the host itself or, for a guest, to the node that
 * serves as the jump host.
 */
export interface SshRouteNetworkDependency {
  /** For example "net:public@pve1". */
  readonly net: Id
  /** For example "vmbr0". Null if the lab names no interface. */
  readonly interface: string | null
}

export interface PartManifest extends Omit<Part, 'files'> {
  readonly service: string
  readonly files: readonly FileManifest[]
}

export interface FileManifest extends Omit<ManagedFile, 'text'> {
  /** For a file shared with other writers: the text of each entry that quorate manages, by name. */
  readonly entries?: Readonly<Record<string, string>>
  readonly content: Sha256
  /**
   * The fingerprints of the file's secrets, by ID. For host-generated key pairs after deployment, see
   * host-generated-keys.ts.
   */
  readonly secrets: Readonly<Record<Id, string>>
  /** Hash of the text with its placeholders and of the secrets' fingerprints. It is safe to publish. */
  readonly renderHash: Sha256
  /** The text comes from as-found/, so the service's settings do not describe it. */
  readonly asFound?: true
}

export interface ServicePart extends Omit<Part, 'files'> {
  readonly service: string
  readonly files: readonly RenderedServiceFile[]
}

export interface RenderedServiceFile extends ManagedFile {
  /** The text comes from as-found/ instead of from the service. */
  readonly asFound?: true
}

export interface GuestBridge {
  readonly node: string
  readonly network: string
  readonly name: string
  /** One of the guests that need it. */
  readonly guest: string
  /** Set for the bridge of a VLAN, which Proxmox VE creates if it is missing when a guest starts. */
  readonly isCreatedOnDemand?: true
  /** Set if the node needs it only for guests that may fail over to it. */
  readonly isForFailover?: true
}
