/**
 * One machine of a rehearsal. It runs Debian with systemd as PID 1, in its own cgroup and network namespace, on top of
 * a read-only image.
 */
import { spawn, type ChildProcess } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { mkdir, readdir, readFile, rmdir, writeFile, chmod, realpath, rm } from 'node:fs/promises'
import { join, dirname, basename } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { failed } from '../../failure.ts'
import { runProcessOrThrow, runProcess, type ProcessResult } from '../run-process.ts'
import type { MachineFile } from './initial-files.ts'

export interface RehearsalMachineOptions {
  readonly name: string
  /** The folder of the image. */
  readonly image: string
  /** The folder for the machine's own files. Its file system must be usable as an overlayfs upper layer. */
  readonly folder: string
  /** The cgroup path relative to each hierarchy's root, such as "quorate-twin/4711/pve1". */
  readonly cgroup: string
  readonly files: readonly MachineFile[]
  /** A saved disk (see `copyDisk`) to restore before `files` are written, or null for an empty disk. */
  readonly disk: string | null
  /** Absent if the machine runs no guests of its own. */
  readonly hypervisor?: HypervisorSettings
}

/** For a machine that runs its own containers and VMs. It gets no watchdog, disk, ZFS or KVM device. */
export interface HypervisorSettings {
  readonly diskMib: number
  /** Paths to remove from the image before the first boot. */
  readonly removed: readonly string[]
  /** Bind mounts, which map a path inside the machine to a path outside. */
  readonly writable: Readonly<Record<string, string>>
  readonly readOnly: Readonly<Record<string, string>>
}

export interface RehearsalMachine {
  readonly name: string
  /** The machine's root directory, which is accessible even while it is off. */
  readonly root: string
  readonly isOn: boolean
  /** The PID of its systemd, or null while it is off. */
  readonly pid: number | null
  /** Resolves when PID 1 is running, or throws a FailureError with the last lines of the console. */
  boot(): Promise<void>
  /** Kills all processes at once, like a power failure. Written files are kept. */
  powerOff(): Promise<void>
  freeze(): Promise<void>
  thaw(): Promise<void>
  /** Saves a consistent snapshot of the writable layer to a file. The machine must be on. */
  copyDisk(file: string): Promise<void>
  /** Runs a program inside the machine as root, without using the network. */
  exec(argv: readonly string[], input?: string): Promise<ProcessResult>
  /** Returns the command prefix that runs a program inside the machine. The machine must be on. */
  nsenterPrefix(): readonly string[]
  /** Resolves when the machine has stopped for any reason. */
  ended(): Promise<void>
}

/** The size of a machine's writable layer. It takes memory only as it fills. */
const diskMib = 512

/**
 * CAP_SYS_MODULE, CAP_SYS_TIME and CAP_SYS_RAWIO are omitted, because they would allow changes to the shared kernel.
 */
const capabilityOption = '--capability=CAP_NET_ADMIN,CAP_SYS_NICE,CAP_IPC_LOCK'

/** overlayfs records deleted image files in extended attributes and device files, so these must be preserved. */
const tarOptions = [
  '--xattrs',
  '--xattrs-include=*',
  '--xattrs-exclude=trusted.overlay.origin',
  '--numeric-owner',
  '--sparse',
  '--warning=no-file-ignored',
]

