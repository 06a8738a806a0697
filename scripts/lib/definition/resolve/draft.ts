/** A partially resolved lab: everything that could be resolved, with the source locations that the rules report. */
import type { InterfaceAddress, Lab, LabPath } from '../../../../renderers/shared/model/lab.ts'
import type { IpRange } from '../../../../renderers/shared/network/subnet.ts'
import { collectFindings, type Reporter } from '../../../../renderers/shared/model/findings.ts'
import type { Finding } from '../../../../renderers/renderer.ts'

export interface LabDraft {
  /** The lab without the items that could not be resolved. */
  readonly lab: Lab
  /** All addresses of all hosts in `lab`. */
  readonly addresses: readonly LocatedAddress[]
  readonly gateways: readonly LocatedGateway[]
  readonly routers: readonly LocatedVirtualIp[]
  /** Every address that appears in any file, including range limits and unresolved items. None of them is free. */
  readonly mentionedAddresses: ReadonlySet<string>
  /** Every address range that appears in any file, such as a DHCP pool. No address within them is free. */
  readonly mentionedRanges: readonly IpRange[]
  readonly unresolved: UnresolvedItems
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
 * Items that the lab declares but that could not be resolved. A reference to such an item is not reported as an error.
 * Neither is anything that is missing only because of such an item.
 */
export interface UnresolvedItems {
  readonly hosts: ReadonlySet<string>
  /** Null if networks.yaml itself is unreadable, in which case any name may be a network. */
  readonly networks: ReadonlySet<string> | null
  readonly services: ReadonlySet<string>
  /** The tags of the unresolved hosts. */
  readonly tags: ReadonlySet<string>
  /** The paths of files with errors. */
  readonly files: ReadonlySet<string>
}

/** Whether the name may belong to a network that could not be resolved. */
export function isUnresolvedNetwork(unresolved: UnresolvedItems, name: string): boolean {
  return unresolved.networks === null || unresolved.networks.has(name)
}

/** Adds what `resolve` reports to its result. If there is any finding, the item counts as unresolved. */
export function resolveWithFindings<T>(
  at: LabPath,
  resolve: (report: Reporter) => T,
): T & { findings: readonly Finding[] } {
  let item!: T
  const findings = collectFindings(at, (report) => (item = resolve(report)))
  return { ...item, findings }
}

/** Pairs a text, or each text of a list, with the reporter for its place. */
export function locateTexts(report: Reporter, texts: string | readonly string[] | undefined): [string, Reporter][] {
  return typeof texts === 'string' ? [[texts, report]] : (texts ?? []).map((text, index) => [text, report.at(index)])
}
