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
import { corosyncTokenTimeoutMs, type CorosyncClusterSettings, type CorosyncSettings } from './settings.ts'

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
  const hosts = Object.entries(all)
  const cluster = hosts[0]?.[1].cluster
  if (cluster === undefined) return []
  const votes = totalNodeVotes(cluster) + (cluster.device?.votes ?? 0)
  const members = hosts.map(([host, settings]) => ({
    id: `corosync@${host}`,
    host,
    votes: cluster.nodes.find((node) => node.name === host)?.votes ?? 0,
    // The node needs only one of its links to be up.
    needs: [settings.links.map((network) => networkAttachmentId(network, host))],
    provides: settings.platform === 'proxmox' ? [clusterFilesystemId(host)] : [],
    up: [
      quorateProbe(host, cluster),
      ...qdeviceVoteProbes(host, cluster),
      ...[totalVotesProbe(host, votes), ...linkProbes(host, cluster)].map((probe) => ({
        ...probe,
        peers: otherHosts(host),
      })),
    ],
  }))
  function otherHosts(host: string): readonly string[] {
    return hosts.map(([peer]) => peer).filter((peer) => peer !== host)
  }
  const minimum = cluster.twoNode ? 1 : Math.floor(votes / 2) + 1
  const remedies = twoNodeRemedies(cluster)
  return [
    {
      id: 'corosync',
      kind: 'quorum',
      minimum,
      soakSeconds: soakSeconds(cluster),
      members: [...members, ...qdeviceMember(cluster, hosts)],
      agree: agreements,
      ...(remedies.length > 0 ? { waysOut: remedies } : {}),
    },
  ]
}

/**
 * Suggests fixes for a two-node cluster, which can only lose a node with two_node or a quorum device. two_node implies
 * wait_for_all, so the remaining node must keep running: a node that starts alone never becomes quorate (tested with
 * corosync 3.1.7).
 */
function twoNodeRemedies({ nodes, twoNode, device }: CorosyncClusterSettings): readonly string[] {
  if (nodes.length !== 2 || nodes.some(({ votes }) => votes !== 1)) return []
  if (device !== null) return ['bring back who is away first: two nodes and a quorum device can spare one of the three']
  if (twoNode) {
    return [
      'bring the other node back first: with two_node a corosync that starts while the other node is away waits for it, and is not quorate until then (wait_for_all)',
    ]
  }
  return [
    'set  twoNode: true  in services/corosync.yaml unless you use HA, or add a quorum device there (device:): then one of two nodes is enough',
  ]
}

/** Three times the token timeout, which is long enough to detect a lost token. */
function soakSeconds(cluster: CorosyncClusterSettings): number {
  return Math.max(15, Math.ceil((3 * corosyncTokenTimeoutMs(cluster, cluster.nodes.length)) / 1000))
}

function totalNodeVotes(cluster: CorosyncClusterSettings): number {
  return sumBy(cluster.nodes, (node) => node.votes)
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
function qdeviceVoteProbes(host: string, { device, nodes }: CorosyncClusterSettings): readonly Probe[] {
  const id = nodes.find(({ name }) => name === host)?.id
  if (device === null || id === undefined) return []
  return [
    defineProbe({
      title: `the quorum device is alive and votes at corosync@${host}`,
      run: ['corosync-quorumtool', '-s'],
      stdout: String.raw`^\s+${id}\s+\d+\s+A,V,`,
      quote: String.raw`^ +${id} +\d+ +\S.*`,
      withinSeconds: joinSeconds,
    }),
  ]
}

/**
 * Models the quorum device as a group member without a host. The device's votes count only while every running node can
 * reach it. If the device is a lab host, that host must also be up. The probes for the device run on the nodes.
 */
function qdeviceMember(
  { device }: CorosyncClusterSettings,
  hosts: readonly (readonly [string, CorosyncSettings])[],
): readonly GroupMember[] {
  if (device === null) return []
  const { network, host, votes } = device
  return [
    {
      id: `qdevice@${host ?? device.address}`,
      host: '',
      votes,
      needs: host === null ? [] : [[networkAttachmentId(network, host)]],
      needsWhile: Object.fromEntries(hosts.map(([node]) => [`corosync@${node}`, [networkAttachmentId(network, node)]])),
      provides: [],
      up: [],
    },
  ]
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
  {
    title: 'the ring id',
    run: ['corosync-quorumtool', '-s'],
    pick: String.raw`^Ring ID:\s+(\S+)`,
    across: 'same',
  },
  {
    title: 'the members',
    // Compares node IDs instead of names, because the output appends "(local)" to the name of the host that runs the
    // command.
    run: ['corosync-quorumtool', '-s'],
    pick: String.raw`^\s+(\d+)\s+\d+\s+\S`,
    across: 'same',
  },
]
