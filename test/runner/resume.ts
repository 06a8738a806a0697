/** Records the results of a slow suite outside the checkout, so that its next run continues where this one stopped. */
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { sumCounts, type TestCounts } from './counts.ts'
import { listCommitsSince, readRevision } from './revision.ts'

/** The options of every slow suite, for parseArgs. docs/contributing/testing.md describes them. */
export const resumeOptions = {
  again: { type: 'boolean', default: false },
  since: { type: 'string' },
  status: { type: 'boolean', default: false },
} as const

export interface ResumeOptions {
  readonly again?: boolean
  readonly since?: string | undefined
  readonly status?: boolean
}

/** One line of a suite's results file. */
interface RecordedResult {
  readonly name: string
  /** Null if it is unknown which code was tested. */
  readonly commit: string | null
  /** The hash of what the test depends on. Null whenever `commit` is. */
  readonly key: string | null
  readonly variant: string
  readonly result: 'passed' | 'failed' | 'skipped'
  readonly counts: TestCounts
  readonly seconds: number
  readonly finishedAt: string
}

/** The name of each result of a suite, with the path of its test file in the repository. */
export type SuiteTests = ReadonlyMap<string, string>

export interface SuiteProgress {
  /** What still has to run. Earlier failures come last, so that they cannot keep the rest from ever running. */
  readonly pending: readonly string[]
  /** The tests that passed in earlier runs and do not run again. */
  readonly earlier: TestCounts
  /** The wall-clock seconds of each name that has passed, in this run or an earlier one that counts. */
  readonly seconds: ReadonlyMap<string, number>
  /** The latest result of each name, one per line. */
  readonly status: string
  record(name: string, counts: TestCounts, seconds: number): void
}

/** These variables change what a file tests, so a result counts only for the same values. */
const variantVariables = ['CONTRACT', 'PVE_ROOT', 'SEED', 'TWIN_DEBIAN', 'UPDATE_GOLDENS', 'VM_ONLY'].map(
  (name) => `QUORATE_${name}`,
)

/** Reads the progress of a suite and says what does not run again. With --status, prints the results and exits. */
export async function resumeSuite(suite: string, tests: SuiteTests, options: ResumeOptions): Promise<SuiteProgress> {
  const progress = readSuiteProgress(suite, tests, options, repositoryRoot, process.env)
  const done = tests.size - progress.pending.length
  const summary = `${done} of ${tests.size} have passed ${options.since === undefined ? 'on this code' : `since ${options.since}`}`
  if (options.status === true) {
    // Exiting at once would cut off a long list that goes to a pipe.
    await new Promise((resolve) => process.stdout.write(`${progress.status}${summary}\n`, resolve))
    process.exit(done > 0 && done === tests.size ? 0 : 1)
  }
  if (done > 0) process.stdout.write(`${summary} and do not run again. --status lists them, and --again reruns them.\n`)
  return progress
}

export function readSuiteProgress(
  suite: string,
  tests: SuiteTests,
  { again = false, since }: ResumeOptions,
  root: string,
  env: NodeJS.ProcessEnv,
): SuiteProgress {
  const path = join(env['XDG_STATE_HOME'] || join(homedir(), '.local/state'), 'quorate/test-results', `${suite}.jsonl`)
  const variant = variantVariables.flatMap((name) => (env[name] ? [`${name}=${env[name]}`] : [])).join(' ')
  const names = [...tests.keys()]
  const revision = readRevision(root)
  const keys = new Map([...tests].map(([name, file]) => [name, revision?.keyOf(file)]))
  const commits = since === undefined ? [] : listCommitsSince(root, since)
  const isCurrent = ({ name, key, commit }: RecordedResult) =>
    commit !== null && (commits.includes(commit) || (revision !== null && key === keys.get(name)))

  const results = readResults(path).filter((result) => result.variant === variant)
  const latest = latestByName(results)
  const current = latestByName(again ? [] : results.filter(isCurrent))
  const hasPassed = (name: string) => current.get(name)?.result === 'passed'
  const passedSeconds = new Map(names.filter(hasPassed).map((name) => [name, current.get(name)?.seconds ?? 0]))

  return {
    pending: [
      ...names.filter((name) => !current.has(name)),
      ...names.filter((name) => current.has(name) && !hasPassed(name)),
    ],
    earlier: sumCounts(names.filter(hasPassed).flatMap((name) => current.get(name)?.counts ?? [])),
    seconds: passedSeconds,
    status: names
      .map((name) => `${describeResult(current.get(name) ?? latest.get(name)).padEnd(28)}${name}\n`)
      .join(''),
    record(name, counts, seconds) {
      // If a file changed during the run, the test may have seen either version.
      const key = readRevision(root)?.keyOf(tests.get(name) ?? '')
      const isKnown = revision !== null && key !== undefined && key === keys.get(name)
      const result: RecordedResult = {
        name,
        commit: isKnown ? revision.commit : null,
        key: isKnown ? key : null,
        variant,
        result: judgeCounts(counts),
        counts,
        seconds: Math.round(seconds),
        finishedAt: new Date().toISOString(),
      }
      if (result.result === 'passed') passedSeconds.set(name, result.seconds)
      mkdirSync(dirname(path), { recursive: true })
      // The line break comes first, because a full disk or a power cut may have left half a line.
      appendFileSync(path, `\n${JSON.stringify(result)}`)
    },
  }
}

function judgeCounts({ passed, failed, skipped }: TestCounts): RecordedResult['result'] {
  if (failed > 0) return 'failed'
  return skipped > 0 || passed === 0 ? 'skipped' : 'passed'
}

const latestByName = (results: readonly RecordedResult[]) => new Map(results.map((result) => [result.name, result]))

/** Ignores damaged lines, so their tests run again. */
function readResults(path: string): readonly RecordedResult[] {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : []
  return lines.flatMap((line) => {
    try {
      return (JSON.parse(line) as RecordedResult | null) ?? []
    } catch {
      return []
    }
  })
}

function describeResult(recorded: RecordedResult | undefined): string {
  if (recorded === undefined) return 'not run'
  const { result, commit, seconds } = recorded
  const code = commit === null ? 'unknown' : `${commit.slice(0, 8)}${commit.includes('+') ? '+' : ''}`
  return `${result.padEnd(8)}${code.padEnd(10)}${String(seconds).padStart(6)} s`
}