/** Mounts the machine's disk as an overlay on the image. The machine is not booted. */
export async function createRehearsalMachine(options: RehearsalMachineOptions): Promise<RehearsalMachine> {
  const { name, image, folder, cgroup, files, disk, hypervisor } = options
  const root = join(folder, 'root')
  const upper = join(folder, 'upper')
  const work = join(folder, 'work')
  // Each machine gets its own tmpfs, so that one disk can fill up without affecting the others.
  await mkdir(folder, { recursive: true })
  const size = `size=${hypervisor?.diskMib ?? diskMib}m`
  await runProcessOrThrow(['mount', '-t', 'tmpfs', '-o', size, `twin-${name}`, folder])
  await Promise.all([upper, work, root].map((path) => mkdir(path, { recursive: true })))
  if (disk !== null) await runProcessOrThrow(['tar', '--extract', ...tarOptions, '--file', disk, '--directory', upper])
  // Without xino, a directory gets a new inode number when memory runs low, and tar fails to unpack into it.
  const layers = `lowerdir=${image},upperdir=${upper},workdir=${work},xino=on`
  await runProcessOrThrow(['mount', '-t', 'overlay', `twin-${name}`, '-o', layers, root])
  await removePathsFromMachineRootfs(root, hypervisor?.removed ?? [])
  await writeFilesIntoMachineRootfs(root, files)
  const cgroups = cgroupFolders(cgroup)
  let child: ChildProcess | null = null
  let init: number | null = null
  let exited = Promise.resolve()

  const boot = async () => {
    if (child !== null) return
    for (const group of cgroups) await mkdir(group, { recursive: true })
    let consoleOutput = ''
    const stopped = new AbortController()
    const argv = [
      ...(hypervisor === undefined ? [] : await prepareCgroupV2ForNspawn(cgroups[0] as string)),
      'systemd-nspawn',
      '--quiet',
      `--directory=${root}`,
      `--machine=${name}`,
      '--register=no',
      '--keep-unit',
      // By default, each boot replaces the machine's resolv.conf with that of the computer that runs the rehearsal.
      '--resolv-conf=off',
      `--network-namespace-path=/run/netns/${name}`,
      ...(hypervisor === undefined ? [capabilityOption] : nestedGuestNspawnArgs(hypervisor)),
      '--bind=/dev/net/tun',
      ...(existsSync('/dev/fuse') ? ['--bind=/dev/fuse'] : []),
      '--console=pipe',
      '--boot',
    ]
    // The shell moves itself into the machine's cgroups and execs systemd-nspawn. The command is passed as arguments,
    // so it needs no quoting.
    const joinCgroupScript = `for g in "$@"; do case $g in --) break ;; esac; echo 0 >"$g/cgroup.procs" || exit; shift; done; shift; exec "$@"`
    const started = spawn('/bin/sh', ['-c', joinCgroupScript, 'sh', ...cgroups, '--', ...argv], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { PATH: process.env['PATH'] ?? '', SYSTEMD_NSPAWN_API_VFS_WRITABLE: 'network' },
    })
    child = started
    const captureOutput = (chunk: Buffer) => (consoleOutput = (consoleOutput + chunk.toString()).slice(-4000))
    started.stdout.on('data', captureOutput)
    started.stderr.on('data', captureOutput)
    exited = new Promise((resolve) => {
      const end = () => {
        stopped.abort()
        if (child === started) child = null
        init = null
        resolve()
      }
      started.once('close', end)
      started.once('error', end)
    })
    for (let attempt = 0; attempt < 300 && !stopped.signal.aborted; attempt += 1) {
      init = await firstChildPid(started.pid ?? 0)
      if (init !== null && (await isSystemd(init))) return
      await sleep(50)
    }
    throw failed('rehearsal-setup-failed', `rehearsal host ${name}`, {
      what: `the rehearsal host ${name} failed to boot: ${consoleOutput.trim().split('\n').slice(-5).join(' | ') || 'no console output'}`,
      now: 'no real host was touched',
      next: 'check that systemd-nspawn works on this machine (root, cgroups, overlayfs)',
    })
  }

  const nsenterPrefix = () => {
    if (init === null) throw new Error(`the rehearsal host ${name} is powered off`)
    return ['nsenter', '--target', String(init), '--all', '--wd=/', '--']
  }
  const mainCgroup = cgroups[0] as string
  const freeze = () => writeFile(join(mainCgroup, 'cgroup.freeze'), '1')
  const thaw = () => writeFile(join(mainCgroup, 'cgroup.freeze'), '0')
  return {
    name,
    root,
    get isOn() {
      return child !== null
    },
    get pid() {
      return init
    },
    boot,
    async copyDisk(file) {
      await freeze()
      try {
        await runProcessOrThrow(['tar', '--create', ...tarOptions, '--file', file, '--directory', upper, '.'])
      } finally {
        await thaw()
      }
    },
    async powerOff() {
      // Kill the whole cgroup, because killing only systemd-nspawn would leave PID 1 running.
      await writeFile(join(mainCgroup, 'cgroup.kill'), '1')
      await exited
    },
    freeze,
    thaw,
    exec: (argv, input) =>
      runProcess([...nsenterPrefix(), 'env', '-i', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin', ...argv], input),
    nsenterPrefix,
    ended: () => exited,
  }
}

/** Returns the cgroup's folder in each hierarchy that systemd uses. The first one supports kill and freeze. */
function cgroupFolders(name: string): readonly string[] {
  // A hybrid system has v2 plus the v1 "systemd" hierarchy.
  const isHybrid = existsSync('/sys/fs/cgroup/unified/cgroup.procs')
  const roots = isHybrid ? ['/sys/fs/cgroup/unified', '/sys/fs/cgroup/systemd'] : ['/sys/fs/cgroup']
  return roots.filter((root) => existsSync(root)).map((root) => join(root, name))
}

/** Removes a cgroup and its descendants, leaves first. Their processes must already have been killed. */
export async function removeCgroupInAllHierarchies(name: string): Promise<void> {
  for (const folder of cgroupFolders(name)) await removeCgroupTree(folder)
}

async function removeCgroupTree(folder: string): Promise<void> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => [])
  for (const entry of entries) if (entry.isDirectory()) await removeCgroupTree(join(folder, entry.name))
  for (let attempt = 0; attempt < 50; attempt += 1) {
    const error = await rmdir(folder).catch(({ code }: NodeJS.ErrnoException) => code)
    // EBUSY means that recently killed processes are still exiting.
    if (error !== 'EBUSY') return
    await sleep(50)
  }
}

