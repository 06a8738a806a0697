import type { ContractSection } from '../row.ts'

const [container, vm] = ['/nodes/pve1/lxc/501', '/nodes/pve1/qemu/502']
const remote = { on: 'pve2', doubles: ['simulated'] } as const

/** pvesh forwards these calls to the guest's node over SSH. */
export const otherNode: ContractSection = {
  name: 'other-node',
  nodes: 'cluster',
  given: 'storages; container 501; edit_conf 501 "1i onboot: 0"; vm 502',
  cleanUp: 'pct stop 501; qm stop 502',
  rows: [
    {
      ...remote,
      title: 'pvesh set changes a container',
      call: `pvesh set ${container}/config --cores 2 --tags 'a;b' --delete onboot --digest "$(digest 501)"`,
      effect: ['conf 501', /^(?![^]*onboot)[^]*cores: 2\n[^]*tags: a;b\n/],
    },
    {
      ...remote,
      title: 'pvesh set fails for a stale digest',
      call: `pvesh set ${container}/config --cores 1 --digest ${'0'.repeat(40)}`,
      exit: 'nonzero',
      stderr: /detected modified configuration/,
    },
    {
      ...remote,
      title: 'pvesh set changes a VM',
      call: `pvesh set ${vm}/config --cores 2 --digest "$(digest 502)"`,
      effect: ['conf 502', /^cores: 2$/m],
    },
    {
      ...remote,
      title: 'pvesh set grows the disk of a container',
      call: `pvesh set ${container}/resize --disk rootfs --size 2G`,
      effect: ['conf 501', /^rootfs: .*,size=2G$/m],
    },
    {
      ...remote,
      title: 'pvesh set exits 0 if the resize of a container fails',
      given: 'break_resize',
      call: `pvesh set ${container}/resize --disk rootfs --size 9000000000G`,
      stderr: /qemu-img/,
      effect: ['repair_resize; conf 501', /^rootfs: .*,size=2G$/m],
    },
    {
      ...remote,
      title: 'pvesh set grows the disk of a VM',
      call: `pvesh set ${vm}/resize --disk scsi0 --size 4G`,
      effect: ['conf 502', /^scsi0: .*,size=4G$/m],
    },
    {
      ...remote,
      title: 'pvesh create exits 0 if the start of a container fails',
      given: 'break_start 501',
      call: `pvesh create ${container}/status/start`,
      stderr: /startup for container '501' failed/,
    },
    {
      ...remote,
      title: 'pvesh create starts a container',
      given: 'repair_start 501',
      call: `pvesh create ${container}/status/start`,
    },
    {
      ...remote,
      title: 'the API returns the status of a container',
      call: `pvesh get ${container}/status/current --output-format json`,
      json: { status: 'running' },
    },
    {
      ...remote,
      title: 'pvesh set --revert removes a pending change',
      given: `pvesh set ${container}/config --features nesting=1,fuse=1`,
      call: `pvesh set ${container}/config --revert features`,
      effect: ['conf 501', /^(?![^]*pending)[^]*features: nesting=1\n/],
    },
    {
      ...remote,
      title: 'pvesh create reboots a container, which applies pending changes',
      given: `pvesh set ${container}/config --features nesting=1,keyctl=1`,
      call: `pvesh create ${container}/status/reboot --timeout 60`,
      effect: ['conf 501', /^(?![^]*pending)[^]*features: nesting=1,keyctl=1\n/],
    },
    {
      ...remote,
      title: 'the status of a stopped VM does not contain the word "running"',
      call: `pvesh get ${vm}/status/current --output-format json`,
      stdout: /^(?![^]*running)/,
      json: { status: 'stopped' },
    },
    {
      ...remote,
      title: 'pvesh create fails to reboot a stopped VM',
      call: `pvesh create ${vm}/status/reboot --timeout 60`,
      exit: 'nonzero',
      stderr: /VM 502 not running/,
    },
    {
      ...remote,
      title: 'pvesh create starts a VM',
      call: `pvesh create ${vm}/status/start`,
      effect: [`pvesh get ${vm}/status/current --output-format json`, /"status": ?"running"/],
    },
    {
      ...remote,
      title: 'the API reports a paused VM as running, with the state of QEMU beside it',
      given: 'pause_vm 502',
      call: `pvesh get ${vm}/status/current --output-format json`,
      stdout: /"qmpstatus":"paused".*"status":"running"/,
    },
    {
      ...remote,
      title: 'pvesh create fails to reboot a paused VM',
      call: `pvesh create ${vm}/status/reboot --timeout 60`,
      exit: 'nonzero',
      stderr: /VM is paused - cannot shutdown/,
    },
    {
      ...remote,
      title: 'pvesh create resumes a paused VM',
      call: `pvesh create ${vm}/status/resume`,
      effect: [`pvesh get ${vm}/status/current --output-format json`, /"qmpstatus":"running"/],
    },
    {
      ...remote,
      title: 'pvesh set --revert removes a pending change of a VM',
      given: `pvesh set ${vm}/config --vga qxl`,
      call: `pvesh set ${vm}/config --revert vga`,
      effect: ['conf 502', /^(?![^]*(?:PENDING|vga))[^]*name: guest502/],
    },
    {
      ...remote,
      title: 'pvesh create exits 0 if a VM ignores its reboot',
      call: `pvesh create ${vm}/status/reboot --timeout 1`,
      stderr: /VM quit\/powerdown failed/,
      doubles: [],
      except: { simulated: 'every shutdown succeeds' },
    },
    {
      ...remote,
      title: 'vzdump exits 0 without a backup for a guest of another node',
      call: 'vzdump 501 --storage local --mode snapshot --remove 0',
      stdout: /^(?![^]*Finished Backup)/,
      doubles: ['simulated'],
    },
  ],
}
