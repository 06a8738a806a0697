import { serviceLabPath, type ManagedFile, type Part } from '../renderer.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { renderSystemdDropIn } from '../shared/units/unit-drop-in.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { definePart } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { qdeviceCertDbPath, qdeviceCertutilCommand } from './qdevice-setup.ts'
import type { CorosyncSettings } from './settings.ts'

const unit = 'corosync-qdevice.service'

/**
 * Returns the part that runs corosync-qdevice on a node, if there is a quorum device. Its ID is chosen to sort after
 * the part for corosync's unit. corosync-qdevice.service requires corosync.service, so it restarts whenever corosync
 * does.
 */
export function renderQdeviceServiceParts({ platform, cluster }: CorosyncSettings): readonly Part[] {
  const { device } = cluster
  if (device === null) return []
  const setupInstructions =
    platform === 'proxmox'
      ? `on one node, once the nodes are one cluster: pvecm qdevice setup ${device.address} (where they are none yet, deploy first without "device:" in services/corosync.yaml)`
      : `on one node: ${qdeviceCertutilCommand(cluster)}`
  const labPaths = [serviceLabPath('corosync', 'device')]
  const qdeviceDropIn = renderSystemdDropIn(
    { unit, after: ['corosync.service'], interfaces: [], startPost: null, stopPost: null },
    labPaths,
    {
      // "start" is a no-op if corosync-qdevice is already running.
      acts: [{ run: ['systemctl', 'daemon-reload'] }, { unit, do: 'enable' }, { unit, do: 'start' }],
      interrupts: [],
      maxSeconds: 0,
    },
  )
  return [
    definePart({
      id: 'corosync.witness',
      layer: layers.clusterMembership,
      // The files stay on Proxmox VE nodes, because their cluster keeps running after corosync is removed from the lab,
      // and still needs the device's vote.
      files: [qdeviceDropIn, startWithCorosync(qdeviceDropIn)].map((file) =>
        platform === 'proxmox' ? { ...file, stays: 'unless-taken-out' } : file,
      ),
      onRemove: {
        acts: stopAndDisableUnitActions(unit),
        interrupts: [`qdevice@${device.host ?? device.address}`],
        maxSeconds: 30,
      },
      needs: {
        packages: { 'corosync-qdevice': '/usr/sbin/corosync-qdevice' },
        directories: [],
        ...(device.tls === 'off' ? {} : { byHand: { [qdeviceCertDbPath]: setupInstructions } }),
      },
      probe: [systemdUnitActiveProbe(unit, 30)],
    }),
  ]
}

/**
 * Starts corosync-qdevice whenever corosync starts. If corosync fails at boot because its address is late, systemd
 * cancels the start of corosync-qdevice and would restart only corosync. "Wants=" is not used, because it makes systemd
 * 257 restart a failing corosync without any pause (measured).
 */
function startWithCorosync(dropIn: ManagedFile): ManagedFile {
  const start = `! systemctl --quiet is-enabled ${unit} || systemctl --no-block start ${unit}`
  const text = `# Written by quorate: edit the lab, not this file.\n[Service]\nExecStartPost=-/bin/sh -c '${start}'\n`
  return { ...dropIn, path: '/etc/systemd/system/corosync.service.d/quorate-qdevice.conf', text: [text] }
}
