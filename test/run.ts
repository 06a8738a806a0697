/**
 * Runs the test files with uvu, and never reports success for a failing suite.
 *
 * node test/ts.js test/run.ts [--no-skips] [--costs] [--dir DIR] [PATTERN …]
 *
 * Runs the files whose path contains one of the patterns, or all files if none is given. --costs prints a line for
 * every file, not only the most expensive ones.
 *
 * uvu 0.5.6 exits 0 if a `before` hook throws, if a test throws something that is not an Error, if `.run()` is missing
 * and if no file matches. This script therefore checks the counts that uvu prints. The last line is always "N passed, N
 * failed, N skipped".
 */
import { basename } from 'node:path'
import { parseArgs, stripVTControlCharacters } from 'node:util'
import fc from 'fast-check'
import { parse } from 'uvu/parse'
import { formatCostLine, formatCostSummary, processorSeconds, type FileCost } from './file-cost.ts'
import { formatCounts, oneFailure } from './runner/counts.ts'
import { importBundled } from './tools/bundle.js'
import { isExhaustiveRun } from './tools/cases.ts'
import { appendSystemPath } from './tools/system-path.ts'

// Tests detect daemons in the system's folders, so they must also be able to start them. Debian leaves /usr/sbin out of
// an ordinary user's PATH.
process.env['PATH'] = appendSystemPath(process.env['PATH'] ?? '')

// A fixed seed keeps ordinary runs from failing by chance. The nightly run uses a random seed, and prints it on
// failure.
if (!isExhaustiveRun) fc.configureGlobal({ seed: 1 })

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    'no-skips': { type: 'boolean', default: false },
    costs: { type: 'boolean', default: false },
    dir: { type: 'string', default: 'test' },
  },
})

const problems: string[] = []
let finished = false

process.on('exit', () => {
  if (finished) return
  process.exitCode = 1
  process.stdout.write('\nA test never came to an end: the process ran out of work before the last suite.\n')
  process.stdout.write(formatCounts(oneFailure))
})

const found = await parse(values.dir, String.raw`\.test\.ts$`)
// The tests in proxmox/ need the namespaces and the image that "npm run test:proxmox" provides.
const suites = found.suites.filter(({ name }) => !name.startsWith('proxmox/'))
const patterns = positionals.length === 0 ? [''] : positionals
const selected = suites.filter((suite) => patterns.some((pattern) => suite.name.includes(pattern)))
for (const pattern of patterns) {
  if (!suites.some((suite) => suite.name.includes(pattern)))
    problems.push(`no test file matches "${pattern}" below ${values.dir}/`)
}

let printed = ''
const write = process.stdout.write.bind(process.stdout)
process.stdout.write = (chunk: string | Uint8Array, ...rest: unknown[]) => {
  const text = typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString()
  printed += text
  return write(chunk, ...(rest as []))
}

/** The function that uvu queues for each suite. */
type RunSuite = () => Promise<readonly [errors: unknown, passed: number, skipped: number, total: number]>
const uvu = globalThis as { UVU_QUEUE?: [string, ...RunSuite[]][]; UVU_DEFER?: 1; UVU_INDEX?: number }
const queue = (uvu.UVU_QUEUE ??= [])
const costs: FileCost[] = []

/** Works like uvu/run, but also measures the CPU and wall-clock time of each suite. */
async function runAll(): Promise<void> {
  uvu.UVU_DEFER = 1
  const { exec } = await import('uvu')
  const imports = selected.map(({ file }) => `() => import(${JSON.stringify(file)})`)
  const { loads } = (await importBundled(`export const loads = [${imports.join()}]`)) as {
    loads: (() => Promise<void>)[]
  }
  for (const [index, { name }] of selected.entries()) {
    uvu.UVU_INDEX = index
    const group: [string, ...RunSuite[]] = [name]
    queue.push(group)
    const loading = { at: Date.now(), used: processorSeconds() }
    await loads[index]?.()
    const cost = {
      file: name,
      processor: processorSeconds() - loading.used,
      took: (Date.now() - loading.at) / 1000,
      passed: 0,
      failed: 0,
      skipped: 0,
    }
    costs.push(cost)
    const queued = group.splice(1) as RunSuite[]
    group.push(...queued.map((suite) => () => measureSuite(suite, cost)))
  }
  await exec()
}

async function measureSuite(suite: RunSuite, cost: { -readonly [key in keyof FileCost]: FileCost[key] }) {
  const [at, used] = [Date.now(), processorSeconds()]
  const result = await suite()
  cost.took += (Date.now() - at) / 1000
  cost.processor += processorSeconds() - used
  cost.passed += result[1]
  cost.failed += result[3] - result[1]
  cost.skipped += result[2]
  return result
}

try {
  if (selected.length > 0) await runAll()
} catch (error) {
  problems.push(`the run broke off: ${error instanceof Error ? error.stack : String(error)}`)
}
process.stdout.write = write

// uvu removes the name from each group, which leaves only the suites that the file queued.
selected.forEach((suite, index) => {
  if (queue[index]?.length === 0 || queue[index] === undefined) {
    problems.push(`${basename(suite.file)} queued no suite: is .run() missing at its end?`)
  } else if (costs[index] !== undefined && costs[index].passed + costs[index].failed + costs[index].skipped === 0) {
    problems.push(`${suite.name} ran no test: use test.skip for a test that cannot run here`)
  }
})

const count = (label: string) =>
  Number(
    [...stripVTControlCharacters(printed).matchAll(new RegExp(String.raw`^ {2}${label}: +(\d+)$`, 'gm'))].at(-1)?.[1] ??
      0,
  )
const total = count('Total')
const passed = count('Passed')
const skipped = count('Skipped')
if (total + skipped === 0) problems.push('no test ran')
if (passed !== total) problems.push(`${total - passed} of ${total} tests did not pass`)
if (values['no-skips'] && skipped > 0) {
  const files = costs.filter((cost) => cost.skipped > 0).map((cost) => cost.file)
  problems.push(`${skipped} tests were skipped, and none may be (--no-skips): ${files.join(', ')}`)
}

finished = true
write(values.costs ? costs.map(formatCostLine).join('') : formatCostSummary(costs, 5))
for (const problem of problems) write(`${problem}\n`)
const failed = Math.max(total - passed, problems.length > 0 ? 1 : 0)
write(formatCounts({ passed, failed, skipped }))
process.exitCode = problems.length > 0 ? 1 : 0
// Exits explicitly, because a failed test may have left a handle open that would keep the process alive.
if (problems.length > 0) write('', () => process.exit())
