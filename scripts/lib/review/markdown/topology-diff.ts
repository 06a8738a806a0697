/**
 * The lab's hosts and networks, each marked with how a change affects it. Plain data, because it is part of the
 * `quorate diff --json` output.
 */
import { compareStrings, unique } from '../../../../renderers/shared/collections.ts'
import type { FileChange } from '../../bundle/compare.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { collectAvailabilityGroups } from '../../rollout/groups.ts'

export interface TopologyDiff {
  /** Sorted by name. */
  readonly networks: readonly NetworkInTopologyDiff[]
  /** Sorted by name. */
  readonly hosts: readonly HostInTopologyDiff[]
}

/** Null means unchanged. */
export type TopologyChangeKind = 'added' | 'removed' | 'changed' | null

export interface NetworkInTopologyDiff {
  readonly name: string
  readonly mark: Exclude<TopologyChangeKind, 'changed'>
}

export interface HostInTopologyDiff {
  readonly name: string
  /** The node that a guest runs on, or null for a node. */
  readonly on: string | null
  /** The networks in which something on the host needs or provides an address. Sorted. */
  readonly networks: readonly string[]
  readonly mark: TopologyChangeKind
  /** The parts with a changed file, for example "tinc.cluster". Sorted. */
  readonly parts: readonly string[]
}

/** `changes` are the changes from `before` to `after`. */
export function diffTopology(before: LabRendering, after: LabRendering, changes: readonly FileChange[]): TopologyDiff {
  const oldAttachments = networksByHost(before)
  const attachments = networksByHost(after)
  const changesByHost = Map.groupBy(changes, ({ host }) => host)
  const hosts = sortedUnion(Object.keys(before.hosts), Object.keys(after.hosts)).map((name): HostInTopologyDiff => {
    const old = getOwn(before.hosts, name)
    const next = getOwn(after.hosts, name)
    const parts = unique(changesByHost.get(name)?.map(({ part }) => part)).toSorted()
    const on = (next ?? old)?.way.via[0] ?? null
    const isChanged = parts.length > 0 || on !== (old?.way.via[0] ?? null)
    const mark = addedOrRemoved(old !== undefined, next !== undefined) ?? (isChanged ? 'changed' : null)
    const networks = unique((next === undefined ? oldAttachments : attachments).get(name)).toSorted()
    return { name, on, networks, mark, parts }
  })
  const oldNames = unique([...oldAttachments.values()].flatMap((networks) => [...networks]))
  const names = unique([...attachments.values()].flatMap((networks) => [...networks]))
  const markNetwork = (name: string) => ({ name, mark: addedOrRemoved(oldNames.includes(name), names.includes(name)) })
  return { networks: sortedUnion(oldNames, names).map(markNetwork), hosts }
}

function addedOrRemoved(existedBefore: boolean, existsNow: boolean): 'added' | 'removed' | null {
  return existedBefore === existsNow ? null : existsNow ? 'added' : 'removed'
}

/** Collects each host's networks from IDs such as "net:cluster@pve1". */
function networksByHost(rendering: LabRendering): ReadonlyMap<string, ReadonlySet<string>> {
  const attachments = new Map<string, Set<string>>()
  const addAttachment = (id: string) => {
    const [, network, host] = /^net:([^@]+)@(.+)$/.exec(id) ?? []
    if (network !== undefined && host !== undefined)
      attachments.set(host, (attachments.get(host) ?? new Set()).add(network))
  }
  for (const { way } of Object.values(rendering.hosts)) for (const { net } of way.carriers ?? []) addAttachment(net)
  for (const { members } of collectAvailabilityGroups(rendering).values())
    for (const { needs, provides } of members) for (const id of [...needs.flat(), ...provides]) addAttachment(id)
  return attachments
}

function sortedUnion(a: readonly string[], b: readonly string[]): readonly string[] {
  return unique([...a, ...b]).toSorted(compareStrings)
}

function getOwn<T>(map: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(map, key) ? map[key] : undefined
}
