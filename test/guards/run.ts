/**
 * Plants the faults of table.ts one at a time, and fails unless the test of each row catches its fault.
 *
 *   npm run test:guards -- [--verbose] [--again] [--since COMMIT] [--status] [PATTERN …]
 *
 * A pattern selects the rows whose source file, guard or test file contains it. --verbose also prints how each test failed.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import { resumeOptions, resumeSuite } from '../runner/resume.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import { readDeploymentSources } from './refusals.ts'
import { resolveGuardTable } from './resolve-table.ts'
import { table } from './table.ts'
import type { FaultWorkerProgress, FaultVerdict } from './worker.ts'

const testTimeoutMs = 240_000

const { values, positionals: patterns } = parseArgs({
  allowPositionals: true,
  options: { ...resumeOptions, verbose: { type: 'boolean', default: false } },
})
const { faults, untested, problems } = resolveGuardTable(table, readDeploymentSources())
const names = faults.map(({ file, guard, testFile }) => `${file} ${guard} (${testFile})`)
const selected = [...names.keys()].filter(
  (index) => patterns.length === 0 || patterns.some((pattern) => names[index]?.includes(pattern)),
)
// Several rows can have the same name, and then have one result together.
const results = await resumeSuite('guards', [...new Set(selected.map((index) => names[index] ?? ''))], values)
const pending = selected.filter((index) => results.pending.includes(names[index] ?? ''))
const verdicts = new Map<number, FaultVerdict>()
let testStart = performance.now()

function record(verdict: FaultVerdict): void {
  const { index, isCaught, detail } = verdict
  verdicts.set(index, verdict)
  const rows = pending.filter((other) => names[other] === names[index])
  if (rows.every((row) => verdicts.has(row))) {
    const passed = rows.filter((row) => verdicts.get(row)?.isCaught).length
    results.record(
      names[index] ?? '',
      { passed, failed: rows.length - passed, skipped: 0 },
      (performance.now() - testStart) / 1000,
    )
  }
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
  worker.on('message', (progress: FaultWorkerProgress) => {
    timer.refresh()
    if ('trying' in progress) {
      trying = progress.trying
      testStart = performance.now()
    } else progress.verdicts.forEach(record)
  })
  await once(worker, 'close')
  clearTimeout(timer)
  rmSync(folder, { recursive: true })
  const unfinished = trying.filter((index) => !verdicts.has(index))
  for (const index of unfinished) record({ index, isCaught: false, detail: 'the test hangs or crashes' })
}

// Tests of one folder share a worker, because they copy the same deployed hosts.
const testFolder = (index: number) => dirname(faults[index]?.testFile ?? '')
for (const folder of new Set(pending.map(testFolder))) {
  const remaining = () => pending.filter((index) => testFolder(index) === folder && !verdicts.has(index))
  while (remaining().length > 0) await runWorker(remaining())
}

const caught = results.earlier.passed + [...verdicts.values()].filter(({ isCaught }) => isCaught).length
for (const problem of problems) process.stdout.write(`${problem}\n`)
process.stdout.write(`${caught} caught, ${selected.length - caught} missed, ${untested} rows without a test\n`)
process.exitCode = caught > 0 && caught === selected.length && problems.length === 0 ? 0 : 1
