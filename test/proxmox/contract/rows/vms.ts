import { shippedDoubles, type ContractSection } from '../row.ts'

const withoutPidFiles = 'it has no folder for PID files, so quorate asks qm'

export const vmCreation: ContractSection = {
  name: 'vm-creation',
  nodes: 'one',
  given: 'storages; provide_images',
  rows: [
    {
      title: 'qm create imports the image, and takes the gateway before the address',
      call: `qm create 201 --name apps --ostype l26 --cpu x86-64-v2-AES --agent 1 --scsihw virtio-scsi-single \
        --scsi0 "disks:0,import-from=$image" --boot order=scsi0 --ide2 disks:cloudinit --serial0 socket --vga serial0 \
        --net0 virtio,bridge=vmbr0,mtu=1400 --ipconfig0 gw=192.0.2.1,ip=192.0.2.201/24 --ciuser root --ciupgrade 0 --sshkeys "$keys" \
        --memory 512 --cores 1 --onboot 0 --startup order=2 --tags 'a;b'`,
      effect: [
        'conf 201',
        /^ide2: disks:\S*vm-201-cloudinit\S*,media=cdrom\nipconfig0: gw=192.0.2.1,ip=192.0.2.201\/24\nmemory: 512\n[^]*^name: apps\nnet0: virtio=[\dA-F:]{17},bridge=vmbr0,mtu=1400\n[^]*^scsi0: disks:\S*vm-201-disk-0\S*,size=\d+[MG]$/m,
      ],
      doubles: shippedDoubles,
    },
    {
      title: 'qm create refuses a VMID that is taken',
      call: 'qm create 201 --name other',
      exit: 'nonzero',
      stderr: /VM 201 already exists on node 'pve1'/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm disk resize grows a disk',
      call: 'qm disk resize 201 scsi0 8G',
      effect: ['conf 201', /^scsi0: .*,size=8G$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'qm disk resize exits 0 for the current size',
      call: 'qm disk resize 201 scsi0 8G',
      doubles: shippedDoubles,
    },
    {
      title: 'qm disk resize reports a failed task on stderr, and only recent versions also in the exit code',
      call: 'qm disk resize 201 scsi0 4G',
      exit: 'any',
      stderr: /shrinking disks is not supported/,
      effect: ['conf 201', /^scsi0: .*,size=8G$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'qm set changes a stopped VM at once',
      call: `qm set 201 --memory 768 --cores 2 --vga qxl --audio0 device=ich9-intel-hda,driver=spice --usb0 spice \
        --spice_enhancements foldersharing=1 --delete startup --digest "$(digest 201)"`,
      effect: ['conf 201', /^(?![^]*(?:PENDING|startup))[^]*\ncores: 2\n[^]*\nmemory: 768\n/],
      doubles: shippedDoubles,
    },
    {
      title: 'qm set takes a VLAN tag, a MAC address after the model, and DHCP',
      call: 'qm set 201 --net1 virtio=BC:24:11:00:00:06,bridge=vmbr0,tag=20 --ipconfig1 ip=dhcp',
      effect: ['conf 201', /^ipconfig1: ip=dhcp\n[^]*^net1: virtio=BC:24:11:00:00:06,bridge=vmbr0,tag=20$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'qm set refuses a stale digest, with another message than pct',
      call: `qm set 201 --cores 1 --digest ${'0'.repeat(40)}`,
      exit: 'nonzero',
      stderr: /checksum mismatch \(file change by other user\?\)/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm set renames a VM',
      call: 'qm set 201 --name renamed',
      effect: ['conf 201', /^name: renamed$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'qm status reports a stopped VM',
      call: 'qm status 201',
      stdout: /^status: stopped\n$/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm stop exits 0 for a stopped VM',
      call: 'qm stop 201',
      doubles: shippedDoubles,
    },
    {
      title: 'qm shutdown exits 0 for a stopped VM',
      call: 'qm shutdown 201 --timeout 60 --forceStop 1',
      doubles: shippedDoubles,
    },
    {
      title: 'qm reboot fails for a stopped VM',
      call: 'qm reboot 201 --timeout 60',
      exit: 'nonzero',
      stderr: /VM 201 not running/,
      doubles: shippedDoubles,
    },
  ],
}

export const runningVm: ContractSection = {
  name: 'running-vm',
  nodes: 'one',
  given: 'storages; vm 210 --agent 1 --serial0 socket --ide2 disks:cloudinit --ipconfig0 ip=192.0.2.209/24',
  rows: [
    {
      title: 'qm agent ping fails for a stopped VM',
      call: 'qm agent 210 ping',
      exit: 'nonzero',
      stderr: /VM 210 is not running/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm guest exec fails for a stopped VM',
      call: 'qm guest exec 210 -- true',
      exit: 'nonzero',
      stderr: /VM 210 is not running/,
      doubles: shippedDoubles,
    },
    { title: 'qm start', call: 'qm start 210', doubles: shippedDoubles },
    {
      title: 'qm status reports a running VM',
      call: 'qm status 210',
      stdout: /^status: running\n$/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm status reports a paused VM',
      given: 'pause_vm 210',
      call: 'qm status 210',
      stdout: /^status: paused\n$/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm shutdown fails for a paused VM',
      call: 'qm shutdown 210 --timeout 60',
      exit: 'nonzero',
      stderr: /VM is paused - cannot shutdown/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm resume lets a paused VM continue',
      call: 'qm resume 210',
      effect: ['qm status 210', /^status: running$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'qm start fails for a running VM',
      call: 'qm start 210',
      exit: 'nonzero',
      stderr: /VM 210 already running/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm destroy refuses a running VM',
      call: 'qm destroy 210',
      exit: 'nonzero',
      stderr: /VM 210 is running - destroy failed/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm set writes a new address at once, and keeps the old one in [special:cloudinit] until the next start',
      call: 'qm set 210 --ipconfig0 gw=192.0.2.1,ip=192.0.2.210/24',
      effect: [
        'conf 210',
        /^(?![^]*PENDING)[^]*\nipconfig0: gw=192.0.2.1,ip=192.0.2.210\/24\n[^]*\n\[special:cloudinit\]\nipconfig0: ip=192.0.2.209\/24\n/,
      ],
      doubles: shippedDoubles,
    },
    {
      title: 'pending changes of a VM are in [PENDING], with removed keys after "delete:"',
      given: 'qm set 210 --cores 2 --delete serial0',
      file: 'nodes/*/qemu-server/*.conf',
      call: 'conf 210',
      stdout: /\nserial0: socket\n[^]*\n\[PENDING\]\ncores: 2\ndelete: serial0\n\n\[special/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm set --revert removes a pending change',
      given: 'qm set 210 --vga qxl',
      call: 'qm set 210 --revert vga',
      effect: ['conf 210', /^(?![^]*vga)[^]*\[PENDING\]\ncores: 2\n/],
      doubles: shippedDoubles,
    },
    {
      title: 'qm agent ping prints nothing',
      given: 'start_agent 210',
      call: 'qm agent 210 ping',
      stdout: /^$/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm guest exec exits 0 if its command fails, and has the exit code in JSON',
      call: 'qm guest exec 210 -- false',
      json: { exitcode: 1, exited: 1 },
      doubles: shippedDoubles,
    },
    {
      title: 'qm guest exec has the output in one line of JSON',
      given: 'give_host_keys 210',
      call: `qm guest exec 210 -- sh -c 'cat /etc/ssh/ssh_host_*_key.pub'`,
      stdout: /^ *"out-data" *: *"(?:ssh|ecdsa)-[^"]*\\n",?$/m,
      doubles: ['simulated'],
      except: { rehearsal: 'its guests are separate machines, whose keys are pinned' },
    },
    {
      title: 'qm set keeps the old name of a running VM in [special:cloudinit], also if it is repeated',
      given: 'qm set 210 --name later',
      call: 'qm set 210 --name later',
      effect: ['conf 210', /\nname: later\n[^]*\n\[special:cloudinit\]\n[^[]*^name: (?!later)/m],
      doubles: shippedDoubles,
    },
    {
      title: 'qm reboot applies pending changes, possibly after it has returned',
      call: 'qm reboot 210 --timeout 60',
      effect: [
        'wait_for prints running qm status 210; conf 210',
        /^(?![^]*(?:PENDING|serial0|special))[^]*\ncores: 2\n/,
      ],
      doubles: shippedDoubles,
    },
    {
      title: 'a running VM has a PID file, and a socket for its agent',
      call: 'qm status 210 && test -e /run/qemu-server/210.pid && test -S /run/qemu-server/210.qga',
      doubles: [],
      except: { simulated: withoutPidFiles, rehearsal: withoutPidFiles },
    },
    { title: 'qm stop', call: 'qm stop 210', doubles: shippedDoubles },
    {
      title: 'a stopped VM has no PID file',
      call: 'qm status 210 && cd /run/qemu-server && test ! -e 210.pid',
      doubles: [],
      except: { simulated: withoutPidFiles, rehearsal: withoutPidFiles },
    },
    { title: 'qm destroy', call: 'qm destroy 210', effect: ['conf 210', /^absent$/m], doubles: shippedDoubles },
  ],
}
