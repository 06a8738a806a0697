/** What a packet filter tells quorate about its rules, and how a user adds a flow to them. */
import type { Probe } from './group.ts'
import type { PortOrRange } from './flow.ts'

/** The TCP and UDP traffic that one host's packet filter accepts. New connections that match no rule are dropped. */
export interface PacketFilter {
  /** The ID of the service part whose deployment makes the host start dropping unmatched connections. */
  readonly closingPart: string
  /** Succeeds while the host drops traffic. An administrator may have stopped the filter. */
  readonly isEnforced: Probe
  readonly rules: readonly AcceptRule[]
  /** Set if the rules also apply to connections that DNAT redirects, by their original port. */
  readonly publishedPorts?: {
    /** The file of `closingPart` that makes the host drop them. */
    readonly closingFile: string
    /** The outgoing interfaces for which they apply; a trailing "*" matches any suffix. Null: all interfaces. */
    readonly interfaces: readonly string[] | null
  }
}

export interface AcceptRule {
  /** The title of the flow that the rule is for. */
  readonly title: string
  /** The incoming interface; a trailing "*" matches any suffix. Null: any interface. */
  readonly interface: string | null
  /** The source addresses and subnets. Null allows any source. */
  readonly from: readonly string[] | null
  readonly protocol: 'tcp' | 'udp'
  readonly ports: readonly PortOrRange[]
}

/** A flow that a deployment asks the user to add to the lab. */
export interface SuggestedFlow {
  readonly name: string
  /** Host names and addresses. */
  readonly from: readonly string[]
  readonly to: readonly string[]
  readonly protocol: 'tcp' | 'udp'
  readonly ports: readonly PortOrRange[]
}

/** Lines for the user to paste into a file. */
export interface ConfigSnippet {
  /** Relative to the lab's folder, or "host:/path". */
  readonly file: string
  /** Where to paste the lines, such as 'under "flows:"'. */
  readonly position: string
  readonly lines: readonly string[]
}

export interface FlowSnippet {
  readonly snippet: ConfigSnippet
  /** The same YAML on one line, for messages. */
  readonly oneLine: string
}
