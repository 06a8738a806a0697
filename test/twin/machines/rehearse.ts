/** Rehearsals as a user starts them, and what they must not leave. Each takes minutes. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { cpSync, existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import { closeEnclosure, openEnclosure, runEnclosed, whyNoTwin } from '../../../scripts/lib/twin/machines/enclosure.ts'
import { imagesFor } from '../../../scripts/lib/twin/machines/image.ts'
import type { RehearsalReport } from '../../../scripts/lib/twin/report.ts'
import { top } from '../../house/source-tree.ts'
import { edit, onRelease, renderEdited, type Edit } from '../edited-lab.ts'
import type { StageOrder } from './inside/own-stage.ts'
import { typescript } from '../../tools/typescript.ts'
import { inFolder } from '../../tools/folders.ts'

const find = (program: string) =>
  Promise.resolve(spawnSync('/bin/sh', ['-c', 'command -v "$1"', 'sh', program]).status === 0)
const why = await whyNoTwin(find)
/** A test that needs a twin. */
export const twin: typeof test = Object.assign(
  (name: string, run: Parameters<typeof test>[1]) =>
    why === null ? test(name, run) : test.skip(`${name} (${why.what})`, run),
  test,
)

export const launcher = join(top, 'scripts/launcher.js')
const state = '/run/quorate-twin'

/** The lab in a repository of its own, committed (`base`: edited before that), and then edited; gone after the test. */
export async function inRepository(
  lab: string,
  edits: readonly Edit[],
  run: (folder: string) => Promise<void>,
  base: readonly Edit[] = [],
): Promise<void> {
  await inFolder(async (folder) => {
    cpSync(join(top, lab), join(folder, 'lab'), { recursive: true })
    const git = (...words: readonly string[]) =>
      execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.org', ...words], {
        cwd: folder,
        stdio: 'ignore',
      })
    for (const one of [onRelease(lab), ...base]) edit(join(folder, 'lab'), one)
    git('init', '-q')
    git('add', '-A')
    git('commit', '-qm', 'base')
    for (const one of edits) edit(join(folder, 'lab'), one)
    await run(folder)
  })
}

interface Ran {
  readonly exit: number | null
  readonly report: RehearsalReport
  readonly log: string
}

/** Processes whose rehearsals this one has to answer for: another test's may run beside it. */
const ours = [process.pid]

/** `quorate rehearse` for the lab in the repository. */
export function startRehearsal(folder: string, ...words: readonly string[]) {
  const all = [launcher, 'rehearse', '--lab', join(folder, 'lab'), '--base', 'HEAD', ...words]
  const child = spawn(process.execPath, all, { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] })
  if (child.pid !== undefined) ours.push(child.pid)
  return child
}

/** Rehearses the change in the repository; rejects where there is no report. */
export function rehearse(folder: string, ...words: readonly string[]): Promise<Ran> {
  const child = startRehearsal(folder, '--json', ...words)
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

/** Runs a test's own program, a file in inside/, in an enclosure for the nodes of a lab with some edits, and with those of a `change` besides; gives the last line that it printed. */
export async function runInside(
  lab: string,
  program: string,
  more: readonly Edit[] = [],
  change: readonly Edit[] = [],
): Promise<string> {
  const edits = [onRelease(lab), ...more]
  const { rendering } = await renderEdited(lab, [...edits, ...change])
  const images = await imagesFor([rendering], { folder: '/var/cache/quorate/images', making: () => {} })
  const enclosure = await openEnclosure(join(top, lab))
  const lines: string[] = []
  const order: StageOrder = {
    lab,
    edits,
    change,
    folder: join(enclosure.folder, 'machines'),
    cgroup: enclosure.cgroup,
    images,
  }
  const words = [process.execPath, ...typescript(join(import.meta.dirname, 'inside', program), JSON.stringify(order))]
  try {
    await runEnclosed(enclosure, words, '', (line) => lines.push(line), new AbortController().signal)
  } finally {
    await closeEnclosure(enclosure)
  }
  return lines.at(-1) ?? ''
}

/** Whoever once typed `ip netns add` on this machine has a mount that no rehearsal made. */
const thereBefore = new Set(why === null ? traces() : [])

/** What this test's rehearsals, which are over, must not have left. */
export function leftBehind(): readonly string[] {
  return traces().filter((trace) => {
    const pid = ownerOf(trace)
    return pid === null ? !thereBefore.has(trace) : ours.includes(pid)
  })
}

/** The machines of the rehearsal that this process runs. */
export function machinesOf(pid: number | undefined): readonly string[] {
  return traces().filter((trace) => trace.startsWith('systemd-nspawn') && ownerOf(trace) === pid)
}

/** The process after which the rehearsal is named that the trace is of; null where it has no name in it. */
function ownerOf(trace: string): number | null {
  const name = /\b(\d+)-[0-9a-f]{8}\b/.exec(trace)
  return name === null ? null : Number(name[1])
}

/** Machines, mounts, cgroups and records of all rehearsals. Only a mount of a network namespace has no name in it, and none is ever seen from here. */
function traces(): readonly string[] {
  const processes = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ')
      } catch {
        return ''
      }
    })
    .filter((words) => /^systemd-nspawn .*--network-namespace-path=\/run\/netns/.test(words))
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .filter((line) => line.includes(state) || line.includes(' /run/netns '))
  const groups = ['/sys/fs/cgroup/unified', '/sys/fs/cgroup/systemd', '/sys/fs/cgroup']
    .filter((root) => existsSync(root))
    .flatMap((root) => readdirSync(root).filter((name) => name.startsWith('quorate-twin')))
  const records = existsSync(state) ? readdirSync(state) : []
  return [...processes, ...mounts, ...groups, ...records]
}
