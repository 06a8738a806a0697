/**
 * The systemd-nspawn settings for a machine that runs its own containers and VMs. It gets no watchdog, disk, ZFS or KVM
 * device.
 */
import { existsSync, readdirSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'

export interface HypervisorSettings {
  readonly diskMib: number
  /** Paths to remove from the image before the first boot. */
  readonly removed: readonly string[]
  /** Bind mounts, which map a path inside the machine to a path outside. */
  readonly writable: Readonly<Record<string, string>>
  readonly readOnly: Readonly<Record<string, string>>
}

/**
 * CAP_SYS_MODULE, CAP_SYS_TIME and CAP_SYS_RAWIO are omitted, because they would allow changes to the shared kernel.
 */
const capabilities = ['CAP_NET_ADMIN', 'CAP_SYS_NICE', 'CAP_IPC_LOCK']

export function nestedGuestNspawnArgs({ writable, readOnly }: HypervisorSettings): readonly string[] {
  // pct needs a loop device to mount a disk image from a directory storage.
  const loops = readdirSync('/dev').filter((name) => /^loop(\d+|-control)$/.test(name))
  return [
    `--capability=${capabilities.join(',')}`,
    '--system-call-filter=@keyring bpf @memlock',
    ...loops.map((name) => `--bind=/dev/${name}`),
    ...Object.entries(writable).map(([inside, outside]) => `--bind=${outside}:${inside}`),
    ...Object.entries(readOnly).map(([inside, outside]) => `--bind-ro=${outside}:${inside}`),
  ]
}

/**
 * Delegates the cgroup controllers to `cgroup` and returns a command prefix for systemd-nspawn. If this machine has
 * both cgroup versions, the prefix hides v1, because Proxmox VE needs v2 at /sys/fs/cgroup.
 */
export async function prepareCgroupV2ForNspawn(cgroup: string): Promise<readonly string[]> {
  const parent = dirname(cgroup)
  const controllers = (await readFile(join(parent, 'cgroup.controllers'), 'utf8')).split(/\s+/)
  for (const name of controllers.filter((controller) => ['cpu', 'cpuset', 'io', 'memory', 'pids'].includes(controller)))
    await writeFile(join(parent, 'cgroup.subtree_control'), `+${name}`)
  if (existsSync('/sys/fs/cgroup/cgroup.procs')) return []
  const remount = 'umount -R /sys/fs/cgroup && mount -t cgroup2 cgroup2 /sys/fs/cgroup && exec "$@"'
  return ['unshare', '--mount', '/bin/sh', '-c', remount, 'sh']
}
