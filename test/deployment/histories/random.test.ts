/** Random histories of a lab on simulated hosts. docs/contributing/testing.md describes the variables. */
import { randomInt } from 'node:crypto'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { formatHistoryCounts, runRandomHistory, type HistoryCounts } from './run-histories.ts'

const givenMinutes = process.env['QUORATE_HISTORY_MINUTES']
const givenSeed = process.env['QUORATE_HISTORY_SEED']
const maxCommands = 30
/** The rarest mistake is in about 18% of the histories, so 25 of them miss it in less than 1% of the runs. */
const defaultHistories = 25

/** Goes on after a failure, so that one fault does not hide the others. */
async function assertManyHistories(): Promise<void> {
  const counts: HistoryCounts = new Map()
  const deadline = Date.now() + Number(givenMinutes ?? 5) * 60_000
  const minHistories = givenMinutes === undefined ? defaultHistories : 1
  const failedSeeds: number[] = []
  let histories = 0
  for (; histories < minHistories || Date.now() < deadline; histories += 1) {
    const seed = randomInt(2 ** 31)
    const failure = await runRandomHistory({ seed, maxCommands }, counts)
    if (failure === null) continue
    failedSeeds.push(seed)
    process.stdout.write(`\n${failure}\n`)
  }
  process.stdout.write(`\n${histories} histories\n${formatHistoryCounts(counts)}`)
  assert.equal(failedSeeds, [], 'repeat a history with QUORATE_HISTORY_SEED')
}

async function assertOneHistory(): Promise<void> {
  const options = { seed: Number(givenSeed), maxCommands, shrinkMs: Number(givenMinutes ?? 0) * 60_000 }
  const failure = await runRandomHistory(options, new Map())
  assert.ok(failure === null, failure ?? '')
}

test('in random histories, every run reports the true state, loses nothing, and gives advice that works', () =>
  givenSeed === undefined ? assertManyHistories() : assertOneHistory())

test.run()
