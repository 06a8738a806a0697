import type { Callback, Test } from 'uvu'

/** Adds tests to a suite; they are skipped where there is a reason why they cannot run on this machine. */
export function unless<Context>(why: string | null, test: Test<Context>) {
  return (title: string, run: Callback<Context>) =>
    why === null ? test(title, run) : test.skip(`${title} (skipped: ${why})`, run)
}
