/** The other half of a renderer: what running hosts have → what the lab would say of it. Loaded by `quorate import` only. Plain data, pure. */
import type { Creation, Json, Lab } from './lab.ts'

export interface Reader {
  /** Files that it wants to see: absolute paths, with "*" for any part of a name. */
  readonly paths: readonly string[]
  /** What has to be on a host, besides the service's own program, before the lab can write its files there: absolute paths. */
  readonly needs?: readonly string[]
  /** What the files say of the lab as a whole, whatever service it concerns. */
  facts?(hosts: readonly RunningHost[]): readonly Fact[]
  /**
   * The service's own definition. `lab`: made of everybody's facts, without services. `isLegal`: whether the service's schema accepts a definition.
   * `maySecret`: whether a text may hold a secret; a definition never has anything of such a text but what its keys ask for.
   */
  service(
    hosts: readonly RunningHost[],
    lab: Lab,
    isLegal: (service: Json) => boolean,
    maySecret: (text: string) => boolean,
  ): ReadService
  /** Of `paths` those whose format has no place for a secret: they may come into a lab though only some may read them on their host. */
  readonly plain?: readonly string[]
  /** It comes last, for what no other service has a word for: its hosts have only files that nobody else writes. */
  readonly takesRest?: true
}

export interface RunningHost {
  /** As the lab will call it. */
  readonly name: string
  readonly platform: 'proxmox' | 'debian'
  /** The version that /etc/debian_version names, "12.9"; empty where there is none. */
  readonly debian: string
  /** By path, those that somebody asked for and that are text. */
  readonly files: Readonly<Record<string, RunningFile>>
  /** Units that start at boot, sorted. */
  readonly enabled: readonly string[]
  /** What readers need and it has not; absent where nobody asked. */
  readonly missing?: readonly string[]
  /** What its kernel says of its addresses, with prefix and without those of lo; absent where that is not known. */
  readonly standing?: readonly { readonly interface: string; readonly address: string }[]
}

export interface RunningFile {
  /** Four octal digits. */
  readonly mode: string
  /** "root:root" */
  readonly owner: string
  readonly text: string
}

/** A line on a host, from 1; 0 stands for the file as a whole. */
export interface Spot {
  readonly host: string
  readonly path: string
  readonly line: number
}

/** Something that was read and that the lab cannot say. The message quotes no value: it may be a secret. */
export interface Remark {
  readonly at: Spot
  readonly message: string
}

/** Hosts that say different things of what should be one. */
export interface Disagreement {
  /** "the id of the router "services"" */
  readonly what: string
  /** Two or more; the first is what the lab says now. `says` is no secret. */
  readonly places: readonly { readonly at: Spot; readonly says: string }[]
}

export interface ReadService {
  /** What services/<service>.yaml should hold; null where no host runs it, or the lab has no word for how it does. */
  readonly service: Json | null
  readonly secrets?: readonly FoundSecret[]
  readonly remarks?: readonly Remark[]
  readonly disagreements?: readonly Disagreement[]
  /** The user's own files that go with it, by path below files/. */
  readonly files?: Readonly<Record<string, string>>
}

/** A secret that stands in clear on a host. It is handed on to be encrypted, and shown nowhere. */
export interface FoundSecret {
  /** As the rendered files name it. */
  readonly id: string
  readonly value: string
  readonly at: Spot
}

/** What one file says of the lab, in words that no service owns. */
export type Fact = { readonly at: Spot } & (
  | { readonly kind: 'lab'; readonly name: string }
  | { readonly kind: 'domain'; readonly domain: string }
  /** `name` is a node and has this number in the cluster, and these addresses, without prefix. */
  | { readonly kind: 'node'; readonly name: string; readonly id: number; readonly addresses?: readonly string[] }
  | GuestFact
  | LinkFact
  | CarriedFact
  /** An address that moves between hosts; `name`: of what is behind it. */
  | { readonly kind: 'moving'; readonly interface: string; readonly address: string; readonly name: string }
  /** An address that clients are told to send everything to that is not for their network. */
  | { readonly kind: 'router'; readonly address: string }
)

export interface GuestFact {
  readonly kind: 'guest'
  readonly name: string
  readonly type: 'lxc' | 'vm'
  readonly vmid: number
  readonly node: string
  /** By the node's bridge. */
  readonly feet: readonly {
    readonly bridge: string
    /** Of the VLAN; absent where its packets have none. */
    readonly tag?: string
    readonly addresses: readonly string[]
    readonly gateways: readonly string[]
  }[]
  readonly memoryMiB?: number
  /** What the lab would say of how it is made; absent where it has no word for that. */
  readonly create?: Creation
  /** Why a container has no `create`. */
  readonly whyNoCreate?: string
  readonly isTemplate?: true
}

/** An interface of the host that the fact is from. */
export interface LinkFact {
  readonly kind: 'link'
  readonly interface: string
  /** Of a bridge, what is plugged into it; null for any other interface. */
  readonly ports: readonly string[] | null
  /** With prefix. */
  readonly addresses: readonly string[]
  readonly gateways: readonly string[]
  readonly mtu: number | null
  /** Somebody else gives it another address, and may change it. */
  readonly byDhcp?: true
}

/** An attachment of that host to a network that a service carries. */
export interface CarriedFact {
  readonly kind: 'carried'
  readonly network: string
  readonly carrier: string
  readonly interface: string
  readonly bridge: string | null
  /** With prefix; where there is a bridge, that has them. */
  readonly addresses: readonly string[]
  readonly mtu: number | null
}
