/** Looks up links by link number, which is how corosync identifies them. */
import type { CorosyncClusterSettings, CorosyncSettings } from './settings.ts'

/** The old and new address of one node on a link. */
export interface CorosyncLinkAddressChange {
  readonly name: string
  readonly from: string
  readonly to: string
}

/** Returns the nodes that stay in the cluster and get a different address on this link. */
export function findCorosyncLinkAddressChanges(
  number: number,
  old: CorosyncSettings,
  next: CorosyncSettings,
): readonly CorosyncLinkAddressChange[] {
  return next.cluster.nodes.flatMap(({ name }) => {
    const [from, to] = [
      nodeAddressOnCorosyncLink(number, old.cluster, name),
      nodeAddressOnCorosyncLink(number, next.cluster, name),
    ]
    return from === null || to === null || from === to ? [] : [{ name, from, to }]
  })
}

export function nodeAddressOnCorosyncLink(
  number: number,
  cluster: CorosyncClusterSettings,
  name: string,
): string | null {
  const index = cluster.numbers.indexOf(number)
  return cluster.nodes.find((node) => node.name === name)?.addresses[index] ?? null
}

export function corosyncLinkNetworkName(number: number, { cluster, links }: CorosyncSettings): string {
  return links[cluster.numbers.indexOf(number)] ?? ''
}

/** Returns the lowest unused link number above 0, or null. corosync supports links 0–7. */
export function findFreeCorosyncLinkNumber({ cluster }: CorosyncSettings): number | null {
  return [1, 2, 3, 4, 5, 6, 7].find((number) => !cluster.numbers.includes(number)) ?? null
}
