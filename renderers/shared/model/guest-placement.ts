/** Decides whether a node can take over a guest. The facts come from the lab in an analysis, and from the nodes in a run. */

export interface GuestPlacementNeeds<Tie> {
  /** The devices and folders of its node that the guest uses. */
  readonly ties: readonly Tie[]
  /** Whether the guest is running when it leaves its node. It is not in a failover. */
  readonly isRunning: boolean
  /** The storages and networks that the guest uses, each with whether the node has it. */
  readonly storages: ReadonlyMap<string, boolean>
  readonly networks: ReadonlyMap<string, boolean>
  /** In the same unit. NaN if a value is unknown. */
  readonly memory: { readonly needed: number; readonly spare: number }
}

export type GuestPlacementObstacle<Tie> =
  | { readonly kind: 'device' | 'mapped-device'; readonly ties: readonly [Tie, ...Tie[]] }
  | { readonly kind: 'storage' | 'network'; readonly name: string }
  | { readonly kind: 'memory' }

/** Unknown memory is an obstacle. A mapped device is one only while the guest is running. */
export function findGuestPlacementObstacles<Tie extends { readonly isMapped: boolean }>({
  ties,
  isRunning,
  storages,
  networks,
  memory,
}: GuestPlacementNeeds<Tie>): readonly GuestPlacementObstacle<Tie>[] {
  const tiedBy = (kind: 'device' | 'mapped-device') => {
    const [first, ...rest] = ties.filter(({ isMapped }) => isMapped === (kind === 'mapped-device'))
    return first === undefined ? [] : [{ kind, ties: [first, ...rest] as const }]
  }
  const missing = (kind: 'storage' | 'network', isPresent: ReadonlyMap<string, boolean>) =>
    [...isPresent].flatMap(([name, has]) => (has ? [] : [{ kind, name }]))
  return [
    ...tiedBy('device'),
    ...(isRunning ? tiedBy('mapped-device') : []),
    ...missing('storage', storages),
    ...missing('network', networks),
    ...(memory.needed <= memory.spare ? [] : [{ kind: 'memory' } as const]),
  ]
}
