/**
 * Calls and files that quorate uses but that have no row in the contract table, each with the reason why the test nodes
 * cannot provide it.
 */
const noBootLoader = 'the nodes have no kernel and no boot loader'
const inDowntimeStory = 'only the shutdown program uses it, which has a test double of its own; see downtime.test.ts'

export const callsNotCovered: Readonly<Record<string, string>> = {
  'proxmox-boot-tool kernel pin': noBootLoader,
  'proxmox-boot-tool kernel unpin': noBootLoader,
  'proxmox-boot-tool refresh': noBootLoader,
  'pvesh get /cluster/ha/groups': 'only Proxmox VE 8 answers it',
  'proxmox-backup-client restore': 'the nodes have only a test double of it; see backup-server.test.ts',
  'lxc-stop': inDowntimeStory,
  'pvesr run': 'downtime.test.ts and destroy-guests.test.ts run it on jobs that have replicas',
}

export const filesNotCovered: Readonly<Record<string, string>> = {
  'priv/tfa.cfg': 'the tested nodes lack the Rust library that reads and writes it',
  'ceph.conf': 'the nodes have no Ceph',
  'priv/ceph.client.admin.keyring': 'ceph-storage.test.ts compares the key files with those of Proxmox VE',
  'priv/ceph': 'ceph-storage.test.ts compares the key files with those of Proxmox VE',
  'priv/ceph/*': 'ceph-storage.test.ts compares the key files with those of Proxmox VE',
  'priv/ceph/*.*': 'ceph-storage.test.ts compares the key files with those of Proxmox VE',
  'priv/storage': 'backup-server.test.ts lets the real storage plugin use the passwords and keys',
  'priv/storage/*': 'backup-server.test.ts lets the real storage plugin use the passwords and keys',
  'priv/zfs/*_id_rsa': 'the nodes have no server for ZFS over iSCSI',
  'ha/groups.cfg': 'only Proxmox VE 8 writes it',
  'ha/crm_commands': inDowntimeStory,
  'priv/known_hosts': 'only Proxmox VE before 8.2 writes it',
  'sdn/fabrics.cfg': 'the nodes have no SDN',
}
