/**
 * Inspects a node image, which is a root file system with Proxmox VE installed, and turns it into a newly installed node.
 * Rehearsal nodes can boot from it instead of Debian with test doubles.
 */
import { lstat, readFile, realpath, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { failed } from '../../failure.ts'
import type { RootfsImage } from '../machines/image.ts'
import { machineFile, type MachineFile } from '../machines/initial-files.ts'
import { proxmoxTestDoubleFiles } from '../machines/proxmox-doubles.ts'
import watchdogMux from '../proxmox/watchdog_mux.py'
import zfs from '../proxmox/zfs.py'
import { runProcessOrThrow } from '../run-process.ts'
import type { HypervisorSettings } from '../machines/machine.ts'

export interface PveNodeRootfsImage extends RootfsImage {
  /** The pve-manager version, such as "9.2.11". Null if it cannot be determined. */
  readonly version: string | null
  /** Programs that the image lacks and that test doubles replace, such as "qm". */
  readonly missing: readonly string[]
}

const requiredPrograms = ['pmxcfs', 'pvecm', 'sshd', 'perl']
const replaceablePrograms = ['pct', 'pveam', 'pvesh', 'qm']

/**
 * `packages` are those that the lab needs on its nodes. Does not modify the folder. Throws a FailureError (exit 2) if
 * nodes cannot boot from the image.
 */
export async function inspectNodeImage(path: string, packages: readonly string[]): Promise<PveNodeRootfsImage> {
  const unusable = (reason: string, next: string) => {
    const what = `the node image ${path} ${reason}`
    return failed('node-image-invalid', '--node-image', { what, now: 'nothing was built', next, exit: 2 })
  }
  const install = 'specify the root directory of a Debian system with Proxmox VE installed'
  const root = await realpath(path).catch(() => null)
  if (root === null) throw unusable('does not exist', install)
  if (root === '/') throw unusable('is the running system', 'specify a copy of the system that is not in use')
  // These characters have a special meaning in the options of an overlay mount.
  if (/[,:\\]/.test(root)) throw unusable('has a comma, a colon or a backslash in its path', 'rename the directory')
  const required = await findMissingPrograms(root, requiredPrograms)
  if (required.length > 0) throw unusable(`does not contain ${required.join(', ')}`, install)
  const read = (file: string) => readFile(join(root, file), 'utf8').catch(() => '')
  const installed = installedPackages(await read('var/lib/dpkg/status'))
  const absent = packages.filter((name) => !installed.includes(name))
  if (absent.length > 0) {
    const reason = `lacks packages that the lab needs (${absent.join(', ')}), and rehearsal hosts cannot download any`
    throw unusable(reason, `systemd-nspawn -D ${root} apt-get install ${absent.join(' ')}`)
  }
  const config = await read('usr/share/perl5/PVE/pvecfg.pm')
  const [, version = null] = /sub version \{\s*return '([\w.~+-]+)'/.exec(config) ?? []
  return { folder: root, packages: installed, version, missing: await findMissingPrograms(root, replaceablePrograms) }
}

async function findMissingPrograms(root: string, programs: readonly string[]): Promise<readonly string[]> {
  const missing: string[] = []
  for (const program of programs) {
    const lookups = await Promise.allSettled(['usr/bin', 'usr/sbin'].map((bin) => lstat(join(root, bin, program))))
    if (lookups.every(({ status }) => status === 'rejected')) missing.push(program)
  }
  return missing
}

function installedPackages(dpkgStatus: string): readonly string[] {
  const installed = dpkgStatus.split('\n\n').filter((stanza) => /^Status: \S+ ok installed$/m.test(stanza))
  return installed.flatMap((stanza) => /^Package: (\S+)$/m.exec(stanza)?.[1] ?? [])
}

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
  const units = '/etc/systemd/system'
  const isTestDouble = ({ path }: MachineFile) =>
    path.startsWith(folder) || image.missing.some((name) => path.endsWith(`/${name}`))
  return [
    ...(image.missing.length === 0 ? [] : proxmoxTestDoubleFiles.filter(isTestDouble)),
    machineFile('/etc/machine-id', ''),
    machineFile('/etc/resolv.conf', 'nameserver 127.0.0.1\n'),
    ...['zfs', 'zpool', 'mount.zfs'].map((name) => machineFile(`/usr/sbin/${name}`, zfs.text, 0o755)),
    machineFile(`${folder}/storage.cfg`, storage),
    machineFile('/var/lib/zfs-double/datasets', datasets.map((dataset) => `${dataset}\n`).join('')),
    machineFile(`${folder}/watchdog_mux.py`, watchdogMux.text),
    machineFile(`${units}/watchdog-mux.service`, `[Service]\nExecStart=/usr/bin/python3 ${folder}/watchdog_mux.py\n`),
    machineFile(`${units}/twin-first-boot.service`, firstBootUnit),
    machineFile(`${units}/multi-user.target.d/proxmox.conf`, '[Unit]\nWants=twin-first-boot.service\n'),
    ...maskedUnits.map((unit) => machineFile(`${units}/${unit}`, '')),
  ]
}

/** Large enough for guests and their backups. Memory is taken only as the disk fills. */
const diskMib = 6144

/** Files that identify a node, which an image has if it was ever booted. A name that ends in * matches by prefix. */
const identityPaths: readonly string[] = [
  '/etc/corosync/authkey',
  '/etc/corosync/corosync.conf',
  '/etc/network/interfaces.new',
  '/etc/ssh/ssh_host_*',
  '/etc/ssh/ssh_known_hosts',
  '/root/.ssh',
  '/var/lib/corosync/ringid_*',
  '/var/lib/pve-cluster/config.db*',
  '/var/lib/quorate',
]

/** `shared` is the mount point on this machine for the directory that all nodes share. */
export async function prepareHypervisorSettings(
  { files }: NodeImageSetup,
  shared: string,
): Promise<HypervisorSettings> {
  await mkdir(shared)
  await runProcessOrThrow(['mount', '-t', 'tmpfs', '-o', `size=${diskMib}m,mode=755`, 'twin-shared', shared])
  return { diskMib, removed: identityPaths, writable: { [rehearsalSharedStoragePath]: shared }, readOnly: files }
}
