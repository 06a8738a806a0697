/** Waits until the members of a cluster see each other and are quorate. */
import type { Clock } from '../../clock.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { runBatchedHostCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { pollUntil } from '../../hosts/poll-until.ts'

const pollIntervalMs = 1000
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
  let [ring, stablePolls] = ['', 0]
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
    pauseMs: pollIntervalMs,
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

const corosyncConfPaths = ['/etc/pve/corosync.conf', '/etc/corosync/corosync.conf']

/** Parses the output of "corosync-quorumtool -s" (version 3.1). */
async function queryQuorumStatus(session: Session, host: string): Promise<QuorumStatus> {
  const [[result], { paths }] = await Promise.all([
    runBatchedHostCommands(host, session, [['corosync-quorumtool', '-s']]),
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
