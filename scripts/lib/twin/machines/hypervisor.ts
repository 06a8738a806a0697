/** What systemd-nspawn has to allow a machine that runs containers and VMs of its own. It gets no watchdog, disk, ZFS or KVM device. */
import { existsSync, readdirSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'

export interface Hypervisor {
  readonly diskMib: number
  /** Paths that are removed from the image before the first boot. */
  readonly removed: readonly string[]
  /** Bind mounts: the path on this machine, by the path inside. */
  readonly writable: Readonly<Record<string, string>>
  readonly readOnly: Readonly<Record<string, string>>
}

/** Without CAP_SYS_MODULE, CAP_SYS_TIME and CAP_SYS_RAWIO, which would change the kernel that all machines share. */
const capabilities = ['CAP_NET_ADMIN', 'CAP_SYS_NICE', 'CAP_IPC_LOCK']

export function hypervisorOptions({ writable, readOnly }: Hypervisor): readonly string[] {
  // pct mounts a disk image on a directory storage through a loop device.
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
 * Proxmox VE needs cgroup v2 at /sys/fs/cgroup. Passes the controllers on to `cgroup`, and returns the words that go before systemd-nspawn: on a
 * machine with both versions they hide version 1.
 */
export async function inUnifiedHierarchy(cgroup: string): Promise<readonly string[]> {
  const parent = dirname(cgroup)
  const controllers = (await readFile(join(parent, 'cgroup.controllers'), 'utf8')).split(/\s+/)
  for (const name of controllers.filter((each) => ['cpu', 'cpuset', 'io', 'memory', 'pids'].includes(each)))
    await writeFile(join(parent, 'cgroup.subtree_control'), `+${name}`)
  if (existsSync('/sys/fs/cgroup/cgroup.procs')) return []
  const remount = 'umount -R /sys/fs/cgroup && mount -t cgroup2 cgroup2 /sys/fs/cgroup && exec "$@"'
  return ['unshare', '--mount', '/bin/sh', '-c', remount, 'sh']
}
