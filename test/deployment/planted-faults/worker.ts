/** Tries faults for run.ts, which passes a folder for the switches and the indexes of the faults. A fault may hang or crash this process. */
import { join } from 'node:path'
import fc from 'fast-check'
import { faultSwitches } from './fault-switches.ts'
import { testLoader } from './load-tests.ts'
import { allowOnlyLoopback } from './loopback-only.ts'
import { readSources } from './refusals.ts'
import { resolveTable, type TestedFault } from './resolve-table.ts'
import { table } from './table.ts'

export interface Verdict {
  readonly index: number
  readonly isCaught: boolean
  /** How the test failed, or why the fault does not count as caught. */
  readonly detail: string
}

/** Sent before each run of a test, and after the last run of it. */
export type Progress = { readonly trying: readonly number[] } | { readonly verdicts: readonly Verdict[] }

const [folder = '', ...words] = process.argv.slice(2)
const { faults } = resolveTable(table, readSources())
const pathOf = ({ testFile }: TestedFault) => join(import.meta.dirname, '../..', testFile)
const send = (progress: Progress) => new Promise((resolve) => process.send?.(progress, resolve))

const byTest = new Map<string, { readonly fault: TestedFault; readonly indexes: number[] }>()
for (const [index, fault] of faults.entries()) {
  if (!words.includes(String(index))) continue
  const key = `${fault.testFile} ${fault.testName}`
  byTest.set(key, { fault, indexes: [...(byTest.get(key)?.indexes ?? []), index] })
}

fc.configureGlobal({ seed: 1 })
allowOnlyLoopback()
// A test that fails halfway may leave a deployment running, which fails when its hosts are removed.
process.on('unhandledRejection', () => {})
const switches = faultSwitches(faults, folder)
const load = await testLoader([...new Set([...byTest.values()].map(({ fault }) => pathOf(fault)))], switches.plugin)
for (const { fault, indexes } of byTest.values()) await send({ verdicts: await tryFaults(fault, indexes) })
process.exit()

/** The run without a fault comes last, so that a test which only fails when it is repeated catches nothing. */
async function tryFaults(fault: TestedFault, indexes: readonly number[]): Promise<readonly Verdict[]> {
  const verdicts: Verdict[] = []
  for (const index of indexes) {
    await send({ trying: [index] })
    const [failure, reached] = await switches.during(index, () => failureOfTest(fault))
    if (!reached.includes(index)) verdicts.push({ index, isCaught: false, detail: 'the test does not reach it' })
    else verdicts.push({ index, isCaught: failure !== null, detail: failure ?? 'the test passes' })
  }
  await send({ trying: indexes })
  const [failure] = await switches.during(null, () => failureOfTest(fault))
  if (failure === null) return verdicts
  return indexes.map((index) => ({ index, isCaught: false, detail: `the test fails without the fault: ${failure}` }))
}

/** Null if all tests with that name pass. */
async function failureOfTest(fault: TestedFault): Promise<string | null> {
  const tests = (await load(pathOf(fault))).filter(({ name }) => name.includes(fault.testName))
  if (tests.length === 0) return 'it is skipped on this machine, or does not exist'
  try {
    for (const test of tests) await test.run()
    return null
  } catch (error) {
    return String(error).replaceAll(/\s+/g, ' ').slice(0, 200)
  }
}
