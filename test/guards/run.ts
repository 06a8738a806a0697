/**
 * Plants the faults of table.ts, and fails unless the test of each row catches its fault. Each core tries one fault at a time.
 *
 *   npm run test:guards -- [--verbose] [--again] [--since COMMIT] [--status] [PATTERN …]
 *
 * A pattern selects the rows whose source file, guard or test file contains it. --verbose also prints how each test failed.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import pLimit from 'p-limit'
import { formatCounts } from '../runner/counts.ts'
import { resumeOptions, resumeSuite } from '../runner/resume.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import { resolveGuardTable } from './resolve-table.ts'
import { table } from './table.ts'
import type { FaultWorkerProgress, FaultVerdict } from './worker.ts'

const testTimeoutMs = 240_000

const { values, positionals: patterns } = parseArgs({
  allowPositionals: true,
  options: { ...resumeOptions, verbose: { type: 'boolean', default: false } },
})
const { faults, problems } = resolveGuardTable(table)
const names = faults.map(({ file, guard, testFile }) => `${file} ${guard} (${testFile})`)
const selected = [...names.keys()].filter(
  (index) => patterns.length === 0 || patterns.some((pattern) => names[index]?.includes(pattern)),
)
const tests = new Map(selected.map((index) => [names[index] ?? '', `test/${faults[index]?.testFile}`]))
const results = await resumeSuite('guards', tests, values)
const pending = selected.filter((index) => results.pending.includes(names[index] ?? ''))
const verdicts = new Map<number, FaultVerdict>()

function record(verdict: FaultVerdict, seconds: number): void {
  const { index, isCaught, detail } = verdict
  verdicts.set(index, verdict)
  results.record(names[index] ?? '', { passed: isCaught ? 1 : 0, failed: isCaught ? 0 : 1, skipped: 0 }, seconds)
  if (!isCaught || values.verbose)
    process.stdout.write(`${isCaught ? 'caught' : 'MISSED'} ${names[index]}: ${detail}\n`)
}

/** Records at least one verdict. A fault that hangs or crashes the worker is missed, because no assertion caught it. */
async function runWorker(indexes: readonly number[]): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-faults-'))
  const args = nodeTypeScriptArgs(join(import.meta.dirname, 'worker.ts'), folder, ...indexes.map(String))
  const worker = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })
  const timer = setTimeout(() => worker.kill('SIGKILL'), testTimeoutMs)
  let trying = indexes
  let testStart = performance.now()
  const seconds = () => (performance.now() - testStart) / 1000
  worker.on('message', (progress: FaultWorkerProgress) => {
    timer.refresh()
    if ('trying' in progress) {
      trying = progress.trying
      testStart = performance.now()
    } else for (const verdict of progress.verdicts) record(verdict, seconds())
  })
  await once(worker, 'close')
  clearTimeout(timer)
  rmSync(folder, { recursive: true })
  const unfinished = trying.filter((index) => !verdicts.has(index))
  for (const index of unfinished) record({ index, isCaught: false, detail: 'the test hangs or crashes' }, seconds())
}

// Tests of one folder share a worker, because they copy the same deployed hosts.
const testFolder = (index: number) => dirname(faults[index]?.testFile ?? '')
await pLimit(availableParallelism()).map(new Set(pending.map(testFolder)), async (folder) => {
  const remaining = () => pending.filter((index) => testFolder(index) === folder && !verdicts.has(index))
  while (remaining().length > 0) await runWorker(remaining())
})

const caught = results.earlier.passed + [...verdicts.values()].filter(({ isCaught }) => isCaught).length
const missed = selected.length - caught
const errors = selected.length === 0 ? [...problems, `no row matches ${patterns.join(' or ')}`] : problems
for (const problem of errors) process.stdout.write(`${problem}\n`)
process.stdout.write(`planted faults: ${caught} caught, ${missed} missed\n`)
const failed = missed + errors.length
process.stdout.write(formatCounts({ passed: caught, failed, skipped: 0 }))
process.exitCode = failed === 0 ? 0 : 1
