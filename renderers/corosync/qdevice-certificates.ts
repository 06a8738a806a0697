/**
 * The certificates with which corosync-qdevice and corosync-qnetd authenticate each other. The administrator creates
 * and distributes them; quorate never does.
 */
import type { CorosyncClusterSettings } from './settings.ts'

/**
 * This file exists if the node has certificates. It is created by corosync-qdevice-net-certutil(8), which `pvecm
 * qdevice setup` calls.
 */
export const qdeviceCertDbPath = '/etc/corosync/qdevice/net/nssdb/cert9.db'

/**
 * Returns the command that creates the certificates on the quorum device and on all nodes over SSH, or an empty string
 * if there is no device.
 */
export function qdeviceCertutilCommand({ name, device, nodes }: CorosyncClusterSettings): string {
  if (device === null) return ''
  return `corosync-qdevice-net-certutil -Q -n ${name} ${device.address} ${nodes.map(({ addresses }) => addresses[0]).join(' ')}`
}
