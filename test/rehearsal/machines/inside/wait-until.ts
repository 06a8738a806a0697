import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'

/** Polls until the condition is truthy. A rejection counts as false, except in the last attempt. */
export async function waitUntil(condition: () => unknown, seconds = 120): Promise<void> {
  for (const end = performance.now() + seconds * 1000; performance.now() < end; await sleep(500)) {
    if (
      await Promise.resolve()
        .then(condition)
        .then(Boolean, () => false)
    )
      return
  }
  assert.ok(await condition(), `still false after ${seconds} s: ${String(condition)}`)
}
