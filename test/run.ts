/**
 * Runs the test files with uvu, and never reports success for a failing suite.
 *
 * node test/ts.js test/run.ts [--no-skips] [--results FILE] [--dir DIR] [PATTERN …]
 *
 * Runs the files whose path contains one of the patterns, or all files if none is given. A whole path selects only that
 * file. The last line is "N passed, N failed, N skipped", unless --results writes the counts to FILE as JSON.
 *
 * uvu 0.5.6 exits 0 if a `before` hook throws, if a test throws something that is not an Error, if `.run()` is missing
 * and if no file matches. This script therefore checks the counts of each suite.
 */
import { openSync, readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import * as fc from 'fast-check'
import { parse } from 'uvu/parse'
import { formatCounts, oneFailure, sumCounts, type FileResult, type RunResults } from './runner/counts.ts'
import { summarizeDurations } from './runner/summary.ts'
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
    results: { type: 'string' },
    dir: { type: 'string', default: 'test' },
  },
})

// Opened before the tests, because they may change the working directory and the mounts.
const resultsFile = values.results === undefined ? null : openSync(values.results, 'w')
const problems: string[] = []
const results: { -readonly [key in keyof FileResult]: FileResult[key] }[] = []
let finished = false

function report({ counts, files }: RunResults): void {
  finished = true
  if (resultsFile === null) process.stdout.write(summarizeDurations(files, 5))
  for (const problem of problems) process.stdout.write(`${problem}\n`)
  if (resultsFile === null) process.stdout.write(formatCounts(counts))
  else writeFileSync(resultsFile, JSON.stringify({ counts, files }))
  process.exitCode = problems.length > 0 ? 1 : 0
}

process.on('exit', () => {
  if (finished) return
  problems.push('A test never came to an end: the process crashed or ran out of work before the last suite.')
  report({ counts: oneFailure, files: [] })
})

const found = await parse(values.dir, String.raw`\.test\.ts$`)
// These tests need the namespaces that "npm run test:proxmox" and "npm run test:workflows" provide.
const suites = found.suites.filter(({ name }) => !/^(proxmox|workflows\/act)\//.test(name))
// A shell completes a path from the repository's root.
const stripTestFolder = (pattern: string) => pattern.replace(/^(\.\/)?test\//, '')
const matched = (positionals.length === 0 ? [''] : positionals.map(stripTestFolder)).flatMap((pattern) => {
  const exact = suites.filter(({ name }) => name === pattern)
  const matches = exact.length > 0 ? exact : suites.filter(({ name }) => name.includes(pattern))
  if (matches.length === 0) problems.push(`no test file matches "${pattern}" below ${values.dir}/`)
  return matches
})
const selected = suites.filter((suite) => matched.includes(suite))

/** Returns the CPU seconds used so far by this process and, on Linux only, by its exited children. */
function cpuSeconds(): number {
  try {
    // See proc_pid_stat(5). Field 2 may contain anything, and fields 14 to 17 count CPU time in hundredths of a second.
    const fields = readFileSync('/proc/self/stat', 'utf8')
      .replace(/^.*\) /s, '')
      .split(' ')
    return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100
  } catch {
    const { user, system } = process.cpuUsage()
    return (user + system) / 1e6
  }
}

/** The function that uvu queues for each suite. */
type RunSuite = () => Promise<readonly [errors: unknown, passed: number, skipped: number, total: number]>

/** Works like uvu/run, but also measures and counts each file. */
async function runAll(): Promise<void> {
  const uvu = globalThis as { UVU_QUEUE?: [string, ...RunSuite[]][]; UVU_DEFER?: 1; UVU_INDEX?: number }
  const queue = (uvu.UVU_QUEUE ??= [])
  uvu.UVU_DEFER = 1
  const { exec } = await import('uvu')
  const imports = selected.map(({ file }) => `() => import(${JSON.stringify(file)})`)
  const { loads } = (await importBundled(`export const loads = [${imports.join()}]`)) as {
    loads: (() => Promise<void>)[]
  }
  for (const [index, { name }] of selected.entries()) {
    const result = { file: name, cpu: 0, wall: 0, passed: 0, failed: 0, skipped: 0 }
    results.push(result)
    const measure = <Result>(work: () => Promise<Result>) => {
      const [start, used] = [Date.now(), cpuSeconds()]
      return work().finally(() => {
        result.wall += (Date.now() - start) / 1000
        result.cpu += cpuSeconds() - used
      })
    }
    const group: [string, ...RunSuite[]] = [name]
    uvu.UVU_INDEX = queue.push(group) - 1
    await measure(async () => loads[index]?.())
    const queued = group.splice(1) as RunSuite[]
    if (queued.length === 0) problems.push(`${name} queued no suite: is .run() missing at its end?`)
    for (const suite of queued)
      group.push(async () => {
        const [errors, passed, skipped, total] = await measure(suite)
        result.passed += passed
        result.failed += total - passed
        result.skipped += skipped
        return [errors, passed, skipped, total]
      })
  }
  await exec()
}

try {
  if (selected.length > 0) await runAll()
  for (const { file, passed, failed, skipped } of results)
    if (passed + failed + skipped === 0)
      problems.push(`${file} ran no test: use test.skip for one that cannot run here`)
} catch (error) {
  problems.push(`the run broke off: ${error instanceof Error ? error.stack : String(error)}`)
}

const { passed, failed, skipped } = sumCounts(results)
if (failed > 0) problems.push(`${failed} of ${passed + failed} tests did not pass`)
// These need a program that is built outside the repository, so no CI job can install it.
const optionalFiles = new Set(['rehearsal/machines/zerotier.test.ts'])
const incomplete = results.filter((result) => result.skipped > 0 && !optionalFiles.has(result.file))
if (values['no-skips'] && incomplete.length > 0) {
  const files = incomplete.map(({ file }) => file)
  problems.push(
    `${sumCounts(incomplete).skipped} tests were skipped, and none may be (--no-skips): ${files.join(', ')}`,
  )
}
report({ counts: { passed, failed: Math.max(failed, problems.length > 0 ? 1 : 0), skipped }, files: results })
// Exits explicitly, because a failed test may have left a handle open that would keep the process alive.
if (problems.length > 0) process.stdout.write('', () => process.exit())
