/**
 * Compares this checkout with an earlier commit from the outside. docs/contributing/testing.md says what is compared.
 *
 * npm run test:release -- [COMMIT] [--quick] [--only TEXT] [--list] [--every-command] [--again]
 */
import { spawn, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { pluralize } from '../../renderers/shared/words.ts'
import { readSourceTree, repositoryRoot } from '../conventions/source-tree.ts'
import { writtenHistories } from '../deployment/histories/written-histories.ts'
import { formatCounts, oneFailure } from '../runner/counts.ts'
import { withTempFolder } from '../tools/folders.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import { formatDifferences, sortOutIntended } from './differences.ts'
import {
  historyLabEdits,
  intendedDifferences,
  lastRelease,
  newHistoryCommands,
  replacedPrograms,
} from './intended-differences.ts'
import { listLabCases, type CaseFilter } from './lab-cases.ts'
import { buildVersion, checkOutCommit } from './versions.ts'
import type { CaseResult, ReleaseCase } from './worker.ts'

const print = (text: string) => void process.stdout.write(text)

/** Exiting at once would cut off a long text that goes to a pipe. */
const printAndExit = (text: string) => new Promise(() => process.stdout.write(text, () => process.exit()))

function refuse(what: string, next: string): never {
  print(`${what}\nnext: ${next}\n${formatCounts(oneFailure)}`)
  process.exit(2)
}

const usage = 'npm run test:release -- [COMMIT] [--quick] [--only TEXT] [--list] [--every-command] [--again]'

function readArguments() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        quick: { type: 'boolean', default: false },
        only: { type: 'string', multiple: true, default: [] },
        'every-command': { type: 'boolean', default: false },
        list: { type: 'boolean', default: false },
        help: { type: 'boolean', default: false },
        again: { type: 'boolean', default: false },
      },
    })
    if (positionals.length > 1) throw new Error(`expected one commit, but got ${positionals.join(' ')}`)
    return { ...values, revision: positionals[0] ?? lastRelease }
  } catch (error) {
    return refuse((error as Error).message.split('. ')[0] ?? '', usage)
  }
}

function resolveCommit(revision: string): string {
  const args = ['rev-parse', '--quiet', '--verify', '--end-of-options', `${revision}^{commit}`]
  const { status, stdout } = spawnSync('git', args, { cwd: repositoryRoot, encoding: 'utf8' })
  if (status === 0) return stdout.trim()
  return refuse(`${revision} is not a commit of this repository`, `name another one, or run "git fetch --unshallow"`)
}

/** The changing calls after which the old version is killed. They are spread over the operations and steps of its run. */
const killPoints = [1, 5, 13, 21, 34]

function listHostCases(isWanted: CaseFilter): readonly ReleaseCase[] {
  const cases: ReleaseCase[] = []
  const add = (each: ReleaseCase, isQuick: boolean) => {
    if (isWanted(each.name, isQuick)) cases.push(each)
  }
  add({ kind: 'example takeover', name: 'takeover/the demo lab', folder: 'docs/examples/demo' }, false)
  add({ kind: 'takeover', name: 'takeover/a finished run', kill: null, reaction: 'recover' }, false)
  for (const [index, nth] of killPoints.entries()) {
    const kill = { how: 'killed', nth, when: index % 3 === 2 ? 'during' : 'before' } as const
    const reaction = index % 2 === 0 ? 'retry' : 'recover'
    add({ kind: 'takeover', name: `takeover/a run killed after call ${nth}`, kill, reaction }, nth === 13)
  }
  for (const [index, [story, commands]] of Object.entries(writtenHistories).entries()) {
    const texts = commands.map(String)
    if (!newHistoryCommands.some((name) => texts.some((text) => text.startsWith(`${name}(`))))
      add({ kind: 'history', name: `histories/${story}`, commands: texts }, index < 3)
  }
  return cases
}

function alignHistoryLab(oldRoot: string): void {
  const path = join(oldRoot, 'test/deployment/histories/lab-model.ts')
  if (!existsSync(path)) return
  const text = historyLabEdits.reduce((edited, [old, now]) => edited.replace(old, now), readFileSync(path, 'utf8'))
  writeFileSync(path, text)
}

function alignPrograms(oldRoot: string): void {
  const sources = replacedPrograms.values().filter((source) => existsSync(join(oldRoot, source)))
  for (const source of sources) copyFileSync(join(repositoryRoot, source), join(oldRoot, source))
}

