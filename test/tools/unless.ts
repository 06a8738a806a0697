import type { Callback, Test } from 'uvu'

/** Returns a function that adds tests to a suite. The tests are skipped if `skipReason` is not null. */
export function testUnlessSkipped<Context>(skipReason: string | null, test: Test<Context>) {
  return (title: string, run: Callback<Context>) =>
    skipReason === null ? test(title, run) : test.skip(`${title} (skipped: ${skipReason})`, run)
}
