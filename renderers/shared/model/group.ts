/** Servers that need each other, and how it is found out whether they are well. */
import type { Id } from './lab.ts'

/** A command whose answer tells whether something is well. */
export interface Probe {
  /** In the words of an operator: "corosync@pve1 is a member of a quorate cluster". */
  readonly title: string
  readonly run: readonly string[]
  readonly exit: readonly number[]
  /** A regular expression (flags "m") that standard output must match. */
  readonly stdout?: string
  /** A regular expression (flags "m") for what of standard output tells a person what is amiss. A fault quotes that, instead of `stdout` and the last line. */
  readonly quote?: string
  /** A regular expression (flags "mi") that standard error must not match. */
  readonly stderrNot?: string
  /** How long it may take to become well after a change; 0: it has to be well at once. */
  readonly withinSeconds: number
  /** So long it may be unwell while the group is watched, and counts as steady all the same: a second way that looks for itself again. So long a step waits for it, too. Absent: not at all. */
  readonly pausesSeconds?: number
  /** Hosts whose own members of the group have to be there for it to be well. It is not asked while one of them is known to be missing. */
  readonly peers?: readonly string[]
  /** It names the address of its one peer, which is another one once that host has changed. */
  readonly addressed?: true
}

export interface Member {
  readonly id: Id
  /** Empty: it stands on no host of ours, and the other members are asked about it. */
  readonly host: string
  readonly votes: number
  /** All of these, and of each the one or the other: [["net:cluster@pve1", "net:public@pve1"]]. */
  readonly needs: readonly (readonly Id[])[]
  /**
   * Of each of these members, as long as it is there itself, any one of these: {"corosync@pve1": ["net:public@pve1"]}. A quorum device votes only
   * where every node that stands has a way to it.
   */
  readonly needsWhile?: Readonly<Record<Id, readonly Id[]>>
  readonly provides: readonly Id[]
  /** All must be well for the member to count as there. */
  readonly up: readonly Probe[]
}

export interface Group {
  readonly id: Id
  readonly kind: 'quorum' | 'pool'
  /** Votes of a quorum, members of a pool, that must be there at any time. */
  readonly minimum: number
  /** How long it must be healthy and steady before the next step. */
  readonly soakSeconds: number
  /** In the order in which they are changed: backups before masters. */
  readonly members: readonly Member[]
  /** What the members must agree on. */
  readonly agree: readonly Agreement[]
  /** What a person can do where the group cannot spare a member, before all that holds for any group. Sentences without a full stop. */
  readonly waysOut?: readonly string[]
  /** What users get of the group; asked for from where they stand while a rollout is rehearsed. */
  readonly offers?: readonly Offer[]
}

/** Something that a guest in `network` can ask for. `title` in the words of a user: "the router 10.0.1.1". */
export type Offer = { readonly title: string; readonly network: string } &
  /** An address that answers pings. */
  (
    | { readonly kind: 'address'; readonly address: string }
    /** The way to the internet. */
    | { readonly kind: 'way-out' }
    /** Name servers, asked one after the other until one answers (resolv.conf(5)), and a name that they know: the first one's own. */
    | { readonly kind: 'names'; readonly addresses: readonly string[]; readonly name: string }
    /** Somebody gives leases. */
    | { readonly kind: 'leases' }
    /** A TCP port that answers. */
    | { readonly kind: 'port'; readonly address: string; readonly port: number }
  )

/** Asked of every member: what `pick` finds must be the same everywhere and hold still, or be found on exactly one. */
export interface Agreement {
  readonly title: string
  readonly run: readonly string[]
  /** A regular expression (flags "m"); its first group is the answer, all matches are joined. */
  readonly pick: string
  readonly across: 'same' | 'one'
}

/** The id by which a host's attachment to a network is known to members that need it. */
export function netId(network: string, host: string): Id {
  return `net:${network}@${host}`
}

/** The id by which what a host writes to the files that the nodes of a Proxmox VE cluster share waits for them. */
export function clusterFilesId(host: string): Id {
  return `fs:pve@${host}`
}

/** The id by which what answers at a TCP port of a host is known to members that need it. */
export function portId(port: number, host: string): Id {
  return `port:${port}@${host}`
}
