/**
 * Isolates a rehearsal in network, mount and PID namespaces that end with the creating process, and records what must
 * be cleaned up afterwards.
 */
import { randomBytes } from 'node:crypto'
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { failed } from '../../failure.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { startLineProcess } from '../run-process.ts'
import { removeCgroupInAllHierarchies } from './machine.ts'

/** Stored on disk while a rehearsal runs, so that the next rehearsal can clean up if this one is killed. */
interface SandboxRecord {
  readonly pid: number
  /** The process start time in ticks since boot (proc(5), field 22), used to detect PID reuse. */
  readonly started: string
  /** The lab folder. */
  readonly lab: string
  readonly cgroup: string
  /** The PID of the process inside the sandbox, used to enter its namespaces. 0 until that process runs. */
  readonly inside: number
}

export interface RehearsalSandbox {
  readonly lab: string
  readonly folder: string
  readonly cgroup: string
}

const sandboxesFolder = '/run/quorate-twin'
const recordFile = 'record.json'

/** Maps each required program to its Debian package. */
const requiredPrograms: Readonly<Record<string, string>> = {
  mmdebstrap: 'mmdebstrap',
  'systemd-nspawn': 'systemd-container',
  unshare: 'util-linux',
  setpriv: 'util-linux',
  nsenter: 'util-linux',
  ip: 'iproute2',
  ping: 'iputils-ping',
  ps: 'procps',
  sysctl: 'procps',
}

/** Returns why this machine cannot run a rehearsal and how to fix that, or null if it can. */
export async function checkRehearsalPrerequisites(
  hasProgram: (program: string) => Promise<boolean>,
): Promise<{ readonly what: string; readonly next: string } | null> {
  if (process.platform !== 'linux')
    return { what: 'a rehearsal needs Linux', next: 'run the rehearsal in CI or in a Debian VM' }
  if (process.getuid?.() !== 0)
    return {
      what: 'a rehearsal needs root, because it creates namespaces and mounts',
      next: 'run the command with sudo',
    }
  const found = await Promise.all(Object.keys(requiredPrograms).map(hasProgram))
  const missing = Object.values(requiredPrograms).filter((_, index) => found[index] !== true)
  if (missing.length === 0) return null
  const packages = unique(missing).join(' ')
  const what = `a rehearsal needs programs that are not installed (packages: ${packages})`
  return { what, next: `apt-get install ${packages}` }
}

/** Cleans up after killed rehearsals, then creates a folder and picks a cgroup name. `lab` is the lab folder. */
export async function createRehearsalSandbox(lab: string): Promise<RehearsalSandbox> {
  await removeStaleRehearsalSandboxes()
  const name = `${process.pid}-${randomBytes(4).toString('hex')}`
  const folder = join(sandboxesFolder, name)
  await mkdir(folder, { recursive: true, mode: 0o700 })
  const sandbox = { lab, folder, cgroup: `quorate-twin-${name}` }
  await writeRecord(sandbox, 0)
  return sandbox
}

export async function removeRehearsalSandbox({ folder, cgroup }: Omit<RehearsalSandbox, 'lab'>): Promise<void> {
  await removeCgroupInAllHierarchies(cgroup)
  await rm(folder, { recursive: true, force: true })
}

/** Removes only sandboxes that have a record and whose owning process has exited. */
async function removeStaleRehearsalSandboxes(): Promise<void> {
  for (const name of await readdir(sandboxesFolder).catch(() => [])) {
    const folder = join(sandboxesFolder, name)
    const record = await readRecord(folder)
    if (record === null || (await isAlive(record))) continue
    await removeRehearsalSandbox({ folder, cgroup: record.cgroup })
  }
}

/** Returns the PID inside the sandbox of the newest running rehearsal of `lab`, or null if none is running. */
export async function findRunningRehearsalPid(lab: string): Promise<number | null> {
  let last: SandboxRecord | null = null
  for (const name of await readdir(sandboxesFolder).catch(() => [])) {
    const record = await readRecord(join(sandboxesFolder, name))
    if (record === null || record.lab !== lab || record.inside === 0 || !(await isAlive(record))) continue
    if (last === null || Number(record.started) > Number(last.started)) last = record
  }
  return last?.inside ?? null
}

