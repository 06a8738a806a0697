import { servicePlace, type File, type Part } from '../renderer.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { unitDropIn } from '../shared/units/unit-drop-in.ts'
import { unitGone } from '../shared/units/unit-gone.ts'
import { certificates, certutil } from './certificates.ts'
import type { CorosyncSettings } from './settings.ts'

const unit = 'corosync-qdevice.service'

/**
 * What makes a node ask the quorum device for its vote. Named so that it comes after corosync's own unit. The unit requires corosync's, so a restart of
 * that one is one of this one too.
 */
export function witnessPart({ platform, cluster }: CorosyncSettings): readonly Part[] {
  const { device } = cluster
  if (device === null) return []
  const byHand =
    platform === 'proxmox'
      ? `on one node, once the nodes are one cluster: pvecm qdevice setup ${device.address} (where they are none yet, deploy first without "device:" in services/corosync.yaml)`
      : `on one node: ${certutil(cluster)}`
  const places = [servicePlace('corosync', 'device')]
  const waiting = unitDropIn(
    { unit, after: ['corosync.service'], interfaces: [], startPost: null, stopPost: null },
    places,
    {
      // On a running corosync-qdevice "start" does nothing.
      acts: [{ run: ['systemctl', 'daemon-reload'] }, { unit, do: 'enable' }, { unit, do: 'start' }],
      interrupts: [],
      maxSeconds: 0,
    },
  )
  return [
    {
      id: 'corosync.witness',
      layer: 8,
      reach: 'host',
      // Its vote goes with the cluster, which goes on where the lab knows it no more.
      files: [waiting, startWithCorosync(waiting)].map((file) =>
        platform === 'proxmox' ? { ...file, stays: 'unless-taken-out' } : file,
      ),
      onRemove: {
        acts: unitGone(unit),
        interrupts: [`qdevice@${device.host ?? device.address}`],
        maxSeconds: 30,
      },
      needs: {
        packages: { 'corosync-qdevice': '/usr/sbin/corosync-qdevice' },
        directories: [],
        ...(device.tls === 'off' ? {} : { byHand: { [certificates]: byHand } }),
      },
      check: [],
      probe: [unitActive(unit, 30)],
    },
  ]
}

/**
 * If corosync fails at boot because its address is late, systemd cancels the start of corosync-qdevice and restarts only corosync. Not "Wants=": with
 * that, systemd 257 restarts a failing corosync without any pause (measured).
 */
function startWithCorosync(dropIn: File): File {
  const start = `! systemctl --quiet is-enabled ${unit} || systemctl --no-block start ${unit}`
  const text = `# Written by quorate: edit the lab, not this file.\n[Service]\nExecStartPost=-/bin/sh -c '${start}'\n`
  return { ...dropIn, path: '/etc/systemd/system/corosync.service.d/quorate-qdevice.conf', text: [text] }
}
