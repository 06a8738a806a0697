/**
 * Faults at every message of a rollout over three hosts: the deployer killed, its link dropped or frozen, the host restarted; before the message
 * is carried out, and after it was, with its answer unseen. And the deployer's confirmation against the host's own timer.
 *
 * Killed and restarted: at every message. Dropped and frozen: at the first message of every verb on every host; what follows is like it.
 * A message that writes nothing is met before only: to the host and to the deployer it is the same whether it was carried out. And of several
 * in a row on a host the first one stands for all: the host is in the same state at each.
 *
 * Faults meet the host that changes second, with one that is new and one that is old beside it, and of these every seventh one is tried. All, on all
 * three hosts, which takes twenty times as long:
 *
 *   QUORATE_EVERY_CASE=1 npm run -s test:unit -- every-message
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { mapConcurrently } from '../../../scripts/lib/deployment/map-concurrently.ts'
import type { DeployOutcome } from '../../../scripts/lib/deployment/outcome.ts'
import { interceptMessages } from '../between.ts'
import {
  deployWithDisturbance,
  type MessageSelector,
  type Disturbance,
  type DisturbanceResult,
  type MessageFault,
} from './disturbance.ts'
import { waitForLeasesAndTimers, findLeftovers, pendingTimers } from '../remains.ts'
import {
  watchedHosts,
  testLeaseSeconds,
  otherLabVersion,
  watchedLabVersions,
  startWatchedLab,
  type WatchedLabVersion,
  type WatchedLab,
} from '../labs/watched-lab.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const struck: readonly string[] = isExhaustiveRun ? watchedHosts : ['n2']
const pace = 100
const sideBySide = isExhaustiveRun ? 3 : 2
/** Verbs that write nothing on the host. */
const reading = ['inspect', 'fencing', 'look', 'probe', 'validate']
/** Verbs that are sent to several hosts at the same time. */
const together = ['fence', 'lease renew', 'lease drop']
/** Milliseconds before and after the timer. However busy this machine is, the first comes before it, and the last after it. */
const lateness = isExhaustiveRun
  ? [-20_000, -200, -50, -20, -10, 0, 10, 20, 50, 200, 20_000]
  : [-20_000, -20, 0, 20, 20_000]

test('whatever breaks at whatever message, one more run makes every host wholly new or wholly old', async () => {
  const labs: WatchedLab[] = []
  const violations: string[] = []
  const raced = new Set<string | undefined>()
  let count = 0
  try {
    await mapConcurrently(Array.from({ length: sideBySide }), async () => labs.push(await startWatchedLab(pace)))
    // Before and after take turns in the list, so every second one is not simply every other.
    const all = allCases(await messagesOf(labs[0] as WatchedLab))
    const cases = all.filter(({ kind }, index) => isExhaustiveRun || kind === 'race' || index % 7 === 0).values()
    await Promise.all(
      labs.map(async (lab) => {
        for (const each of cases) {
          const { isMet, outcome, found } = await tryOut(lab, each)
          if (isMet) count += 1
          if (each.kind === 'race') raced.add(outcome?.hosts[each.at.host]?.outcome)
          violations.push(...found.map((what) => `${words(each)}: ${what}`))
          // What came after in this lab might only be its consequence.
          if (found.length > 0) return
        }
      }),
    )
  } finally {
    await Promise.all(labs.map((lab) => lab.close()))
  }
  process.stdout.write(`${count} cases, ${violations.length} violations\n`)
  assert.equal(violations, [])
  assert.ok(raced.has('applied') && raced.has('reverted'), 'each of confirmation and timer was first at least once')
})

function words({ at, ...how }: Disturbance): string {
  const message = `${at.host} ${at.verb} ${at.nth}`
  return how.kind === 'race' ? `${message}, ${how.late} ms after the timer` : `${how.fault} ${how.when} ${message}`
}

/** Every message of a rollout that nothing disturbs. */
async function messagesOf(lab: WatchedLab): Promise<readonly MessageSelector[]> {
  const messages: MessageSelector[] = []
  const connect = interceptMessages(lab.bench.connect, ({ host, verb, nth }, send) => {
    messages.push({ host, verb, nth })
    return send()
  })
  await expectSuccess(
    lab.bench.deploy(watchedLabVersions.two, { connect, clock: lab.clock, leaseSeconds: testLeaseSeconds }),
  )
  return messages
}

