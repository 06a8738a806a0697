/** Starts rehearsals as a user does, and finds anything that they leave behind. Each rehearsal takes minutes. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { cpSync, existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import {
  removeRehearsalSandbox,
  createRehearsalSandbox,
  runInRehearsalSandbox,
  checkRehearsalPrerequisites,
} from '../../../scripts/lib/rehearsal/machines/sandbox.ts'
import { ensureHostImages } from '../../../scripts/lib/rehearsal/machines/image.ts'
import type { RehearsalReport } from '../../../scripts/lib/rehearsal/report.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { applyLabEdit, debianReleaseEdit, renderEdited, type LabEdit } from '../edited-lab.ts'
import type { TwinProgramInput } from './inside/test-twin.ts'
import { nodeTypeScriptArgs } from '../../tools/typescript.ts'
import { withTempFolder } from '../../tools/folders.ts'

const isInstalled = (program: string) =>
  Promise.resolve(spawnSync('/bin/sh', ['-c', 'command -v "$1"', 'sh', program]).status === 0)
const skipReason = await checkRehearsalPrerequisites(isInstalled)
/** Defines a test that is skipped if this machine cannot run a twin. */
export const twinTest: typeof test = Object.assign(
  (name: string, run: Parameters<typeof test>[1]) =>
    skipReason === null ? test(name, run) : test.skip(`${name} (${skipReason.what})`, run),
  test,
)

export const launcher = join(repositoryRoot, 'scripts/launcher.js')
const stateFolder = '/run/quorate-twin'

/** Copies the lab into a temporary repository, commits it with the `base` edits, applies `edits` and calls `run`. */
export async function withLabRepository(
  lab: string,
  edits: readonly LabEdit[],
  run: (folder: string) => Promise<void>,
  base: readonly LabEdit[] = [],
): Promise<void> {
  await withTempFolder(async (folder) => {
    cpSync(join(repositoryRoot, lab), join(folder, 'lab'), { recursive: true })
    const git = (...args: readonly string[]) =>
      execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.org', ...args], {
        cwd: folder,
        stdio: 'ignore',
      })
    for (const change of [debianReleaseEdit(lab), ...base]) applyLabEdit(join(folder, 'lab'), change)
    git('init', '-q')
    git('add', '-A')
    git('commit', '-qm', 'base')
    for (const change of edits) applyLabEdit(join(folder, 'lab'), change)
    await run(folder)
  })
}

interface RehearsalRun {
  readonly exit: number | null
  readonly report: RehearsalReport
  readonly log: string
}

/** The processes whose rehearsals belong to this test file. Rehearsals of other tests may run concurrently. */
const ownPids = [process.pid]

/** Starts `quorate rehearse` for the lab in the repository. */
export function startRehearsal(folder: string, ...args: readonly string[]) {
  const argv = [launcher, 'rehearse', '--lab', join(folder, 'lab'), '--base', 'HEAD', ...args]
  const child = spawn(process.execPath, argv, { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] })
  if (child.pid !== undefined) ownPids.push(child.pid)
  return child
}

/** Rehearses the change in the repository. Rejects if there is no report. */
export function runRehearseCommand(folder: string, ...args: readonly string[]): Promise<RehearsalRun> {
  const child = startRehearsal(folder, '--json', ...args)
  let out = ''
  let log = ''
  child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()))
  child.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()))
  return new Promise((resolve, reject) =>
    child.once('close', (exit) => {
      if (out === '') reject(new Error(`no report (exit ${exit}):\n${log.slice(-4000)}`))
      else resolve({ exit, log, report: JSON.parse(out) as RehearsalReport })
    }),
  )
}

/**
 * Runs a test program from inside/ in the twin's namespaces, and returns the last line that it printed. The twin is for
 * `lab` with `baseEdits`, and `change` has the further edits to rehearse.
 */
export async function runTwinProgram(
  lab: string,
  program: string,
  baseEdits: readonly LabEdit[] = [],
  change: readonly LabEdit[] = [],
  ensureImages = ensureHostImages,
): Promise<string> {
  const edits = [debianReleaseEdit(lab), ...baseEdits]
  const { rendering } = await renderEdited(lab, [...edits, ...change])
  const images = await ensureImages([rendering], {
    folder: '/var/cache/quorate/images',
    onBuild: () => {},
  })
  const enclosure = await createRehearsalSandbox(join(repositoryRoot, lab))
  const lines: string[] = []
  const order: TwinProgramInput = {
    lab,
    edits,
    change,
    folder: join(enclosure.folder, 'machines'),
    cgroup: enclosure.cgroup,
    images,
  }
  const argv = [
    process.execPath,
    ...nodeTypeScriptArgs(join(import.meta.dirname, 'inside', program), JSON.stringify(order)),
  ]
  try {
    await runInRehearsalSandbox(enclosure, argv, '', (line) => lines.push(line), new AbortController().signal)
  } finally {
    await removeRehearsalSandbox(enclosure)
  }
  return lines.at(-1) ?? ''
}

/** If `ip netns add` was ever run on this machine, there is a mount that no rehearsal created. */
const initialTraces = new Set(skipReason === null ? listTraces() : [])

/** Returns what the finished rehearsals of this test file left behind, which must be nothing. */
export function rehearsalLeftovers(): readonly string[] {
  return listTraces().filter((trace) => {
    const pid = ownerPid(trace)
    return pid === null ? !initialTraces.has(trace) : ownPids.includes(pid)
  })
}

/** Returns the machines of the rehearsal that the process `pid` runs. */
export function runningMachines(pid: number | undefined): readonly string[] {
  return listTraces().filter((trace) => trace.startsWith('systemd-nspawn') && ownerPid(trace) === pid)
}

/** Returns the PID in the name of the rehearsal that left this trace, or null if the trace contains no such name. */
function ownerPid(trace: string): number | null {
  const name = /\b(\d+)-[0-9a-f]{8}\b/.exec(trace)
  return name === null ? null : Number(name[1])
}

/**
 * Lists the machines, mounts, cgroups and records of all rehearsals. Only network namespace mounts lack a rehearsal
 * name, and those of a rehearsal are never visible from here.
 */
function listTraces(): readonly string[] {
  const processes = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ')
      } catch {
        return ''
      }
    })
    .filter((commandLine) => /^systemd-nspawn .*--network-namespace-path=\/run\/netns/.test(commandLine))
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .filter((line) => line.includes(stateFolder) || line.includes(' /run/netns '))
  const groups = ['/sys/fs/cgroup/unified', '/sys/fs/cgroup/systemd', '/sys/fs/cgroup']
    .filter((root) => existsSync(root))
    .flatMap((root) => readdirSync(root).filter((name) => name.startsWith('quorate-twin')))
  const records = existsSync(stateFolder) ? readdirSync(stateFolder) : []
  return [...processes, ...mounts, ...groups, ...records]
}
