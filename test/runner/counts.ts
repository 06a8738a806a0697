/** The last line of every test runner: "N passed, N failed, N skipped". */
export interface TestCounts {
  readonly passed: number
  readonly failed: number
  readonly skipped: number
}

export interface FileResult extends TestCounts {
  readonly file: string
  /** CPU time in seconds, including child processes that have exited. Rehearsal hosts are not included. */
  readonly cpu: number
  /** Wall-clock time in seconds. */
  readonly wall: number
}

/** What `test/run.ts --results FILE` writes as JSON. */
export interface RunResults {
  /** Also counts a failure that belongs to no file. */
  readonly counts: TestCounts
  readonly files: readonly FileResult[]
}

/** The result of a run that ended without its counts. */
export const oneFailure: TestCounts = { passed: 0, failed: 1, skipped: 0 }

export function formatCounts({ passed, failed, skipped }: TestCounts): string {
  return `${passed} passed, ${failed} failed, ${skipped} skipped\n`
}

export function sumCounts(all: readonly TestCounts[]): TestCounts {
  const sum = (key: keyof TestCounts) => all.reduce((total, counts) => total + counts[key], 0)
  return { passed: sum('passed'), failed: sum('failed'), skipped: sum('skipped') }
}
