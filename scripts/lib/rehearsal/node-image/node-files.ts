/** The files that turn a node image into a newly installed node. Pure. */
import type { MachineFile } from '../machines/initial-files.ts'
import { proxmoxTestDoubleFiles } from '../machines/proxmox-doubles.ts'
import watchdogMux from '../proxmox/watchdog_mux.py'
import zfs from '../proxmox/zfs.py'
import type { PveNodeRootfsImage } from './read-node-image.ts'

export interface NodeImageSetup {
  readonly image: PveNodeRootfsImage
  /** The initial storage.cfg of every node. */
  readonly storage: string
  /** The datasets that every node has in the ZFS test double, such as "rpool/data". */
  readonly datasets: readonly string[]
  /** Files from this machine that are mounted read-only on every node, keyed by their path on the node. */
  readonly files: Readonly<Record<string, string>>
}

/** The path of the directory that all nodes share. */
export const rehearsalSharedStoragePath = '/mnt/rehearsal'

const folder = '/usr/local/lib/quorate-twin'

const firstBootUnit = `[Unit]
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

/**
 * These units are masked with an empty unit file. They would access the internet, or the disks, memory and AppArmor
 * profiles of the machine that runs the rehearsal.
 */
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

/** Added on top of a node's initial files. */
export function pveNodeImageOverlayFiles({ image, storage, datasets }: NodeImageSetup): readonly MachineFile[] {
  const file = (path: string, content: string, mode = 0o644): MachineFile => ({ path, mode, content })
  const units = '/etc/systemd/system'
  const isTestDouble = ({ path }: MachineFile) =>
    path.startsWith(folder) || image.missing.some((name) => path.endsWith(`/${name}`))
  return [
    ...(image.missing.length === 0 ? [] : proxmoxTestDoubleFiles.filter(isTestDouble)),
    file('/etc/machine-id', ''),
    file('/etc/resolv.conf', 'nameserver 127.0.0.1\n'),
    ...['zfs', 'zpool', 'mount.zfs'].map((name) => file(`/usr/sbin/${name}`, zfs.text, 0o755)),
    file(`${folder}/storage.cfg`, storage),
    file('/var/lib/zfs-double/datasets', datasets.map((dataset) => `${dataset}\n`).join('')),
    file(`${folder}/watchdog_mux.py`, watchdogMux.text),
    file(`${units}/watchdog-mux.service`, `[Service]\nExecStart=/usr/bin/python3 ${folder}/watchdog_mux.py\n`),
    file(`${units}/twin-first-boot.service`, firstBootUnit),
    file(`${units}/multi-user.target.d/proxmox.conf`, '[Unit]\nWants=twin-first-boot.service\n'),
    ...maskedUnits.map((unit) => file(`${units}/${unit}`, '')),
  ]
}
