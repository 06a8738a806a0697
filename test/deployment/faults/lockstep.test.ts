/**
 * Changes a router password in lockstep on simulated hosts. No fault may leave the change permanently applied to only
 * some of them.
 *
 * Faults hit the master and one of the two backups, which get the same messages at the same time, and every third case
 * runs. With QUORATE_EVERY_CASE=1, faults hit both backups and all cases run.
 */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { mapConcurrently } from '../../../scripts/lib/map-concurrently.ts'
import { deployWithDisturbance, type Disturbance } from './disturbance.ts'
import { findLeftovers, waitForLeasesAndTimers } from '../host-inventory.ts'
import {
  routerLabHosts,
  routerPasswords,
  startRouterLab,
  type RouterLab,
  type RouterLabVersion,
} from '../labs/router-lab.ts'
import { withUnhealthyProbes } from '../labs/small-lab.ts'
import { sampleCases, isExhaustiveRun } from '../../tools/cases.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const concurrency = isExhaustiveRun ? 3 : 2
const faultyHosts = isExhaustiveRun ? routerLabHosts : ['n1', 'n2']

const test = suite<{ labs: RouterLab[]; lab: RouterLab }>('lockstep')

test.before(async (context) => {
  context.labs = []
  await mapConcurrently(Array.from({ length: concurrency }), async () => context.labs.push(await startRouterLab(100)))
  context.lab = context.labs[0] as RouterLab
})
test.after(async ({ labs }) => {
  await Promise.all(labs.map(({ bench }) => bench.close()))
})

const other = (side: RouterLabVersion): RouterLabVersion => (side === 'old' ? 'young' : 'old')
const now = (lab: RouterLab): RouterLabVersion => lab.versionOf('n1') ?? 'old'

/** Lists the moments when incompatible daemons ran at the same time, or no daemon ran. */
function violations(side: RouterLabVersion, lines: readonly string[]): readonly string[] {
  const passwordByHost = new Map<string, string>(routerLabHosts.map((host) => [host, routerPasswords[side]]))
  return lines.flatMap((line) => {
    const [host = '', what = '', password = ''] = line.split(' ')
    if (what === 'stop') passwordByHost.delete(host)
    else passwordByHost.set(host, password)
    return new Set(passwordByHost.values()).size === 1 ? [] : [`after "${line}" ${JSON.stringify([...passwordByHost])}`]
  })
}

test('a lockstep step stops the standby routers, reloads the master, and then starts the standby routers', async ({
  lab,
}) => {
  const before = now(lab)
  const begin = lab.daemonLog().length
  await expectSuccess(lab.deploy(other(before)))
  const log = lab.daemonLog().slice(begin)
  assert.equal(violations(before, log), [])
  const [was, is] = [routerPasswords[before], routerPasswords[other(before)]]
  assert.equal(log.slice(0, 2).toSorted(), [`n2 stop ${was}`, `n3 stop ${was}`])
  assert.is(log[2], `n1 reload ${is}`)
  assert.equal(log.slice(3).toSorted(), [`n2 start ${is}`, `n3 start ${is}`])
})

test('a lockstep step that fails its probes is also rolled back in lockstep', async ({ lab }) => {
  const before = now(lab)
  const begin = lab.daemonLog().length
  const target = other(before)
  const outcome = await lab.bench.deploy(withUnhealthyProbes(lab.sides[target]), lab.request(target))
  assert.is(outcome.exit, 3, JSON.stringify(outcome))
  const log = lab.daemonLog().slice(begin)
  assert.ok(log.includes(`n3 start ${routerPasswords[target]}`), 'the change reached all hosts')
  assert.equal(violations(before, log), [])
  assert.equal(listDifferences(lab, before), [])
  for (const host of routerLabHosts) assert.is(outcome.hosts[host]?.outcome, 'reverted')
})

