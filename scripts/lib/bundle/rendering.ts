/** A rendering: what every host of a lab should hold, and all that is known about it. Plain JSON, the same bytes for the same lab. */
import type {
  File,
  Group,
  Host,
  Id,
  Json,
  NewGuest,
  Part,
  PerHost,
  Release,
  SecretKind,
  Text,
} from '../../../renderers/renderer.ts'
import type { LabTraffic } from './lab-traffic.ts'

export type Sha256 = string

export interface Rendering {
  readonly format: 1
  readonly lab: string
  /** Deployments install the packages that parts need. Absent: a person does. */
  readonly packages?: 'install'
  /** By node, which of Proxmox's package repositories it uses. Absent if the lab leaves the sources alone. */
  readonly repositories?: PerHost<string>
  readonly hosts: PerHost<Bundle>
  /** Equal content is held once. A file names its content by digest. */
  readonly contents: Readonly<Record<Sha256, Text>>
  readonly secrets: Readonly<Record<Id, DeclaredSecret>>
  /** Guests that a deployment makes where they do not exist yet. Absent where there is none. */
  readonly guests?: PerHost<NewGuest>
  /** Absent if the lab has neither a firewall nor a flow, and in renderings by older releases. */
  readonly traffic?: LabTraffic
}

export interface DeclaredSecret {
  readonly kind: SecretKind
  /** Of the ciphertext; "unset" where the secret has no value yet, "on-host" where it is none of the lab's. Says nothing about the value. */
  readonly fingerprint: string
  /** Of a key pair that is made on a host, and not kept in the lab: that host. */
  readonly madeOn?: string
}

/** What one host should hold; on the host it is kept as manifest.json. */
export interface Bundle {
  readonly format: 1
  readonly lab: string
  readonly host: string
  readonly kind: Host['kind']
  readonly platform: Host['platform']
  /** The release that the lab says. Absent: it says none, or this was written down before it could. */
  readonly debian?: Release
  readonly way: Way
  /** The lab has it no more: this is what it is left with. */
  readonly leaves?: true
  /** By service: the settings a later change is judged by. */
  readonly services: Readonly<Record<string, { readonly version: number; readonly settings: Json }>>
  readonly parts: readonly PartManifest[]
  /** The groups that have a member here, or that something here carries. */
  readonly groups: readonly Group[]
}

/** How the deployer gets to the host. */
export interface Way {
  /** In order of preference. */
  readonly addresses: readonly string[]
  readonly port: number
  /** Ports on which sshd answers besides, while the port is being changed. Absent: none. */
  readonly otherPorts?: readonly number[]
  readonly user: string
  /** Nodes to jump through, in order of preference: any one of them will do. Empty: directly. */
  readonly via: readonly string[]
  /** Of a guest whose node tells its SSH host keys, so that nobody has to compare them. Absent of all others. */
  readonly guest?: { readonly tool: 'pct' | 'qm'; readonly vmid: number }
  /** What carries it. Absent in manifests of hosts that were deployed before this was written down. */
  readonly carriers?: readonly Carrier[]
}

/** An attachment to a network, on the host itself or on the node that a guest is reached through. */
export interface Carrier {
  /** "net:public@pve1". */
  readonly net: Id
  /** "vmbr0"; null where the lab names none. */
  readonly interface: string | null
}

export interface PartManifest extends Omit<Part, 'files'> {
  readonly service: string
  readonly files: readonly FileManifest[]
}

export interface FileManifest extends Omit<File, 'text'> {
  /** Of a file that others write too: our entries, by name, as they stand in it. */
  readonly entries?: Readonly<Record<string, string>>
  readonly content: Sha256
  /** Fingerprints of the secrets in it, by id. Of a pair that is made on a host, once it is deployed: see made-key.ts. */
  readonly secrets: Readonly<Record<Id, string>>
  /** Of the text with its holes and the fingerprints of the secrets in them: public. */
  readonly renderHash: Sha256
  /** Its text was found on the host: the settings of its service do not tell what it says. */
  readonly asFound?: true
}
