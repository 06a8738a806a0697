/** Joins one node to a Proxmox VE cluster, and rolls the join back if it fails. */
import type { ProxmoxClusterMember } from '../../../../renderers/renderer.ts'
import { failed } from '../../failure.ts'
import type { Clock } from '../../clock.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { afterAttempts, pollUntil } from '../../hosts/poll-until.ts'
import type { Session } from '../../hosts/session.ts'
import { runReadOnlyHostCommand } from '../../hosts/client/commands.ts'
import { describeTimeout } from '../../hosts/probe-failure.ts'
import {
  startPvecmCreateOrJoin,
  authorizeRootSshKey,
  ensureRootSshKey,
  setKnownHostsForClusterJoin,
} from '../../hosts/client/proxmox-cluster.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { waitForPvecmCreateOrJoin } from './wait-for-cluster-job.ts'
import { leaveProxmoxCluster } from './leave-cluster.ts'

export interface ClusterJoinContext {
  readonly session: Session
  readonly clock: Clock
  readonly keepLease: () => Promise<void>
}

/**
 * `members` lists the current members, and `peer` is the member to join through. Throws a FailureError on failure; the
 * node is then standalone again, unless the message says otherwise.
 */
export async function joinProxmoxCluster(
  { session, clock, keepLease }: ClusterJoinContext,
  node: ProxmoxClusterMember,
  peer: ProxmoxClusterMember,
  members: readonly string[],
): Promise<void> {
  const address = peer.links[0]?.address ?? ''
  await setUpRootLogin({ session, clock }, node.host, peer.host, address)
  await startPvecmCreateOrJoin(session, node.host, ['pvecm', 'add', address, '--use_ssh', '1', ...pvecmNodeArgs(node)])
  const { status, output } = await waitForPvecmCreateOrJoin(session, clock, node.host, keepLease)
  if (status === 'running')
    throw failed('cluster-join-timeout', node.host, {
      what: `${node.host} has not finished joining the cluster of ${peer.host} in time`,
      now: `the join continues in the background on ${node.host} (quorate-cluster.service); ${peer.host} may have no quorum until it finishes`,
      next: `check /var/lib/quorate/move.log on ${node.host}, then run quorate deploy again, which waits for the join to finish or rolls it back; ${ifOnlyTooSlow}`,
    })
  if (!isPvecmJoinSuccessOutput(output)) {
    await leaveProxmoxCluster({ session, clock }, node.host, { peer: peer.host, members, role: 'joined' })
    throw failed('cluster-join-failed', node.host, {
      what: `${node.host} failed to join the cluster of ${peer.host}: ${output}`,
      now: `${node.host} is still a standalone node; ${members.join(', ')} ${inflect(members, 'is', 'are')} in the cluster`,
      next: `fix the error that pvecm reported on ${node.host}, then run quorate deploy again to resume`,
    })
  }
  await clearJoinHostKeys(session, node.host)
}

/** Checks pvecm's final message, because pvecm exits with 0 even if its task failed (PVE/CLI/pvecm.pm). */
export function isPvecmJoinSuccessOutput(output: string): boolean {
  return output.includes('successfully added node')
}

/** Returns the pvecm options for a node's ID, votes and links. */
export function pvecmNodeArgs({ id, votes, links }: ProxmoxClusterMember): readonly string[] {
  return [
    '--nodeid',
    String(id),
    '--votes',
    String(votes),
    ...links.flatMap(({ number, address }) => [`--link${number}`, address]),
  ]
}

const maxAttempts = 3
const retryDelayMs = 3000

/**
 * Sets up and tests the non-interactive root login on the peer that "pvecm add --use_ssh" needs. Runs before anything
 * in the cluster changes.
 */
async function setUpRootLogin(
  { session, clock }: Pick<ClusterJoinContext, 'session' | 'clock'>,
  node: string,
  peer: string,
  address: string,
): Promise<void> {
  const key = await ensureRootSshKey(session, node)
  const hostKeys = (await readHostKeys(session, peer)).map(([type, hostKey]) => ({ address, type, key: hostKey }))
  await setKnownHostsForClusterJoin(session, node, hostKeys)
  const timeout = `ConnectTimeout=${8 * timeoutFactor(session, node)}`
  const login = ['ssh', '-o', 'BatchMode=yes', '-o', timeout, '-i', '/root/.ssh/id_rsa', `root@${address}`]
  const result = await pollUntil(clock, {
    awaited: `${peer} to accept a login from ${node}`,
    async poll() {
      // Authorize the key on every attempt, because writes can be lost while the peer's /etc/pve is coming back.
      await authorizeRootSshKey(session, peer, key)
      return await runReadOnlyHostCommand(session, node, [...login, 'pvecm', 'apiver'])
    },
    isDone: ({ exit }) => exit === 0,
    deadline: afterAttempts(maxAttempts),
    pauseMs: retryDelayMs,
  })
  if (result.exit === 0) return
  const output = result.exit === 124 ? describeTimeout(result) : (result.stderr.trim().split('\n').at(-1) ?? '')
  await clearJoinHostKeys(session, node)
  throw failed('cluster-login-failed', node, {
    what: `root on ${node} cannot log in to ${peer} (${address}), which Proxmox VE requires for joining: ${output}`,
    now: `${node} is still a standalone node`,
    next: `allow root to log in to ${peer} with a key at ${address} port 22 (PermitRootLogin, AllowUsers, firewall), then run quorate deploy again`,
  })
}

const keyFiles = ['ed25519', 'ecdsa', 'rsa'].map((kind) => `/etc/ssh/ssh_host_${kind}_key.pub`)

/** Returns the type and public key of each SSH host key, read on the host itself. */
async function readHostKeys(session: Session, host: string): Promise<readonly (readonly [string, string])[]> {
  const { texts } = await inspectFilesOnHost(host, session, [], keyFiles)
  return keyFiles.flatMap((file) => {
    const [kind, key] = (texts[file] ?? '').trim().split(/\s+/)
    return kind === undefined || key === undefined ? [] : [[kind, key] as const]
  })
}

async function clearJoinHostKeys(session: Session, node: string): Promise<void> {
  await setKnownHostsForClusterJoin(session, node, [])
}
