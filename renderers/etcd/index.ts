/** Renderer for etcd. The members start as one cluster, and each keeps its own copy of the data. */
import { createReportOnlyReader } from '../shared/report-only-reader.ts'
import {
  hostLabPath,
  noEffect,
  serviceLabPath,
  tcpPortId,
  allNetworkSources,
  fullMeshFlow,
  selectServiceHosts,
  serviceDefinition,
  type HostEffect,
  type Part,
  type Probe,
  type Renderer,
  type Group,
  type PerHost,
  type Flow,
  type Lab,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import {
  unitActiveProbe,
  daemonReloadAction,
  renderSystemdDropIn,
  stopAndDisableActions,
  enableAndRestartActions,
  daemonReloadEffect,
} from '../shared/units/systemd.ts'
import { tcpListenProbe } from '../shared/network/probes.ts'
import { defineFile, definePart, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { defineMember } from '../shared/service-members.ts'
import environment from './etcd.njk'
import firstStart from './first-start.njk'
import {
  etcdClientUrl,
  etcdDataDirectory,
  etcdPeerUrl,
  etcdPorts,
  etcdctlBaseCommand,
  etcdMemberListProbe,
  etcdSettingsByHost,
  etcdInitialMembers,
  type EtcdMember,
  type EtcdSettings,
} from './settings.ts'
import { findEtcdPortConflicts, validateEtcdService } from './problems.ts'
import { listEtcdListeners } from './listeners.ts'
import schema from './schema.json' with { type: 'json' }
import { etcdRolloutStrategy } from './transition.ts'
import type { EtcdService } from './schema.ts'

export const etcd: Renderer<EtcdSettings> = {
  service: 'etcd',
  hasNamedMembers: true,
  version: 1,
  schema,
  problems: validateEtcdService,
  settings: etcdSettingsByHost,
  parts,
  groups: etcdQuorumGroups,
  flowProblems: findEtcdPortConflicts,
  flows: etcdNetworkFlows,
  unauthenticatedListeners: listEtcdListeners,
  transition: etcdRolloutStrategy,
  rollback: ({ before }) => ({ irreversible: before === null ? ['the data directory of a new etcd member'] : [] }),
  reader: createReportOnlyReader('/etc/default/etcd'),
}

const unit = 'etcd.service'
const firstStartFile = '/etc/default/etcd-first-start'

function parts(host: string, settings: EtcdSettings): readonly Part[] {
  const { kind, network, cluster } = settings
  const self = cluster.members.find(({ name }) => name === host)
  if (self === undefined) return []
  const from = [serviceLabPath('etcd'), hostLabPath({ name: host, kind }, 'addresses', network)]
  const values = {
    ...cluster,
    name: host,
    cluster: cluster.name,
    folder: etcdDataDirectory(cluster),
    peerUrl: etcdPeerUrl(self),
    clientUrl: etcdClientUrl(self),
    metricsUrl: `http://${self.address}:${etcdPorts.metrics}`,
    members: etcdInitialMembers(cluster),
  }
  const restart: HostEffect = {
    // Restart instead of start, because Debian's default instance may already be running.
    acts: [daemonReloadAction, ...enableAndRestartActions(unit)],
    interrupts: [memberId(host)],
    maxSeconds: 10 + Math.ceil((2 * cluster.election) / 1000),
  }
  const dropIn = {
    unit,
    after: ['networking.service'],
    interfaces: settings.interface === null ? [] : [settings.interface],
    startPost: null,
    stopPost: null,
    // Overrides Debian's Type=notify, with which etcd only counts as started once there is a quorum. The first member
    // would time out waiting for the others and be stopped.
    service: ['Type=exec', `EnvironmentFile=${firstStartFile}`],
  }
  return [
    definePart({
      id: 'etcd',
      // Like the virtual routers, etcd runs on top of the VPNs (`layers.vpn`). It fails if its network fails, and its
      // clients may fail with it.
      layer: layers.infrastructure,
      files: [
        defineFile({ path: '/etc/default/etcd', text: template(environment, values), from, onChange: restart }),
        defineFile({ path: firstStartFile, text: template(firstStart, values), from, onChange: noEffect }),
        renderSystemdDropIn(dropIn, from, daemonReloadEffect),
      ],
      onRemove: { acts: stopAndDisableActions(unit), interrupts: [memberId(host)], maxSeconds: 10 },
      needs: {
        packages: { 'etcd-server': '/usr/bin/etcd', 'etcd-client': '/usr/bin/etcdctl' },
        directories: ['/var/lib/etcd'],
      },
      // etcd has no configuration checker. It exits on an invalid setting, which the probes detect.
      probe: [unitActiveProbe(unit, 10), peerPortProbe(self)],
    }),
  ]
}

/**
 * Checks that etcd listens on its peer port, which works even before there is a quorum. The default instance that
 * Debian starts at installation fails this probe, because it listens on localhost only.
 */
function peerPortProbe(self: EtcdMember): Probe {
  const endpoint = `${self.address}:${etcdPorts.peer}`
  return tcpListenProbe(`etcd listens at ${endpoint}`, endpoint)
}

/**
 * Returns the etcd quorum group. Each member is probed at its own address only, because another member could otherwise
 * respond in its place.
 */
function etcdQuorumGroups(byHost: PerHost<EtcdSettings>): readonly Group[] {
  const hosts = Object.keys(byHost)
  const first = Object.values(byHost)[0]
  if (first === undefined) return []
  const members = Object.entries(byHost).map(([host, { network, cluster }]) => {
    const self = cluster.members.filter(({ name }) => name === host)
    const list = etcdMemberListProbe(`etcd@${host} has all members, and each has started`, self, cluster.members)
    const peers = hosts.filter((peer) => peer !== host)
    const up = self[0] === undefined ? [] : [quorumReadProbe(self[0]), { ...list, peers }]
    return { ...defineMember(memberId(host), host, network, up), provides: [tcpPortId(etcdPorts.client, host)] }
  })
  // A member notices the loss of its leader within the election timeout, and has a new leader after a second timeout.
  const soakSeconds = Math.max(5, Math.ceil((3 * first.cluster.election) / 1000))
  return [{ id: 'etcd', kind: 'quorum', minimum: Math.floor(hosts.length / 2) + 1, soakSeconds, members, agree: [] }]
}

/**
 * Tests a read through the quorum. "endpoint health" requests a key as a client would (etcdctl 3.4, ep_command.go) and
 * waits at most 5 s.
 */
function quorumReadProbe(self: EtcdMember): Probe {
  const run = [...etcdctlBaseCommand([self]), 'endpoint', 'health']
  return defineProbe({ title: `etcd@${self.name} reads what a majority has written`, run, withinSeconds: 30 })
}

/**
 * Members reach each other on the peer and client ports. With "clients: anybody", the whole network may also reach the
 * client port.
 */
function etcdNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<EtcdService>(lab, 'etcd')
  if (service === null) return []
  const { network, clients } = service
  const { client, peer } = etcdPorts
  const members = selectServiceHosts(lab, service.hosts)
  const mesh = fullMeshFlow(lab, 'etcd', members, network, [{ protocol: 'tcp', ports: [client, peer] }])
  if (clients !== 'anybody') return [mesh]
  const from = allNetworkSources(lab, network)
  const to = members.map(({ name }) => name)
  return [mesh, { title: 'etcd clients', from, network, to, traffic: [{ protocol: 'tcp', ports: [client] }] }]
}

/** The member's ID in quorate's etcd group. */
export function memberId(host: string): string {
  return `etcd@${host}`
}
