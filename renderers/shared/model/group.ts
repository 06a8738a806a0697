/** Types for groups of servers that depend on each other, and for their health probes. */
import type { Id } from './lab.ts'

/** A health check: a command, and the result that it must give. */
export interface Probe {
  /** The healthy state as an operator would describe it, such as "corosync@pve1 is a member of a quorate cluster". */
  readonly title: string
  readonly run: readonly string[]
  readonly exit: readonly number[]
  /**
   * The name of an application. The command then prints one sentence for each problem, which starts with the name of the
   * service that has it, and messages quote those sentences. The time of other probes starts once this one passes.
   */
  readonly subject?: string
  /** With `subject`: the services whose problems do not count. A run sets it to those that had one before. */
  readonly excused?: readonly string[]
  /** The exit code with which the command says that waiting will not help. */
  readonly finalExit?: number
  /** For `Part.probe`: what differs in the step that changes the part, which may ask for more or excuse what was down before. */
  readonly inOwnStep?: { readonly run: readonly string[]; readonly withinSeconds: number }
  /** For `Part.probe`: prints log lines as "SERVICE | TEXT" for the report of a failure. It runs before the rollback. */
  readonly logs?: readonly string[]
  /** A regular expression (flags "m") that standard output must match. */
  readonly stdout?: string
  /**
   * A regular expression (flags "m") that selects the relevant part of standard output. A failure message quotes the
   * matches instead of `stdout` and the last line.
   */
  readonly quote?: string
  /** A regular expression (flags "mi") that standard error must not match. */
  readonly stderrNot?: string
  /**
   * Only for `Part.check`, in place of `stdout` and `stderrNot`. A regular expression (flags "m") that matches each
   * problem in the output. The check fails only for problems that the command does not also report for the live files,
   * and is skipped if the program is missing (exit code 127). If there are capture groups, only those are compared.
   * An unexpected exit code without any match counts as one problem.
   */
  readonly complaints?: string
  /** A regular expression (flags "m") for the `complaints` that are printed, but do not fail the check. */
  readonly warnings?: string
  /** A regular expression (flags "m") for the `complaints` that count even if the live files have them too. */
  readonly alwaysNew?: string
  /** How long the probe may take to succeed after a change. With 0 it must succeed immediately. */
  readonly withinSeconds: number
  /**
   * How long the probe may fail before the group counts as unstable, for example while a redundant link reconnects. A
   * step also waits this long for the probe. If absent, no failure is tolerated.
   */
  readonly pausesSeconds?: number
  /**
   * Other hosts that must be up for the probe to succeed. The probe is skipped while the group member on one of those
   * hosts is known to be down.
   */
  readonly peers?: readonly string[]
  /**
   * Set if the probe has a single peer and contains that peer's IP address. The address may be outdated once the
   * rollout has changed the peer.
   */
  readonly addressed?: true
}

/** A command that must exit with 0 and, if `stdout` is set, print a match. */
export interface ReloadCheck extends Pick<Probe, 'run' | 'stdout'> {
  /**
   * Set if the reload only loads rules into the kernel, and the command reads them back. No daemon is involved that could
   * fail later, so the proof also ends the soak of the step's groups, and counts in the `access` layer too.
   */
  readonly isKernelOnly?: true
  /**
   * Set if the step changes only records that quorate generates, such as DNS names, and none of the daemon's settings.
   * The proof then ends every soak of the step, on the first host too. Exit code 2 means that the command cannot tell,
   * and the step keeps its soak. Any other error means that the records are not loaded, and fails the step if it persists.
   * In a group that votes, the step keeps its soak.
   */
  readonly isRecordsOnly?: true
}

export interface GroupMember {
  readonly id: Id
  /** Empty if the member is not on a lab host. Its health is then probed on the other members. */
  readonly host: string
  readonly votes: number
  /**
   * The member's dependencies. It needs at least one ID from each inner list: [["net:cluster@pve1",
   * "net:public@pve1"]].
   */
  readonly needs: readonly (readonly Id[])[]
  /**
   * Conditional dependencies. While the member in a key is up, one of the listed IDs is needed: {"corosync@pve1":
   * ["net:public@pve1"]}. For example, a quorum device votes only if every running node can reach it.
   */
  readonly needsWhile?: Readonly<Record<Id, readonly Id[]>>
  readonly provides: readonly Id[]
  /** All these probes must succeed for the member to count as up. */
  readonly up: readonly Probe[]
  /** Set for a guest that is probed from its node instead. `up` is then empty. */
  readonly endpoint?: GuestEndpoint
}

