/** When a step is retried after a concurrent write to a shared file, and when it is not. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { retryOnConcurrentWrite } from '../../scripts/lib/engine/step/files/concurrent-writes.ts'
import type { StepResult } from '../../scripts/lib/engine/step/step-result.ts'

const undone = (more: Partial<Extract<StepResult, { readonly kind: 'undone' }>> = {}): StepResult => ({
  kind: 'undone',
  code: 'concurrent-change',
  why: 'somebody else is changing it',
  faults: [],
  armedAt: '2026-01-01T00:00:00.000Z',
  hosts: { n1: { state: 'reverted', detail: '' } },
  hadConcurrentWrite: true,
  ...more,
})

/** Returns the number of attempts, the elapsed seconds and the kind of result. */
async function tried(end: (before: number) => StepResult): Promise<readonly [number, number, StepResult['kind']]> {
  let [now, count] = [0, 0]
  const clock = { now: () => now, sleep: async (ms: number) => void (now += ms), after: () => () => {} }
  const last = await retryOnConcurrentWrite({ clock, report: () => {} }, async (before) => {
    assert.is(before, count)
    count += 1
    now += 8000
    return end(before)
  })
  return [count, Math.round(now / 1000), last.kind]
}

test('a step that a concurrent write has undone is retried until it succeeds', async () => {
  const end = (before: number): StepResult => (before < 2 ? undone() : { kind: 'confirmed', generation: 'g' })
  assert.equal(await tried(end), [3, 30, 'confirmed'])
})

test('the retries end once they have outlasted the longest lock of Proxmox VE', async () => {
  assert.equal(await tried(() => undone()), [7, 158, 'undone'])
})

test("a step is not retried if it failed for another reason, or if a host's state is unknown", async () => {
  const ends = [undone({ hadConcurrentWrite: false }), undone({ hosts: { n1: { state: 'unknown', detail: '' } } })]
  for (const end of ends) assert.equal(await tried(() => end), [1, 8, 'undone'])
})

test.run()
