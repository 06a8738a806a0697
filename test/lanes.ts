/**
 * Runs the test files in several parallel run.ts processes. Files that start rehearsal hosts mostly wait, so they run
 * three at a time, each in its own process. Most other files run alongside them at a lower priority, because their
 * simulated hosts run faster than real time and tolerate delays.
 *
 * node test/ts.js test/lanes.ts [--long] [--part N/ALL] [--bare] [--no-skips] [--costs FILE] [PATTERN …]
 *
 * --long: also runs the slowest files, which few changes affect, and every case of the tests that otherwise try a
 * sample. It records its results and continues an earlier run; see --again, --since and --status in docs/testing.md.
 * --part: runs part N of ALL, to split the files across machines.
 * --bare: also runs .ci/bare. Slow files that ran there without skips are not run again.
 * --costs: writes the cost of every file to FILE.
 *
 * The output of each process is printed when it exits. The failures and the most expensive files follow at the end. The
 * last line is the total: "N passed, N failed, N skipped".
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, writeFileSync } from 'node:fs'
import { availableParallelism, setPriority } from 'node:os'
import { dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import pLimit from 'p-limit'
import { freshBuild } from '../scripts/build/build.js'
import { summarizeTestFailures } from './failed-tests.ts'
import { formatCostLine, parseCostLines, formatCostSummary, type FileCost } from './file-cost.ts'
import { longFiles } from './long-files.ts'
import { resumeOptions, resumeSuite } from './runner/resume.ts'
import { selectTestFiles } from './runner/run-in-turn.ts'
import { formatCounts, oneFailure, parseCounts, sumCounts, type TestCounts } from './runner/counts.ts'
import { nodeTypeScriptArgs } from './tools/typescript.ts'

const { values: options, positionals: patterns } = parseArgs({
  allowPositionals: true,
  options: {
    ...resumeOptions,
    long: { type: 'boolean', default: false },
    bare: { type: 'boolean', default: false },
    'no-skips': { type: 'boolean', default: false },
    costs: { type: 'string' },
    part: { type: 'string', default: '1/1' },
  },
})
const runFlags = options['no-skips'] ? ['--no-skips'] : []
const env = options.long ? { ...process.env, QUORATE_EVERY_CASE: '1' } : process.env
// Node.js reads these certificates at every start, which more than doubles its startup time. Only npm needs them, in
// the package tests.
const { NODE_EXTRA_CA_CERTS: _certificates, ...offline } = env
const [part = 1, parts = 1] = options.part.split('/').map(Number)
const bare = join(import.meta.dirname, '../.ci/bare')
const run = join(import.meta.dirname, 'run.ts')

/** Twin files and batches of other files, slowest first, so that all lanes finish at about the same time. */
const longestFirst = [
  ...['routine-operation', 'link-cut'].map((name) => `twin/machines/${name}.test.ts`),
  'deployment/faults/accidents.test.ts',
  ...['rollbacks', 'cached-base-and-wiki', 'lock-out', 'fresh-install', 'rehearsal'].map(
    (name) => `twin/machines/${name}.test.ts`,
  ),
  'deployment/faults',
  'others',
  'renderers',
  'review',
  ...['step', 'proxmox-cluster'].map((folder) => `deployment/${folder}`),
  'twin',
  'package',
  ...['proxmox-guests', 'run', 'state'].map((folder) => `deployment/${folder}`),
  'deployment',
  'deployment/services',
  'deployment/host-script',
  'bench',
  'rollout',
]

interface Outcome {
  readonly counts: TestCounts
  readonly isWell: boolean
  readonly printed: string
  readonly costs: readonly FileCost[]
}

/**
 * Runs a program whose output ends like that of run.ts, and parses its result. `niceness` is the nice value, 0 to 19.
 */
