/**
 * Injects faults at every message of a rollout to three hosts: the deployer is killed, its connection drops or freezes,
 * or the host reboots. A fault occurs either before the message is executed, or afterwards with the response lost. Also
 * races the deployer's confirmation against the host's rollback timer.
 *
 * Kills and reboots are injected at every message. Dropped and frozen connections are injected at the first message of
 * each verb on each host, because later ones behave the same. A read-only message only gets a fault before it, because
 * neither the host nor the deployer can tell whether it was executed. Of several consecutive read-only messages to a
 * host only the first is used, because the host is in the same state for each.
 *
 * By default, faults hit the second host to change, so that one other host is new and one is old, and every seventh
 * case runs. To run all cases on all three hosts, which takes twenty times as long:
 *
 * QUORATE_EVERY_CASE=1 npm run -s test:unit -- every-message
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { mapConcurrently } from '../../../scripts/lib/map-concurrently.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { interceptMessages } from '../intercept-messages.ts'
import {
  deployWithDisturbance,
  type MessageSelector,
  type Disturbance,
  type DisturbanceResult,
  type MessageFault,
} from './disturbance.ts'
import { waitForLeasesAndTimers, findLeftovers, pendingTimers } from '../host-inventory.ts'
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

const faultyHosts: readonly string[] = isExhaustiveRun ? watchedHosts : ['n2']
const pace = 100
const concurrency = isExhaustiveRun ? 3 : 2
/** Verbs that write nothing on the host. */
const reading = ['inspect', 'fencing', 'look', 'probe', 'validate']
/** Verbs that are sent to several hosts at the same time. */
const together = ['fence', 'lease renew', 'lease drop']
/**
 * Offsets from the timer's deadline, in milliseconds. Even on a busy machine, the first falls before the deadline and
 * the last after it.
 */
const lateness = isExhaustiveRun
  ? [-20_000, -200, -50, -20, -10, 0, 10, 20, 50, 200, 20_000]
  : [-20_000, -20, 0, 20, 20_000]

test('after a fault at any message, every host is entirely old or entirely new, and the next run succeeds', async () => {
  const labs: WatchedLab[] = []
  const violations: string[] = []
  const raced = new Set<string | undefined>()
  let count = 0
  try {
    await mapConcurrently(Array.from({ length: concurrency }), async () => labs.push(await startWatchedLab(pace)))
    // "before" and "after" cases alternate in the list, so an even stride would pick only one kind.
    const all = allCases(await listMessages(labs[0] as WatchedLab))
    const cases = all.filter(({ kind }, index) => isExhaustiveRun || kind === 'race' || index % 7 === 0).values()
    await Promise.all(
      labs.map(async (lab) => {
        for (const each of cases) {
          const { wasInjected, outcome, found } = await runCase(lab, each)
          if (wasInjected) count += 1
          if (each.kind === 'race') raced.add(outcome?.hosts[each.at.host]?.outcome)
          violations.push(...found.map((what) => `${describeDisturbance(each)}: ${what}`))
          // Stop using this lab, because later failures might only be consequences of this failure.
          if (found.length > 0) return
        }
      }),
    )
  } finally {
    await Promise.all(labs.map((lab) => lab.close()))
  }
  process.stdout.write(`${count} cases, ${violations.length} violations\n`)
  assert.equal(violations, [])
  assert.ok(raced.has('applied') && raced.has('reverted'), 'the confirmation and the timer each won at least one race')
})

function describeDisturbance({ at, ...how }: Disturbance): string {
  const message = `${at.host} ${at.verb} ${at.nth}`
  return how.kind === 'race' ? `${message}, ${how.late} ms after the timer` : `${how.fault} ${how.when} ${message}`
}

