/**
 * Sets up Debian's Ceph on running twin nodes, with the files where `pveceph` puts them. Every node gets a monitor, a
 * manager, a metadata server and two OSDs on files. All of them run under Ceph's own systemd units.
 */
import { randomUUID } from 'node:crypto'
import { dirname } from 'node:path'
import { waitInRehearsal } from '../../../../scripts/lib/rehearsal/machines/wait.ts'
import { runProcessOrThrow } from '../../../../scripts/lib/rehearsal/run-process.ts'
import type { RehearsalEnvironment } from '../../../../scripts/lib/rehearsal/twin.ts'

export interface RealCephLayout {
  /** By node, its address in the public network. */
  readonly addresses: Readonly<Record<string, string>>
  readonly publicSubnet: string
  readonly clusterSubnet: string
}

export interface RealCephHosts {
  readonly twin: RehearsalEnvironment
  /** Runs a shell script on a host and returns its output. Throws if it fails. */
  sh(host: string, script: string): Promise<string>
}

export const realCephPool = 'vms'
export const realCephAdminKeyring = '/etc/pve/priv/ceph.client.admin.keyring'
const osdsPerNode = 2
const daemonTypes = ['mon', 'mgr', 'osd', 'mds']

/** Only sizes are changed. Heartbeats, elections and grace periods keep their defaults, because they decide stalls. */
const smallFootprint = `
	bluestore_block_size = 1073741824
	bluestore_cache_autotune = false
	bluestore_cache_size = 67108864
	osd_op_num_shards = 1
	osd_op_num_threads_per_shard = 2
	osd_mclock_skip_benchmark = true
	osd_pool_default_pg_autoscale_mode = off
	ms_async_op_threads = 1
	mds_cache_memory_limit = 67108864
	mgr_initial_modules =
	log_to_file = false
	mon_cluster_log_to_file = false`

function renderConfiguration(fsid: string, { addresses, publicSubnet, clusterSubnet }: RealCephLayout): string {
  const monitors = Object.entries(addresses).map(([node, address]) => `[mon.${node}]\n\tpublic_addr = ${address}\n`)
  return `[global]
	auth_client_required = cephx
	auth_cluster_required = cephx
	auth_service_required = cephx
	cluster_network = ${clusterSubnet}
	fsid = ${fsid}
	mon_allow_pool_delete = true
	mon_host = ${Object.values(addresses).join(' ')}
	osd_pool_default_min_size = 2
	osd_pool_default_size = 3
	public_network = ${publicSubnet}${smallFootprint}

[client]
	keyring = /etc/pve/priv/$cluster.$name.keyring

${monitors.join('\n')}`
}