async function runTestProcess(program: string, args: readonly string[], niceness: number): Promise<Outcome> {
  const child = spawn(program, args, {
    env: args.some((arg) => arg.startsWith('package/')) ? env : offline,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  if (child.pid !== undefined) setPriority(child.pid, niceness)
  let output = ''
  const collectOutput = (chunk: Buffer) => void (output += chunk.toString())
  child.stdout.on('data', collectOutput)
  child.stderr.on('data', collectOutput)
  const [code] = (await once(child, 'close')) as [number | null]
  const { costs, rest } = parseCostLines(output)
  process.stdout.write(`\n${rest}\n`)
  const counts = parseCounts(rest)
  return { counts: counts ?? oneFailure, costs, printed: rest, isWell: code === 0 && counts !== null }
}

/** Real daemons and their checkers have time limits, which they miss at a low priority. */
const startsDaemons = (file: string) => file.startsWith('renderers/')

async function runFiles(batch: readonly string[], niceness: number): Promise<Outcome> {
  const start = performance.now()
  const outcome = await runTestProcess(
    process.execPath,
    nodeTypeScriptArgs(run, '--costs', ...runFlags, ...batch),
    batch.every(startsDaemons) ? 0 : niceness,
  )
  // If the process failed without a failed or skipped test, any of its files may be the cause.
  const isExplained = outcome.isWell || outcome.costs.some(({ failed, skipped }) => failed + skipped > 0)
  for (const file of batch) {
    const cost = isExplained ? outcome.costs.find((each) => each.file === file) : undefined
    const { passed, failed, skipped } = cost ?? oneFailure
    progress?.record(file, { passed, failed, skipped }, cost?.took ?? (performance.now() - start) / 1000)
  }
  return outcome
}

/**
 * Paths relative to this folder. The files in vm/ and proxmox/ have their own commands: `npm run test:vm` and `npm run
 * test:proxmox`.
 */
const allFiles = readdirSync(import.meta.dirname, { recursive: true, encoding: 'utf8' })
  .filter(
    (name) => name.endsWith('.test.ts') && !/^(vm|proxmox)\//.test(name) && (options.long || !longFiles.includes(name)),
  )
  .toSorted()
const selected = selectTestFiles(allFiles, patterns).filter((_name, index) => index % parts === part - 1)
const progress = options.long ? await resumeSuite('long', selected, options) : null
const files = progress?.pending ?? selected
const startsMachines = (file: string) => dirname(file) === 'twin/machines'
const rank = (name: string) => (longestFirst.includes(name) ? longestFirst.indexOf(name) : longestFirst.length)
const sortLongestFirst = (names: readonly string[]) => [...new Set(names)].toSorted((a, b) => rank(a) - rank(b))
const twinFiles = sortLongestFirst(files.filter((file) => startsMachines(file)))
const others = files.filter((file) => !twinFiles.includes(file))
const bareFiles = options.bare ? execFileSync(bare, ['--list'], { encoding: 'utf8' }).split('\n') : []

const machines = pLimit(3)
// One more than there are CPUs, because one lane is usually waiting.
const lanes = pLimit(availableParallelism() + 1)

const early = others.filter((file) => !bareFiles.includes(file))
/** The files of a batch load their code once and copy the same deployed hosts. A long file is a batch of its own. */
const batchName = (file: string) =>
  longFiles.includes(file)
    ? file
    : ([dirname(file), dirname(dirname(file))].find((folder) => longestFirst.includes(folder)) ?? 'others')
const batches = sortLongestFirst(early.map(batchName)).map((name) => early.filter((file) => batchName(file) === name))

/**
 * Runs .ci/bare, then runs its files again on this machine, except slow files in which nothing was skipped. This is the
 * longest lane.
 */
async function runBare(): Promise<readonly Outcome[]> {
  const { counts, ...outcome } = await runTestProcess(bare, ['--costs'], 7)
  const completeFiles = outcome.costs
    .filter(({ skipped, processor }) => skipped === 0 && processor >= 2)
    .map(({ file }) => file)
  const rerunFiles = others.filter((file) => bareFiles.includes(file) && !completeFiles.includes(file))
  // Tests of real daemons mostly wait. They get their own process, because otherwise they would finish last while the
  // CPUs are idle.
  const daemonFiles = rerunFiles.filter(startsDaemons)
  const runs = [daemonFiles, rerunFiles.filter((file) => !daemonFiles.includes(file))].filter(
    ({ length }) => length > 0,
  )
  return [
    { ...outcome, counts: { ...counts, skipped: 0 } },
    ...(await Promise.all(runs.map((batch) => runFiles(batch, 7)))),
  ]
}

const outcomes = (
  await Promise.all([
    // Builds first, because otherwise each of the first three files would start its own build.
    Promise.resolve(twinFiles.length > 0 ? freshBuild() : null)
      .then(() => machines.map(twinFiles, (file) => runFiles([file], 0)))
      .finally(() => (lanes.concurrency += 3)),
    options.bare ? lanes(runBare) : [],
    lanes.map(batches, (batch) => runFiles(batch, 10)),
  ])
).flat()
const total = sumCounts([...outcomes.map(({ counts }) => counts), ...(progress === null ? [] : [progress.earlier])])
for (const { isWell, printed } of outcomes) if (!isWell) process.stdout.write(summarizeTestFailures(printed))
const allCosts = outcomes.flatMap(({ costs }) => costs)
if (options.costs !== undefined) writeFileSync(options.costs, allCosts.map(formatCostLine).join(''))
process.stdout.write(formatCostSummary(allCosts))
process.stdout.write(formatCounts(total))
process.exitCode = selected.length > 0 && outcomes.every(({ isWell }) => isWell) ? 0 : 1