/** The old version's results are valid as long as the code that observes them is unchanged. */
function openCache(commit: string, again: boolean): string {
  const code = readSourceTree('test/release', /\/with(out)?-hosts\.ts$/)
  const programs = [...replacedPrograms.values()].map((source) => readFileSync(join(repositoryRoot, source), 'utf8'))
  const key = createHash('sha256')
    .update(JSON.stringify([code, programs, historyLabEdits, process.version, process.getuid?.()]))
    .digest('hex')
  const parent = join(repositoryRoot, 'node_modules/.cache/quorate/releases', commit)
  mkdirSync(parent, { recursive: true })
  for (const name of readdirSync(parent))
    if (again || name !== key) rmSync(join(parent, name), { recursive: true, force: true })
  mkdirSync(join(parent, key), { recursive: true })
  return join(parent, key)
}

/** Runs the cases in one process per core. A worker that crashes fails its case, and is replaced. */
async function runCases(cases: readonly ReleaseCase[], args: readonly string[], results: Map<string, CaseResult>) {
  const pending = [...cases]
  const work = () =>
    new Promise<void>((resolve) => {
      const argv = nodeTypeScriptArgs(join(import.meta.dirname, 'worker.ts'), ...args)
      const worker = spawn(process.execPath, argv, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
      let current = pending.shift()
      worker.on('message', (message: CaseResult | 'ready') => {
        if (message !== 'ready' && current !== undefined) {
          results.set(current.name, message)
          current = pending.shift()
        }
        if (current === undefined) worker.disconnect()
        else worker.send(current)
      })
      worker.on('exit', (code, signal) => {
        if (current !== undefined)
          results.set(current.name, { differences: [], error: `the worker ended with ${code ?? signal}` })
        resolve()
      })
    })
  const lane = async () => {
    while (pending.length > 0) await work()
  }
  await Promise.all(Array.from({ length: availableParallelism() }, lane))
}

/** Returns the number of cases that failed or differ without a listed reason. */
function report(results: ReadonlyMap<string, CaseResult>, commit: string): number {
  const intended = intendedDifferences[commit.slice(0, 8)] ?? []
  const { used, unexplained } = sortOutIntended(
    [...results.values()].flatMap(({ differences }) => differences),
    intended,
  )
  print(formatDifferences(unexplained, only.length === 0 ? 20 : Infinity))
  let failed = 0
  for (const [name, { differences, error }] of results) {
    if (error !== undefined) print(`\n${name} failed:\n${error.trimEnd()}\n`)
    if (error !== undefined || sortOutIntended(differences, intended).unexplained.length > 0) failed += 1
  }
  print('\n')
  for (const entry of intended) {
    if (used.has(entry)) print(`intended, in ${used.get(entry)} places: ${entry.reason}\n`)
    else if (!quick && only.length === 0) print(`listed as intended, but not found: ${entry.reason}\n`)
  }
  if (unexplained.length > 0) print('Lines with "-" are old. List intended differences in test/release/intended/.\n')
  return failed
}

const { revision, quick, only, again, list, help, 'every-command': everyCommand } = readArguments()
if (help) await printAndExit(`${usage}\ndocs/contributing/testing.md describes the options.\n`)
const commit = resolveCommit(revision)
const isWanted: CaseFilter = (name, isQuick) =>
  (isQuick || !quick) && (only.length === 0 || only.some((pattern) => name.includes(pattern)))
const hostCases = listHostCases(isWanted)
const labCases: ReleaseCase[] = [...listLabCases(isWanted, everyCommand)]
if (isWanted('help', true)) labCases.unshift({ kind: 'help', name: 'help' })
const total = hostCases.length + labCases.length
if (total === 0) refuse(`no case matches ${only.join(', ')}`, 'list the cases with --list')

if (list) await printAndExit([...hostCases, ...labCases].map(({ name }) => `${name}\n`).join(''))

print(`comparing this checkout with ${commit.slice(0, 8)} in ${pluralize(total, 'case')}\n`)
const results = new Map<string, CaseResult>()
setInterval(() => print(`${results.size} of ${total} cases are done\n`), 30_000).unref()
await withTempFolder(async (folder) => {
  const oldRoot = realpathSync(folder)
  checkOutCommit(commit, oldRoot)
  alignHistoryLab(oldRoot)
  const args = [oldRoot, openCache(commit, again)]
  const { histories = [], takeovers = [] } = Object.groupBy(hostCases, ({ kind }) =>
    kind === 'history' ? 'histories' : 'takeovers',
  )
  await runCases(takeovers, args, results)

  alignPrograms(oldRoot)
  if (labCases.length > 0) await Promise.all([oldRoot, repositoryRoot].map(buildVersion))
  // Separate workers, because a process that holds the harnesses takes longer to start git.
  await runCases(histories, args, results)
  await runCases(labCases, args, results)
})
const failed = report(results, commit)
print(`the comparison took ${Math.round(process.uptime())} s\n`)
print(formatCounts({ passed: total - failed, failed, skipped: 0 }))
process.exitCode = failed === 0 ? 0 : 1
