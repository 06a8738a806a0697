/** Finds addresses that no host has after a rollout although files of the lab still refer to them. */
import type { Group, Id } from '../../../renderers/renderer.ts'
import { compareCodeUnits } from '../bundle/canonical.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { groupVirtualIps, findAddressReferences } from './address-references.ts'

export interface DanglingAddresses {
  /** Such as "10.0.1.1". Sorted. */
  readonly addresses: readonly string[]
  /** The files that refer to any of them, such as "/etc/dnsmasq.conf on dns1, dns2". */
  readonly referencedBy: readonly string[]
}

type Groups = ReadonlyMap<Id, Group>

/** For each group, the addresses that it had before the rollout and that no group has afterwards. */
export function findAbandonedAddresses(before: Groups, after: Groups): ReadonlyMap<Id, readonly string[]> {
  const kept = new Set([...after.values()].flatMap(groupVirtualIps))
  const dropped = [...before.values()].map(
    (group) => [group.id, groupVirtualIps(group).filter((address) => !kept.has(address))] as const,
  )
  return new Map(dropped.filter(([, addresses]) => addresses.length > 0))
}

/**
 * The abandoned addresses of removed groups that files still refer to. An address that nothing refers to is assumed to
 * have been removed on purpose.
 */
export function findDanglingAddresses(
  abandoned: ReadonlyMap<Id, readonly string[]>,
  after: Groups,
  rendering: Rendering,
): ReadonlyMap<Id, DanglingAddresses> {
  const removed = [...abandoned].filter(([id]) => !after.has(id))
  return new Map(
    removed.flatMap(([id, dropped]) => {
      const addresses = dropped
        .filter((address) => findAddressReferences(rendering, [address]).size > 0)
        .toSorted(compareCodeUnits)
      return addresses.length === 0
        ? []
        : [[id, { addresses, referencedBy: describeReferringFiles(rendering, addresses) }] as const]
    }),
  )
}

function describeReferringFiles(rendering: Rendering, addresses: readonly string[]): readonly string[] {
  const digests = findAddressReferences(rendering, addresses)
  const found = new Map<string, string[]>()
  for (const { host, parts } of Object.values(rendering.hosts)) {
    const files = parts.flatMap((part) => part.files).filter(({ content }) => digests.has(content))
    for (const { path } of files) found.set(path, [...(found.get(path) ?? []), host])
  }
  return [...found].map(([path, names]) => `${path} on ${names.join(', ')}`)
}