async function isAlive({ pid, started }: SandboxRecord): Promise<boolean> {
  return (await processStartTime(pid)) === started
}

/**
 * Runs `argv` in the sandbox with `input` on standard input, and passes each output line to `onLine`. Resolves to the
 * exit code, or null after a signal. If this process dies for any reason, the kernel kills everything in the sandbox.
 */
export async function runInRehearsalSandbox(
  sandbox: RehearsalSandbox,
  argv: readonly string[],
  input: string,
  onLine: (line: string) => void,
  signal: AbortSignal,
): Promise<number | null> {
  const unshare = ['unshare', '--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc']
  // A shell runs as PID 1, because orphaned processes must be reaped.
  const init = ['/bin/sh', '-c', 'exec 3<&0; "$@" <&3 3<&- & wait $!', 'sh']
  const command = ['setpriv', '--pdeathsig', 'KILL', ...unshare, ...init, ...argv]
  const { child, lines, ended } = startLineProcess(command, input, { detached: true })
  const kill = () => {
    if (child.pid !== undefined) process.kill(child.pid, 'SIGKILL')
  }
  signal.addEventListener('abort', kill, { once: true })
  lines.on('line', (line) => {
    if (child.pid !== undefined) void recordInnerPid(sandbox, child.pid)
    onLine(line)
  })
  const exit = await ended.catch((error: Error) => {
    const what = `the rehearsal hosts cannot be isolated from this machine: ${error.message}`
    const next = 'apt-get install util-linux'
    throw failed('sandbox-unavailable', 'setpriv', { what, now: 'nothing was built', next, cause: error })
  })
  signal.removeEventListener('abort', kill)
  return exit
}

const recorded = new WeakSet<RehearsalSandbox>()

async function recordInnerPid(sandbox: RehearsalSandbox, outer: number): Promise<void> {
  if (recorded.has(sandbox)) return
  recorded.add(sandbox)
  const children = await readFile(`/proc/${outer}/task/${outer}/children`, 'utf8').catch(() => '')
  await writeRecord(sandbox, Number(children.trim().split(' ')[0] ?? 0))
}

async function writeRecord({ folder, ...rest }: RehearsalSandbox, inside: number): Promise<void> {
  const started = (await processStartTime(process.pid)) ?? ''
  const record: SandboxRecord = { pid: process.pid, started, ...rest, inside }
  await writeFile(join(folder, recordFile), `${JSON.stringify(record)}\n`)
}

async function readRecord(folder: string): Promise<SandboxRecord | null> {
  try {
    return JSON.parse(await readFile(join(folder, recordFile), 'utf8')) as SandboxRecord
  } catch {
    // Without a record, the owner of the folder is unknown.
    return null
  }
}

/**
 * Returns null if the process does not exist. Parsing starts after field 2, because the process name can contain any
 * character.
 */
async function processStartTime(pid: number): Promise<string | null> {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '')
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? null
}

/** The limit on root's inotify instances, for all machines together (inotify(7)). */
const inotifyLimitFile = '/proc/sys/fs/inotify/max_user_instances'

/**
 * systemd uses seven instances in each machine, so 18 machines exhaust the default limit of 128 and nothing starts in
 * the next one. Several rehearsals may also run in parallel.
 */
const minInstances = 1024

/**
 * Raises the limit until the next boot if it is too low. Returns a message for the user, or null if the limit was high
 * enough.
 */
export async function raiseInotifyLimit(file = inotifyLimitFile): Promise<string | null> {
  const limit = Number(await readFile(file, 'utf8').catch(() => 'NaN'))
  if (!(limit < minInstances)) return null
  try {
    await writeFile(file, String(minInstances))
    return `raised fs.inotify.max_user_instances from ${limit} to ${minInstances} until the next reboot, because parallel rehearsals need a higher limit`
  } catch {
    return `fs.inotify.max_user_instances is ${limit} and cannot be raised, so services may fail to start if more than ${Math.floor(limit / 7)} rehearsal hosts run at once`
  }
}
