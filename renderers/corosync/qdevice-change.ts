import { isDeepStrictEqual } from 'node:util'
import { qdeviceCertutilCommand } from './qdevice-certificates.ts'
import type { CorosyncChangeRefusal } from './refusal.ts'
import type { CorosyncCluster } from './settings.ts'

/**
 * Refuses a change of the quorum device, or of the nodes while there is a device. Returns null otherwise. A new device
 * needs certificates that only the administrator can distribute. To add or remove nodes, the device is removed first
 * and added back at an even node count (DOMAIN §2.4).
 */
export function checkQdeviceChange(
  old: CorosyncCluster,
  next: CorosyncCluster,
  isProxmox: boolean,
): CorosyncChangeRefusal | null {
  const names = ({ nodes }: CorosyncCluster) => nodes.map(({ name }) => name)
  if (isDeepStrictEqual(old.device, next.device)) {
    if (next.device === null || isDeepStrictEqual(names(old), names(next))) return null
    return {
      why: 'a node comes or goes while there is a quorum device',
      manual: `Take the device out first (${removalInstructions(isProxmox)}), change the nodes, and add it again when their number is even.`,
    }
  }
  const why =
    old.device === null
      ? `a quorum device comes: ${next.device?.address}`
      : next.device === null
        ? `the quorum device ${old.device.address} goes`
        : `the quorum device changes: ${old.device.address} (${old.device.algorithm}, ${old.device.votes} votes, tls ${old.device.tls}) → ${next.device.address} (${next.device.algorithm}, ${next.device.votes} votes, tls ${next.device.tls})`
  const steps = [
    ...(old.device === null ? [] : [removalInstructions(isProxmox)]),
    ...(next.device === null ? [] : [setupInstructions(next, isProxmox)]),
  ]
  return {
    why,
    manual: `With all nodes up: ${steps.join('; then ')}. Then run quorate deploy: it sees that corosync has it so, and goes on.`,
    byHand: 'waits',
  }
}

function removalInstructions(isProxmox: boolean): string {
  return isProxmox
    ? 'on one node: pvecm qdevice remove'
    : `on every node: systemctl disable --now corosync-qdevice, and take device { … } out of /etc/corosync/corosync.conf with a config_version one higher; then on one: corosync-cfgtool -R`
}

function setupInstructions(cluster: CorosyncCluster, isProxmox: boolean): string {
  const { device } = cluster
  if (device === null) return ''
  if (isProxmox) {
    return `on ${device.address}: apt-get install corosync-qnetd; on every node: apt-get install corosync-qdevice; on one node: pvecm qdevice setup ${device.address}`
  }
  const certificateStep = device.tls === 'off' ? '' : `; on one node: ${qdeviceCertutilCommand(cluster)}`
  return `on ${device.address}: apt-get install corosync-qnetd; on every node: apt-get install corosync-qdevice${certificateStep}; on every node: put the device { … } of  quorate render  into /etc/corosync/corosync.conf with a config_version one higher; then on one: corosync-cfgtool -R; then on every node: systemctl enable --now corosync-qdevice`
}
