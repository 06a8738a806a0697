/**
 * Instructions for moving etcd's data with a snapshot. This is needed if the cluster name or the member addresses
 * change, because etcd then treats the members as new.
 */
import { etcdctlBaseCommand, etcdDataDirectory, etcdPeerUrl } from './member.ts'
import type { EtcdClusterSettings, EtcdMember } from './settings.ts'

const snapshotPath = '/root/etcd.db'

/**
 * Returns the manual steps in order. The cluster is down between the first deployment and the second. Tested with etcd
 * 3.4.23.
 */
export function etcdSnapshotMigrationInstructions(previous: EtcdClusterSettings, next: EtcdClusterSettings): string {
  const [first] = previous.members
  const saveStep =
    first === undefined
      ? ''
      : `Stop all clients, because later writes are not migrated. On ${first.name}: ${etcdctlBaseCommand([first]).join(' ')} snapshot save ${snapshotPath}`
  const copyStep = next.members.some(({ name }) => name !== first?.name)
    ? `, and copy that file to ${next.members.map(({ name }) => name).join(', ')}`
    : ''
  const restoreSteps = next.members.map((member) => `on ${member.name}: ${restoreCommand(member, next)}`).join('; ')
  return `${saveStep}${copyStep}. Remove services/etcd.yaml from the lab, and run quorate deploy --apply. Then ${restoreSteps}. Finally add services/etcd.yaml again as it is now, and run quorate deploy --apply.`
}

/** The data directory must not exist before the restore, and must be owned by etcd afterwards. */
function restoreCommand(member: EtcdMember, cluster: EtcdClusterSettings): string {
  const folder = etcdDataDirectory(cluster)
  const initial = cluster.members.map((peer) => `${peer.name}=${etcdPeerUrl(peer)}`).join(',')
  return [
    `[ ! -e ${folder} ] || mv ${folder} ${folder}.old; etcdctl snapshot restore ${snapshotPath} --name ${member.name} --data-dir ${folder}`,
    `--initial-cluster ${initial} --initial-cluster-token ${cluster.name} --initial-advertise-peer-urls ${etcdPeerUrl(member)}`,
    `&& chown -R etcd:etcd ${folder}`,
  ].join(' ')
}
