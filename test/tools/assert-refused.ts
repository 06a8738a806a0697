import * as assert from 'uvu/assert'
import type { FailureCode } from '../../scripts/lib/failure-codes.ts'
import { FailureError, type ExitCode, type Failure } from '../../scripts/lib/failure.ts'

/** Returns the FailureError that an action throws. Throws if the action succeeds or throws any other error. */
export async function expectFailure(action: Promise<unknown> | (() => unknown)): Promise<FailureError> {
  try {
    await (typeof action === 'function' ? action() : action)
  } catch (error) {
    if (error instanceof FailureError) return error
    throw error
  }
  throw new Error('it should have been refused')
}

export const expectFailureMessage = async (action: Parameters<typeof expectFailure>[0]) =>
  (await expectFailure(action)).message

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
