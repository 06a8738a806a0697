/** Completes or rolls back a "pvecm create" or "pvecm add" that a killed run left behind. */
import { failed } from '../../failure.ts'
import type { DeployEventListener } from '../../hosts/event.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { inspectHost } from '../../hosts/state/inspect.ts'
import { finalizePvecmCreateOrJoin, restartCorosyncAndPveCluster } from '../../hosts/client/proxmox-cluster.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { isPvecmJoinSuccessOutput, type ClusterJoinContext } from './join-cluster.ts'
import { waitForPvecmCreateOrJoin } from './wait-for-cluster-job.ts'
import { leaveProxmoxCluster } from './leave-cluster.ts'
import { waitForStableQuorum } from './wait-for-quorum.ts'

/** Returns whether there was anything to recover. Throws a FailureError if a job cannot be completed. */
export async function recoverInterruptedClusterJoins(
  tools: ClusterJoinContext & { readonly report: DeployEventListener },
  facts: readonly HostFacts[],
): Promise<boolean> {
  const interrupted = facts.filter(({ pve }) => pve !== null && pve.pvecmStatus !== 'none')
  // Handle the nodes that are already in a cluster first, so that the node that created it comes before those that join
  // it.
  const inOrder = interrupted.toSorted((a, b) => Number(b.pve?.cluster !== null) - Number(a.pve?.cluster !== null))
  for (const { host } of inOrder) await recoverNode(tools, host, facts)
  return interrupted.length > 0
}

async function recoverNode(
  tools: ClusterJoinContext & { readonly report: DeployEventListener },
  host: string,
  facts: readonly HostFacts[],
): Promise<void> {
  const { session, clock, report, keepLease } = tools
  const { status, output } = await waitForPvecmCreateOrJoin(session, clock, host, keepLease)
  if (status === 'running')
    throw failed('host-busy', host, {
      what: `${host} is still creating or joining a cluster for an earlier run`,
      now: 'the job continues in the background (quorate-cluster.service); nothing else was changed',
      next: `check /var/lib/quorate/move.log on ${host}; if you stop the job with "systemctl stop quorate-cluster", the next run rolls it back`,
    })
  const { pve } = await inspectHost(host, session)
  if (pve === null) return
  const others = facts.filter((each) => each.host !== host && each.pve?.cluster !== null && each.pve !== null)
  const peer = others.find((each) => each.pve?.nodes.includes(host)) ?? null
  const reportRecovery = (detail: string) => report({ kind: 'recovered', host, detail })
  if (peer === null && pve.nodes.length <= 1) {
    // This node was creating the cluster and is its only member. Once corosync.conf is written, only the restart of the
    // services remains.
    if (pve.nodes.length === 1 && pve.cluster === null) await restartCorosyncAndPveCluster(session, host)
    await finalizePvecmCreateOrJoin(session, host)
    reportRecovery(
      inflect(
        pve.nodes,
        'finished creating the cluster, which an earlier run had started',
        'an earlier run started to create a cluster, but left nothing behind',
      ),
    )
    return
  }
  const members = others.map((each) => each.host)
  // If pvecm completed, the node counts as a member even if it has no vote yet. Only a node whose join was interrupted
  // is removed again.
  const isMember =
    pve.cluster !== null &&
    (isPvecmJoinSuccessOutput(output) ||
      (await waitForStableQuorum(session, clock, [...members, host], 0, 60_000)) === null)
  if (isMember) await finalizePvecmCreateOrJoin(session, host)
  else await leaveProxmoxCluster(tools, host, { peer: peer?.host ?? null, members, role: 'joined' })
  reportRecovery(
    isMember
      ? 'finished joining the cluster, which an earlier run had started'
      : 'failed to join the cluster and is a standalone node again',
  )
}
