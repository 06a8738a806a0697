import { netId, portId, type Group, type PerHost, type Probe } from '../renderer.ts'
import { ask, knows, memberId } from './member.ts'
import type { ClusterMember, EtcdSettings } from './settings.ts'

/** The quorum. Every member is asked at its own address, for another one would answer in its place. */
export function groups(all: PerHost<EtcdSettings>): readonly Group[] {
  const hosts = Object.entries(all)
  const cluster = hosts[0]?.[1].cluster
  if (cluster === undefined) return []
  return [
    {
      id: 'etcd',
      kind: 'quorum',
      minimum: Math.floor(hosts.length / 2) + 1,
      // Whoever misses its leader says so within the election timeout, and has another one after a second.
      soakSeconds: Math.max(5, Math.ceil((3 * cluster.election) / 1000)),
      members: hosts.map(([host, mine]) => ({
        id: memberId(host),
        host,
        votes: 1,
        needs: [[netId(mine.network, host)]],
        provides: [portId(2379, host)],
        up: mine.cluster.members
          .filter(({ name }) => name === host)
          .flatMap((self) => [
            reads(self),
            {
              ...knows(`etcd@${host} has all members, and each has started`, [self], mine.cluster.members),
              peers: hosts.map(([peer]) => peer).filter((peer) => peer !== host),
            },
          ]),
      })),
      agree: [],
    },
  ]
}

/** A read through the quorum: "endpoint health" asks for a key as a client does (etcdctl 3.4, ep_command.go), and waits 5 s at most. */
function reads(self: ClusterMember): Probe {
  return {
    title: `etcd@${self.name} reads what a majority has written`,
    run: [...ask([self]), 'endpoint', 'health'],
    exit: [0],
    withinSeconds: 30,
  }
}
