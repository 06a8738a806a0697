/** What the site shows about a service: its purpose, its hosts, and how many of them have to be up. */
import type { Flow, Group, Lab, Renderer } from '../../../renderers/renderer.ts'
import { compareStringsByCodeUnit, unique, sumBy } from '../../../renderers/shared/collections.ts'
import type { ServicePartManifest, LabRendering } from '../bundle/rendering.ts'
import { collectAvailabilityGroups } from '../rollout/groups.ts'
import { sortHostNamesInLabOrder } from './host-order.ts'

export interface DocsSiteServiceOverview {
  readonly name: string
  /** The description from the service's schema. */
  readonly description: string
  /** The lab file that defines the service. */
  readonly definedIn: string
  /** Sorted. */
  readonly hosts: readonly string[]
  readonly groups: readonly Group[]
  /** Incoming traffic to the service's hosts. */
  readonly flows: readonly Flow[]
  readonly parts: readonly { readonly host: string; readonly part: ServicePartManifest }[]
}

/** Sorted by name. */
export function buildDocsSiteServiceOverviews(
  lab: Lab,
  rendering: LabRendering,
  renderers: readonly Renderer[],
): readonly DocsSiteServiceOverview[] {
  const groups = [...collectAvailabilityGroups(rendering).values()]
  const bundles = Object.values(rendering.hosts)
  return Object.keys(lab.services)
    .toSorted(compareStringsByCodeUnit)
    .map((name) => {
      const renderer = renderers.find(({ service }) => service === name)
      const { description = '' } = (renderer?.schema ?? {}) as { readonly description?: string }
      return {
        name,
        description,
        definedIn: renderer?.isDefinedInLabFile === true ? 'lab.yaml' : `services/${name}.yaml`,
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
export function hostsOfAvailabilityGroup(lab: Lab, group: Group): readonly string[] {
  const hosts = unique(group.members.map(({ host }) => host))
  if (failoverIpsOfAvailabilityGroup(group).length > 0) return hosts.toReversed()
  return sortHostNamesInLabOrder(lab, hosts)
}

/** Returns the addresses that fail over to another member if their holder goes down. */
export function failoverIpsOfAvailabilityGroup({ offers = [], agree }: Group): readonly string[] {
  if (!agree.some(({ across }) => across === 'one')) return []
  return unique(offers.flatMap((offer) => (offer.kind === 'address' ? [offer.address] : [])))
}

/** Says in a few words how many members have to be up. */
export function describeMinimumMembersUp(group: Group): string {
  const { kind, minimum, members } = group
  if (kind === 'quorum') {
    const votes = sumBy(members, (member) => member.votes)
    return `needs ${minimum} of ${votes} votes`
  }
  const carried = members.flatMap(({ provides }) => provides.flatMap((id) => /^net:(.*)@/.exec(id)?.[1] ?? []))
  if (carried.length > 0) return `carries ${unique(carried).toSorted(compareStringsByCodeUnit).join(', ')}`
  if (members.length === 1) return 'single instance'
  if (minimum === 0) return 'independent hosts'
  return failoverIpsOfAvailabilityGroup(group).length > 0 ? 'active/standby' : `needs ${minimum} of ${members.length}`
}
