/** Creates, joins and leaves a Proxmox VE cluster. */
import { callVerb, scriptUploadLine, encodeBase64 } from '../protocol/call.ts'
import type { VerbReply } from '../protocol/verbs.ts'
import type { Session } from '../session.ts'

/** The state of "pvecm create" or "pvecm add", and its last lines of output. */
export type PvecmCreateOrJoinStatus = VerbReply<'cluster-moved'>['move']

/** Starts "pvecm create" or "pvecm add" in a systemd unit that outlives the connection. */
export async function startPvecmCreateOrJoin(
  session: Session,
  node: string,
  command: readonly string[],
): Promise<void> {
  const input = [scriptUploadLine(session, node), ['run', ...command]]
  await callVerb(session, node, 'cluster-move', { input, timeoutMs: 60_000 })
}

export async function queryPvecmCreateOrJoin(session: Session, node: string): Promise<PvecmCreateOrJoinStatus> {
  return (await callVerb(session, node, 'cluster-moved', { timeoutMs: 30_000 })).move
}

/**
 * Finishes a cluster creation or join. Adds the node's own storages to the cluster, records corosync.conf as written by
 * quorate, and deletes the record of the running job.
 */
export async function finalizePvecmCreateOrJoin(session: Session, node: string): Promise<void> {
  await callVerb(session, node, 'cluster-settled', { timeoutMs: 120_000 })
}

/** Restarts corosync and pve-cluster, which is the last thing that "pvecm create" does. */
export async function restartCorosyncAndPveCluster(session: Session, node: string): Promise<void> {
  await callVerb(session, node, 'cluster-restart', { timeoutMs: 120_000 })
}

/** Only for pvecm commands that end within a minute. */
export async function runPvecm(
  session: Session,
  node: string,
  args: readonly string[],
): Promise<VerbReply<'cluster-tell'>['told']> {
  return (await callVerb(session, node, 'cluster-tell', { input: [['run', ...args]], timeoutMs: 90_000 })).told
}

/**
 * Copies the deployer's SSH key to authorized_keys2. On Proxmox VE, root's authorized_keys is a symlink into /etc/pve,
 * which a join replaces and which is empty while pve-cluster is stopped. The node refuses if sshd does not read
 * authorized_keys2.
 */
export async function preserveDeployerSshAccess(session: Session, node: string): Promise<void> {
  const input = (await session.loginKeys(node)).map((key) => ['key', key])
  await callVerb(session, node, 'cluster-enter', { input, timeoutMs: 30_000 })
}

/** Returns root's public SSH key, and generates it if there is none. */
export async function ensureRootSshKey(session: Session, node: string): Promise<string> {
  return (await callVerb(session, node, 'cluster-key', { timeoutMs: 120_000 })).key.line.trim()
}

/** Adds a line to root's authorized_keys. */
export async function authorizeRootSshKey(session: Session, node: string, line: string): Promise<void> {
  await callVerb(session, node, 'cluster-let', { input: [['let', encodeBase64(line)]], timeoutMs: 30_000 })
}

/** Replaces the entries in root's known_hosts that are only needed for a join. */
export async function setKnownHostsForClusterJoin(
  session: Session,
  node: string,
  keys: readonly { readonly address: string; readonly type: string; readonly key: string }[],
): Promise<void> {
  const input = keys.map(({ address, type, key }) => ['known', address, type, key])
  await callVerb(session, node, 'cluster-known', { input, timeoutMs: 30_000 })
}

/**
 * Backs up the node's /etc/pve, and records which sections of storage.cfg the node will add to the cluster after
 * joining.
 */
export async function saveEtcPveOnJoiningNode(
  session: Session,
  node: string,
  storages: readonly { readonly id: string; readonly text: string }[],
): Promise<void> {
  const input = storages.map(({ id, text }) => ['carry', id, encodeBase64(text, 'latin1')])
  await callVerb(session, node, 'cluster-save', { input, timeoutMs: 60_000 })
}

/** Stops corosync and makes the node standalone. A regular member refuses while it has guests. */
export async function makeClusterNodeStandalone(
  session: Session,
  node: string,
  { afterFailedJoin }: { readonly afterFailedJoin: boolean },
): Promise<void> {
  const input = [[afterFailedJoin ? 'joined' : 'node', node]]
  await callVerb(session, node, 'cluster-leave', { input, timeoutMs: 600_000 })
}

/** On `member`, removes the root key of `node` from the cluster's authorized_keys. The deployer's keys stay. */
export async function revokeNodeRootSshKey(
  session: Session,
  member: string,
  { node, rootKey }: { readonly node: string; readonly rootKey: string | null },
): Promise<void> {
  const input = [['server', node], ...(await deployerKeyLines(session, member))]
  if (rootKey !== null) input.push(['key', rootKey])
  await callVerb(session, member, 'cluster-revoke', { input, timeoutMs: 120_000 })
}

/** What the nodes that remain in the lab are known to have. */
export interface RemainingCopies {
  /** Whether one of them is in a Proxmox VE cluster that no longer lists the leaving node. */
  readonly hasMember: boolean
  /** The SHA-256 of its corosync key and of its backup keys. */
  readonly keyHashes: readonly string[]
}

interface SecretDeletion extends RemainingCopies {
  /** The files in which the lab has secrets. Their archived versions are deleted too. */
  readonly secretPaths?: readonly string[]
  /** Limits the deletion to the cluster's secrets. */
  readonly staysInLab?: boolean
}

export function deleteSecretsOnLeavingNode(
  session: Session,
  node: string,
  { hasMember, keyHashes, secretPaths = [], staysInLab = false }: SecretDeletion,
): Promise<VerbReply<'cluster-forget'>> {
  const input = [
    ...(staysInLab ? [['stays']] : []),
    ...(hasMember ? [['member']] : []),
    ...keyHashes.map((hash) => ['held', hash]),
    ...secretPaths.map((path) => ['secret', path]),
  ]
  return callVerb(session, node, 'cluster-forget', { input, timeoutMs: 120_000 })
}

interface GuestRescue {
  /** The node that is lost. */
  readonly node: string
  /** Lines for /etc/pve/replaced/NODE/guests. */
  readonly notes: readonly string[]
  /** Guest configuration files, by their paths below /etc/pve. */
  readonly moves: readonly { readonly from: string; readonly to: string }[]
}

/** On `member`, moves the guests' configuration files away from a lost node, marks it as being replaced, and revokes its root key. */
export async function moveGuestConfigsOffDeadNode(
  session: Session,
  member: string,
  { node, notes, moves }: GuestRescue,
): Promise<void> {
  const input = [
    ['server', node],
    ...(await deployerKeyLines(session, member)),
    ...notes.map((line) => ['left', line]),
    ...moves.map(({ from, to }) => ['definition', from, to]),
  ]
  await callVerb(session, member, 'cluster-rescue', { input, timeoutMs: 90_000 + moves.length * 5000 })
}

async function deployerKeyLines(session: Session, host: string): Promise<readonly (readonly string[])[]> {
  return (await session.loginKeys(host)).map((key) => ['own', key])
}
