import * as assert from 'uvu/assert'
import type { Exit } from '../../scripts/lib/failure.ts'
import { failureOf } from './failure-of.ts'

/** Asserts that an action is refused for this reason, with this exit code. */
export async function assertRefused(
  action: Parameters<typeof failureOf>[0],
  what: string | RegExp,
  exit: Exit = 4,
): Promise<void> {
  const error = await failureOf(action)
  assert.match(error.failure.what, what, `refused for another reason: ${error.failure.what}`)
  assert.is(error.exit, exit)
}
