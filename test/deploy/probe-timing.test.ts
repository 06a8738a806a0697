import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { waitUntilGroupsStayHealthy } from '../../scripts/lib/engine/step/soak.ts'
import { fakeSession } from '../deployment/raw-calls.ts'

/**
 * Returns the seconds until a group has been healthy for its whole soak time, if its daemon responds after
 * `answersAfter` seconds.
 */
async function waited(answersAfter: number, soakSeconds: number): Promise<number> {
  let now = 0
  const session = fakeSession(() =>
    Promise.resolve({ records: [['ran', '0', now < answersAfter * 1000 ? '1' : '0', '0', '0']], refused: null }),
  )
  const clock = {
    now: () => now,
    sleep: (ms: number) => Promise.resolve(void (now += ms)),
    after: () => () => {},
  }
  const up = [{ title: 'web serves', run: ['web'], exit: [0], withinSeconds: 30 }]
  const members = [{ id: 'web@n1', host: 'n1', votes: 1, needs: [], provides: [], up }]
  const group = { id: 'web', kind: 'pool', minimum: 0, soakSeconds, members, agree: [] } as const
  const why = await waitUntilGroupsStayHealthy(
    { session, clock },
    { groups: [{ group, members }], lost: new Set(), until: 60_000 },
  )
  assert.is(why, null)
  return now / 1000
}

test('a daemon that responds quickly is noticed quickly, and still gets its full soak time', async () => {
  assert.is(await waited(0, 12), 12)
  assert.is(await waited(0.2, 12), 12.25)
  assert.is(await waited(0.2, 0), 0.25)
  assert.is(await waited(4, 12), 16.75)
})

test.run()