/** Lists the messages of an undisturbed rollout. */
async function listMessages(lab: WatchedLab): Promise<readonly MessageSelector[]> {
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
  const messages = all.filter(({ host }) => faultyHosts.includes(host))
  const firsts = messages.filter(({ nth }) => nth === 1)
  const faults = (fault: MessageFault, met: readonly MessageSelector[]) =>
    met.flatMap((at): readonly Disturbance[] =>
      (['before', 'after'] as const)
        .filter((when) => when === 'before' || !reading.includes(at.verb))
        .map((when) => ({ kind: 'fault', fault, when, at })),
    )
  const races = faultyHosts.flatMap((host) =>
    lateness.map((late): Disturbance => ({ kind: 'race', late, at: { host, verb: 'confirm', nth: 1 } })),
  )
  // For the hosts, a kill before a message is the same as a kill after the previous one, unless several were in flight.
  // Read-only messages change nothing.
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

/** The verb of the previous message to the same host. */
function verbBefore(messages: readonly MessageSelector[], index: number): string {
  return messages.slice(0, index).findLast(({ host }) => host === messages[index]?.host)?.verb ?? ''
}

interface CaseResult extends DisturbanceResult {
  /** The violations that were found. Empty if there are none. */
  readonly found: readonly string[]
}

async function runCase(lab: WatchedLab, each: Disturbance): Promise<CaseResult> {
  const old = lab.versionOf('n1') as WatchedLabVersion
  const logLength = lab.daemonLog().length
  const run = await deployWithDisturbance(lab, each, watchedLabVersions[otherLabVersion(old)])
  // The number of lease renewals depends on how long the run takes.
  if (!run.wasInjected && each.at.verb !== 'lease renew')
    return { ...run, found: [`the message never came (${run.outcome?.failure?.what})`] }
  await waitForLeasesAndTimers(lab.bench.lab, watchedHosts)
  const rest = checkBeforeRecovery(lab, old, run.outcome)
  const isMostlyOld = watchedHosts.filter((host) => lab.versionOf(host) === old).length > 1
  // Deploy the version that most hosts have, because both directions must work.
  const side = isMostlyOld ? old : otherLabVersion(old)
  const ordinary = await lab.bench.deploy(watchedLabVersions[side], {
    clock: lab.clock,
    leaseSeconds: testLeaseSeconds,
  })
  const found = [...rest, ...checkNextDeployment(lab, side, ordinary), ...outages(lab.daemonLog().slice(logLength))]
  return { ...run, found }
}

/**
 * Checks before any recovery that nothing is half applied, and that each host whose state the run reported is in that
 * state.
 */
function checkBeforeRecovery(
  lab: WatchedLab,
  old: WatchedLabVersion,
  outcome: DeployOutcome | null,
): readonly string[] {
  const expected = { applied: otherLabVersion(old), reverted: old, unchanged: old, unknown: null }
  return watchedHosts.flatMap((host) => {
    const side = lab.versionOf(host)
    const said = outcome?.hosts[host]?.outcome ?? 'unknown'
    return [
      ...(side === null ? [`before recovery, ${host} matches neither lab version`] : []),
      ...(expected[said] === null || expected[said] === side ? [] : [`${host} is said to be ${said}, and is ${side}`]),
      ...(lab.isFresh(host) ? [] : [`before recovery, the daemon of ${host} has not loaded its current files`]),
      ...(pendingTimers(lab.bench.lab.folder(host)).length === 0 ? [] : [`a timer of ${host} never ends`]),
    ]
  })
}

function checkNextDeployment(
  lab: WatchedLab,
  side: WatchedLabVersion,
  { exit, failure }: DeployOutcome,
): readonly string[] {
  const failed = exit === 0 ? [] : [`the ordinary run ended with exit ${exit}: ${failure?.what}`]
  const found = watchedHosts.flatMap((host) =>
    [
      ...lab.listDifferences(host, side).map((path) => `${path} does not match version ${side}`),
      ...lab.touched(host).map((path) => `${path} is unmanaged, but has changed`),
      ...findLeftovers(lab.bench.lab.folder(host)).map((what) => `${what} is left`),
      ...(lab.isFresh(host) ? [] : ['the daemon has not loaded its current files']),
    ].map((what) => `${host}: ${what}`),
  )
  return [...failed, ...found]
}

/**
 * Lists the moments when fewer than two daemons were up. A daemon whose host the test powered off counts as up until
 * the host is back.
 */
function outages(log: readonly string[]): readonly string[] {
  const down = new Set<string>()
  const off = new Set<string>()
  return log.flatMap((line) => {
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