test('if one lockstep host is unreachable, the deployer leaves the rollback of all hosts to their timers', async ({
  lab,
}) => {
  const before = now(lab)
  const target = other(before)
  const n3 = lab.bench.lab.node('n3')
  const begin = lab.daemonLog().length
  let touched: readonly string[] = []
  const outcome = await lab.bench.deploy(withUnhealthyProbes(lab.sides[target]), {
    ...lab.request(target),
    report: (event) => {
      if (event.kind === 'phase' && event.phase === 'activated') n3.refuse()
      if (event.kind === 'phase' && event.phase === 'activated') n3.drop({ after: 1 })
      if (event.kind !== 'waiting' || !event.detail.startsWith('some hosts are unreachable')) return
      touched = lab.daemonLog().slice(begin)
      n3.accept()
    },
  })
  assert.is(outcome.exit, 3, JSON.stringify(outcome))
  assert.equal(
    touched.filter((line) => line.startsWith('n1')),
    [`n1 reload ${routerPasswords[target]}`],
  )
  assert.equal(listDifferences(lab, before), [])
})

/** Lists the differences between the hosts and this lab version. */
function listDifferences(lab: RouterLab, side: RouterLabVersion): readonly string[] {
  return routerLabHosts.flatMap((host) => [
    ...(lab.versionOf(host) === side ? [] : [`${host} has the files of version ${lab.versionOf(host)}`]),
    ...(lab.loadedVersionOf(host) === side ? [] : [`${host} runs version ${lab.loadedVersionOf(host)}`]),
    ...findLeftovers(lab.bench.lab.folder(host)).map((what) => `${host}: ${what} is left`),
  ])
}

/**
 * These messages go to several hosts at once, so a kill after one of them is not the same as a kill before the next.
 */
const together = ['begin', 'prepare', 'confirm']
const cases = faultyHosts.flatMap((host) =>
  ['arm', 'begin', 'activate', 'prepare', 'confirm']
    .filter((verb) => host !== 'n1' || (verb !== 'begin' && verb !== 'prepare'))
    .flatMap((verb): readonly Disturbance[] => {
      const at = { host, verb, nth: 1 }
      return [
        { kind: 'fault', fault: 'killed', when: 'before', at },
        { kind: 'fault', fault: 'restarted', when: 'after', at },
        ...(together.includes(verb) ? [{ kind: 'fault', fault: 'killed', when: 'after', at } as const] : []),
      ]
    }),
)

test('a kill or reboot at any lockstep message leaves no mixed passwords, and the next run updates all routers', async ({
  labs,
}) => {
  const sample = sampleCases(cases, 3)
  const kinds = new Set(sample.map((each) => JSON.stringify({ ...each, at: null })))
  assert.is(kinds.size, 3, 'the sample has a kill before a message, a kill after one, and a reboot')
  const left = sample.values()
  const found: string[] = []
  await Promise.all(
    labs.map(async (lab) => {
      for (const each of left) found.push(...(await runCase(lab, each)))
    }),
  )
  assert.equal(found, [])
})

async function runCase(lab: RouterLab, each: Disturbance): Promise<readonly string[]> {
  const target = other(now(lab))
  const { wasInjected, outcome } = await deployWithDisturbance(lab, each, lab.sides[target], lab.request(target))
  await waitForLeasesAndTimers(lab.bench.lab, routerLabHosts)
  const said = new Set(routerLabHosts.flatMap((host) => lab.loadedVersionOf(host) ?? []))
  const rest = routerLabHosts
    .map((host) => `${host} holds ${lab.versionOf(host)} and runs ${lab.loadedVersionOf(host)}`)
    .join(', ')
  const ordinary = await lab.deploy(target)
  return [
    ...(wasInjected ? [] : [`the message never came (${outcome?.failure?.what})`]),
    ...(said.size === 1 ? [] : [`before recovery, ${rest}`]),
    ...(ordinary.exit === 0 ? [] : [`the ordinary run ended with exit ${ordinary.exit}: ${ordinary.failure?.what}`]),
    ...listDifferences(lab, target),
  ].map((what) => `${JSON.stringify(each)}: ${what}`)
}

test.run()
