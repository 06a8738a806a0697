/** The cluster's quorum group, and the probes that tell whether its members are up. */
import {
  clusterFilesystemId,
  networkAttachmentId,
  type AgreementCheck,
  type Group,
  type GroupMember,
  type PerHost,
  type Probe,
} from '../renderer.ts'
import { sumBy } from '../shared/collections.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import {
  corosyncTokenTimeoutMs,
  type CorosyncClusterSettings,
  type CorosyncSettings,
  type QdeviceSettings,
  type CorosyncNode,
} from './settings.ts'

/**
 * After a restart of its VPN, a node can take 30 s to rejoin (measured with corosync 3.1.9). knet runs path MTU
 * discovery every 30 s, and larger packets are lost until then.
 */
const joinSeconds = 45

/**
 * Returns the quorum group. The ring ID and the member list are checked on every host, because one host alone can
 * report stale members (measured: for 6 s after they left).
 */
export function corosyncQuorumGroups(all: PerHost<CorosyncSettings>): readonly Group[] {
  const cluster = Object.values(all)[0]?.cluster
  if (cluster === undefined) return []
  const { nodes, device } = cluster
  const hosts = Object.keys(all)
  const votes = sumBy(nodes, (node) => node.votes) + (device?.votes ?? 0)
  const members = Object.entries(all).map(([host, { links, platform }]): GroupMember => {
    const node = nodes.find(({ name }) => name === host)
    const peers = hosts.filter((peer) => peer !== host)
    const up = [quorateProbe(host, cluster)]
    if (device !== null && node !== undefined) up.push(qdeviceVoteProbe(node))
    for (const probe of [totalVotesProbe(host, votes), ...linkProbes(host, cluster)]) up.push({ ...probe, peers })
    // The node needs only one of its links to be up.
    const needs = [links.map((network) => networkAttachmentId(network, host))]
    const provides = platform === 'proxmox' ? [clusterFilesystemId(host)] : []
    return { id: `corosync@${host}`, host, votes: node?.votes ?? 0, needs, provides, up }
  })
  if (device !== null) members.push(qdeviceMember(device, hosts))
  const minimum = cluster.twoNode ? 1 : Math.floor(votes / 2) + 1
  // Three times the token timeout, which is long enough to detect a lost token.
  const soakSeconds = Math.max(15, Math.ceil((3 * corosyncTokenTimeoutMs(cluster, nodes.length)) / 1000))
  const group: Group = { id: 'corosync', kind: 'quorum', minimum, soakSeconds, members, agree: agreements }
  const isPair = nodes.length === 2 && nodes.every((node) => node.votes === 1)
  return [isPair ? { ...group, waysOut: [twoNodeRemedy(cluster)] } : group]
}

/**
 * Models the quorum device as a group member without a host. The device's votes count only while every running node can
 * reach it. If the device is a lab host, that host must also be up. The probes for the device run on the nodes.
 */
function qdeviceMember({ network, host, address, votes }: QdeviceSettings, nodes: readonly string[]): GroupMember {
  const needs = host === null ? [] : [[networkAttachmentId(network, host)]]
  const needsWhile = Object.fromEntries(nodes.map((node) => [`corosync@${node}`, [networkAttachmentId(network, node)]]))
  return { id: `qdevice@${host ?? address}`, host: '', votes, needs, needsWhile, provides: [], up: [] }
}

/**
 * Suggests fixes for a two-node cluster, which can only lose a node with two_node or a quorum device. two_node implies
 * wait_for_all, so the remaining node must keep running: a node that starts alone never becomes quorate (tested with
 * corosync 3.1.7).
 */
function twoNodeRemedy({ twoNode, device }: CorosyncClusterSettings): string {
  if (device !== null) return 'bring back who is away first: two nodes and a quorum device can spare one of the three'
  return twoNode
    ? 'bring the other node back first: with two_node a corosync that starts while the other node is away waits for it, and is not quorate until then (wait_for_all)'
    : 'set  twoNode: true  in services/corosync.yaml unless you use HA, or add a quorum device there (device:): then one of two nodes is enough'
}

/**
 * `corosync-quorumtool -s` exits with 0 if quorate, 2 if not, and 1 on error. With two nodes, the probe also checks
 * that the running two_node flag matches the file, because the flag makes one vote enough.
 */
function quorateProbe(host: string, { nodes, twoNode }: CorosyncClusterSettings): Probe {
  const flag = twoNode ? String.raw`.*\b2Node\b` : String.raw`(?!.*\b2Node\b)`
  return defineProbe({
    title: `corosync@${host} is a member of a quorate cluster`,
    run: ['corosync-quorumtool', '-s'],
    stdout: String.raw`^Quorate:\s+Yes\s*$${nodes.length === 2 ? String.raw`(?=[^]*^Flags:${flag})` : ''}`,
    quote: '^(?:Quorate|Total votes|Quorum|Flags):.*',
    withinSeconds: joinSeconds,
  })
}

function totalVotesProbe(host: string, votes: number): Probe {
  return defineProbe({
    title: `corosync@${host} counts all ${votes} votes`,
    run: ['corosync-quorumtool', '-s'],
    stdout: String.raw`^Total votes:\s+${votes}\s*$`,
    quote: '^(?:Nodes|Total votes):.*',
    withinSeconds: joinSeconds,
  })
}

/**
 * Matches the flags that `corosync-quorumtool -s` 3.1.7 prints: A (alive) or NA, V (votes) or NV, and NR if
 * corosync-qdevice is not running.
 */
function qdeviceVoteProbe({ name, id }: CorosyncNode): Probe {
  return defineProbe({
    title: `the quorum device is alive and votes at corosync@${name}`,
    run: ['corosync-quorumtool', '-s'],
    stdout: String.raw`^\s+${id}\s+\d+\s+A,V,`,
    quote: String.raw`^ +${id} +\d+ +\S.*`,
    withinSeconds: joinSeconds,
  })
}

/**
 * How long a link may be down before it counts as failed. A VPN with fast failure detection mistakes a few seconds of
 * silence from a busy server for a broken link, and tinc may drop a ping when it rekeys. The link recovers within
 * seconds, and corosync uses the other link meanwhile.
 */
const linkRecoverySeconds = 20

/** Probes each link separately if there are several, because the other probes pass as long as any one link works. */
function linkProbes(host: string, { numbers, nodes }: CorosyncClusterSettings): readonly Probe[] {
  if (numbers.length < 2) return []
  return numbers.map((number) => {
    const rows = nodes.map(({ id }) => String.raw`(?=(?:\t.*\n)*\t+nodeid:\s+${id}:\s+(?:connected|localhost)$)`)
    return defineProbe({
      title: `corosync@${host} reaches all by link ${number}`,
      run: ['corosync-cfgtool', '-s'],
      stdout: String.raw`^LINK ID ${number} .*\n${rows.join('')}`,
      quote: String.raw`nodeid:\s+\d+:\s+(?!connected$|localhost$)\S.*$(?<=^LINK ID ${number} .*(?:\n\t.*)+)`,
      withinSeconds: joinSeconds,
      pausesSeconds: linkRecoverySeconds,
    })
  })
}

const agreements: readonly AgreementCheck[] = [
  { title: 'the ring id', run: ['corosync-quorumtool', '-s'], pick: String.raw`^Ring ID:\s+(\S+)`, across: 'same' },
  // Compares node IDs instead of names, because the output appends "(local)" to the name of the host that runs the
  // command.
  { title: 'the members', run: ['corosync-quorumtool', '-s'], pick: String.raw`^\s+(\d+)\s+\d+\s+\S`, across: 'same' },
]
