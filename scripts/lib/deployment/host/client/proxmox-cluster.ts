/** Creates, joins and leaves a Proxmox VE cluster. */
import { call, scriptLine, type VerbReply } from '../protocol/call.ts'
import { encodeBase64 } from '../protocol/fields.ts'
import type { Session } from '../session.ts'

/** The state of "pvecm create" or "pvecm add", and its last lines of output. */
export type ClusterJobStatus = VerbReply<'cluster-moved'>['move']

/** Starts "pvecm create" or "pvecm add" in a systemd unit that outlives the connection. */
export async function startClusterJob(session: Session, node: string, command: readonly string[]): Promise<void> {
  await call(session, node, 'cluster-move', { input: [scriptLine(), ['run', ...command]], timeoutMs: 60_000 })
}

export async function queryClusterJob(session: Session, node: string): Promise<ClusterJobStatus> {
  return (await call(session, node, 'cluster-moved', { timeoutMs: 30_000 })).move
}

/** Adds the node's own storages to the cluster, records corosync.conf as written by quorate, and deletes the job's note. */
export async function closeClusterJob(session: Session, node: string): Promise<void> {
  await call(session, node, 'cluster-settled', { timeoutMs: 120_000 })
}

/** Restarts corosync and pve-cluster, which is the last thing that "pvecm create" does. */
export async function restartClusterServices(session: Session, node: string): Promise<void> {
  await call(session, node, 'cluster-restart', { timeoutMs: 120_000 })
}

/** For commands that end within a minute. */
export async function runPvecm(
  session: Session,
  node: string,
  args: readonly string[],
): Promise<VerbReply<'cluster-tell'>['told']> {
  return (await call(session, node, 'cluster-tell', { input: [['run', ...args]], timeoutMs: 90_000 })).told
}

/**
 * On Proxmox VE, root's authorized_keys is a link into /etc/pve. A join replaces its target, and without pve-cluster it has none. So this copies the
 * deployer's key to authorized_keys2. The node refuses if sshd does not read that file.
 */
export async function preserveDeployerKey(session: Session, node: string): Promise<void> {
  const input = (await session.loginKeys(node)).map((key) => ['key', key])
  await call(session, node, 'cluster-enter', { input, timeoutMs: 30_000 })
}

/** Returns root's public SSH key, and generates it if there is none. */
export async function ensureRootKey(session: Session, node: string): Promise<string> {
  return (await call(session, node, 'cluster-key', { timeoutMs: 120_000 })).key.line.trim()
}

/** Adds a line to root's authorized_keys. */
export async function authorizeRootKey(session: Session, node: string, line: string): Promise<void> {
  await call(session, node, 'cluster-let', { input: [['let', encodeBase64(line)]], timeoutMs: 30_000 })
}

/** Replaces the entries in root's known_hosts that are only needed for a join. */
export async function setJoinHostKeys(
  session: Session,
  node: string,
  keys: readonly { readonly address: string; readonly type: string; readonly key: string }[],
): Promise<void> {
  const input = keys.map(({ address, type, key }) => ['known', address, type, key])
  await call(session, node, 'cluster-known', { input, timeoutMs: 30_000 })
}

/** Saves the node's /etc/pve, and notes the sections of storage.cfg that it adds to the cluster after the join. */
export async function saveNodeSettings(
  session: Session,
  node: string,
  storages: readonly { readonly id: string; readonly text: string }[],
): Promise<void> {
  const input = storages.map(({ id, text }) => ['carry', id, encodeBase64(text, 'latin1')])
  await call(session, node, 'cluster-save', { input, timeoutMs: 60_000 })
}

/** Stops corosync and makes the node standalone. A regular member refuses while it has guests. */
export async function separateNode(
  session: Session,
  node: string,
  { afterFailedJoin }: { readonly afterFailedJoin: boolean },
): Promise<void> {
  await call(session, node, 'cluster-leave', {
    input: [[afterFailedJoin ? 'joined' : 'node', node]],
    timeoutMs: 600_000,
  })
}

/** On `member`, removes the root key of `node` from the cluster's authorized_keys. The deployer's keys stay. */
export async function revokeNodeKey(
  session: Session,
  member: string,
  { node, rootKey }: { readonly node: string; readonly rootKey: string | null },
): Promise<void> {
  const input = [
    ['server', node],
    ...(await deployerKeyLines(session, member)),
    ...(rootKey === null ? [] : [['key', rootKey]]),
  ]
  await call(session, member, 'cluster-revoke', { input, timeoutMs: 120_000 })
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
export async function rescueGuestConfigs(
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
  await call(session, member, 'cluster-rescue', { input, timeoutMs: 90_000 + moves.length * 5000 })
}

/** An archive of the node's certificates for the quorum device, or null if it has none. */
export async function exportQdeviceCertificates(session: Session, node: string): Promise<Buffer | null> {
  return (await call(session, node, 'cluster-certificates', { timeoutMs: 30_000 })).certificates?.archive ?? null
}

/** A node that has certificates keeps them. */
export async function importQdeviceCertificates(session: Session, node: string, archive: Buffer): Promise<void> {
  await call(session, node, 'cluster-certify', {
    input: [['certificates', archive.toString('base64')]],
    timeoutMs: 30_000,
  })
}

interface ParserInput {
  /** All nodes of the cluster. */
  readonly nodes: readonly string[]
  /** By name below /etc/pve. The texts have one character per byte. */
  readonly files: readonly { readonly name: string; readonly before: string; readonly after: string }[]
}

/** Returns the messages that Proxmox VE's parsers print for the new texts but not the old ones, or null if the node lacks those Perl modules. */
export async function runConfigParsers(
  session: Session,
  node: string,
  { nodes, files }: ParserInput,
): Promise<VerbReply<'parse'>['complaint'] | null> {
  const encode = (text: string) => encodeBase64(`${text}\n`, 'latin1')
  const input = files.map(({ name, before, after }) => ['file', name, encode(before), encode(after)])
  const { parsed, complaint } = await call(session, node, 'parse', { args: nodes, input, timeoutMs: 150_000 })
  return parsed === undefined ? null : complaint
}

async function deployerKeyLines(session: Session, host: string): Promise<readonly (readonly string[])[]> {
  return (await session.loginKeys(host)).map((key) => ['own', key])
}
