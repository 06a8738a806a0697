/** Whether nodes have quorum and can write to /etc/pve. A node without quorum keeps its files but rejects all writes. */
import type { Clock } from '../../clock.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { pollUntil } from '../../hosts/poll-until.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { hostsSharingPmxcfs } from '../../hosts/state/pmxcfs-sharing.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** In the format of pmxcfs 9.1.6 (status.c). */
const membersPath = '/etc/pve/.members'

export const corosyncConfPath = '/etc/pve/corosync.conf'

const corosyncConfPaths = [corosyncConfPath, '/etc/corosync/corosync.conf']
/** pmxcfs starts before corosync and tries to connect to it every 6 s (loop.c, pve-cluster 9.1.6). */
const pmxcfsTimeoutMs = 15_000

/** The number of consecutive polls in which all nodes must be healthy and in the same ring. */
const requiredStablePolls = 3

/**
 * Returns null once all `hosts` are quorate in one stable ring with exactly `otherNodeCount` further nodes, and pmxcfs
 * has distributed corosync.conf to each host. Otherwise returns the reason after `timeoutMs` times the timeout factor.
 */
export async function waitForStableQuorum(
  session: Session,
  clock: Clock,
  hosts: readonly string[],
  otherNodeCount: number,
  timeoutMs: number,
): Promise<string | null> {
  let ring = ''
  let stablePolls = 0
  return await pollUntil(clock, {
    awaited: `a stable quorum of ${hosts.join(', ')}`,
    async poll() {
      const statuses = await Promise.all(hosts.map((host) => queryQuorumStatus(session, host)))
      const problem = findQuorumProblem(statuses, hosts.length + otherNodeCount)
      stablePolls = problem !== null ? 0 : statuses[0]?.ring === ring ? stablePolls + 1 : 1
      ring = statuses[0]?.ring ?? ''
      return stablePolls >= requiredStablePolls ? null : (problem ?? 'the corosync membership keeps changing')
    },
    isDone: (problem) => problem === null,
    deadline: clock.now() + timeoutMs * timeoutFactor(session),
    pauseMs: 1000,
  })
}

interface QuorumStatus {
  readonly host: string
  readonly isQuorate: boolean
  readonly nodes: number
  readonly ring: string
  /** The hashes of corosync.conf in /etc/pve and in /etc/corosync. Empty for a missing file. */
  readonly confHashes: readonly string[]
}

/** Parses the output of "corosync-quorumtool -s" (version 3.1). */
async function queryQuorumStatus(session: Session, host: string): Promise<QuorumStatus> {
  const [[result], { paths }] = await Promise.all([
    runBatchedCommands(host, session, [['corosync-quorumtool', '-s']]),
    inspectFilesOnHost(host, session, corosyncConfPaths),
  ])
  const text = result?.stdout ?? ''
  return {
    host,
    isQuorate: /^Quorate:\s+Yes\s*$/m.test(text),
    nodes: Number(/^Nodes:\s+(\d+)\s*$/m.exec(text)?.[1] ?? 0),
    ring: /^Ring ID:\s+(\S+)/m.exec(text)?.[1] ?? '',
    confHashes: corosyncConfPaths.map((path) => (paths[path]?.kind === 'file' ? paths[path].content : '')),
  }
}

function findQuorumProblem(statuses: readonly QuorumStatus[], expectedNodes: number): string | null {
  const conf = statuses[0]?.confHashes[0] ?? ''
  for (const { host, isQuorate, nodes, ring, confHashes } of statuses) {
    if (nodes !== expectedNodes)
      return `${host} sees ${nodes} of ${expectedNodes} nodes${isQuorate ? '' : ' and has no quorum'}`
    if (!isQuorate) return `${host} has no quorum`
    if (ring !== statuses[0]?.ring) return `${host} and ${statuses[0]?.host} are in different corosync rings`
    if (conf === '' || confHashes.some((each) => each !== conf))
      return `${host} has not received the cluster's corosync.conf`
  }
  return null
}

/** Returns the nodes that receive what the `writers` write to /etc/pve. */
export function nodesSharingPmxcfs(facts: LabFacts, writers: readonly string[]): readonly string[] {
  const all = writers.flatMap((host) => hostsSharingPmxcfs(facts, host)).filter(({ pve }) => pve !== null)
  // If pmxcfs is not mounted on any of the nodes, there is nothing to check.
  return all.some(({ pve }) => pve?.isMounted === true) ? unique(all.map(({ host }) => host)) : []
}

/** Returns, by node, why /etc/pve is read-only. Empty if it becomes writable on all nodes within the timeout. */
export async function findReadOnlyPmxcfsNodes(
  { session, clock }: { readonly session: Session; readonly clock: Clock },
  nodes: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const queryReason = async (node: string) => {
    const { paths, texts } = await inspectFilesOnHost(node, session, [corosyncConfPath], [membersPath])
    const reason = pmxcfsReadOnlyReason(texts[membersPath] ?? '', paths[corosyncConfPath]?.kind === 'file')
    return reason === null ? [] : [[node, reason] as const]
  }
  return await pollUntil(clock, {
    awaited: '/etc/pve to be writable',
    poll: async () => new Map((await mapConcurrently(nodes, queryReason)).flat()),
    isDone: (reasons) => reasons.size === 0,
    deadline: clock.now() + pmxcfsTimeoutMs * timeoutFactor(session),
    pauseMs: 1000,
  })
}

/**
 * Returns null if /etc/pve is writable. `text` is /etc/pve/.members, which has no quorum field in two cases: on a
 * standalone node, which needs no quorum, and on a cluster member whose pmxcfs has not connected to corosync yet.
 */
export function pmxcfsReadOnlyReason(text: string, isInCluster: boolean): string | null {
  if (text === '') return 'pve-cluster.service is not running'
  if (/"quorate":\s*0/.test(text)) return 'the node has no quorum'
  return isInCluster && !/"quorate":\s*1/.test(text) ? 'pve-cluster.service has not connected to corosync' : null
}

export interface PmxcfsMembers {
  /** The node's own host name. Empty if the file cannot be parsed. */
  readonly name: string
  readonly isQuorate: boolean
  readonly online: readonly string[]
  /** By node, the address at which the other nodes reach it. */
  readonly addresses: ReadonlyMap<string, string>
}

export async function readPmxcfsMembersFile(session: Session, node: string): Promise<string> {
  return (await inspectFilesOnHost(node, session, [], [membersPath])).texts[membersPath] ?? ''
}

/** A file that cannot be parsed counts as not quorate. */
export function parsePmxcfsMembersFile(text = ''): PmxcfsMembers {
  try {
    const { nodename, cluster, nodelist } = JSON.parse(text) as {
      readonly nodename?: unknown
      readonly cluster?: { readonly quorate?: unknown }
      readonly nodelist?: Readonly<Record<string, { readonly online?: unknown; readonly ip?: unknown } | null>>
    }
    const name = typeof nodename === 'string' ? nodename : ''
    const nodes = Object.entries(nodelist ?? {})
    const online = nodes.filter(([, node]) => node?.online === 1).map(([host]) => host)
    const addresses = new Map<string, string>()
    for (const [host, node] of nodes) if (typeof node?.ip === 'string') addresses.set(host, node.ip)
    return { name, isQuorate: cluster?.quorate === 1, online, addresses }
  } catch {
    return { name: '', isQuorate: false, online: [], addresses: new Map() }
  }
}
