/**
 * One machine of a rehearsal. It runs Debian with systemd as PID 1, in its own cgroup and network namespace, on top of
 * a read-only image.
 */
import { spawn, type ChildProcess } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, rmdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { failed } from '../../failure.ts'
import type { MachineFile } from './initial-files.ts'
import { runProcessOrThrow, runProcess, type ProcessResult } from '../run-process.ts'
import { nestedGuestNspawnArgs, prepareCgroupV2ForNspawn, type HypervisorSettings } from './nested-guests.ts'
import { removePathsFromMachineRootfs, writeFilesIntoMachineRootfs } from './write-files.ts'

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

/**
 * The cgroup mount points. The first two are for hybrid systems (v2 plus the v1 "systemd" hierarchy), and the last is
 * for v2 only.
 */
const hierarchies = ['/sys/fs/cgroup/unified', '/sys/fs/cgroup/systemd', '/sys/fs/cgroup']

/** The size of a machine's writable layer. It takes memory only as it fills. */
const diskMib = 512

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
  const subfolder = (entry: string) => join(folder, entry)
  // Each machine gets its own tmpfs, so that one disk can fill up without affecting the others.
  await mkdir(folder, { recursive: true })
  await runProcessOrThrow([
    'mount',
    '-t',
    'tmpfs',
    '-o',
    `size=${hypervisor?.diskMib ?? diskMib}m`,
    `twin-${name}`,
    folder,
  ])
  await Promise.all(['upper', 'work', 'root'].map((entry) => mkdir(subfolder(entry), { recursive: true })))
  if (disk !== null)
    await runProcessOrThrow(['tar', '--extract', ...tarOptions, '--file', disk, '--directory', subfolder('upper')])
  const layers = `lowerdir=${image},upperdir=${subfolder('upper')},workdir=${subfolder('work')}`
  await runProcessOrThrow(['mount', '-t', 'overlay', `twin-${name}`, '-o', layers, subfolder('root')])
  await removePathsFromMachineRootfs(subfolder('root'), hypervisor?.removed ?? [])
  await writeFilesIntoMachineRootfs(subfolder('root'), files)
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
      `--directory=${subfolder('root')}`,
      `--machine=${name}`,
      '--register=no',
      '--keep-unit',
      // By default, each boot replaces the machine's resolv.conf with that of the computer that runs the rehearsal.
      '--resolv-conf=off',
      `--network-namespace-path=/run/netns/${name}`,
      ...(hypervisor === undefined
        ? ['--capability=CAP_NET_ADMIN,CAP_SYS_NICE,CAP_IPC_LOCK']
        : nestedGuestNspawnArgs(hypervisor)),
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
    root: subfolder('root'),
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
        await runProcessOrThrow([
          'tar',
          '--create',
          ...tarOptions,
          '--file',
          file,
          '--directory',
          subfolder('upper'),
          '.',
        ])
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
  const legacy = existsSync('/sys/fs/cgroup/unified/cgroup.procs')
  return (legacy ? hierarchies.slice(0, 2) : hierarchies.slice(2))
    .filter((root) => existsSync(root))
    .map((root) => join(root, name))
}

/** Removes a cgroup and its descendants, leaves first. Their processes must already have been killed. */
export async function removeCgroupInAllHierarchies(name: string): Promise<void> {
  for (const folder of cgroupFolders(name)) await removeCgroupTree(folder)
}

async function removeCgroupTree(folder: string): Promise<void> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => [])
  for (const entry of entries) if (entry.isDirectory()) await removeCgroupTree(join(folder, entry.name))
  for (let attempt = 0; attempt < 50; attempt += 1) {
    const error = await rmdir(folder).then(
      () => null,
      (rmdirError: NodeJS.ErrnoException) => rmdirError.code,
    )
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