/** A TCP port or URL of a guest, which responds while the guest is up. */
export type GuestEndpoint = {
  readonly network: string
  /** The nodes' network that carries `network`, if they have no address in that one. */
  readonly uplink?: string
  readonly address: string
  readonly port: number
  /** The path to request by HTTP. If absent, the port only has to accept a connection. */
  readonly path?: string
  readonly tls?: true
  /** The expected HTTP status. If absent, any from 200 to 399. */
  readonly status?: number
  /** The nodes that the guest may be on, starting with its node in the lab. */
  readonly nodes: readonly string[]
  /** Absent if the node does not run Proxmox VE. */
  readonly vmid?: number
  /** How long the guest may take to respond after it was started. */
  readonly bootSeconds: number
}

export interface Group {
  readonly id: Id
  readonly kind: 'quorum' | 'pool'
  /** The number of votes (quorum) or members (pool) that must be up at all times. */
  readonly minimum: number
  /** How long the group must stay healthy and stable before the next step. */
  readonly soakSeconds: number
  /** In rollout order, with standby members before the active one. */
  readonly members: readonly GroupMember[]
  /** Values on which the members must agree. */
  readonly agree: readonly AgreementCheck[]
  /**
   * Suggestions for the administrator if the group cannot spare a member, shown before the generic ones. Each is a
   * sentence without a full stop.
   */
  readonly waysOut?: readonly string[]
  /**
   * Set for a pool whose clients use one member, which the lab does not name, and never switch to another. The failure
   * analysis then counts every member as needed. Rollouts and requirements still use `minimum`.
   */
  readonly noFailover?: { readonly help: string }
  /** The services that the group provides to clients. A rehearsal tests them from the clients' network. */
  readonly offers?: readonly ClientFacingService[]
  /**
   * Set if the group's servers are installed outside quorate and no file defines them. The new lab's definition then
   * applies from the first step. Plans show the group's count under `title`, and `--accept-outage SERVICE` accepts all
   * such groups of the service.
   */
  readonly external?: { readonly service: string; readonly title: string }
}

/**
 * A service that a guest in `network` can use. `title` is its name from the user's view, such as "the router 10.0.1.1".
 */
export type ClientFacingService = { readonly title: string; readonly network: string } &
  /** An address that responds to pings. */
  (
    | { readonly kind: 'address'; readonly address: string }
    /** A route to the internet. */
    | { readonly kind: 'way-out' }
    /**
     * Name servers that are tried in order until one responds (resolv.conf(5)). `name` is the name to look up, which is
     * that of the first server.
     */
    | { readonly kind: 'names'; readonly addresses: readonly string[]; readonly name: string }
    /** A DHCP server. */
    | { readonly kind: 'leases' }
    /** A TCP port that accepts connections. */
    | { readonly kind: 'port'; readonly address: string; readonly port: number }
  )

/**
 * A command that runs on every member, to check that the members agree. `pick` extracts a value from the output.
 * "same": the value must be equal and stable on all members.
 * "one": exactly one member must have a value.
 */
export interface AgreementCheck {
  readonly title: string
  readonly run: readonly string[]
  /** A regular expression (flags "m"). The value is the first capture group of all matches, joined. */
  readonly pick: string
  readonly across: 'same' | 'one'
}

/** Returns the dependency ID of a host's attachment to a network. */
export function networkAttachmentId(network: string, host: string): Id {
  return `net:${network}@${host}`
}

/**
 * Returns the dependency ID of a unit on a host. For example, a virtual IP depends on the unit that serves it, and
 * moves away if that unit is down.
 */
export function systemdUnitDependencyId(unit: string, host: string): Id {
  return `unit:${unit}@${host}`
}

/**
 * Returns the dependency ID of the Proxmox VE cluster file system (/etc/pve) on a host. Writes to shared files depend
 * on it.
 */
export function clusterFilesystemId(host: string): Id {
  return `fs:pve@${host}`
}

/** Returns the dependency ID of the flows that a service needs (`Flow.neededBy`) in a host's firewall. */
export function filteredFlowId(service: string, host: string): Id {
  return `flow:${service}@${host}`
}

/** Returns the dependency ID of the service that listens on a TCP port of a host. */
export function tcpPortId(port: number, host: string): Id {
  return `port:${port}@${host}`
}
