/** The lab of the Ceph tests, and the edit that describes its cluster. */
import type { LabEdit } from '../../edited-lab.ts'

export const realCephLab = 'test/rehearsal/machines/ceph/lab'
export const radosClientAddress = '10.9.0.100'

export const realCephServiceEdit: LabEdit = [
  'services/ceph.yaml',
  null,
  `network: storage
clusterNetwork: replication
monitors: [nodes]
osds: [nodes]
metadataServers: [nodes]
clients: [${radosClientAddress}]
`,
]
