/** A partially resolved lab: everything that could be resolved, with the source locations that the rules report. */
import type { InterfaceAddress, Lab, LabPath } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import type { IpRange } from '../ip-address.ts'

export interface DraftLab {
  /** Excludes everything that is unresolved. */
  readonly lab: Lab
  /** All addresses of all hosts in `lab`. */
  readonly addresses: readonly LocatedAddress[]
  readonly gateways: readonly LocatedGateway[]
  readonly routers: readonly LocatedVirtualIp[]
  /** Every address that appears in any file, including range limits and unresolved items. None of them is free. */
  readonly mentioned: ReadonlySet<string>
  /** Every address range that appears in any file, such as a DHCP pool. No address within them is free. */
  readonly leased: readonly IpRange[]
  readonly unresolved: UnresolvedNames
}

export interface LocatedAddress {
  readonly host: string
  readonly network: string
  readonly address: InterfaceAddress
  /** True if the prefix is written explicitly, false if it is taken from the network. */
  readonly prefixWritten: boolean
  readonly at: LabPath
}

export interface LocatedGateway {
  readonly host: string
  readonly network: string
  readonly ip: string
  readonly family: 4 | 6
  readonly at: LabPath
}

/** A virtual IP, which moves between hosts. */
export interface LocatedVirtualIp {
  readonly network: string
  /** Null for the network's virtual router. */
  readonly name: string | null
  readonly ip: string
  readonly at: LabPath
}

/**
 * Items that exist but could not be resolved. Referring to them is not an error, and neither is anything that is
 * missing because of them.
 */
export interface UnresolvedNames {
  readonly hosts: ReadonlySet<string>
  /** Null if networks.yaml itself is unreadable, in which case any name may be a network. */
  readonly networks: ReadonlySet<string> | null
  readonly services: ReadonlySet<string>
  /** The tags of the unresolved hosts. */
  readonly tags: ReadonlySet<string>
  /** The paths of files with errors. */
  readonly files: ReadonlySet<string>
}

/** Checks the whole draft and returns all violations. */
export type LabRule = (draft: DraftLab) => readonly Finding[]

/** Whether the name is that of a resolved network, or may be that of an unresolved one. */
export function isDeclaredNetwork(draft: Pick<DraftLab, 'lab' | 'unresolved'>, name: string): boolean {
  return Object.hasOwn(draft.lab.networks, name) || isUnresolvedNetwork(draft.unresolved, name)
}

export function isUnresolvedNetwork(unresolved: UnresolvedNames, name: string): boolean {
  return unresolved.networks === null || unresolved.networks.has(name)
}

/** For example "a, b and c". */
export function joinWithAnd(words: readonly string[]): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)!}`
}
