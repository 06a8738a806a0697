/** One node joins a cluster of Proxmox VE, or is as it was before. */
import type { ClusterMember } from '../../../../renderers/renderer.ts'
import { FailureError } from '../../failure.ts'
import type { Clock } from '../clock.ts'
import { lookAt } from '../state/inspect.ts'
import type { Session } from '../host/session.ts'
import { askProxmox } from './ask-proxmox.ts'
import { startClusterJob, authorizeRootKey, ensureRootKey, setJoinHostKeys } from '../host/client/proxmox-cluster.ts'
import { ended } from './move.ts'
import { leaveCluster } from './leave.ts'

export interface Joining {
  readonly session: Session
  readonly clock: Clock
  readonly keepLease: () => Promise<void>
}

/** `inside`: who is in the cluster; `peer`: whom of them it comes to. Throws a FailureError, and then it is in no cluster, or the message says what it is in. */
export async function join(
  { session, clock, keepLease }: Joining,
  node: ClusterMember,
  peer: ClusterMember,
  inside: readonly string[],
): Promise<void> {
  const address = peer.links[0]?.address ?? ''
  await introduce({ session, clock }, node.host, peer.host, address)
  await startClusterJob(session, node.host, ['pvecm', 'add', address, '--use_ssh', '1', ...wordsFor(node)])
  const { move, said } = await ended(session, clock, node.host, keepLease)
  if (move === 'running') throw stillJoining(node.host, peer.host)
  if (!hasJoined(said)) {
    await leaveCluster({ session, clock }, node.host, { peer: peer.host, inside, as: 'joined' })
    throw new FailureError(
      {
        code: 'cluster-join-failed',
        what: `${node.host} did not join the cluster of ${peer.host}: ${said}`,
        where: node.host,
        now: `${node.host} is in no cluster, as before; ${inside.join(', ')} ${inside.length === 1 ? 'is' : 'are'} in one`,
        next: `fix what pvecm says on ${node.host}, and run quorate deploy again: it goes on from here`,
      },
      4,
    )
  }
  await forget(session, node.host)
}

/** pvecm ends with 0 also where its task failed (PVE/CLI/pvecm.pm): the last that it says tells. */
export function hasJoined(said: string): boolean {
  return said.includes('successfully added node')
}

/** What pvecm is told of a node. */
export function wordsFor({ id, votes, links }: ClusterMember): readonly string[] {
  return [
    '--nodeid',
    String(id),
    '--votes',
    String(votes),
    ...links.flatMap(({ number, address }) => [`--link${number}`, address]),
  ]
}

const tries = 3
const pauseMs = 3000

/** "pvecm add --use_ssh" logs in to the other node as root, and asks nobody. That is tried before anything of the cluster changes. */
async function introduce(
  { session, clock }: Pick<Joining, 'session' | 'clock'>,
  node: string,
  peer: string,
  address: string,
): Promise<void> {
  const key = await ensureRootKey(session, node)
  const hostKeys = (await hostKeysOf(session, peer)).map(([type, hostKey]) => ({ address, type, key: hostKey }))
  await setJoinHostKeys(session, node, hostKeys)
  const login = ['ssh', '-o', 'BatchMode=yes', '-o', 'ConnectTimeout=8', '-i', '/root/.ssh/id_rsa', `root@${address}`]
  let said = ''
  for (let tried = 0; tried < tries; tried += 1) {
    if (tried > 0) await clock.sleep(pauseMs)
    // Each time anew: while the peer's /etc/pve comes back, what was written there may be gone.
    await authorizeRootKey(session, peer, key)
    const answer = await askProxmox(session, node, [...login, 'pvecm', 'apiver'])
    if (answer.exit === 0) return
    said = answer.stderr.trim().split('\n').at(-1) ?? ''
  }
  await forget(session, node)
  throw new FailureError(
    {
      code: 'cluster-login-failed',
      what: `root of ${node} cannot log in to ${peer} (${address}), which Proxmox VE needs to join: ${said}`,
      where: node,
      now: `${node} is in no cluster, as before`,
      next: `let root in on ${peer} at ${address} port 22 with a key (PermitRootLogin, AllowUsers, firewall), and run quorate deploy again`,
    },
    4,
  )
}

const keyFiles = ['ed25519', 'ecdsa', 'rsa'].map((kind) => `/etc/ssh/ssh_host_${kind}_key.pub`)

/** Kind and key of each, read on the host itself. */
async function hostKeysOf(session: Session, host: string): Promise<readonly (readonly [string, string])[]> {
  const { texts } = await lookAt(host, session, [], keyFiles)
  return keyFiles.flatMap((file) => {
    const [kind, key] = (texts[file] ?? '').trim().split(/\s+/)
    return kind === undefined || key === undefined ? [] : [[kind, key] as const]
  })
}

async function forget(session: Session, node: string): Promise<void> {
  await setJoinHostKeys(session, node, [])
}

function stillJoining(node: string, peer: string): FailureError {
  return new FailureError(
    {
      code: 'cluster-join-timeout',
      what: `${node} has been joining the cluster of ${peer} for five minutes, and has not ended`,
      where: node,
      now: `it goes on by itself on ${node} (quorate-cluster.service); until it is in, ${peer} may have no quorum`,
      next: `see on ${node}: cat /var/lib/quorate/move.log; then run quorate deploy again: it waits for the end, or takes the join back`,
    },
    4,
  )
}
