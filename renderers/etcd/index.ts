/** Renderer for etcd. The members start as one cluster, and each keeps its own copy of the data. */
import { createReportOnlyImportReader } from '../shared/report-only-reader.ts'
import {
  hostLabPath,
  noEffect,
  serviceLabPath,
  type HostEffect,
  type ManagedFile,
  type Part,
  type Probe,
  type Renderer,
  type Template,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { systemdDaemonReloadAction, renderSystemdDropIn } from '../shared/units/unit-drop-in.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { tcpListenProbe } from '../shared/network/listen-probe.ts'
import { defineFile, definePart } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import environment from './etcd.njk'
import firstStart from './first-start.njk'
import { etcdNetworkFlows } from './flows.ts'
import { etcdQuorumGroups } from './groups.ts'
import {
  etcdClientUrl,
  etcdDataDirectory,
  etcdGroupMemberId,
  etcdMetricsUrl,
  etcdPeerUrl,
  etcdPorts,
} from './member.ts'
import { findEtcdPortConflicts, validateEtcdService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { etcdSettingsByHost, type EtcdMember, type EtcdSettings } from './settings.ts'
import { etcdRolloutStrategy } from './transition.ts'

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
  transition: etcdRolloutStrategy,
  rollback: ({ before }) => ({ irreversible: before === null ? ['the data directory of a new etcd member'] : [] }),
  reader: createReportOnlyImportReader('/etc/default/etcd'),
}

const unit = 'etcd.service'
const firstStartFile = '/etc/default/etcd-first-start'

function parts(host: string, settings: EtcdSettings): readonly Part[] {
  const { cluster } = settings
  const self = cluster.members.find(({ name }) => name === host)
  if (self === undefined) return []
  const from = [
    serviceLabPath('etcd'),
    hostLabPath({ name: host, kind: settings.kind }, 'addresses', settings.network),
  ] as const
  const values = {
    ...cluster,
    name: host,
    cluster: cluster.name,
    folder: etcdDataDirectory(cluster),
    peerUrl: etcdPeerUrl(self),
    clientUrl: etcdClientUrl(self),
    metricsUrl: etcdMetricsUrl(self),
    members: cluster.members.map((member) => `${member.name}=${etcdPeerUrl(member)}`),
  }
  const file = (path: string, source: Template, onChange: HostEffect): ManagedFile => {
    return defineFile({ path, text: template(source, values), from, onChange })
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
      // Like the virtual routers, etcd runs on top of the VPNs (layer 4). It fails if its network fails, and its
      // clients may fail with it.
      layer: layers.infrastructure,
      files: [
        file('/etc/default/etcd', environment, {
          // Restart instead of start, because Debian's default instance may already be running.
          acts: [systemdDaemonReloadAction, { unit, do: 'enable' }, { unit, do: 'restart' }],
          interrupts: [etcdGroupMemberId(host)],
          maxSeconds: 10 + Math.ceil((2 * cluster.election) / 1000),
        }),
        file(firstStartFile, firstStart, noEffect),
        renderSystemdDropIn(dropIn, from, { acts: [systemdDaemonReloadAction], interrupts: [], maxSeconds: 0 }),
      ],
      onRemove: { acts: stopAndDisableUnitActions(unit), interrupts: [etcdGroupMemberId(host)], maxSeconds: 10 },
      needs: {
        packages: { 'etcd-server': '/usr/bin/etcd', 'etcd-client': '/usr/bin/etcdctl' },
        directories: ['/var/lib/etcd'],
      },
      // etcd has no configuration checker. It exits on an invalid setting, which the probes detect.
      check: [],
      probe: [systemdUnitActiveProbe(unit, 10), peerPortProbe(self)],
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
