/** Finds addresses that no host has after a rollout although files of the lab still refer to them. */
import type { Group, Id } from '../../../renderers/renderer.ts'
import { compareStringsByCodeUnit } from '../../../renderers/shared/collections.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { groupAddresses, findContentsMentioningIps } from './address-references.ts'

export interface RemovedButReferencedIps {
  /** Such as "10.0.1.1". Sorted. */
  readonly addresses: readonly string[]
  /** The files that refer to any of the addresses, such as "/etc/dnsmasq.conf on dns1, dns2". */
  readonly referencedBy: readonly string[]
}

type Groups = ReadonlyMap<Id, Group>

/** For each group, the addresses that it had before the rollout and that no group has afterwards. */
export function findIpsDroppedByRollout(before: Groups, after: Groups): ReadonlyMap<Id, readonly string[]> {
  const kept = new Set([...after.values()].flatMap(groupAddresses))
  const dropped = [...before.values()].map(
    (group) => [group.id, groupAddresses(group).filter((address) => !kept.has(address))] as const,
  )
  return new Map(dropped.filter(([, addresses]) => addresses.length > 0))
}

/**
 * Finds addresses that disappear with a removed group although files still refer to them. An address that no file
 * refers to is assumed to have been removed on purpose.
 */
export function findRemovedButReferencedIps(
  abandoned: ReadonlyMap<Id, readonly string[]>,
  after: Groups,
  rendering: LabRendering,
): ReadonlyMap<Id, RemovedButReferencedIps> {
  const removed = [...abandoned].filter(([id]) => !after.has(id))
  return new Map(
    removed.flatMap(([id, dropped]) => {
      const addresses = dropped
        .filter((address) => findContentsMentioningIps(rendering, [address]).size > 0)
        .toSorted(compareStringsByCodeUnit)
      return addresses.length === 0
        ? []
        : [[id, { addresses, referencedBy: describeReferringFiles(rendering, addresses) }] as const]
    }),
  )
}

function describeReferringFiles(rendering: LabRendering, addresses: readonly string[]): readonly string[] {
  const digests = findContentsMentioningIps(rendering, addresses)
  const found = new Map<string, string[]>()
  for (const { host, parts } of Object.values(rendering.hosts)) {
    const files = parts.flatMap((part) => part.files).filter(({ content }) => digests.has(content))
    for (const { path } of files) found.set(path, [...(found.get(path) ?? []), host])
  }
  return [...found].map(([path, names]) => `${path} on ${names.join(', ')}`)
}
