/** Checks whether a new or reinstalled server can replace a node, and that the old server is really dead. */
import { refused } from '../../failure.ts'
import type { LabFacts, PveNodeClusterFacts } from '../../hosts/state/facts.ts'
import { inflect, formatNamesWithHasOrHave } from '../../../../renderers/shared/words.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { CommandResult } from '../../hosts/probe-failure.ts'
import type { Session } from '../../hosts/session.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { Renderer } from '../../../../renderers/renderer.ts'
import { parsePmxcfsMembersFile, corosyncConfPath } from './quorum.ts'

export interface ReplacedNodeMembership {
  readonly node: string
  /** The other cluster members that are online. Together they have quorum. */
  readonly onlineNodes: readonly string[]
  /** taken: the cluster still lists the old server. free: it has been deleted. joined: the new server is a member. */
  readonly state: 'taken' | 'free' | 'joined'
}

export interface NodeReplacementFacts {
  readonly facts: LabFacts
  /** By host, the contents of /etc/pve/.members. */
  readonly members: ReadonlyMap<string, string>
  /** Whether an earlier run has recorded that this node is being replaced. */
  readonly isReplacementRecorded: boolean
}

/** Throws a FailureError, before anything is changed, if the new server is unsuitable or the old one still runs. */
export function checkNodeCanBeReplaced(node: string, found: NodeReplacementFacts): ReplacedNodeMembership {
  const { facts, members, isReplacementRecorded } = found
  const pve = facts.get(node)?.pve ?? null
  if (pve === null) {
    const next = `install Proxmox VE on it with the host name ${node} and run again`
    throw refused('host-unsupported', node, { what: `Proxmox VE is not installed on the new server for ${node}`, next })
  }
  const clustered = [...facts.values()].filter((each) => each.host !== node && each.pve?.cluster != null)
  const onlineNodes = clustered.map(({ host }) => host)
  const names = onlineNodes.join(', ')
  if (onlineNodes.length === 0)
    throw refused('cluster-mismatch', node, {
      what: 'no other node is in a cluster',
      next: 'run "quorate deploy --apply" to create a cluster from all nodes',
    })
  if (new Set(clustered.map((each) => each.pve?.cluster)).size > 1)
    throw refused('cluster-mismatch', names, {
      what: `${names} are in different clusters`,
      next: 'keep one cluster and reinstall the nodes of the other',
    })
  const memberFiles = onlineNodes.map((host) => parsePmxcfsMembersFile(members.get(host)))
  if (!memberFiles.every(({ isQuorate }) => isQuorate))
    throw refused('cluster-not-quorate', names, {
      what: `${formatNamesWithHasOrHave(onlineNodes)} no quorum`,
      next: "restore the quorum as described in quorate's docs/repair/lost-node-or-lab.md, then run again",
    })
  if (pve.cluster !== null) {
    if (pve.cluster !== clustered[0]?.pve?.cluster)
      throw refused('cluster-mismatch', node, {
        what: `the new server for ${node} is in another cluster`,
        next: 'reinstall the server and run again',
      })
    if (isReplacementRecorded) return { node, onlineNodes, state: 'joined' }
    const what = `${node} is in the cluster and reachable, so there is nothing to replace`
    const next = `specify the node that is permanently lost, or power off ${node} and set up a new server in its place`
    throw refused('node-still-running', node, { what, next })
  }
  if (memberFiles.some(({ online }) => online.includes(node))) {
    const what = `the old ${node} is still running: corosync on ${names} reports it as online`
    const next = "power off the old server permanently (on site or in your provider's console) and run again"
    throw refused('node-still-running', node, { what, next })
  }
  const { name } = parsePmxcfsMembersFile(members.get(node))
  if (name !== node) {
    const what = `the new server for ${node} has the host name ${JSON.stringify(name)} and would join under that name`
    const next = `reinstall the server with the host name ${node}, because Proxmox VE cannot rename a node`
    throw refused('node-identity-mismatch', node, { what, next })
  }
  if (Object.keys(pve.guests).length > 0) {
    const next =
      'back up the guests, remove them from the server and run again; Proxmox VE does not let a node with guests join a cluster'
    throw refused('node-has-guests', node, { what: `the new server for ${node} already has guests`, next })
  }
  const listed = new Set(clustered.flatMap((each) => each.pve?.nodes ?? []))
  if (!listed.has(node)) return { node, onlineNodes, state: 'free' }
  refuseQuorumLoss(node, onlineNodes, listed.size)
  return { node, onlineNodes, state: 'taken' }
}

/**
 * Requires a real majority of the votes. A manually forced quorum is not enough, because it ends when the node list
 * changes. The new server also raises the expected votes before it can vote.
 */
function refuseQuorumLoss(node: string, onlineNodes: readonly string[], listed: number): void {
  const needed = listed === 2 ? 1 : Math.floor(listed / 2) + 1
  if (onlineNodes.length >= needed) return
  const names = onlineNodes.join(', ')
  throw refused('quorum-at-risk', names, {
    what: `of the ${listed - 1} other nodes, only ${names} ${inflect(onlineNodes, 'is', 'are')} online, so the cluster would lose its quorum without the old ${node} and no node could join`,
    next: `bring the other nodes back online first; at least ${needed} must be online`,
  })
}

