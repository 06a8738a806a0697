/** The last line of every test runner: "N passed, N failed, N skipped". */
export interface TestCounts {
  readonly passed: number
  readonly failed: number
  readonly skipped: number
}

/** The result of a run that ended without its last line. */
export const oneFailure: TestCounts = { passed: 0, failed: 1, skipped: 0 }

export function formatCounts({ passed, failed, skipped }: TestCounts): string {
  return `${passed} passed, ${failed} failed, ${skipped} skipped\n`
}

/** Returns the last counts in the output. A handle that a test left open may print something after them. */
export function parseCounts(output: string): TestCounts | null {
  const found = [...output.matchAll(/^(\d+) passed, (\d+) failed, (\d+) skipped$/gm)].at(-1)
  return found === undefined ? null : { passed: Number(found[1]), failed: Number(found[2]), skipped: Number(found[3]) }
}

export function sumCounts(all: readonly TestCounts[]): TestCounts {
  const sum = (key: keyof TestCounts) => all.reduce((total, counts) => total + counts[key], 0)
  return { passed: sum('passed'), failed: sum('failed'), skipped: sum('skipped') }
}