async function firstChildPid(pid: number): Promise<number | null> {
  const { stdout } = await runProcess(['ps', '-o', 'pid=', '--ppid', String(pid)])
  const first = stdout.trim().split(/\s+/)[0]
  return first === undefined || first === '' ? null : Number(first)
}

async function isSystemd(pid: number): Promise<boolean> {
  const name = await readFile(`/proc/${pid}/comm`, 'utf8').catch(() => '')
  return name.trim() === 'systemd'
}

export function nestedGuestNspawnArgs({ writable, readOnly }: HypervisorSettings): readonly string[] {
  // pct needs a loop device to mount a disk image from a directory storage.
  const loops = readdirSync('/dev').filter((name) => /^loop(\d+|-control)$/.test(name))
  return [
    capabilityOption,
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
async function prepareCgroupV2ForNspawn(cgroup: string): Promise<readonly string[]> {
  const parent = dirname(cgroup)
  const controllers = (await readFile(join(parent, 'cgroup.controllers'), 'utf8')).split(/\s+/)
  for (const name of controllers.filter((controller) => ['cpu', 'cpuset', 'io', 'memory', 'pids'].includes(controller)))
    await writeFile(join(parent, 'cgroup.subtree_control'), `+${name}`)
  if (existsSync('/sys/fs/cgroup/cgroup.procs')) return []
  const remount = 'umount -R /sys/fs/cgroup && mount -t cgroup2 cgroup2 /sys/fs/cgroup && exec "$@"'
  return ['unshare', '--mount', '/bin/sh', '-c', remount, 'sh']
}

/**
 * Overwrites existing files. Throws a FailureError (exit 4) if a parent directory resolves to a path outside `root`.
 */
export async function writeFilesIntoMachineRootfs(root: string, files: readonly MachineFile[]): Promise<void> {
  for (const { path, content, mode } of files) {
    const target = join(await ensureDirectoryInside(root, dirname(path)), basename(path))
    await rm(target, { force: true })
    await writeFile(target, content)
    await chmod(target, mode)
  }
}

/**
 * A name that ends in * matches by prefix. Throws a FailureError (exit 4) if a parent directory resolves to a path
 * outside `root`.
 */
export async function removePathsFromMachineRootfs(root: string, paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    const directory = await ensureDirectoryInside(root, dirname(path))
    const name = basename(path)
    const matches = (entry: string) => (name.endsWith('*') ? entry.startsWith(name.slice(0, -1)) : entry === name)
    for (const entry of (await readdir(directory)).filter(matches))
      await rm(join(directory, entry), { recursive: true })
  }
}

/**
 * Creates the directory if it is missing, and returns its real path. Symbolic links are never followed out of the root,
 * because a link in an image may point to a file on this machine.
 */
async function ensureDirectoryInside(root: string, path: string): Promise<string> {
  const realRoot = await realpath(root)
  let directory = realRoot
  for (const name of path.split('/').filter((segment) => segment !== '')) {
    await mkdir(join(directory, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST') throw error
    })
    directory = await realpath(join(directory, name)).catch(() => '')
    if (!directory.startsWith(`${realRoot}/`))
      throw failed('unsafe-path', 'rehearse', {
        what: `${path} passes through a symbolic link that points outside the image`,
        now: 'no real host was touched',
        next: 'replace the link in the image with a directory or a relative link',
      })
  }
  return directory
}
