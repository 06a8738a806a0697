/**
 * Test doubles that make a Debian machine look like a newly installed, standalone Proxmox VE node, with /etc/pve,
 * pvecm, qm and pct.
 */
import { basename } from 'node:path'
import clusterSetup from '../proxmox/cluster_setup.py'
import corosyncConf from '../proxmox/corosync_conf.py'
import group from '../proxmox/group.py'
import apiGet from '../../simulator/bin/api-get.sh'
import pveam from '../../simulator/bin/pveam.sh'
import containerNic from '../../simulator/bin/container-nic.sh'
import destroyGuest from '../../simulator/bin/destroy-guest.sh'
import guestHardware from '../../simulator/bin/guest-hardware.sh'
import guests from '../../simulator/bin/guests.sh'
import newGuests from '../../simulator/bin/new-guests.sh'
import replication from '../../simulator/bin/replication.sh'
import storages from '../../simulator/bin/storages.sh'
import members from '../proxmox/members.py'
import pmxcfs from '../proxmox/pmxcfs.py'
import pvecm from '../proxmox/pvecm.py'
import tree from '../proxmox/tree.py'
import { machineFile, type MachineFile } from './initial-files.ts'

const folder = '/usr/local/lib/quorate-twin'

const pveClusterUnit = `[Unit]
Description=Stand-in for the Proxmox VE cluster file system
Wants=corosync.service
Before=corosync.service ssh.service

[Service]
Environment=PYTHONDONTWRITEBYTECODE=1
ExecStartPre=/bin/mkdir -p /etc/pve /var/lib/pve-cluster
ExecStart=/usr/bin/python3 ${folder}/pmxcfs.py /var/lib/pve-cluster/config.db /etc/corosync/corosync.conf /etc/pve
ExecStartPost=/bin/sh -c 'until test -e /etc/pve/.version; do kill -0 $MAINPID || exit 1; sleep 0.1; done'
ExecStopPost=-/bin/umount -l /etc/pve
Restart=on-failure
RestartSec=1
TimeoutStopSec=10
`

/**
 * The real web interface runs this at every start. Here it runs once, so that root's keys are in their Proxmox VE
 * location before the first login.
 */
const firstStartUnit = `[Unit]
Description=What the first start of the Proxmox VE web interface leaves
ConditionPathIsSymbolicLink=!/root/.ssh/authorized_keys
Requires=pve-cluster.service
After=pve-cluster.service
Before=ssh.service

[Service]
Type=oneshot
ExecStart=/usr/bin/pvecm updatecerts --silent
`

/** Uses the same scripts as the simulated hosts. */
const guestToolScript = (name: 'pct' | 'qm') => `#!/bin/sh
case \${1-} in set) script=guests.sh ;; *) script=new-guests.sh ;; esac
guest_program=${name} exec /bin/sh ${folder}/$script "$@"
`

/**
 * Calls are never forwarded to another node, because a rehearsal queries each node only about its own storages and
 * guests.
 */
const pveshScript = `#!/bin/sh
case "\${1-} \${2-}" in
*' /cluster/replication'*) exec /bin/sh ${folder}/replication.sh "$@" ;;
'get /nodes/'*/storage*) shift && exec /bin/sh ${folder}/api-get.sh "$@" ;;
esac
echo "pvesh \${1-} \${2-} is not implemented by this test double" >&2
exit 255
`

/** Added on top of a node's initial files. They include no corosync key. */
export const proxmoxTestDoubleFiles: readonly MachineFile[] = [
  ...[clusterSetup, corosyncConf, group, members, pmxcfs, tree].map(libraryFile),
  machineFile('/usr/bin/pvecm', pvecm.text, 0o755),
  ...[apiGet, containerNic, destroyGuest, guestHardware, guests, newGuests, replication, storages].map(libraryFile),
  machineFile('/usr/bin/pvesh', pveshScript, 0o755),
  machineFile('/usr/sbin/qm', guestToolScript('qm'), 0o755),
  machineFile('/usr/sbin/pct', guestToolScript('pct'), 0o755),
  machineFile('/usr/bin/pveam', pveam.text, 0o755),
  machineFile('/etc/systemd/system/pve-cluster.service', pveClusterUnit),
  machineFile('/etc/systemd/system/twin-first-start.service', firstStartUnit),
  machineFile(
    '/etc/systemd/system/multi-user.target.d/proxmox.conf',
    '[Unit]\nWants=pve-cluster.service twin-first-start.service\n',
  ),
  // Matches Proxmox's own corosync package.
  machineFile(
    '/usr/lib/systemd/system/corosync.service.d/proxmox.conf',
    '[Unit]\nConditionPathExists=/etc/corosync/corosync.conf\n',
  ),
]

function libraryFile({ name, text }: { readonly name: string; readonly text: string }): MachineFile {
  return machineFile(`${folder}/${basename(name)}`, text)
}
