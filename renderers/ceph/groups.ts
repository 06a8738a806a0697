import { filteredFlowId, networkAttachmentId, type Group, type PerHost } from '../renderer.ts'
import type { CephSettings } from '../shared/model/ceph-settings.ts'

export function minimumCephMonitors({ monitors }: CephSettings): number {
  return Math.floor(monitors.length / 2) + 1
}

/**
 * With enough placement groups, any set of nodes shares one. Further nodes therefore add capacity, but do not raise the
 * number of nodes that may be down. With fewer nodes than `minSize`, the replicas share nodes, and all are needed.
 */
export function minimumCephOsdNodes({ osds, size, minSize }: CephSettings): number {
  return Math.min(osds.length, Math.max(minSize, osds.length - (size - minSize)))
}

/** The members have no probes, because a deployment asks Ceph itself whether a node may stop. */
export function cephAvailabilityGroups(all: PerHost<CephSettings>): readonly Group[] {
  const [settings] = Object.values(all)
  if (settings === undefined) return []
  const { network, clusterNetwork, monitors, osds, managers, metadataServers } = settings
  const safeSize = Math.max(3, settings.minSize + 1)
  const groups = [
    {
      ...cephGroup('monitors', 'monitors', monitors, [network]),
      kind: 'quorum',
      minimum: minimumCephMonitors(settings),
      waysOut: ['run monitors on three nodes ("pveceph mon create"), and list them in services/ceph.yaml'],
    },
    {
      ...cephGroup('data', 'data', osds, clusterNetwork === undefined ? [network] : [network, clusterNetwork]),
      minimum: minimumCephOsdNodes(settings),
      waysOut: [`run OSDs on at least ${safeSize} nodes with pools of size ${safeSize}, and update services/ceph.yaml`],
    },
    {
      ...cephGroup('managers', 'managers', managers, [network]),
      waysOut: ['run a manager on another node ("pveceph mgr create"), and list it in services/ceph.yaml'],
    },
    {
      ...cephGroup('mds', 'metadata servers', metadataServers, [network]),
      waysOut: ['run a metadata server on another node ("pveceph mds create"), and list it in services/ceph.yaml'],
    },
  ] satisfies readonly Group[]
  return groups.filter(({ members }) => members.length > 0)
}

function cephGroup(name: string, title: string, nodes: readonly string[], networks: readonly string[]): Group {
  return {
    id: `ceph.${name}`,
    kind: 'pool',
    minimum: 1,
    soakSeconds: 0,
    external: { service: 'ceph', title: `ceph ${title}` },
    members: nodes.map((node) => ({
      id: `ceph.${name}@${node}`,
      host: node,
      votes: 1,
      needs: [...networks.map((network) => [networkAttachmentId(network, node)]), [filteredFlowId('ceph', node)]],
      provides: [],
      up: [],
    })),
    agree: [],
  }
}
