/** Renders the cluster-wide corosync.conf, and a drop-in that makes the unit wait for the interfaces of its links. */
import { filesAndUnitsRollback, noEffect, serviceLabPath, type Part, type LabPath, type Renderer } from '../renderer.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { renderSystemdDropIn } from '../shared/units/unit-drop-in.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { layers } from '../shared/model/part.ts'
import { defineProbe, definePart } from '../shared/model/defaults.ts'
import { corosyncNetworkFlows } from './flows.ts'
import { renderQdeviceServiceParts } from './qdevice-part.ts'
import { describeQuorumDevice, settingsWithoutQuorumDevice } from './qdevice-setup.ts'
import { desiredProxmoxCluster } from './proxmox-cluster.ts'
import { corosyncDefinitionForNewLab } from './new-lab-defaults.ts'
import { renderCorosyncConf } from './render-conf.ts'
import { corosyncQuorumGroups } from './groups.ts'
import { suggestFasterKnetPings } from './pings.ts'
import { validateCorosyncService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { suggestSecondCorosyncLink } from './second-link-advice.ts'
import { corosyncSettingsByHost, type CorosyncSettings } from './settings.ts'
import { corosyncRolloutStrategy } from './transition.ts'

export const corosync: Renderer<CorosyncSettings> = {
  service: 'corosync',
  version: 2,
  schema,
  problems: validateCorosyncService,
  flows: corosyncNetworkFlows,
  settings: corosyncSettingsByHost,
  parts: (_host, hostSettings) => [
    confPart(hostSettings),
    unitPart(hostSettings),
    ...renderQdeviceServiceParts(hostSettings),
  ],
  groups: corosyncQuorumGroups,
  transition: corosyncRolloutStrategy,
  rollback: filesAndUnitsRollback,
  clustering: corosyncDefinitionForNewLab,
  cluster: desiredProxmoxCluster,
  quorumDevice: describeQuorumDevice,
  withoutQuorumDevice: settingsWithoutQuorumDevice,
  advice: (lab) => [...suggestSecondCorosyncLink(lab), ...suggestFasterKnetPings(lab)],
  reader: async () => (await import('./read.ts')).corosyncImportReader,
}

const unit = 'corosync.service'
/** corosync-keygen(8) writes the key so that only root can read it. */
const authkeyInstructions =
  'on one node: corosync-keygen; then bring its /etc/corosync/authkey to all others, as it is and with mode 0400'

function confPart(hostSettings: CorosyncSettings): Part {
  const file = renderCorosyncConf(hostSettings)
  return {
    id: 'corosync',
    layer: layers.clusterMembership,
    reach: 'cluster',
    files: [file],
    onRemove: noEffect,
    needs: {
      packages: { corosync: '/usr/sbin/corosync' },
      directories: ['/etc/corosync'],
      // On Proxmox VE, pvecm generates and distributes the key.
      ...(hostSettings.cluster.crypto && hostSettings.platform === 'debian'
        ? { byHand: { '/etc/corosync/authkey': authkeyInstructions } }
        : {}),
    },
    check: [
      defineProbe({
        title: `corosync accepts ${file.path}`,
        run: ['corosync', '-t', '-c', file.path],
        stderrNot: 'error|warn|unknown|invalid',
      }),
    ],
    // No probe, because the first deployment writes the file everywhere before corosync starts. Later deployments use
    // the group's probes.
    probe: [],
  }
}

function unitPart(hostSettings: CorosyncSettings): Part {
  const labPaths: readonly LabPath[] = [serviceLabPath('corosync', 'links')]
  const dropIn = renderSystemdDropIn(
    { unit, after: ['networking.service'], interfaces: hostSettings.interfaces, startPost: null, stopPost: null },
    labPaths,
    {
      // "start" is a no-op if corosync is already running.
      acts: [{ run: ['systemctl', 'daemon-reload'] }, { unit, do: 'enable' }, { unit, do: 'start' }],
      interrupts: [],
      maxSeconds: 0,
    },
  )
  return definePart({
    id: 'corosync.unit',
    layer: layers.clusterMembership,
    // The drop-in stays on Proxmox VE nodes, because their cluster keeps running after corosync is removed from the
    // lab.
    files: [hostSettings.platform === 'proxmox' ? { ...dropIn, stays: true } : dropIn],
    onRemove: {
      acts: stopAndDisableUnitActions(unit),
      interrupts: [`corosync@${hostSettings.node}`],
      maxSeconds: 30,
    },
    needs: { packages: { corosync: '/usr/sbin/corosync' }, directories: [] },
    probe: [systemdUnitActiveProbe(unit, 30)],
  })
}
