/** What the site shows about a service: its purpose, its hosts, and how many of them have to be up. */
import type { Flow, Group, Lab, Renderer } from '../../../renderers/renderer.ts'
import { compareCodeUnits } from '../bundle/canonical.ts'
import type { PartManifest, Rendering } from '../bundle/rendering.ts'
import { collectGroups } from '../rollout/groups.ts'
import { sortInLabOrder } from './host-order.ts'

export interface ServiceOverview {
  readonly name: string
  /** The description from the service's schema. */
  readonly about: string
  /** Sorted. */
  readonly hosts: readonly string[]
  readonly groups: readonly Group[]
  /** Incoming traffic to the service's hosts. */
  readonly flows: readonly Flow[]
  readonly parts: readonly { readonly host: string; readonly part: PartManifest }[]
}

/** Sorted by name. */
export function buildServiceOverviews(
  lab: Lab,
  rendering: Rendering,
  renderers: readonly Renderer[],
): readonly ServiceOverview[] {
  const groups = [...collectGroups(rendering).values()]
  const bundles = Object.values(rendering.hosts)
  return Object.keys(lab.services)
    .toSorted(compareCodeUnits)
    .map((name) => {
      const renderer = renderers.find(({ service }) => service === name)
      const { description = '' } = (renderer?.schema ?? {}) as { readonly description?: string }
      return {
        name,
        about: description,
        hosts: bundles.filter(({ services }) => Object.hasOwn(services, name)).map(({ host }) => host),
        groups: groups.filter(({ id }) => id === name || id.startsWith(`${name}.`)),
        flows: renderer?.flows?.(lab) ?? [],
        parts: bundles.flatMap(({ host, parts }) =>
          parts.filter(({ service }) => service === name).map((part) => ({ host, part })),
        ),
      }
    })
}

/**
 * Returns the distinct hosts of a group's members. If the group has virtual IPs, the master comes first, followed by
 * the standby hosts.
 */
export function groupMemberHosts(lab: Lab, group: Group): readonly string[] {
  const hosts = [...new Set(group.members.map(({ host }) => host))]
  if (groupFailoverAddresses(group).length > 0) return hosts.toReversed()
  return sortInLabOrder(lab, hosts)
}

/** Returns the addresses that fail over to another member if their holder goes down. */
export function groupFailoverAddresses({ offers = [], agree }: Group): readonly string[] {
  if (!agree.some(({ across }) => across === 'one')) return []
  return [...new Set(offers.flatMap((offer) => (offer.kind === 'address' ? [offer.address] : [])))]
}

/** Says in a few words how many members have to be up. */
export function describeGroupMinimum(group: Group): string {
  const { kind, minimum, members } = group
  if (kind === 'quorum') {
    const votes = members.reduce((sum, member) => sum + member.votes, 0)
    return `needs ${minimum} of ${votes} votes`
  }
  const carried = members.flatMap(({ provides }) => provides.flatMap((id) => /^net:(.*)@/.exec(id)?.[1] ?? []))
  if (carried.length > 0) return `carries ${[...new Set(carried)].toSorted(compareCodeUnits).join(', ')}`
  if (members.length === 1) return 'single instance'
  if (minimum === 0) return 'independent hosts'
  return groupFailoverAddresses(group).length > 0 ? 'active/standby' : `needs ${minimum} of ${members.length}`
}
