import * as assert from 'uvu/assert'

/** The outcome of a run that has to end with 0. */
export async function succeeded<Outcome extends { readonly exit: number | null; readonly failure?: unknown }>(
  run: Promise<Outcome>,
): Promise<Outcome> {
  const outcome = await run
  assert.is(outcome.exit, 0, JSON.stringify(outcome.failure))
  return outcome
}
