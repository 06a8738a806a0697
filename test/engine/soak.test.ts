import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { waitUntilGroupsStayHealthy } from '../../scripts/lib/engine/step/soak.ts'
import { fakeRingMember } from './ring-member.ts'

/** Returns the result and the duration of the soak. */
async function soaked(rings: readonly string[], untilSeconds: number, how?: Parameters<typeof fakeRingMember>[1]) {
  const { session, clock, view } = fakeRingMember(rings, how)
  const unwell = await waitUntilGroupsStayHealthy(
    { session, clock },
    { groups: [view], lost: new Set(), until: untilSeconds * 1000 },
  )
  return { why: unwell?.why ?? null, seconds: clock.now() / 1000 }
}

test('a stable ring is monitored for exactly its soak time', async () => {
  assert.equal(await soaked(['1.a'], 60), { why: null, seconds: 15 })
})

test('the soak restarts if the ring re-forms after a few seconds', async () => {
  assert.equal(await soaked(['1.a', '1.a', '1.e'], 60), { why: null, seconds: 25 })
})

test('a ring that keeps changing until no time is left for a full soak fails as not stable', async () => {
  const rings = Array.from({ length: 40 }, (_, index) => `1.${index}`)
  const { why, seconds } = await soaked(rings, 30)
  assert.match(why ?? '', 'not stable')
  assert.ok(seconds <= 40, String(seconds))
})

test('the soak restarts if a member drops out within the first ten seconds and returns', async () => {
  assert.equal(await soaked(['1.a', '-', '-', '1.e'], 60), { why: null, seconds: 22 })
})

test('a member that drops out early and stays down fails after ten seconds, and one that drops out later at once', async () => {
  const gone = await soaked(['1.a', '-'], 60)
  assert.match(gone.why ?? '', 'did not stay healthy')
  assert.ok(gone.seconds <= 12, String(gone.seconds))
  const later = await soaked(['1.a', '1.a', '1.a', '-'], 60)
  assert.match(later.why ?? '', 'did not stay healthy')
  assert.is(later.seconds, 15)
})

test('a member that may pause restarts the soak when it returns, and fails if it pauses too long', async () => {
  const pausing = { pauses: 4 }
  assert.equal(await soaked(['1.a', '1.a', '1.a', '-', '-', '1.a'], 60, pausing), { why: null, seconds: 32 })
  const gone = await soaked(['1.a', '1.a', '1.a', '-'], 60, pausing)
  assert.match(gone.why ?? '', 'did not stay healthy')
  assert.is(gone.seconds, 19)
})

test("a member that is down at a second probe after more than ten seconds still gets its daemon's startup time", async () => {
  const away = Array.from({ length: 10 }, () => '-')
  const slow = { within: 30, each: 0.5 }
  assert.is((await soaked(['1.a', '1.a', ...away, '1.e'], 60, slow)).why, null)
  const gone = await soaked(['1.a', '1.a', '-'], 60, slow)
  assert.match(gone.why ?? '', 'did not stay healthy')
  assert.ok(gone.seconds > 29 && gone.seconds < 33, String(gone.seconds))
})

test('a passed reload check ends the soak, unless the daemon has restarted during it', async () => {
  const soakSeconds = async (rings: readonly string[]) => {
    const { session, clock, view } = fakeRingMember(rings)
    const proven = { ...view, isFinished: (values: ReadonlyMap<string, string>) => values.get('the ring id') === '1.e' }
    await waitUntilGroupsStayHealthy({ session, clock }, { groups: [proven], lost: new Set(), until: 60_000 })
    return clock.now() / 1000
  }
  assert.equal([await soakSeconds(['1.e']), await soakSeconds(['1.a', '1.e'])], [0, 20])
})

test.run()
