/** The calls of LVM's programs that quorate makes or advises. They run only in test:vm. */
import type { ContractSection } from '../row.ts'

const thinPools =
  'lvs --noheadings --separator : --select segtype=thin-pool -o lv_full_name,data_percent,metadata_percent,lv_health_status,vg_missing_pv_count'

/** The volume group is created on $lvm_disk. */
export const lvm: ContractSection = {
  name: 'LVM',
  nodes: 'one',
  given: 'vgcreate pve "$lvm_disk"; lvcreate --type thin-pool --size 64M --name data pve',
  rows: [
    { title: 'vgs finds a volume group', call: 'vgs pve', doubles: [] },
    { title: 'vgs fails for a missing volume group', call: 'vgs absent', exit: 5, doubles: [] },
    { title: 'lvs finds a thin pool', call: 'lvs pve/data', doubles: [] },
    { title: 'lvs fails for a missing thin pool', call: 'lvs pve/absent', exit: 5, doubles: [] },
    {
      title: 'lvs prints the percentages of a healthy thin pool, and no health status',
      call: thinPools,
      stdout: /^ {2}pve\/data:0\.00:\d+\.\d\d::0\n$/,
      doubles: [],
    },
    {
      title: 'vgs counts the missing disks of each volume group',
      call: 'vgs --noheadings --separator : -o vg_name,vg_missing_pv_count',
      stdout: /^ {2}pve:0\n$/,
      doubles: [],
    },
    {
      title: 'lvextend grows the data and the metadata of a thin pool',
      call: 'lvextend --extents +50%FREE pve/data && lvextend --poolmetadatasize +4M pve/data',
      effect: ['lvs --noheadings --units m -o lv_size,lv_metadata_size pve/data', /^ +2\d\d\.00m +8\.00m\n$/],
      doubles: [],
    },
    {
      title: 'lvs prints no percentages for an inactive thin pool',
      // lvconvert cannot repair a pool that has no volume.
      given: `lvcreate --virtualsize 8M --name disk pve/data
        dd if=/dev/zero of=/dev/pve/disk bs=64k count=1 conv=fsync; udevadm settle; lvchange -an pve`,
      call: thinPools,
      stdout: /^ {2}pve\/data::::0\n$/,
      doubles: [],
    },
    {
      title: 'lvchange -ay activates a thin pool, also after lvconvert --repair',
      call: 'lvconvert --repair pve/data && lvchange -ay pve/data',
      effect: [thinPools, /^ {2}pve\/data:0\.\d\d:/],
      doubles: [],
    },
    {
      title: 'lvs names the origin of a snapshot, and the pool of a thin one',
      given: `lvchange -ay pve/disk; lvcreate --snapshot --name thin pve/disk
        lvcreate --snapshot --size 4M --name thick pve/disk`,
      call: 'lvm lvs --noheadings --separator : -o lv_name,lv_attr,origin,pool_lv pve',
      stdout: /^ {2}disk:[^:]+::data\n {2}thick:s[^:]+:disk:.*\n {2}thin:V[^:]+:disk:data$/m,
      doubles: [],
    },
    {
      title: 'lvremove -f removes the snapshots of a volume, except the thin ones',
      given: 'udevadm settle',
      call: 'lvremove -f pve/disk',
      effect: ["lvs --noheadings -o lv_name pve | grep -o 'thi.*[kn]'", /^thin\n$/],
      doubles: [],
    },
  ],
}
