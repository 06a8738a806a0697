/** Forms a Proxmox VE cluster. One node creates it, and the others join one at a time. */
import { failed } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { DeployEventListener } from '../../hosts/event.ts'
import { inspectHost } from '../../hosts/state/inspect.ts'
import {
  startPvecmCreateOrJoin,
  finalizePvecmCreateOrJoin,
  preserveDeployerSshAccess,
} from '../../hosts/client/proxmox-cluster.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import type { ClusterMembershipPlan } from './plan-membership.ts'
import { joinProxmoxCluster, pvecmNodeArgs, type ClusterJoinContext } from './join-cluster.ts'
import { saveSettingsBeforeClusterJoin } from './join-settings.ts'
import { leaveProxmoxCluster } from './leave-cluster.ts'
import { waitForPvecmCreateOrJoin } from './wait-for-cluster-job.ts'
import { findReadOnlyPmxcfsNodes } from './pmxcfs-read-only.ts'
import { waitForStableQuorum } from './wait-for-quorum.ts'

const quorumTimeoutMs = 300_000

/** Throws a FailureError that lists the members so far. The next run continues from there. */
export async function formProxmoxCluster(
  tools: ClusterJoinContext & { readonly report: DeployEventListener; readonly onStart: () => void },
  membershipPlan: ClusterMembershipPlan,
): Promise<void> {
  const { session, report } = tools
  const { cluster, founder, peer, joiningNodes, existingMembers, leavingNodes } = membershipPlan
  // Do this first, so that replacing /etc/pve cannot lock the deployer out.
  await mapConcurrently([peer.host, ...joiningNodes.map(({ host }) => host), ...leavingNodes], (host) =>
    preserveDeployerSshAccess(session, host),
  )
  tools.onStart()
  if (founder !== null) {
    report({ kind: 'waiting', detail: `${founder.host} is creating the cluster "${cluster.name}"` })
    await createCluster(tools, membershipPlan)
  }
  // The first joining node logs in through the peer's authorized_keys for root, which is stored in /etc/pve.
  if (founder === null && joiningNodes.length > 0) await requireWritablePmxcfs(tools, [peer.host])
  const members = founder === null ? existingMembers.map(({ host }) => host) : [founder.host]
  const otherNodeCount = cluster.nodes.length - joiningNodes.length - members.length
  for (const node of joiningNodes) {
    report({
      kind: 'waiting',
      detail: `${node.host} is joining ${members.join(', ')} in the cluster "${cluster.name}"`,
    })
    if (membershipPlan.joinPlan !== undefined)
      await saveSettingsBeforeClusterJoin(session, node.host, membershipPlan.joinPlan)
    await joinProxmoxCluster(tools, node, peer, members)
    members.push(node.host)
    await requireStableQuorum(tools, members, Math.max(0, otherNodeCount))
    await mapConcurrently(members, (host) => finalizePvecmCreateOrJoin(session, host))
  }
  for (const host of leavingNodes) {
    report({ kind: 'waiting', detail: `${host} is leaving the cluster "${cluster.name}"` })
    await leaveProxmoxCluster(tools, host, { peer: peer.host, members, role: 'member' })
    await requireStableQuorum(tools, members, Math.max(0, otherNodeCount))
  }
  const are = inflect(members, 'is', 'are')
  report({ kind: 'waiting', detail: `${members.join(', ')} ${are} in the cluster, which has quorum` })
}

async function createCluster(tools: ClusterJoinContext, { cluster, peer }: ClusterMembershipPlan): Promise<void> {
  const { session, clock, keepLease } = tools
  await startPvecmCreateOrJoin(session, peer.host, [
    'pvecm',
    'create',
    cluster.name,
    ...addLinkPriorities(pvecmNodeArgs(peer), peer),
  ])
  const { status, output } = await waitForPvecmCreateOrJoin(session, clock, peer.host, keepLease)
  // Check the result, because pvecm exits with 0 even if its task failed.
  const { pve } = await inspectHost(peer.host, session)
  if (pve === null || pve.cluster === null) {
    throw failed('cluster-create-failed', peer.host, {
      what: `${peer.host} failed to create the cluster "${cluster.name}": ${output}`,
      now: 'no other node has joined',
      next: `fix the error that pvecm reported on ${peer.host}, then run quorate deploy again to resume${status === 'running' ? `; ${ifOnlyTooSlow}` : ''}`,
    })
  }
  await requireStableQuorum(tools, [peer.host], 0)
  await finalizePvecmCreateOrJoin(session, peer.host)
}

/** Link priorities are passed only to "pvecm create", not to "pvecm add". */
function addLinkPriorities(args: readonly string[], { links }: ClusterMembershipPlan['peer']): readonly string[] {
  const linkValues = new Map(
    links.map(({ number, address, priority }) => [
      `--link${number}`,
      priority === null ? address : `${address},priority=${priority}`,
    ]),
  )
  return args.map((arg, index) => linkValues.get(args[index - 1] ?? '') ?? arg)
}

/** Waits until /etc/pve is writable, which happens a few seconds after corosync reaches quorum. */
async function requireWritablePmxcfs(tools: ClusterJoinContext, members: readonly string[]): Promise<void> {
  const readOnlyNodes = await findReadOnlyPmxcfsNodes(tools, members)
  if (readOnlyNodes.size === 0) return
  throw failed('pmxcfs-unavailable', [...readOnlyNodes.keys()].join(', '), {
    what: [...readOnlyNodes].map(([node, reason]) => `/etc/pve is not writable on ${node}: ${reason}`).join('; '),
    now: 'no further node was added',
    next: `check "pvecm status" and "systemctl status pve-cluster corosync" there, then run quorate deploy again to resume; ${ifOnlyTooSlow}`,
  })
}

async function requireStableQuorum(
  tools: ClusterJoinContext,
  members: readonly string[],
  otherNodeCount: number,
): Promise<void> {
  const reason = await waitForStableQuorum(tools.session, tools.clock, members, otherNodeCount, quorumTimeoutMs)
  if (reason === null) return await requireWritablePmxcfs(tools, members)
  throw failed('cluster-not-quorate', members.join(', '), {
    what: `${members.join(', ')} are in one cluster but did not reach quorum within ${(quorumTimeoutMs * timeoutFactor(tools.session)) / 1000} s: ${reason}`,
    now: 'no further node was added',
    next: `check "corosync-cfgtool -s" and "journalctl -u corosync" on each node; once all nodes see each other, run quorate deploy again to resume; ${ifOnlyTooSlow}`,
  })
}
