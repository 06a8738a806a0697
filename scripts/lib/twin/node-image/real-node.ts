/** What turns a node image into one fresh node. Pure. */
import type { BareFile } from '../machines/as-installed.ts'
import { proxmoxFiles } from '../machines/proxmox-node.ts'
import zfs from '../proxmox/zfs.py'
import type { NodeImage } from './read-node-image.ts'

export interface RealNodes {
  readonly image: NodeImage
  /** The storage.cfg that every node starts with. */
  readonly storage: string
  /** ZFS datasets that every node has, on the ZFS test double: "rpool/data". */
  readonly datasets: readonly string[]
  /** Files of this machine that every node sees read-only, by their path on the node. */
  readonly files: Readonly<Record<string, string>>
}

/** The same directory on all nodes. */
export const sharedFolder = '/mnt/rehearsal'

const folder = '/usr/local/lib/quorate-twin'

/** The real one exits without a watchdog device, and HA then starts no guest. */
const watchdogDouble = `# Test double for watchdog-mux: accepts its clients, and opens no device.
use IO::Select;
use IO::Socket::UNIX;
my $path = '/run/watchdog-mux.sock';
unlink $path;
my $listener = IO::Socket::UNIX->new(Local => $path, Listen => 8) or die "$path: $!\\n";
my $sockets = IO::Select->new($listener);
while (1) {
  for my $socket ($sockets->can_read) {
    if ($socket == $listener) { $sockets->add($listener->accept) }
    elsif (!sysread($socket, my $bytes, 64)) { $sockets->remove($socket); close $socket }
  }
}
`

const firstBoot = `[Unit]
Description=Set up what the Proxmox VE installer leaves
ConditionPathExists=!${folder}/installed
Requires=pve-cluster.service
After=pve-cluster.service
Before=ssh.service pvedaemon.service pveproxy.service pvestatd.service

[Service]
Type=oneshot
ExecStart=/usr/bin/ssh-keygen -A
ExecStart=/usr/bin/pvecm updatecerts --silent
ExecStart=/bin/sh -c 'cat ${folder}/storage.cfg >/etc/pve/storage.cfg'
ExecStart=/usr/bin/touch ${folder}/installed
`

/** They reach for the internet, or for disks, memory and AppArmor profiles that belong to the machine that runs the rehearsal. An empty unit file masks a unit. */
const maskedUnits = [
  'apt-daily.timer',
  'apt-daily-upgrade.timer',
  'ksmtuned.service',
  'lvm2-monitor.service',
  'lxc.service',
  'pve-daily-update.timer',
  'smartmontools.service',
  'zfs.target',
]

/** These go on top of a bare node's files. */
export function realNodeFiles({ image, storage, datasets }: RealNodes): readonly BareFile[] {
  const file = (path: string, content: string, mode = 0o644): BareFile => ({ path, mode, content })
  const units = '/etc/systemd/system'
  const isDouble = ({ path }: BareFile) =>
    path.startsWith(folder) || image.missing.some((name) => path.endsWith(`/${name}`))
  return [
    ...(image.missing.length === 0 ? [] : proxmoxFiles.filter(isDouble)),
    file('/etc/machine-id', ''),
    file('/etc/resolv.conf', 'nameserver 127.0.0.1\n'),
    ...['zfs', 'zpool', 'mount.zfs'].map((name) => file(`/usr/sbin/${name}`, zfs.text, 0o755)),
    file(`${folder}/storage.cfg`, storage),
    file('/var/lib/zfs-double/datasets', datasets.map((dataset) => `${dataset}\n`).join('')),
    file(`${folder}/watchdog-mux.pl`, watchdogDouble),
    file(`${units}/watchdog-mux.service`, `[Service]\nExecStart=/usr/bin/perl ${folder}/watchdog-mux.pl\n`),
    file(`${units}/twin-first-boot.service`, firstBoot),
    file(`${units}/multi-user.target.d/proxmox.conf`, '[Unit]\nWants=twin-first-boot.service\n'),
    ...maskedUnits.map((unit) => file(`${units}/${unit}`, '')),
  ]
}
