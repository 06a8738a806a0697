import { networkAttachmentId, tcpPortId, type Group, type PerHost, type Probe } from '../renderer.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import { etcdctlBaseCommand, etcdMemberListProbe, etcdGroupMemberId } from './member.ts'
import type { EtcdMember, EtcdSettings } from './settings.ts'

/**
 * Returns the etcd quorum group. Each member is probed at its own address only, because another member could otherwise
 * respond in its place.
 */
export function etcdQuorumGroups(byHost: PerHost<EtcdSettings>): readonly Group[] {
  const hosts = Object.entries(byHost)
  const cluster = hosts[0]?.[1].cluster
  if (cluster === undefined) return []
  return [
    {
      id: 'etcd',
      kind: 'quorum',
      minimum: Math.floor(hosts.length / 2) + 1,
      // A member notices the loss of its leader within the election timeout, and has a new leader after a second
      // timeout.
      soakSeconds: Math.max(5, Math.ceil((3 * cluster.election) / 1000)),
      members: hosts.map(([host, settings]) => ({
        id: etcdGroupMemberId(host),
        host,
        votes: 1,
        needs: [[networkAttachmentId(settings.network, host)]],
        provides: [tcpPortId(2379, host)],
        up: settings.cluster.members
          .filter(({ name }) => name === host)
          .flatMap((self) => [
            quorumReadProbe(self),
            {
              ...etcdMemberListProbe(
                `etcd@${host} has all members, and each has started`,
                [self],
                settings.cluster.members,
              ),
              peers: hosts.map(([peer]) => peer).filter((peer) => peer !== host),
            },
          ]),
      })),
      agree: [],
    },
  ]
}

/**
 * Tests a read through the quorum. "endpoint health" requests a key as a client would (etcdctl 3.4, ep_command.go) and
 * waits at most 5 s.
 */
function quorumReadProbe(self: EtcdMember): Probe {
  return defineProbe({
    title: `etcd@${self.name} reads what a majority has written`,
    run: [...etcdctlBaseCommand([self]), 'endpoint', 'health'],
    withinSeconds: 30,
  })
}
