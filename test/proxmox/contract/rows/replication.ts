import { shippedDoubles, type ContractSection } from '../row.ts'

const jobs = 'cat "$pve/replication.cfg"'
const create = 'pvesh create /cluster/replication --type local'
const status = 'pvesh get /nodes/pve1/replication --output-format json'

export const replication: ContractSection = {
  name: 'replication',
  nodes: 'cluster',
  given: 'zfs_storage; container 601 local-zfs; vm 602',
  rows: [
    {
      title: 'pvesh create adds a replication job',
      call: `${create} --id 601-0 --target pve2 --schedule '*/5' --rate 500`,
      doubles: shippedDoubles,
    },
    {
      title: 'replication.cfg has a section for each job, with its source',
      file: 'replication.cfg',
      call: jobs,
      stdout: /^local: 601-0\n\ttarget pve2\n\trate 500\n\tschedule \*\/5\n\tsource pve1\n/m,
      doubles: shippedDoubles,
    },
    {
      title: 'pvesh create refuses a second job to the same node',
      call: `${create} --id 601-1 --target pve2`,
      exit: 'nonzero',
      stderr: /replication job for guest '601' to target 'local\/pve2' already exists/,
      doubles: shippedDoubles,
    },
    {
      title: 'pvesh create refuses a job to the node of the guest',
      call: `${create} --id 601-1 --target pve1`,
      exit: 'nonzero',
      stderr: /Source and target must not be identical/,
      doubles: shippedDoubles,
    },
    {
      title: 'pvesh create refuses a job for a disk that is not on ZFS',
      call: `${create} --id 602-0 --target pve2`,
      exit: 'nonzero',
      stderr: /missing replicate feature on volume 'disks:/,
      doubles: shippedDoubles,
    },
    {
      title: 'pvesh set changes a job, and may delete keys that it does not have',
      call: `pvesh set /cluster/replication/601-0 --schedule '*/10' --rate 400 --delete remove_job`,
      effect: [jobs, /^local: 601-0\n\ttarget pve2\n\trate 400\n\tschedule \*\/10\n/m],
      doubles: shippedDoubles,
    },
    {
      title: 'pvesh set fails for an unknown job',
      call: `pvesh set /cluster/replication/601-7 --schedule '*/10'`,
      exit: 'nonzero',
      stderr: /no such job '601-7'/,
      doubles: shippedDoubles,
    },
    {
      title: 'the status of a job has the time of its last run, and its failures',
      given: 'replicate 601',
      call: status,
      json: { id: '601-0', guest: 601, target: 'pve2', fail_count: 0, last_sync: Number },
      doubles: ['simulated'],
    },
    {
      title: 'pvesr schedule-now accepts a job that has run',
      call: 'pvesr schedule-now 601-0',
      doubles: ['simulated'],
    },
    {
      title: 'pct migrate needs --restart for a running container',
      given: 'pct start 601',
      call: 'pct migrate 601 pve2',
      exit: 'nonzero',
      effect: ['conf_of 601', /nodes\/pve1\//],
      doubles: ['simulated'],
    },
    {
      title: 'pct migrate --restart moves a container, and reverses its replication job',
      call: 'pct migrate 601 pve2 --restart --bwlimit 1024000',
      effect: [`conf_of 601; ${jobs}`, /nodes\/pve2\/[^]*^local: 601-0\n\ttarget pve1\n(?:\t.*\n)*\tsource pve2\n/m],
      doubles: ['simulated'],
    },
    {
      title: 'qm migrate fails if its task does',
      given: 'qm start 602',
      call: 'qm migrate 602 pve2 --online',
      exit: 'nonzero',
      effect: ['conf_of 602', /nodes\/pve1\//],
      doubles: ['simulated'],
    },
    {
      title: 'qm migrate moves a running VM with a local disk',
      // Only Proxmox's own build of QEMU can mirror an attached disk.
      given: String.raw`qm stop 602; edit_conf 602 '/^boot:/d; s/^scsi0:\(.*\),size=.*/unused0:\1/'; qm start 602`,
      call: 'qm migrate 602 pve2 --online --with-local-disks --bwlimit 1024000',
      effect: ['conf_of 602', /nodes\/pve2\//],
      doubles: ['simulated'],
    },
    {
      title: 'pvesh delete only marks a job for removal',
      given: 'pause_replication',
      on: 'pve2',
      call: 'pvesh delete /cluster/replication/601-0 --keep 0',
      effect: [jobs, /^local: 601-0\n(?:\t.*\n)*\tremove_job full\n/m],
      doubles: shippedDoubles,
    },
    {
      title: 'pvesh delete --keep 1 keeps the replica',
      on: 'pve2',
      call: 'pvesh delete /cluster/replication/601-0 --keep 1',
      effect: [jobs, /^local: 601-0\n(?:\t.*\n)*\tremove_job local\n/m],
      doubles: shippedDoubles,
    },
  ],
  cleanUp: 'pvesh create /nodes/pve2/lxc/601/status/stop; pvesh create /nodes/pve2/qemu/602/status/stop',
}
