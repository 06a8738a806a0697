import * as assert from 'uvu/assert'
import type { FailureCode } from '../../scripts/lib/failure-codes.ts'
import type { ExitCode, Failure } from '../../scripts/lib/failure.ts'
import { expectFailure } from './failure-of.ts'

/** Asserts the code of a failure. `data`: what its message must contain, such as hosts, paths, numbers or another program's output, but no prose. */
export function assertFailure(
  failure: Failure | null | undefined,
  code: FailureCode,
  data: readonly string[] = [],
): void {
  const reason = failure?.what ?? 'there was no failure'
  assert.is(failure?.code, code, `expected ${code}, got ${failure?.code}: ${reason}`)
  for (const each of data) assert.ok(reason.includes(each), `the message lacks ${each}: ${reason}`)
}

/** Asserts that an action is refused with this failure code, data and exit code. */
export async function assertRefused(
  action: Parameters<typeof expectFailure>[0],
  code: FailureCode,
  data: readonly string[] = [],
  exit: ExitCode = 4,
): Promise<void> {
  const error = await expectFailure(action)
  assertFailure(error.failure, code, data)
  assert.is(error.exit, exit)
}