/** Resolves when the cluster is healthy and has the pool `realCephPool` and a file system named "cephfs". */
export async function createRealCephCluster(hosts: RealCephHosts, layout: RealCephLayout): Promise<void> {
  const { twin, sh } = hosts
  const nodes = Object.keys(layout.addresses)
  const [first = ''] = nodes
  const fsid = randomUUID()
  const onAllNodes = (script: (node: string, index: number) => string) =>
    Promise.all(nodes.map((node, index) => sh(node, script(node, index))))
  // The OSDs' files and the monitor's database do not fit on the disk of an ordinary twin node.
  for (const node of nodes)
    await runProcessOrThrow(['mount', '-o', 'remount,size=4g', dirname(twin.machine(node).root)])
  await sh(
    first,
    `cat >/etc/pve/ceph.conf <<'END'\n${renderConfiguration(fsid, layout)}END
    ceph-authtool -C /tmp/admin --gen-key -n client.admin ${daemonTypes.map((type) => `--cap ${type} 'allow *'`).join(' ')}
    ceph-authtool -C /tmp/mon --gen-key -n mon. --cap mon 'allow *' --import-keyring /tmp/admin
    cat /tmp/admin >${realCephAdminKeyring}
    cat /tmp/mon >/etc/pve/priv/ceph.mon.keyring`,
  )
  const monitors = Object.entries(layout.addresses).map(([node, ip]) => `--addv ${node} [v2:${ip}:3300,v1:${ip}:6789]`)
  await onAllNodes(
    (node) => `set -f
    until test -s /etc/pve/priv/ceph.mon.keyring; do sleep 0.2; done
    ln -s /etc/pve/ceph.conf /etc/ceph/ceph.conf
    for type in ${daemonTypes.join(' ')}; do
      mkdir -p /etc/systemd/system/ceph-$type@.service.d
      printf '[Unit]\\nAfter=pve-cluster.service\\n' >/etc/systemd/system/ceph-$type@.service.d/after-pve-cluster.conf
    done
    systemctl daemon-reload
    monmaptool --create --fsid ${fsid} ${monitors.join(' ')} --set-min-mon-release reef /tmp/monmap
    ceph-mon --mkfs -i ${node} --monmap /tmp/monmap --keyring /etc/pve/priv/ceph.mon.keyring
    chown -R ceph:ceph /var/lib/ceph
    systemctl enable --now ceph.target ${daemonTypes.map((type) => `ceph-${type}.target`).join(' ')} ceph-mon@${node}`,
  )
  await sh(first, 'timeout 120 ceph config set mon auth_allow_insecure_global_id_reclaim false')
  // Debian 13's managers cannot load their Python modules. Nothing that quorate asks needs one.
  await sh(first, 'ceph health mute MGR_MODULE_DEPENDENCY --sticky')
  await onAllNodes((node, index) =>
    [
      createDaemonScript('mgr', node, "mon 'allow profile mgr' osd 'allow *' mds 'allow *'"),
      createDaemonScript('mds', node, "mon 'allow profile mds' mgr 'allow profile mds' osd 'allow rwx' mds allow"),
      ...Array.from({ length: osdsPerNode }, (_, offset) => createOsdScript(index * osdsPerNode + offset)),
    ].join('\n'),
  )
  await sh(
    first,
    `ceph osd pool create ${realCephPool} 16; ceph osd pool application enable ${realCephPool} rbd
    ceph osd pool create cephfs_data 4; ceph osd pool create cephfs_metadata 4
    ceph fs new cephfs cephfs_metadata cephfs_data`,
  )
  await waitForCleanCeph(hosts, first)
}

function createDaemonScript(type: string, node: string, capabilities: string): string {
  const folder = `/var/lib/ceph/${type}/ceph-${node}`
  return `mkdir -p ${folder}
    ceph auth get-or-create ${type}.${node} ${capabilities} >${folder}/keyring
    chown -R ceph:ceph ${folder}
    systemctl enable --now ceph-${type}@${node}`
}

/** Without a block device, BlueStore creates a sparse file named "block". */
function createOsdScript(id: number): string {
  const folder = `/var/lib/ceph/osd/ceph-${id}`
  const uuid = randomUUID()
  return `mkdir -p ${folder}
    ceph-authtool -C ${folder}/keyring --gen-key -n osd.${id}
    printf '{"cephx_secret": "%s"}' "$(ceph-authtool -p -n osd.${id} ${folder}/keyring)" | ceph osd new ${uuid} ${id} -i -
    ceph-osd -i ${id} --mkfs --osd-uuid ${uuid}
    chown -R ceph:ceph ${folder}
    systemctl enable --now ceph-osd@${id}`
}

interface StatusReply {
  readonly health: { readonly status: string }
  readonly pgmap: { readonly pgs_by_state?: readonly { readonly state_name: string }[] }
}

/** Waits for HEALTH_OK with all placement groups active and clean. */
export async function waitForCleanCeph({ sh }: RealCephHosts, node: string): Promise<void> {
  let last = ''
  await waitInRehearsal('Ceph to become healthy', 300_000, async () => {
    last = await sh(node, 'sleep 2; timeout 60 ceph status -f json')
    const { health, pgmap } = JSON.parse(last) as StatusReply
    const states = pgmap.pgs_by_state?.map(({ state_name: name }) => name)
    return health.status === 'HEALTH_OK' && states?.join() === 'active+clean'
  }).catch((cause: unknown) => {
    throw new Error(`Ceph is not healthy: ${last}`, { cause })
  })
}
