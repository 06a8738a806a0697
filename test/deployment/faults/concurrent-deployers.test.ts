/**
 * When several deployers start at the same moment, one soon gets the lease, never two, and the others report which one
 * has it.
 */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wall } from 'node:timers/promises'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { mapConcurrently } from '../../../scripts/lib/map-concurrently.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { createSimulatedClock } from '../../../scripts/lib/simulator/clock.ts'
import { startTestBench, type TestBench } from '../bench.ts'
import { interceptMessages, type MessageInterceptor } from '../intercept-messages.ts'
import { renderSmallLab, webRenderer } from '../labs/small-lab.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'

const rounds = isExhaustiveRun ? 16 : 8
const concurrency = 2
const pace = 4
/** One deployer must have the lease after this many lease calls, counted over all deployers and hosts. */
const maxLeaseCalls = 12
const writing = [
  'discard',
  'open',
  'put',
  'stage',
  'arm',
  'begin',
  'activate',
  'prepare',
  'hold',
  'confirm',
  'settle',
  'revert',
  'record',
  'prune',
]

const one = renderSmallLab({ body: 'one' })
const two = renderSmallLab({ body: 'one' }, { n1: { body: 'two' } })

test('if several deployers start at once, exactly one soon gets the lease, and the errors of the others name it', async () => {
  const benches: TestBench[] = []
  const numbers = Array.from({ length: rounds }, (_, index) => index).values()
  const violations: string[] = []
  try {
    await mapConcurrently(Array.from({ length: concurrency }), async () =>
      benches.push(await startTestBench(one, pace, [webRenderer])),
    )
    await Promise.all(
      benches.map(async (bench) => {
        await bench.deploy(two, { clock: fastClock })
        let target = one
        for (const number of numbers) {
          const found = await round(bench, number, target)
          violations.push(...found.map((what) => `round ${number}: ${what}`))
          target = target === one ? two : one
        }
      }),
    )
  } finally {
    await Promise.all(benches.map((bench) => bench.close()))
  }
  process.stdout.write(`${rounds} rounds, ${violations.length} violations\n`)
  assert.equal(violations, [])
})

/**
 * The deployers' clock runs faster than the hosts' and they poll rarely, which keeps a round short. No lease or timer
 * expires.
 */
const fast = createSimulatedClock(200)
const fastClock = { ...fast, sleep: (ms: number) => fast.sleep(ms + 10_000) }

interface Deployer {
  readonly who: { readonly owner: string; readonly run: string }
  /** The message counter when the deployer sent its first write, and when it got the response to its last. */
  first: number
  last: number
}

async function round(bench: TestBench, number: number, target: typeof one): Promise<readonly string[]> {
  const found: string[] = []
  let count = 0
  let calls = 0
  let isAtWork = false
  let undecided = 2 + (number % 2)
  const { promise: decided, resolve: allDecided } = Promise.withResolvers<void>()
  const decide = () => (undecided -= 1) === 0 && allDecided()
  const started = Array.from({ length: undecided }, async (_, index) => {
    const deployer: Deployer = { who: nameOf(number, index), first: Infinity, last: -Infinity }
    let isDecided = false
    const once = () => !isDecided && (isDecided = true) && decide()
    const step: MessageInterceptor = async (message, send) => {
      if (!writing.includes(message.verb)) {
        if (message.verb === 'lease take' && !isAtWork) calls += 1
        const answer = await send()
        if (message.verb === 'lease take') once()
        return answer
      }
      isAtWork = true
      deployer.first = Math.min(deployer.first, (count += 1))
      // The deployer that gets the lease continues only after all deployers have requested it.
      await decided
      const answer = await send()
      deployer.last = count += 1
      const runs = openRuns(bench)
      if (runs.length > 1) found.push(`the runs ${runs.join(' and ')} are open at once`)
      return answer
    }
    await wall(((number + 1) * (index + 3) * 7) % 40)
    const connect = interceptMessages(bench.connect, step)
    const outcome = await bench.deploy(target, { ...deployer.who, connect, clock: fastClock })
    once()
    return { ...deployer, outcome }
  })
  const ended = await Promise.all(started)
  if (calls > maxLeaseCalls) found.push(`no deployer had the lease after ${calls} requests`)
  return [...new Set([...found, ...overlaps(ended), ...checkWinnerIsNamed(ended)])]
}

function nameOf(number: number, index: number): Deployer['who'] {
  return { owner: `person-${index}`, run: `https://forge.example/runs/${number}-${index}` }
}

/** The fencing numbers of all unfinished generations on any host. */
function openRuns({ lab }: TestBench): readonly string[] {
  const runs = ['n1', 'n2', 'n3'].flatMap((host) => {
    const folder = join(lab.folder(host), 'var/lib/quorate/generations')
    return (existsSync(folder) ? readdirSync(folder) : [])
      .filter((name) => !['done', 'reverted'].some((marker) => existsSync(join(folder, name, marker))))
      .map((name) => name.slice(0, 6))
  })
  return [...new Set(runs)]
}

function overlaps(ended: readonly Deployer[]): readonly string[] {
  return ended.flatMap((a, index) =>
    ended
      .slice(index + 1)
      .filter((b) => a.first < b.last && b.first < a.last)
      .map((b) => `${a.who.owner} and ${b.who.owner} wrote at the same time`),
  )
}

/** Checks that exactly one deployer succeeded, and lists the others whose error does not name it. */
function checkWinnerIsNamed(ended: readonly (Deployer & { readonly outcome: DeployOutcome })[]): readonly string[] {
  const through = ended.filter(({ outcome }) => outcome.exit === 0)
  const [winner] = through
  if (through.length !== 1 || winner === undefined) return [`${through.length} of ${ended.length} succeeded`]
  return ended
    .filter(({ outcome: { exit, failure } }) => {
      const isTold = [winner.who.owner, winner.who.run].every((word) => failure?.what.includes(word))
      return exit !== 0 && !(exit === 5 && isTold)
    })
    .map(({ who, outcome: { exit, failure } }) => `${who.owner} ended with exit ${exit}: ${failure?.what}`)
}

test.run()
