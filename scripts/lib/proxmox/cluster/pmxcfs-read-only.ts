/** Checks whether /etc/pve is writable. A node without quorum keeps its files but rejects all writes. */
import type { Clock } from '../../clock.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import type { Session } from '../../hosts/session.ts'
import { hostsSharingPmxcfs } from '../../hosts/state/pmxcfs-sharing.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { pollUntil } from '../../hosts/poll-until.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** pmxcfs starts before corosync and tries to connect to it every 6 s (loop.c, pve-cluster 9.1.6). */
const timeoutMs = 15_000
const membersPath = '/etc/pve/.members'
const corosyncConfPath = '/etc/pve/corosync.conf'

/** Returns the nodes that receive what the `writers` write to /etc/pve. */
export function nodesSharingPmxcfs(facts: LabFacts, writers: readonly string[]): readonly string[] {
  const all = writers.flatMap((host) => hostsSharingPmxcfs(facts, host)).filter(({ pve }) => pve !== null)
  // If pmxcfs is not mounted on any of the nodes, there is nothing to check.
  return all.some(({ pve }) => pve?.isMounted === true) ? unique(all.map(({ host }) => host)) : []
}

/**
 * Returns, by node, why /etc/pve is read-only. Empty if it is writable on all nodes, or becomes writable within the
 * timeout.
 */
export async function findReadOnlyPmxcfsNodes(
  { session, clock }: { readonly session: Session; readonly clock: Clock },
  nodes: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  return await pollUntil(clock, {
    awaited: '/etc/pve to be writable',
    async poll() {
      const reasons = await mapConcurrently(
        nodes,
        async (node) => [node, await queryReadOnlyReason(session, node)] as const,
      )
      return new Map(reasons.flatMap(([node, reason]) => (reason === null ? [] : [[node, reason] as const])))
    },
    isDone: (readOnlyNodes) => readOnlyNodes.size === 0,
    deadline: clock.now() + timeoutMs * timeoutFactor(session),
    pauseMs: 1000,
  })
}

async function queryReadOnlyReason(session: Session, node: string): Promise<string | null> {
  const { paths, texts } = await inspectFilesOnHost(node, session, [corosyncConfPath], [membersPath])
  return pmxcfsReadOnlyReason(texts[membersPath] ?? '', paths[corosyncConfPath]?.kind === 'file')
}

/**
 * Returns null if /etc/pve is writable. `text` is /etc/pve/.members in the format of pmxcfs 9.1.6 (status.c). That file
 * has no quorum field in two cases: on a standalone node, which needs no quorum, and on a cluster member whose pmxcfs
 * has not connected to corosync yet.
 */
export function pmxcfsReadOnlyReason(text: string, isInCluster: boolean): string | null {
  if (text === '') return 'pve-cluster.service is not running'
  if (/"quorate":\s*0/.test(text)) return 'the node has no quorum'
  return isInCluster && !/"quorate":\s*1/.test(text) ? 'pve-cluster.service has not connected to corosync' : null
}