/**
 * The old server's corosync may be stopped or disconnected while its guests keep running. So this throws a FailureError
 * if an online node reaches it at one of its corosync addresses, and finds the SSH host key that Proxmox VE has stored.
 * `newServerAddresses` are skipped, because the new server may have been given the old key.
 */
export async function refuseIfReplacedNodeStillRuns(
  session: Session,
  { node, onlineNodes }: Pick<ReplacedNodeMembership, 'node' | 'onlineNodes'>,
  newServerAddresses: readonly string[],
): Promise<void> {
  const { texts } = await inspectFilesOnHost(onlineNodes[0] ?? '', session, [], [corosyncConfPath])
  const oldAddresses = parseCorosyncNodeAddresses(texts[corosyncConfPath] ?? '', node)
  const addresses = oldAddresses.filter((address) => !newServerAddresses.includes(address))
  const attempts = onlineNodes.map(async (peer) => {
    const logins = addresses.map((address) => nodeSshLoginCommand(node, address, timeoutFactor(session, peer)))
    const results = await runBatchedCommands(peer, session, logins)
    return addresses.flatMap((address, index) => (hasReachedServer(results[index]) ? [{ peer, address }] : []))
  })
  const [first] = (await Promise.all(attempts)).flat()
  if (first === undefined) return
  throw refused('node-still-running', first.address, {
    what: `the old ${node} is still running: ${first.peer} reached it at ${first.address} and recognised its SSH host key`,
    next: `if the server can be repaired, start its corosync again (check "journalctl -u corosync" there); otherwise power it off permanently (on site or in your provider's console) and run again`,
  })
}

/** Returns the ringN_addr values of one node in corosync.conf. */
export function parseCorosyncNodeAddresses(text: string, node: string): readonly string[] {
  for (const [, body = ''] of text.matchAll(/\bnode\s*\{([^{}]*)\}/g)) {
    const settings = body.split('\n').map((line) => /^\s*(\w+)\s*:\s*(\S+)\s*$/.exec(line)?.slice(1) ?? [])
    if (!settings.some(([key, value]) => key === 'name' && value === node)) continue
    const addresses = settings.filter(([key = '']) => /^ring\d_addr$/.test(key)).map(([, value = '']) => value)
    return addresses.filter((address) => /^[\w:][\w.:-]*$/.test(address))
  }
  return []
}

/**
 * Logs in the way that nodes log in to each other (PVE/SSHInfo.pm). Also reads the known_hosts file of older versions.
 * `factor` is the timeout factor of the host that runs the command.
 */
export function nodeSshLoginCommand(node: string, address: string, factor = 1): readonly string[] {
  const knownHostsFiles = `/etc/pve/nodes/${node}/ssh_known_hosts /etc/pve/priv/known_hosts`
  const options = ['BatchMode=yes', `ConnectTimeout=${5 * factor}`, 'StrictHostKeyChecking=yes', `HostKeyAlias=${node}`]
  const all = [...options, `UserKnownHostsFile=${knownHostsFiles}`, 'GlobalKnownHostsFile=/dev/null']
  return ['ssh', ...all.flatMap((option) => ['-o', option]), `root@${address}`, 'true']
}

/**
 * ssh(1) attempts a login only after it has verified the host key, and ConnectTimeout limits everything before that. So
 * a command that hits the longer probe timeout (exit 124) has reached the server. Its login is just slow, for example
 * because /etc/pve hangs.
 */
function hasReachedServer(result: CommandResult | undefined): boolean {
  return result !== undefined && ([0, 124].includes(result.exit) || result.stderr.includes('Permission denied'))
}

/**
 * Throws a FailureError if a new or reinstalled server has the name of a node that the cluster still lists. Must run
 * before other checks, because the server would look like a host that has lost its keys and files. Interrupted joins
 * are recovered before this check.
 */
export function refuseReinstalledClusterNode(
  facts: LabFacts,
  { target, renderers }: { readonly target: LabRendering; readonly renderers: readonly Renderer[] },
): void {
  const clustered = [...facts.values()].filter(({ pve }) => pve !== null && pve.cluster !== null)
  const members = new Set(clustered.flatMap(({ pve }) => pve?.nodes ?? []))
  const clusterServices = renderers.filter(({ cluster }) => cluster !== undefined).map(({ service }) => service)
  const isInLabCluster = (host: string) => clusterServices.some((id) => target.hosts[host]?.services[id] !== undefined)
  const standalone = [...facts.values()].filter(({ pve }) => pve?.cluster === null && pve.pvecmStatus === 'none')
  const reinstalled = standalone.find(({ host }) => members.has(host) && isInLabCluster(host))
  if (reinstalled === undefined) return
  const others = clustered.map(({ host }) => host)
  throw refused('node-needs-replace', reinstalled.host, {
    what: `${others.join(', ')} ${inflect(others, 'lists', 'list')} ${reinstalled.host} as a member, but that server is not in a cluster, so it is new or was reinstalled`,
    next: `if the old server is permanently gone: quorate replace ${reinstalled.host}`,
  })
}

/** Predicts what the other nodes will report once the node has been deleted from the cluster. */
export function predictFactsAfterNodeRemoval(facts: LabFacts, removedNode: string): LabFacts {
  const predict = (pve: PveNodeClusterFacts) => ({ ...pve, nodes: pve.nodes.filter((node) => node !== removedNode) })
  return new Map([...facts].map(([host, fact]) => [host, fact.pve ? { ...fact, pve: predict(fact.pve) } : fact]))
}
