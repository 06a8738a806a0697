import { shippedDoubles, type ContractSection } from '../row.ts'

const json = '--output-format json'
const users = 'cat "$pve/user.cfg"'
const qcow2 = 'disks:803/vm-803-disk-0.qcow2'
const grant = 'pvesh set /access/acl --path /vms/801'

export const destruction: ContractSection = {
  name: 'destruction',
  nodes: 'one',
  given: 'storages; container 801',
  rows: [
    {
      title: 'pvesh set adds a guest to a pool',
      given: String.raw`printf 'user:eva@pve:1:0::::::\ngroup:crew:::\npool:toys::::\n' | append "$pve/user.cfg"`,
      call: 'pvesh set /pools --poolid toys --vms 801',
      effect: [users, /^pool:toys::801:::?$/m],
      doubles: ['simulated'],
    },
    {
      title: 'pvesh set gives a user a role on a guest',
      call: `${grant} --users eva@pve --roles PVEVMUser --propagate 1`,
      effect: [users, /^acl:1:\/vms\/801:eva@pve:PVEVMUser:$/m],
      doubles: ['simulated'],
    },
    {
      title: 'pvesh set gives a group a role on a guest',
      call: `${grant} --groups crew --roles PVEAuditor --propagate 0`,
      effect: [users, /^acl:0:\/vms\/801:@crew:PVEAuditor:$/m],
      doubles: ['simulated'],
    },
    {
      title: 'pvesh set gives no role to an unknown user',
      call: `${grant} --users nobody@pve --roles PVEVMUser --propagate 1`,
      exit: 'nonzero',
      stderr: /user 'nobody@pve' does not exist/,
      doubles: ['simulated'],
    },
    {
      title: 'the newest task of its type is the last start of a container',
      given: 'pct start 801; pct stop 801',
      call: `pvesh get /nodes/pve1/tasks --vmid 801 --typefilter vzstart --limit 1 ${json}`,
      json: { type: 'vzstart', upid: /^UPID:pve1:/ },
      doubles: ['simulated'],
    },
    {
      title: 'a backup of a stopped container may include its temporary files, and have notes',
      call: 'vzdump 801 --storage local --mode stop --remove 0 --stdexcludes 0 --compress zstd --notes-template Final',
      effect: ['backup_of 801', /^local:backup\/vzdump-lxc-801-/],
      doubles: ['simulated'],
    },
    {
      title: 'vzdump treats a retention as a maximum if it may not prune',
      call: 'vzdump 801 --storage local --mode stop --remove 0 --prune-backups keep-last=1',
      exit: 'nonzero',
      stdout: /There is a max backup limit of 1 /,
      doubles: ['simulated'],
    },
    {
      title: 'pvesm path names the archive of a backup, and its marker lies beside it',
      given: 'pvesh set "/nodes/pve1/storage/local/content/$(backup_of 801)" --protected 1',
      call: 'pvesm path "$(backup_of 801)"',
      effect: [
        'file=$(pvesm path "$(backup_of 801)"); zstd -t "$file" && ls -L "$file.protected"',
        /\.zst\.protected$/m,
      ],
      doubles: ['simulated'],
    },
    {
      title: 'a backup that is no longer protected can be removed',
      given:
        'for flag in 1 0; do pvesh set "/nodes/pve1/storage/local/content/$(backup_of 801)" --protected $flag; done',
      call: 'pvesm free "$(backup_of 801)"',
      effect: ['backup_of 801; echo listed', /^listed$/m],
      doubles: ['simulated'],
    },
    {
      title: 'pvesm path names a qcow2 image, and qemu-img lists the snapshots in it',
      given: `file=$(pvesm path ${qcow2}); mkdir -p "\${file%/*}"
        qemu-img create -q -f qcow2 "$file" 1M; qemu-img snapshot -c by-hand "$file"`,
      call: `pvesm path ${qcow2}`,
      effect: [
        `file=$(pvesm path ${qcow2}); qemu-img info -U -f qcow2 --output json "$file"; rm "$file"`,
        /"snapshots": \[[^\]]*"name": "by-hand"/,
      ],
      doubles: ['simulated'],
    },
    {
      title: 'pct unlock removes the lock of an unfinished destruction',
      given: "edit_conf 801 '$a lock: destroyed'",
      call: 'pct unlock 801',
      effect: ['conf 801 | grep -c ^lock || :', /^0$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'qm unlock lets a VM with that lock be destroyed',
      given: String.raw`printf 'lock: destroyed\nmemory: 64\n' | write "$pve/nodes/pve1/qemu-server/802.conf"`,
      call: 'qm unlock 802',
      effect: ['qm destroy 802; conf 802', /^absent$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'qm destroy --purge destroys a VM that has no jobs',
      given: String.raw`printf 'memory: 64\n' | write "$pve/nodes/pve1/qemu-server/802.conf"`,
      call: 'qm destroy 802 --purge',
      effect: ['conf 802', /^absent$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'pct destroy refuses a protected container',
      given: 'pct set 801 --protection 1',
      call: 'pct destroy 801',
      exit: 'nonzero',
      stderr: /can't remove CT 801 - protection mode enabled/,
      doubles: shippedDoubles,
    },
    {
      title: "pct destroy removes the container's permissions, and takes it out of its pool",
      given: 'pct set 801 --protection 0',
      call: 'pct destroy 801',
      effect: [`${users} | grep -c 801 || :`, /^0$/m],
      doubles: shippedDoubles,
    },
  ],
  cleanUp: 'pveum user delete eva@pve; pveum group delete crew; pveum pool delete toys',
}
