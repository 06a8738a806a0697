/**
 * Runs the files of a suite in test/run.ts processes. The failures and the most expensive files are repeated at the
 * end, and the last line is the total: "N passed, N failed, N skipped". docs/contributing/testing.md describes the other options.
 *
 * --bare also runs .ci/bare, and --no-skips counts a skipped test outside it as a failure.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, getPriority, setPriority } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import pLimit from 'p-limit'
import { freshBuild } from '../../scripts/build/build.js'
import { withTempFolder } from '../tools/folders.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import { formatCounts, oneFailure, sumCounts, type RunResults } from './counts.ts'
import {
  divideIntoParts,
  groupIntoBatches,
  readDurations,
  readSlowDurations,
  saveDurations,
  saveSlowDurations,
  sumSeconds,
  type Estimate,
} from './durations.ts'
import { longFiles } from './long-files.ts'
import { resumeOptions, resumeSuite } from './resume.ts'
import {
  bareScript,
  bootsMachines,
  estimateSeconds,
  estimateSlowSeconds,
  exclusiveSuites,
  listBareFiles,
  listLongSuiteFiles,
  listSuiteFiles,
  oneNodeFiles,
  testFolder,
  type SuiteName,
} from './suites.ts'
import { summarizeDurations, summarizeTestFailures } from './summary.ts'

const options = {
  ...resumeOptions,
  bare: { type: 'boolean', default: false },
  'no-skips': { type: 'boolean', default: false },
  'save-durations': { type: 'boolean', default: false },
  part: { type: 'string', default: '1/1' },
} as const

/** Runs the command line that tests `files`, passes each line of its output to `print`, and returns its exit code. */
type Launcher = (
  argv: readonly string[],
  print: (line: string) => void,
  files: readonly string[],
) => Promise<number | null>

interface Outcome extends RunResults {
  readonly printed: string
}

export function failSuite(what: string, next: string): never {
  process.stdout.write(`${what}\nnext: ${next}\n${formatCounts(oneFailure)}`)
  process.exit(1)
}

