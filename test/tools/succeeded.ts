import * as assert from 'uvu/assert'

/** Asserts that a run exits with 0, and returns its outcome. */
export async function expectSuccess<Outcome extends { readonly exit: number | null; readonly failure?: unknown }>(
  run: Promise<Outcome>,
): Promise<Outcome> {
  const outcome = await run
  assert.is(outcome.exit, 0, JSON.stringify(outcome.failure))
  return outcome
}
