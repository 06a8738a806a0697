/** What an import reader gets and returns, and how it reports values that differ between hosts. */
import type { GuestCreateOptions, Json, Lab } from './lab.ts'
import type { Finding } from './findings.ts'
import type { SubOptions } from './guest-create-options.ts'

/**
 * The inverse of a renderer: derives a lab definition from the files of running hosts. Only `quorate import` loads it.
 * Its functions are pure and return plain data.
 */
export interface ImportReader {
  /** The files to read, as absolute paths. "*" matches any part of a name. */
  readonly paths: readonly string[]
  /**
   * Absolute paths that must exist on a host, besides the service's program, before the lab can deploy the service
   * there.
   */
  readonly needs?: readonly string[]
  /** Extracts facts about the lab as a whole, which are not specific to this service. */
  facts?(hosts: readonly RunningHost[]): readonly ImportFact[]
  /**
   * Derives the service's definition.
   * `lab`: built from the facts of all readers, without services.
   * `isValid`: whether the service's schema accepts a definition.
   * `mayContainSecret`: whether a text may contain a secret. Such a text must not be copied into the definition; only
   * the values of known keys may be taken from it.
   * `listSchemaErrors`: why the schema rejects a definition. A reader need not ask, because the import itself removes
   * and reports each value that the lab rejects.
   */
  service(
    hosts: readonly RunningHost[],
    lab: Lab,
    isValid: (service: Json) => boolean,
    mayContainSecret: (text: string) => boolean,
    listSchemaErrors: (service: Json) => readonly Finding[],
  ): ImportedService
  /**
   * The `paths` whose format cannot contain a secret. They may be imported even if they are not world-readable on the
   * host.
   */
  readonly plain?: readonly string[]
  /** Set if this reader runs last and takes the remaining files. It sees only files that no other service writes. */
  readonly takesRest?: true
}

export interface RunningHost {
  /** The name that the host will have in the lab. */
  readonly name: string
  readonly platform: 'proxmox' | 'debian'
  /** The content of /etc/debian_version, such as "12.9". Empty if the file is missing. */
  readonly debian: string
  /** The ID in /etc/os-release, such as "ubuntu". Absent if unknown. */
  readonly distribution?: string
  /** The text files that a reader requested, keyed by path. */
  readonly files: Readonly<Record<string, RunningHostFile>>
  /** The units that are enabled at boot, sorted. */
  readonly enabled: readonly string[]
  /** The paths that readers need and the host lacks. Absent if they were not checked. */
  readonly missing?: readonly string[]
  /** The addresses that the kernel reports, with prefix, except 127.0.0.0/8 and ::1. Absent if unknown. */
  readonly standing?: readonly { readonly interface: string; readonly address: string }[]
}

export interface RunningHostFile {
  /** Four octal digits. */
  readonly mode: string
  /** User and group, such as "root:root". */
  readonly owner: string
  readonly text: string
}

/** A line in a file on a host. Lines start at 1, and 0 refers to the whole file. */
export interface HostFileLocation {
  readonly host: string
  readonly path: string
  readonly line: number
}

/** Reports configuration that the lab cannot express. The message must not quote values, because they may be secret. */
export interface ImportRemark {
  readonly at: HostFileLocation
  readonly message: string
}

/** A setting that should be the same everywhere but differs between hosts. */
export interface ImportConflict {
  /** A description of the setting, such as 'the id of the router "services"'. */
  readonly what: string
  /** Two or more locations. The lab uses the value of the first. `says` must not contain a secret. */
  readonly places: readonly { readonly at: HostFileLocation; readonly says: string }[]
}

export interface ImportedService {
  /**
   * The content of services/<service>.yaml. Null if no host runs the service, or if the lab cannot express its
   * configuration.
   */
  readonly service: Json | null
  readonly secrets?: readonly ImportedSecret[]
  readonly remarks?: readonly ImportRemark[]
  readonly disagreements?: readonly ImportConflict[]
  /** The `backup` of guests, by name. */
  readonly guestBackups?: Readonly<Record<string, 'daily' | 'weekly' | false>>
  /** Custom files that belong to the definition, keyed by path below files/. */
  readonly files?: Readonly<Record<string, string>>
}

