/** Tries faults for run.ts, which passes a folder for the switches and the indexes of the faults. A fault may hang or crash this process. */
import { join } from 'node:path'
import * as fc from 'fast-check'
import { createFaultSwitches } from './fault-switches.ts'
import { createTestLoader } from './load-tests.ts'
import { allowOnlyLoopback } from './loopback-only.ts'
import { resolveGuardTable, type TestedFault } from './resolve-table.ts'
import { table } from './table.ts'

export interface FaultVerdict {
  readonly index: number
  readonly isCaught: boolean
  /** How the test failed, or why the fault does not count as caught. */
  readonly detail: string
}

/** Sent before each run of a test, and after the last run of it. */
export type FaultWorkerProgress =
  { readonly trying: readonly number[] } | { readonly verdicts: readonly FaultVerdict[] }

const [folder = '', ...args] = process.argv.slice(2)
const { faults } = resolveGuardTable(table)
const testFilePath = ({ testFile }: TestedFault) => join(import.meta.dirname, '..', testFile)
const send = (progress: FaultWorkerProgress) => new Promise((resolve) => process.send?.(progress, resolve))

const byTest = new Map<string, { readonly fault: TestedFault; readonly indexes: number[] }>()
for (const [index, fault] of faults.entries()) {
  if (!args.includes(String(index))) continue
  const key = `${fault.testFile} ${fault.testName}`
  byTest.set(key, { fault, indexes: [...(byTest.get(key)?.indexes ?? []), index] })
}

fc.configureGlobal({ seed: 1 })
allowOnlyLoopback()
// A test that fails halfway may leave a deployment running, which fails when its hosts are removed.
process.on('unhandledRejection', () => {})
const switches = createFaultSwitches(faults, folder)
const load = await createTestLoader(
  [...new Set([...byTest.values()].map(({ fault }) => testFilePath(fault)))],
  switches.plugin,
)
for (const { fault, indexes } of byTest.values()) await send({ verdicts: await tryFaults(fault, indexes) })
process.exit()

/** The run without a fault comes last, so that a test which only fails when it is repeated catches nothing. */
async function tryFaults(fault: TestedFault, indexes: readonly number[]): Promise<readonly FaultVerdict[]> {
  const verdicts: FaultVerdict[] = []
  for (const index of indexes) {
    await send({ trying: [index] })
    const [failure, reached] = await switches.during(index, () => runFaultTest(fault))
    if (!reached.includes(index)) verdicts.push({ index, isCaught: false, detail: 'the test does not reach it' })
    else verdicts.push({ index, isCaught: failure !== null, detail: failure ?? 'the test passes' })
  }
  await send({ trying: indexes })
  const [failure] = await switches.during(null, () => runFaultTest(fault))
  if (failure === null) return verdicts
  return indexes.map((index) => ({ index, isCaught: false, detail: `the test fails without the fault: ${failure}` }))
}

/** Returns the failure, or null if all tests with that name pass. */
async function runFaultTest(fault: TestedFault): Promise<string | null> {
  const tests = (await load(testFilePath(fault))).filter(({ name }) => name.includes(fault.testName))
  if (tests.length === 0) return 'it is skipped on this machine, or does not exist'
  try {
    for (const test of tests) await test.run()
    return null
  } catch (error) {
    return String(error).replaceAll(/\s+/g, ' ').slice(0, 200)
  }
}
