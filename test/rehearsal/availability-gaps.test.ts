import { test } from 'uvu'
import * as assert from 'uvu/assert'
import * as fc from 'fast-check'
import { parsePingSamples } from '../../scripts/lib/rehearsal/sampling/samplers.ts'
import {
  findAvailabilityGaps,
  longestGapSeconds,
  countFailedChecks,
} from '../../scripts/lib/rehearsal/sampling/series.ts'

const every = 100
/** One character per 100 ms: "1" is a successful probe, "0" a failed probe, and " " no probe. */
const series = (text: string) => ({
  intervalMs: every,
  samples: text.split('').flatMap((sign, index) => (sign === ' ' ? [] : [{ at: index * every, isUp: sign === '1' }])),
})
const seconds = (text: string) =>
  findAvailabilityGaps(series(text), 0, (text.length - 1) * every).map((gap) => [gap.seconds, gap.open])

const cases: readonly (readonly [what: string, text: string, gaps: readonly (readonly [number, boolean])[]])[] = [
  ['no probe fails', '1111111111', []],
  ['one probe fails', '1111011111', [[0.1, false]]],
  ['five probes in a row fail', '1100000111', [[0.5, false]]],
  [
    'there are two separate outages',
    '1101110011',
    [
      [0.1, false],
      [0.2, false],
    ],
  ],
  ['the service never recovers', '1111000000', [[0.5, true]]],
  ['the service is down from the start', '0000111111', [[0.4, false]]],
  ['no probe runs for a long time', '11        1111', []],
  ['one probe is late', '1111 11111', []],
]
for (const [what, text, gaps] of cases)
  test(`gaps are measured when ${what}: ${text}`, () => assert.equal(seconds(text), gaps))

test('if the sampling host may itself be down, a long pause between samples is a gap, and a short one is not', () => {
  const silent = (text: string) =>
    findAvailabilityGaps(series(text), 0, (text.length - 1) * every, 'down').map((gap) => gap.seconds)
  assert.equal(silent('11        1111'), [0.8])
  assert.equal(silent('1111 11111'), [])
})

test('each run of failed probes gives one gap of the same length', async () => {
  await fc.assert(
    fc.property(fc.array(fc.boolean(), { minLength: 3, maxLength: 60 }), (answers) => {
      const text = `1${answers.map((well) => (well ? '1' : '0')).join('')}1`
      const runs = [...text.matchAll(/0+/g)].map(([run]) => run.length / 10)
      assert.equal(
        seconds(text).map(([length]) => length),
        runs,
      )
    }),
  )
})

test('infrequent samples on a busy machine do not lengthen a gap', () => {
  const samples = [0, 2000, 4000, 6000].map((at) => ({ at, isUp: at !== 2000 }))
  assert.equal(
    findAvailabilityGaps({ intervalMs: 500, samples }, 0, 6000).map((gap) => gap.seconds),
    [0.5],
  )
})

test('failed probes are counted only within the given time window', () => {
  assert.equal(countFailedChecks(series('0011001100'), 200, 700), { asked: 6, lost: 2 })
})

test('the longest gap is 0 if there are no gaps', () => {
  assert.is(longestGapSeconds([]), 0)
})

test("ping's output becomes samples, and missing sequence numbers count as lost", () => {
  const text = `PING 10.0.0.12 (10.0.0.12) 56(84) bytes of data.
[1700000000.000500] 64 bytes from 10.0.0.12: icmp_seq=1 ttl=64 time=0.500 ms
From 10.0.0.11 icmp_seq=2 Destination Host Unreachable
[1700000000.301000] 64 bytes from 10.0.0.12: icmp_seq=4 ttl=64 time=1.00 ms

--- 10.0.0.12 ping statistics ---
5 packets transmitted, 2 received, 60% packet loss, time 400ms
`
  const samples = parsePingSamples(text, 1_700_000_000_000)
  assert.equal(
    samples.map(({ isUp }) => isUp),
    [true, false, false, true, false],
  )
  assert.equal(
    samples.map(({ at }) => at - 1_700_000_000_000),
    [0, 100, 200, 300, 400],
  )
})

test.run()
