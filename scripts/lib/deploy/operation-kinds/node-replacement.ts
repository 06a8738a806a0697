/** The operations of `quorate replace`, which make room in the cluster for a node's new server. */
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { failed } from '../../failure.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { exportQdeviceCertificates, importQdeviceCertificates } from '../../hosts/client/quorum-device.ts'
import type { Operation } from '../../hosts/operations/operation.ts'
import type { ReplacedNodeMembership } from '../../proxmox/cluster/check-node-replacement.ts'
import { removeDeadNodeFromCluster } from '../../proxmox/cluster/change-membership.ts'
import { rescueGuestsFromDeadNode, type RescuePlan } from '../../proxmox/cluster/rescue-guests.ts'
import { waitForStableQuorum } from '../../proxmox/cluster/quorum.ts'
import type { LockedContext } from '../../engine/operation-kind.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'

const quorumTimeoutMs = 120_000

export function planReplacementOperations(
  membership: ReplacedNodeMembership,
  guests: RescuePlan['guests'],
): readonly Operation<LockedContext>[] {
  if (membership.state === 'joined') return []
  const { node, onlineNodes } = membership
  const peer = onlineNodes[0] ?? ''
  const shared = { subject: node, hosts: [node], when: 'before-rollout' } as const
  const copyCertificates: Operation<LockedContext> = {
    ...shared,
    kind: 'copy-device-certificates',
    // The quorum device can then stay in the cluster, so the other nodes keep quorum while the new server joins.
    title: "copy the quorum device's certificates to the new server",
    done: "copied the quorum device's certificates to the new server",
    duration: typicalTime('hostCommands'),
    async run({ run: { session } }) {
      const archive = await exportQdeviceCertificates(session, peer)
      if (archive === null) return 'nothing-to-do'

      // The new server keeps the certificates that an earlier run has copied.
      const before = await exportQdeviceCertificates(session, node)
      await importQdeviceCertificates(session, node, archive)
      const after = before && (await exportQdeviceCertificates(session, node))
      return after !== null && before?.equals(after) === true ? 'nothing-to-do' : {}
    },
  }
  const rescueGuests: Operation<LockedContext> = {
    ...shared,
    kind: 'rescue-guests',
    title: "rescue the old server's guests",
    done: "rescued the old server's guests",
    // Without a configuration to move, it only records the replacement and revokes the old server's key.
    isRoutine: guests.every(({ from, to }) => from === to),
    duration: typicalTime('hostCommands'),
    run: ({ run }) => rescueGuestsFromDeadNode(run.session, membership, guests),
  }
  const removeNode: Operation<LockedContext> = {
    ...shared,
    kind: 'remove-node',
    title: 'remove the old server from the cluster',
    done: 'removed the old server from the cluster',
    duration: typicalTime('changeClusterMember'),
    async run({ run }) {
      run.report({ kind: 'waiting', detail: `${peer} is removing the old ${node} from the cluster` })
      await removeDeadNodeFromCluster(run, node, peer)
    },
    verify: ({ run }) => requireQuorumWithoutNode(run, membership),
  }
  return [copyCertificates, rescueGuests, ...(membership.state === 'taken' ? [removeNode] : [])]
}

async function requireQuorumWithoutNode(run: DeploymentRun, membership: ReplacedNodeMembership): Promise<void> {
  const { node, onlineNodes } = membership
  const reason = await waitForStableQuorum(run.session, run.clock, onlineNodes, 0, quorumTimeoutMs)
  if (reason === null) return
  throw failed('cluster-not-quorate', onlineNodes.join(', '), {
    what: `${node} was removed from the cluster, but ${onlineNodes.join(', ')} did not reach quorum within ${(quorumTimeoutMs * timeoutFactor(run.session)) / 1000} s: ${reason}`,
    now: 'the new server has not joined',
    next: `check "corosync-cfgtool -s" and "journalctl -u corosync" on each node; once all nodes see each other, run quorate replace again to resume; ${ifOnlyTooSlow}`,
  })
}