function allCases(all: readonly MessageSelector[]): readonly Disturbance[] {
  const messages = all.filter(({ host }) => struck.includes(host))
  const firsts = messages.filter(({ nth }) => nth === 1)
  const faults = (fault: MessageFault, met: readonly MessageSelector[]) =>
    met.flatMap((at): readonly Disturbance[] =>
      (['before', 'after'] as const)
        .filter((when) => when === 'before' || !reading.includes(at.verb))
        .map((when) => ({ kind: 'fault', fault, when, at })),
    )
  const races = struck.flatMap((host) =>
    lateness.map((late): Disturbance => ({ kind: 'race', late, at: { host, verb: 'confirm', nth: 1 } })),
  )
  // To the hosts a death before a message is one after the message before it, unless several were under way; and reading changes nothing.
  const writing = messages.filter(({ verb }) => !reading.includes(verb))
  return [
    ...faults('killed', writing).filter(
      ({ at, ...how }) => how.kind === 'fault' && (how.when === 'before' || together.includes(at.verb)),
    ),
    ...faults(
      'restarted',
      messages.filter((at, index) => !reading.includes(at.verb) || !reading.includes(verbBefore(messages, index))),
    ),
    ...faults('dropped', firsts),
    ...faults('frozen', firsts),
    ...races,
  ]
}

/** Of the message before this one on the same host. */
function verbBefore(messages: readonly MessageSelector[], index: number): string {
  return messages.slice(0, index).findLast(({ host }) => host === messages[index]?.host)?.verb ?? ''
}

interface Tried extends DisturbanceResult {
  /** What is wrong; nothing where all is well. */
  readonly found: readonly string[]
}

async function tryOut(lab: WatchedLab, each: Disturbance): Promise<Tried> {
  const old = lab.sideOf('n1') as WatchedLabVersion
  const toldBefore = lab.told().length
  const run = await deployWithDisturbance(lab, each, watchedLabVersions[otherLabVersion(old)])
  // How often the lease is renewed depends on how long the run took.
  if (!run.isMet && each.at.verb !== 'lease renew')
    return { ...run, found: [`the message never came (${run.outcome?.failure?.what})`] }
  await waitForLeasesAndTimers(lab.bench.lab, watchedHosts)
  const rest = atRest(lab, old, run.outcome)
  const isMostlyOld = watchedHosts.filter((host) => lab.sideOf(host) === old).length > 1
  // To the nearer side, as both have to be possible.
  const side = isMostlyOld ? old : otherLabVersion(old)
  const ordinary = await lab.bench.deploy(watchedLabVersions[side], {
    clock: lab.clock,
    leaseSeconds: testLeaseSeconds,
  })
  const found = [...rest, ...afterwards(lab, side, ordinary), ...outages(lab.told().slice(toldBefore))]
  return { ...run, found }
}

/** Before anybody does anything about it: nothing is half done, and what the run said of a host that it knew of is so. */
function atRest(lab: WatchedLab, old: WatchedLabVersion, outcome: DeployOutcome | null): readonly string[] {
  const expected = { applied: otherLabVersion(old), reverted: old, unchanged: old, unknown: null }
  return watchedHosts.flatMap((host) => {
    const side = lab.sideOf(host)
    const said = outcome?.hosts[host]?.outcome ?? 'unknown'
    return [
      ...(side === null ? [`at rest ${host} is as no side has it`] : []),
      ...(expected[said] === null || expected[said] === side ? [] : [`${host} is said to be ${said}, and is ${side}`]),
      ...(lab.isFresh(host) ? [] : [`at rest the daemon of ${host} runs on other bytes than its files`]),
      ...(pendingTimers(lab.bench.lab.folder(host)).length === 0 ? [] : [`a timer of ${host} never ends`]),
    ]
  })
}

function afterwards(lab: WatchedLab, side: WatchedLabVersion, { exit, failure }: DeployOutcome): readonly string[] {
  const failed = exit === 0 ? [] : [`the ordinary run ended with exit ${exit}: ${failure?.what}`]
  const found = watchedHosts.flatMap((host) =>
    [
      ...lab.notHeld(host, side).map((path) => `${path} is not as side ${side} has it`),
      ...lab.touched(host).map((path) => `${path} is somebody else's, and not as it was`),
      ...findLeftovers(lab.bench.lab.folder(host)).map((what) => `${what} is left`),
      ...(lab.isFresh(host) ? [] : ['the daemon runs on other bytes than its files']),
    ].map((what) => `${host}: ${what}`),
  )
  return [...failed, ...found]
}

/** Moments in which fewer than two daemons were up. One whose host we switched off counts as up until it is back. */
function outages(told: readonly string[]): readonly string[] {
  const down = new Set<string>()
  const off = new Set<string>()
  return told.flatMap((line) => {
    const [host = '', what = ''] = line.split(' ')
    if (what === 'off') off.add(host)
    if (what === 'start') off.delete(host)
    if (what === 'stop') down.add(host)
    if (what === 'start' || what === 'off') down.delete(host)
    const gone = [...down].filter((each) => !off.has(each))
    return what === 'stop' && gone.length > 1 ? [`${gone.join(' and ')} were down at once`] : []
  })
}

test.run()
