/**
 * Works out which nodes can take over the guests of failed nodes, and which nodes are fenced (reset). A node is fenced
 * if it cannot tell whether its own guests were taken over. Pure.
 */
import type { FailoverPolicy, Group, Id, Lab } from '../../../renderers/renderer.ts'
import { groupByKey, unique } from '../../../renderers/shared/collections.ts'
import { hasGroupMinimumAvailable } from './group-capacity.ts'

export interface FencingSimulationResult {
  /** The nodes that keep quorum. Sorted. */
  readonly nodes: readonly string[]
  readonly resets: readonly string[]
  /** Everything that is down after the resets. */
  readonly down: ReadonlySet<Id>
}

/** Returns the groups in which a member provides `id`. */
export type ProviderGroupsByDependencyId = (id: Id) => readonly Group[]

/** Builds the index once, for repeated lookups. */
export function indexGroupsByProvidedDependency(groups: readonly Group[]): ProviderGroupsByDependencyId {
  const provided = groups.flatMap((group) =>
    unique(group.members.flatMap(({ provides }) => provides)).map((id) => ({ id, group })),
  )
  const providers = groupByKey(provided, ({ id }) => id)
  return (id) => (providers.get(id) ?? []).map(({ group }) => group)
}

/**
 * `downAfterResets` returns what is down if the given nodes are reset in addition to `failedNodes`. Repeats until
 * stable, because each reset removes a vote and may cause further resets.
 */
export function simulateFencing(
  lab: Lab,
  { guests, needs }: FailoverPolicy,
  findProviders: ProviderGroupsByDependencyId,
  failedNodes: readonly string[],
  downAfterResets: (resets: readonly string[]) => ReadonlySet<Id>,
): FencingSimulationResult {
  const nodesWithWatchdog = new Set(guests.map(({ guest }) => lab.hosts[guest]?.guest?.node ?? ''))
  const alive = Object.keys(needs).filter((name) => !failedNodes.includes(name))
  let resets: readonly string[] = []
  for (;;) {
    const down = downAfterResets(resets)
    const nodes = alive.filter(
      (name) => !resets.includes(name) && isQuorate(findProviders(needs[name] ?? ''), needs[name] ?? '', down),
    )
    const newlyFenced = alive.filter(
      (name) => nodesWithWatchdog.has(name) && !nodes.includes(name) && !resets.includes(name),
    )
    if (newlyFenced.length === 0) return { nodes, resets, down }
    resets = [...resets, ...newlyFenced].toSorted()
  }
}

/** Whether `id` is still available on the node and the quorum that provides it holds. */
function isQuorate(providers: readonly Group[], id: Id, down: ReadonlySet<Id>): boolean {
  return !down.has(id) && providers.every((group) => hasGroupMinimumAvailable(group, down))
}
