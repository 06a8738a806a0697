import type { ProxmoxCluster, PerHost } from '../renderer.ts'
import type { CorosyncSettings } from './settings.ts'

/**
 * Returns the Proxmox VE cluster that the nodes must form. Null on other platforms, where corosync.conf alone defines
 * the cluster.
 */
export function desiredProxmoxCluster(all: PerHost<CorosyncSettings>): ProxmoxCluster | null {
  const [settings] = Object.values(all)
  if (settings === undefined || settings.platform !== 'proxmox') return null
  const { name, nodes, numbers, priorities } = settings.cluster
  return {
    name,
    nodes: nodes.map(({ name: host, id, votes, addresses }) => ({
      host,
      id,
      votes,
      links: addresses.map((address, index) => ({
        number: numbers[index] ?? index,
        address,
        priority: priorities[index] ?? null,
      })),
    })),
  }
}