export async function runSuite(suite: SuiteName, args: readonly string[], launch?: Launcher): Promise<void> {
  const { values, positionals } = parseArgs({ args: [...args], allowPositionals: true, options })
  const patterns = positionals.map((pattern) => pattern.replace(/^(\.\/)?test\//, ''))
  const durations = readDurations()
  // The files of these suites are named relative to their own folder.
  const isExclusive = exclusiveSuites.has(suite)
  const folder = exclusiveSuites.get(suite) ?? ''
  const isSlow = isExclusive || suite === 'long'
  const slowDurations = readSlowDurations()
  const estimate = (file: string) =>
    isSlow ? estimateSlowSeconds(folder + file, slowDurations, durations) : estimateSeconds(file, durations)

  const included: SuiteName[] = suite === 'quick' && patterns.length > 0 ? ['quick', 'rest'] : [suite]
  const paths = suite === 'long' ? listLongSuiteFiles(durations) : listSuiteFiles(included, durations)
  const all = paths.map((path) => path.slice(folder.length))
  // These belong to several suites. They are divided together with this one's, so that only one part runs each.
  const bareFiles = values.bare ? listBareFiles() : []
  const part = selectFiles([...new Set([...all, ...bareFiles])], patterns, values.part, estimate)
  const selected = part.filter((file) => all.includes(file))
  const tests = new Map(selected.map((file) => [file, `test/${folder}${file}`]))
  // A benchmark is run for what it prints.
  const again = values.again || suite === 'benchmarks'
  const progress = isSlow ? await resumeSuite(suite, tests, { ...values, again }) : null
  const files = progress?.pending ?? selected
  if (suite === 'long') process.env['QUORATE_EVERY_CASE'] = '1'

  const run = [process.execPath, ...nodeTypeScriptArgs(join(testFolder, 'run.ts'))]
  run.push('--dir', join(testFolder, folder))
  if (isExclusive || values['no-skips']) run.push('--no-skips')
  async function runFiles(batch: readonly string[], launcher: Launcher, isAlone = false): Promise<Outcome> {
    const start = performance.now()
    const outcome = await runTests(run, batch, launcher, isAlone)
    // If the process failed without a failed or skipped test, any of its files may be the cause.
    const isExplained = outcome.counts.failed === 0 || outcome.files.some(({ failed, skipped }) => failed + skipped > 0)
    for (const file of batch) {
      const result = isExplained ? outcome.files.find((each) => each.file === file) : undefined
      const { passed, failed, skipped } = result ?? oneFailure
      progress?.record(file, { passed, failed, skipped }, result?.wall ?? (performance.now() - start) / 1000)
    }
    return outcome
  }

  const extras = {
    isQuick: suite === 'quick',
    bareFiles: bareFiles.filter((file) => part.includes(file)),
  }
  const outcomes = isExclusive
    ? await runSinglyOrInPairs(files, (file, isAlone) => runFiles([file], launch ?? launchDirectly, isAlone))
    : await runInLanes(files, extras, estimate, runFiles)

  const results = outcomes.flatMap((outcome) => outcome.files)
  if (values['save-durations']) {
    if (progress === null) saveDurations(results)
    else saveSlowDurations(Object.fromEntries([...progress.seconds].map(([file, seconds]) => [folder + file, seconds])))
  }
  for (const { counts, printed } of outcomes)
    if (counts.failed > 0) process.stdout.write(summarizeTestFailures(printed))
  const total = sumCounts([...outcomes.map(({ counts }) => counts), ...(progress === null ? [] : [progress.earlier])])
  process.stdout.write(summarizeDurations(results, 12) + formatCounts(total))
  process.exitCode = total.failed === 0 ? 0 : 1
}

const filterByPatterns = (files: readonly string[], patterns: readonly string[]) =>
  files.filter((file) => patterns.length === 0 || patterns.some((pattern) => file.includes(pattern)))

/** Exits if a pattern matches nothing, or if the part is empty. */
function selectFiles(all: readonly string[], patterns: readonly string[], part: string, estimate: Estimate) {
  const unknown = patterns.filter((pattern) => !all.some((file) => file.includes(pattern)))
  if (unknown.length > 0)
    failSuite(
      `no file of this suite matches ${unknown.join(', ')}`,
      'see docs/contributing/testing.md for the other suites',
    )
  const [, index = 0, count = 1] = /^(\d+)\/([1-9]\d*)$/.exec(part)?.map(Number) ?? []
  const files = divideIntoParts(filterByPatterns(all, patterns), count, estimate)[index - 1] ?? []
  if (files.length === 0) failSuite(`--part ${part} has no files`, 'choose a part such as 2/8')
  return files
}

async function runSinglyOrInPairs(
  files: readonly string[],
  runFile: (file: string, isAlone: boolean) => Promise<Outcome>,
): Promise<readonly Outcome[]> {
  const paired = files.filter((file) => oneNodeFiles.includes(file))
  const alone = files.filter((file) => !paired.includes(file))
  return [
    ...(await pLimit(2).map(paired, (file) => runFile(file, paired.length === 1))),
    ...(await pLimit(1).map(alone, (file) => runFile(file, true))),
  ]
}

/** Real daemons and their checkers have time limits, which they miss at a low priority. */
const startsDaemons = (file: string) => file.startsWith('renderers/')

/**
 * Files that boot machines mostly wait, so they run three at a time, each in its own process. Most other files run
 * beside them at a lower priority, because their simulated hosts run faster than real time and tolerate delays. The
 * quick suite has no such machines to yield to, and runs the static checks in one of its lanes.
 */
async function runInLanes(
  files: readonly string[],
  { isQuick, bareFiles }: { readonly isQuick: boolean; readonly bareFiles: readonly string[] },
  estimate: Estimate,
  runFiles: (batch: readonly string[], launcher: Launcher) => Promise<Outcome>,
): Promise<readonly Outcome[]> {
  // Otherwise several processes would each start a build. The tests report a build that fails.
  await freshBuild().catch(() => null)
  // One more than there are CPUs, because one lane is usually waiting.
  const lanes = pLimit(availableParallelism() + 1)
  const runBatches = (some: readonly string[]) => {
    const short = some.filter((file) => !longFiles.includes(file))
    const batches = [short.filter(startsDaemons), short.filter((file) => !startsDaemons(file))]
      .flatMap((kind) => groupIntoBatches(kind, lanes.concurrency, estimate))
      .concat(some.filter((file) => longFiles.includes(file)).map((file) => [file]))
      .toSorted((a, b) => sumSeconds(b, estimate) - sumSeconds(a, estimate))
    return lanes.map(batches, (batch) => runFiles(batch, launcherAt(isQuick || batch.some(startsDaemons) ? 0 : 10)))
  }
  const machineFiles = files.filter(bootsMachines).toSorted((a, b) => estimate(b) - estimate(a))
  const others = files.filter((file) => !bootsMachines(file))

  /** The files of .ci/bare also run on this machine, except slow ones in which nothing was skipped there. */
  async function runBare(): Promise<readonly Outcome[]> {
    const outcome = await lanes(() => runTests([bareScript], bareFiles, launcherAt(7)))
    const done = outcome.files.filter(({ passed, skipped, cpu }) => passed > 0 && skipped === 0 && cpu >= 2)
    const again = others.filter((file) => bareFiles.includes(file) && !done.some((result) => result.file === file))
    return [{ ...outcome, counts: { ...outcome.counts, skipped: 0 } }, ...(await runBatches(again))]
  }

  async function runMachines(): Promise<readonly Outcome[]> {
    const outcomes = await pLimit(3).map(machineFiles, (file) => runFiles([file], launchDirectly))
    lanes.concurrency += 3
    return outcomes
  }

  const outcomes = await Promise.all([
    isQuick ? lanes(runStaticChecks) : [],
    bareFiles.length > 0 ? runBare() : [],
    machineFiles.length > 0 ? runMachines() : [],
    runBatches(others.filter((file) => !bareFiles.includes(file))),
  ])
  return outcomes.flat()
}

/** Counts as one failure if a check fails, and otherwise as nothing. */
async function runStaticChecks(): Promise<Outcome> {
  let printed = ''
  const exit = await launchDirectly(['npm', 'run', '-s', 'test:static'], (line) => (printed += `${line}\n`), [])
  if (exit !== 0) printed += 'npm run test:static failed\n'
  process.stdout.write(printed)
  return { counts: exit === 0 ? sumCounts([]) : oneFailure, files: [], printed }
}

/** Runs test/run.ts or .ci/bare. Prints the output when the process exits, unless it has the terminal to itself. */
function runTests(command: readonly string[], files: readonly string[], launch: Launcher, isAlone = false) {
  return withTempFolder(async (folder): Promise<Outcome> => {
    const path = join(folder, 'results.json')
    writeFileSync(path, '')
    let printed = ''
    const print = (line: string) => {
      printed += `${line}\n`
      if (isAlone) process.stdout.write(`${line}\n`)
    }
    const exit = await launch([...command, '--results', path, ...files], print, files)
    if (!isAlone) process.stdout.write(printed)
    const json = readFileSync(path, 'utf8')
    const results = json === '' ? { counts: oneFailure, files: [] } : (JSON.parse(json) as RunResults)
    const failed = Math.max(results.counts.failed, exit === 0 ? 0 : 1)
    return { ...results, counts: { ...results.counts, failed }, printed }
  })
}

/** `niceness` is the nice value, 0 to 19. */
function launcherAt(niceness: number): Launcher {
  return async ([program = '', ...args], print, files) => {
    // Node.js reads these certificates at every start, which more than doubles its startup time. Only npm needs them,
    // in the package tests.
    const { NODE_EXTRA_CA_CERTS: _certificates, ...offline } = process.env
    const env = files.some((file) => file.startsWith('package/')) ? process.env : offline
    const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    if (child.pid !== undefined && niceness > getPriority()) setPriority(child.pid, niceness)
    for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', print)
    const [exit] = (await once(child, 'close')) as [number | null]
    return exit
  }
}

export const launchDirectly = launcherAt(0)
