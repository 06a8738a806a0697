/** What deployments and rehearsals need to know about the quorum device. */
import { serviceDefinition, type Lab, type QuorumDevice } from '../renderer.ts'
import type { CorosyncService } from './schema.ts'
import { corosyncSettingsByHost, type CorosyncClusterSettings, type CorosyncSettings } from './settings.ts'

export function describeQuorumDevice(lab: Lab): QuorumDevice | null {
  const definition = serviceDefinition<CorosyncService>(lab, 'corosync')?.device
  if (definition === undefined) return null
  const cluster = Object.values(corosyncSettingsByHost(lab))[0]?.cluster
  if (cluster === undefined || cluster.device === null) return null
  const { address, algorithm, votes, tls } = cluster.device
  return {
    service: 'corosync',
    cluster: cluster.name,
    nodes: cluster.nodes.map(({ name }) => name),
    host: definition.host,
    address,
    algorithm,
    votes,
    tls,
    ssh: { user: definition.ssh?.user ?? lab.management.user, port: definition.ssh?.port ?? 22 },
  }
}

/** Two nodes get two_node instead, so that the cluster still survives the loss of one. */
export function settingsWithoutQuorumDevice(settings: CorosyncSettings): CorosyncSettings | null {
  const { cluster } = settings
  if (cluster.device === null) return null
  return { ...settings, cluster: { ...cluster, device: null, twoNode: cluster.nodes.length === 2 } }
}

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