/** A plaintext secret that was found on a host. It is passed on for encryption and never shown. */
export interface ImportedSecret {
  /** The ID by which rendered files refer to the secret. */
  readonly id: string
  readonly value: string
  readonly at: HostFileLocation
}

/** A service-independent fact about the lab, derived from one file. */
export type ImportFact = { readonly at: HostFileLocation } & (
  | { readonly kind: 'lab'; readonly name: string }
  | { readonly kind: 'domain'; readonly domain: string }
  /** A cluster node with its node ID and its addresses, without prefix. */
  | { readonly kind: 'node'; readonly name: string; readonly id: number; readonly addresses?: readonly string[] }
  | GuestImportFact
  | InterfaceImportFact
  | VpnImportFact
  /** A virtual IP. `name` identifies what it serves. */
  | { readonly kind: 'moving'; readonly interface: string; readonly address: string; readonly name: string }
  /** The address that clients are given as their default gateway. */
  | { readonly kind: 'router'; readonly address: string }
)

export interface GuestImportFact {
  readonly kind: 'guest'
  readonly name: string
  readonly type: 'lxc' | 'vm'
  readonly vmid: number
  readonly node: string
  /** The guest's NICs, each identified by the node's bridge. */
  readonly feet: readonly {
    readonly bridge: string
    /** The VLAN tag. Absent if the NIC is untagged. */
    readonly tag?: string
    readonly addresses: readonly string[]
    readonly gateways: readonly string[]
    /** Set if the NIC has no static IPv4 address and uses DHCP. */
    readonly byDhcp?: true
    /** Absent if Proxmox VE has generated it. */
    readonly mac?: string
    readonly options?: SubOptions
  }[]
  readonly tags?: readonly string[]
  /** The operating system, as far as the node knows it. Absent for Debian. */
  readonly os?: 'ubuntu' | 'other'
  readonly memoryMiB?: number
  /** The guest's `create` settings. Absent if the lab cannot express them. */
  readonly create?: GuestCreateOptions
  /** The reason why a container has no `create`. */
  readonly whyNoCreate?: string
  /** The settings that stay on the guest because the lab cannot hold them, without their values. */
  readonly unmanaged?: readonly string[]
  /** The keys that change at the guest's next start. The other fields have the new values. */
  readonly pendingKeys?: readonly string[]
  readonly isTemplate?: true
}

/** A network interface of the host on which the fact was found. */
export interface InterfaceImportFact {
  readonly kind: 'link'
  readonly interface: string
  /** The ports of a bridge, or null for any other interface. */
  readonly ports: readonly string[] | null
  /** For an internal port of Open vSwitch, its bridge and tag, as in "vmbr0.20". */
  readonly vlanPort?: string
  /** In CIDR notation. */
  readonly addresses: readonly string[]
  readonly gateways: readonly string[]
  readonly mtu: number | null
  /** Set if a DHCP server assigns an additional address, which may change. */
  readonly byDhcp?: true
}

/** The host's attachment to a network that a service provides, such as a VPN. */
export interface VpnImportFact {
  readonly kind: 'carried'
  readonly network: string
  readonly carrier: string
  readonly interface: string
  readonly bridge: string | null
  /** In CIDR notation. If there is a bridge, the addresses are on the bridge. */
  readonly addresses: readonly string[]
  readonly mtu: number | null
}

export interface ObservedValue<T> {
  readonly at: HostFileLocation
  readonly value: T
}

/**
 * Returns the first observed value, or undefined if there is none. There is no majority vote: if values differ, a
 * conflict that lists each of them is added to `disagreements`.
 */
export function reconcileObservedValues<T extends string | number | null>(
  what: string,
  observations: readonly ObservedValue<T>[],
  disagreements: ImportConflict[],
): T | undefined {
  const [first] = observations
  if (first === undefined) return undefined
  const values = observations.map(({ value }) => value)
  const others = observations.filter(({ value }, index) => index > 0 && values.indexOf(value) === index)
  const places = [first, ...others].map(({ at, value }) => ({ at, says: value === null ? 'nothing' : String(value) }))
  if (others.length > 0) disagreements.push({ what, places })
  return first.value
}
