/** Handles nodes that join or leave the cluster. */
import { isDeepStrictEqual } from 'node:util'
import type { CorosyncChangeRefusal } from './refusal.ts'
import type { CorosyncClusterSettings } from './settings.ts'

/**
 * Returns null if the membership change can be deployed. On Proxmox VE, the deployment adds or removes nodes with pvecm
 * before it writes corosync.conf (see proxmox-cluster.ts), and cannot do both in one change.
 */
export function refuseUnsafeNodeJoinOrLeave(
  old: CorosyncClusterSettings,
  next: CorosyncClusterSettings,
  isProxmox: boolean,
): CorosyncChangeRefusal | null {
  const why = describeNodeJoinsAndLeaves(old, next)
  if (why === null) return null
  if (!isDeepStrictEqual(old.numbers, next.numbers)) {
    const manual = 'Change the links in a separate commit and run quorate deploy --apply, then change the nodes.'
    return { why: `${why} while links are added or removed`, manual }
  }
  if (!isProxmox || nodeNameDifference(old, next).length === 0 || nodeNameDifference(next, old).length === 0)
    return null
  return {
    why,
    manual: 'Remove the old nodes first and run quorate deploy --apply, then add the new nodes in a separate commit.',
  }
}

/** Returns a phrase such as "pve4 joins the cluster", or null if the nodes are unchanged. */
export function describeNodeJoinsAndLeaves(old: CorosyncClusterSettings, next: CorosyncClusterSettings): string | null {
  const describe = (names: readonly string[], verb: string) =>
    names.length === 0 ? [] : [`${names.join(', ')} ${names.length === 1 ? `${verb}s` : verb} the cluster`]
  const all = [...describe(nodeNameDifference(next, old), 'join'), ...describe(nodeNameDifference(old, next), 'leave')]
  return all.length === 0 ? null : all.join(' and ')
}

function nodeNameDifference(one: CorosyncClusterSettings, other: CorosyncClusterSettings): readonly string[] {
  return one.nodes.map(({ name }) => name).filter((name) => !other.nodes.some((node) => node.name === name))
}
