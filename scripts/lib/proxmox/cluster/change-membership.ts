/** Changes the members of a Proxmox VE cluster. One node creates it, and the others join or leave one at a time. */
import { failed } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { DeployEventListener } from '../../hosts/event.ts'
import { inspectHost, inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import {
  startPvecmCreateOrJoin,
  finalizePvecmCreateOrJoin,
  preserveDeployerSshAccess,
  queryPvecmCreateOrJoin,
  authorizeRootSshKey,
  ensureRootSshKey,
  setKnownHostsForClusterJoin,
  revokeNodeRootSshKey,
  runPvecm,
  makeClusterNodeStandalone,
  restartCorosyncAndPveCluster,
} from '../../hosts/client/proxmox-cluster.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import type { Clock } from '../../clock.ts'
import type { Session } from '../../hosts/session.ts'
import type { PvecmCommandStatus, HostFacts } from '../../hosts/state/facts.ts'
import { waitForHostJob, type HostJobContext } from '../../hosts/wait-for-job.ts'
import type { ProxmoxClusterMember } from '../../../../renderers/renderer.ts'
import { afterAttempts, pollUntil } from '../../hosts/poll-until.ts'
import { runReadOnlyHostCommand } from '../../hosts/client/commands.ts'
import { describeTimeout } from '../../hosts/probe-failure.ts'
import type { ClusterMembershipPlan } from './plan-membership.ts'
import { saveJoinSettings } from './join-settings.ts'
import {
  findReadOnlyPmxcfsNodes,
  parsePmxcfsMembersFile,
  readPmxcfsMembersFile,
  waitForStableQuorum,
} from './quorum.ts'

type Member = ProxmoxClusterMember
type Connected = { readonly session: Session; readonly clock: Pick<Clock, 'now' | 'sleep'> }
type Reporting = HostJobContext & { readonly report: DeployEventListener }

const quorumTimeoutMs = 300_000
/** Longer than a slow machine needs to generate its keys and certificates. pvecm itself waits for quorum indefinitely. */
const pvecmTimeoutMs = 300_000
/** pvecm's final message. It exits with 0 even if its task failed (PVE/CLI/pvecm.pm). */
const joinedMessage = 'successfully added node'

/** Throws a FailureError that lists the members so far. The next run continues from there. */
export async function formProxmoxCluster(
  tools: Reporting & { readonly onStart: () => void },
  plan: ClusterMembershipPlan,
): Promise<void> {
  const { session } = tools
  const { cluster, founder, peer, joiningNodes, existingMembers, leavingNodes, joinPlan } = plan
  const say = (detail: string) => tools.report({ kind: 'waiting', detail })
  const affected = [peer.host, ...joiningNodes.map(({ host }) => host), ...leavingNodes]
  // Do this first, so that replacing /etc/pve cannot lock the deployer out.
  await mapConcurrently(affected, (host) => preserveDeployerSshAccess(session, host))
  tools.onStart()
  if (founder !== null) {
    say(`${founder.host} is creating the cluster "${cluster.name}"`)
    await createCluster(tools, cluster.name, peer)
  }
  // The first joining node logs in through the peer's authorized_keys for root, which is stored in /etc/pve.
  if (founder === null && joiningNodes.length > 0) await requireWritablePmxcfs(tools, [peer.host])
  const members = founder === null ? existingMembers.map(({ host }) => host) : [founder.host]
  const otherNodeCount = Math.max(0, cluster.nodes.length - joiningNodes.length - members.length)
  for (const node of joiningNodes) {
    say(`${node.host} is joining ${members.join(', ')} in the cluster "${cluster.name}"`)
    if (joinPlan !== undefined) await saveJoinSettings(session, node.host, joinPlan)
    await joinProxmoxCluster(tools, node, peer, members)
    members.push(node.host)
    await requireStableQuorum(tools, members, otherNodeCount)
    await mapConcurrently(members, (host) => finalizePvecmCreateOrJoin(session, host))
  }
  for (const host of leavingNodes) {
    say(`${host} is leaving the cluster "${cluster.name}"`)
    await leaveCluster(tools, host, { peer: peer.host, members, afterFailedJoin: false })
    await requireStableQuorum(tools, members, otherNodeCount)
  }
  say(`${members.join(', ')} ${inflect(members, 'is', 'are')} in the cluster, which has quorum`)
}

async function createCluster(tools: HostJobContext, name: string, founder: Member): Promise<void> {
  const { session, clock, keepLease } = tools
  const { host } = founder
  await startPvecmCreateOrJoin(session, host, ['pvecm', 'create', name, ...pvecmNodeArgs(founder, 'create')])
  const { status, output } = await waitForPvecm(session, clock, host, keepLease)
  // Check the result, because pvecm exits with 0 even if its task failed.
  if ((await inspectHost(host, session)).pve?.cluster == null)
    throw failed('cluster-create-failed', host, {
      what: `${host} failed to create the cluster "${name}": ${output}`,
      now: 'no other node has joined',
      next: `fix the error that pvecm reported on ${host}, then run quorate deploy again to resume${status === 'running' ? `; ${ifOnlyTooSlow}` : ''}`,
    })
  await requireStableQuorum(tools, [host], 0)
  await finalizePvecmCreateOrJoin(session, host)
}

/** Waits until /etc/pve is writable, which happens a few seconds after corosync reaches quorum. */
async function requireWritablePmxcfs(tools: HostJobContext, members: readonly string[]): Promise<void> {
  const readOnlyNodes = await findReadOnlyPmxcfsNodes(tools, members)
  if (readOnlyNodes.size === 0) return
  throw failed('pmxcfs-unavailable', [...readOnlyNodes.keys()].join(', '), {
    what: [...readOnlyNodes].map(([node, reason]) => `/etc/pve is not writable on ${node}: ${reason}`).join('; '),
    now: 'no further node was added',
    next: `check "pvecm status" and "systemctl status pve-cluster corosync" there, then run quorate deploy again to resume; ${ifOnlyTooSlow}`,
  })
}

async function requireStableQuorum(tools: HostJobContext, members: readonly string[], others: number): Promise<void> {
  const reason = await waitForStableQuorum(tools.session, tools.clock, members, others, quorumTimeoutMs)
  if (reason === null) return await requireWritablePmxcfs(tools, members)
  throw failed('cluster-not-quorate', members.join(', '), {
    what: `${members.join(', ')} are in one cluster but did not reach quorum within ${(quorumTimeoutMs * timeoutFactor(tools.session)) / 1000} s: ${reason}`,
    now: 'no further node was added',
    next: `check "corosync-cfgtool -s" and "journalctl -u corosync" on each node; once all nodes see each other, run quorate deploy again to resume; ${ifOnlyTooSlow}`,
  })
}

/** Returns the state `running` if the job has not ended after five minutes, times the timeout factor. */
export async function waitForPvecm(
  session: Session,
  clock: Clock,
  host: string,
  keepLease: () => Promise<void>,
): Promise<{ readonly status: PvecmCommandStatus; readonly output: string }> {
  const context = { session, clock, keepLease }
  const { state, output } = await waitForHostJob(context, {
    host,
    activity: 'create or join the cluster',
    query: () => queryPvecmCreateOrJoin(session, host),
    isRunning: (status) => status.state === 'running',
    limitMs: pvecmTimeoutMs * timeoutFactor(session),
    ifUnreachable: {
      now: `the job may still be running on ${host} (quorate-cluster.service); the cluster may have no quorum until it finishes`,
      next: `check that ${host} is reachable, then run quorate deploy again, which completes the job or rolls it back`,
    },
  })
  return { status: state, output: output.trim() }
}

/** Joins `members` through `peer`. After a failure the node is standalone again, unless the message says otherwise. */
export async function joinProxmoxCluster(
  tools: HostJobContext,
  node: Member,
  peer: Member,
  members: readonly string[],
): Promise<void> {
  const { session, clock, keepLease } = tools
  const address = await setUpRootLogin(tools, node.host, peer)
  const argv = ['pvecm', 'add', address, '--use_ssh', '1', ...pvecmNodeArgs(node, 'add')]
  await startPvecmCreateOrJoin(session, node.host, argv)
  const { status, output } = await waitForPvecm(session, clock, node.host, keepLease)
  if (status === 'running')
    throw failed('cluster-join-timeout', node.host, {
      what: `${node.host} has not finished joining the cluster of ${peer.host} in time`,
      now: `the join continues in the background on ${node.host} (quorate-cluster.service); ${peer.host} may have no quorum until it finishes`,
      next: `check /var/lib/quorate/move.log on ${node.host}, then run quorate deploy again, which waits for the join to finish or rolls it back; ${ifOnlyTooSlow}`,
    })
  if (output.includes(joinedMessage)) return await setKnownHostsForClusterJoin(session, node.host, [])
  await leaveCluster(tools, node.host, { peer: peer.host, members, afterFailedJoin: true })
  throw failed('cluster-join-failed', node.host, {
    what: `${node.host} failed to join the cluster of ${peer.host}: ${output}`,
    now: `${node.host} is still a standalone node; ${members.join(', ')} ${inflect(members, 'is', 'are')} in the cluster`,
    next: `fix the error that pvecm reported on ${node.host}, then run quorate deploy again to resume`,
  })
}

/** Link priorities are passed only to "pvecm create", not to "pvecm add". */
function pvecmNodeArgs({ id, votes, links }: Member, verb: 'create' | 'add'): readonly string[] {
  const args = ['--nodeid', String(id), '--votes', String(votes)]
  for (const { number, address, priority } of links)
    args.push(`--link${number}`, verb === 'add' || priority === null ? address : `${address},priority=${priority}`)
  return args
}

/**
 * Sets up and tests the non-interactive root login on the peer that "pvecm add --use_ssh" needs. Runs before anything
 * in the cluster changes, and returns the address that works.
 */
async function setUpRootLogin(tools: Connected, node: string, { host: peer, links }: Member): Promise<string> {
  const link = links[0]?.address ?? ''
  const error = await tryRootLogin(tools, node, peer, link)
  if (error === null) return link
  // sshd need not listen in corosync's network, but it does at the address where the members log in to each other.
  const own = parsePmxcfsMembersFile(await readPmxcfsMembersFile(tools.session, peer)).addresses.get(peer) ?? link
  const lastError = own === link ? error : await tryRootLogin(tools, node, peer, own)
  if (lastError === null) return own
  await setKnownHostsForClusterJoin(tools.session, node, [])
  throw failed('cluster-login-failed', node, {
    what: `root on ${node} cannot log in to ${peer}, which Proxmox VE requires for joining: ${unique([error, lastError]).join('; ')}`,
    now: `${node} is still a standalone node`,
    next: `allow root to log in to ${peer} with a key at ${unique([link, own]).join(' or ')} port 22 (PermitRootLogin, AllowUsers, firewall), then run quorate deploy again`,
  })
}

/** Returns ssh's error, or null if the login works. */
async function tryRootLogin(tools: Connected, node: string, peer: string, address: string): Promise<string | null> {
  const { session, clock } = tools
  const rootKey = await ensureRootSshKey(session, node)
  const keyFiles = ['ed25519', 'ecdsa', 'rsa'].map((kind) => `/etc/ssh/ssh_host_${kind}_key.pub`)
  const { texts } = await inspectFilesOnHost(peer, session, [], keyFiles)
  const hostKeys = keyFiles.flatMap((file) => {
    const [type = '', key] = (texts[file] ?? '').trim().split(/\s+/)
    return key === undefined ? [] : { address, type, key }
  })
  await setKnownHostsForClusterJoin(session, node, hostKeys)
  const timeout = `ConnectTimeout=${8 * timeoutFactor(session, node)}`
  const login = ['ssh', '-o', 'BatchMode=yes', '-o', timeout, '-i', '/root/.ssh/id_rsa', `root@${address}`]
  const result = await pollUntil(clock, {
    awaited: `${peer} to accept a login from ${node}`,
    async poll() {
      // Authorize the key on every attempt, because writes can be lost while the peer's /etc/pve is coming back.
      await authorizeRootSshKey(session, peer, rootKey)
      return await runReadOnlyHostCommand(session, node, [...login, 'pvecm', 'apiver'])
    },
    isDone: ({ exit }) => exit === 0,
    deadline: afterAttempts(3),
    pauseMs: 3000,
  })
  if (result.exit === 0) return null
  return result.exit === 124 ? describeTimeout(result) : (result.stderr.trim().split('\n').at(-1) ?? '')
}

interface Departure {
  /** The member on which the node is deleted. Null if no member lists the node. */
  readonly peer: string | null
  readonly members: readonly string[]
  /** Any guests listed under the node's name in /etc/pve then belong to the old server that the node replaces. */
  readonly afterFailedJoin: boolean
}

/**
 * First makes the node standalone, which proves that its corosync is stopped, and only then deletes it from the
 * cluster. The order matters because a deleted node must never reconnect.
 */
async function leaveCluster(tools: Connected, node: string, departure: Departure): Promise<void> {
  const { peer, members, afterFailedJoin } = departure
  const { session } = tools
  const { pve } = await inspectHost(node, session)
  if (pve === null || pve.cluster !== null || pve.nodes.length > 0 || !pve.isMounted)
    await makeClusterNodeStandalone(session, node, { afterFailedJoin })
  if (peer !== null && (await isInNodeList(session, peer, node))) {
    const now = `${node} is standalone and its corosync is stopped, but ${peer} still lists it as a member`
    // The remaining node has one of two votes, so /etc/pve would be read-only. With more members, lowering the expected
    // votes could turn a partition into a split brain.
    if (members.length === 1) await runPvecmWithRetries(tools, peer, ['expected', '1'], now)
    // The key goes before the node, so that a run after a killed one still finds the node and repeats this.
    const path = '/root/.ssh/id_rsa.pub'
    const key = (await inspectFilesOnHost(node, session, [], [path])).texts[path]?.split(/\s+/)[1] ?? ''
    await revokeNodeRootSshKey(session, peer, { node, rootKey: /^[A-Za-z0-9+/=]+$/.test(key) ? key : null })
    await deleteNode(tools, peer, node, now)
  }
  await finalizePvecmCreateOrJoin(session, node)
}

/**
 * Deletes a node that is permanently off. The node cannot be checked, so this relies on the user's word. The other
 * members must be quorate without it.
 */
export async function removeDeadNodeFromCluster(tools: Connected, node: string, peer: string): Promise<void> {
  await deleteNode(tools, peer, node, `the cluster of ${peer} is unchanged and still lists ${node} as a member`)
}

async function isInNodeList(session: Session, peer: string, node: string): Promise<boolean> {
  return (await inspectHost(peer, session)).pve?.nodes.includes(node) === true
}

/** Older versions of pvecm remove an offline node but still exit with an error ("Could not kill node"). */
async function deleteNode(tools: Connected, peer: string, node: string, now: string): Promise<void> {
  const isGone = async () => !(await isInNodeList(tools.session, peer, node))
  await runPvecmWithRetries(tools, peer, ['delnode', node], now, isGone)
}

/** /etc/pve may not respond right after the quorum is lost. `isDone` checks for the effect despite an error. */
async function runPvecmWithRetries(
  { session, clock }: Connected,
  peer: string,
  args: readonly string[],
  now: string,
  isDone: () => Promise<boolean> = () => Promise.resolve(false),
): Promise<void> {
  const lastOutput = await pollUntil(clock, {
    awaited: `${peer} to change the cluster's members`,
    async poll() {
      const { exit, output } = await runPvecm(session, peer, args)
      return exit === 0 || (await isDone()) ? null : output
    },
    isDone: (error) => error === null,
    deadline: afterAttempts(3),
    pauseMs: 5000,
  })
  if (lastOutput === null) return
  const command = `pvecm ${args.join(' ')}`
  const next = `on ${peer}: ${command}; then run quorate again`
  throw failed('cluster-leave-failed', peer, { what: `${command} failed on ${peer}: ${lastOutput}`, now, next })
}

/**
 * Completes or rolls back a "pvecm create" or "pvecm add" that a killed run left behind. Returns whether there was
 * anything to recover. Throws a FailureError if a job cannot be completed.
 */
export async function recoverInterruptedClusterJoins(tools: Reporting, facts: readonly HostFacts[]): Promise<boolean> {
  const interrupted = facts.filter(({ pve }) => pve !== null && pve.pvecmStatus !== 'none')
  // The nodes that are already in a cluster come first, so that the node that created it precedes those that join it.
  const inOrder = interrupted.toSorted((a, b) => Number(b.pve?.cluster !== null) - Number(a.pve?.cluster !== null))
  for (const { host } of inOrder) {
    const detail = await recoverNode(tools, host, facts)
    if (detail !== null) tools.report({ kind: 'recovered', host, detail })
  }
  return interrupted.length > 0
}

/** Returns what was done. */
async function recoverNode(tools: HostJobContext, host: string, facts: readonly HostFacts[]): Promise<string | null> {
  const { session, clock, keepLease } = tools
  const { status, output } = await waitForPvecm(session, clock, host, keepLease)
  if (status === 'running')
    throw failed('host-busy', host, {
      what: `${host} is still creating or joining a cluster for an earlier run`,
      now: 'the job continues in the background (quorate-cluster.service); nothing else was changed',
      next: `check /var/lib/quorate/move.log on ${host}; if you stop the job with "systemctl stop quorate-cluster", the next run rolls it back`,
    })
  const { pve } = await inspectHost(host, session)
  if (pve === null) return null
  const others = facts.filter((each) => each.host !== host && each.pve?.cluster != null)
  const peer = others.find((each) => each.pve?.nodes.includes(host))?.host ?? null
  if (peer === null && pve.nodes.length <= 1) {
    // This node was creating the cluster and is its only member. Once corosync.conf is written, only the restart of the
    // services remains.
    if (pve.nodes.length === 1 && pve.cluster === null) await restartCorosyncAndPveCluster(session, host)
    await finalizePvecmCreateOrJoin(session, host)
    if (pve.nodes.length === 1) return 'finished creating the cluster, which an earlier run had started'
    return 'an earlier run started to create a cluster, but left nothing behind'
  }
  const members = others.map((each) => each.host)
  // If pvecm completed, the node counts as a member even if it has no vote yet. Only a node whose join was interrupted
  // is removed again.
  const hasQuorum = async () => (await waitForStableQuorum(session, clock, [...members, host], 0, 60_000)) === null
  if (pve.cluster !== null && (output.includes(joinedMessage) || (await hasQuorum()))) {
    await finalizePvecmCreateOrJoin(session, host)
    return 'finished joining the cluster, which an earlier run had started'
  }
  await leaveCluster(tools, host, { peer, members, afterFailedJoin: true })
  return 'failed to join the cluster and is a standalone node again'
}
