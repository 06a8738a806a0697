/**
 * HA is disarmed for each step that could outlast the watchdog timeout, and is armed again whatever the step's outcome.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { createDeployProgressFormatter } from '../../scripts/lib/review/text/deployment-text.ts'
import { formatDeploymentOutcome } from '../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../contracts/contract.ts'
import { startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { simulateHa, withQuorumGroups, type SimulatedHa } from '../deployment/labs/ha-lab.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const test = suite<{ bench: TestBench; ha: SimulatedHa }>('disarming HA')

const hosts = ['n1', 'n2', 'n3']
const one = withQuorumGroups(renderSmallLab({ body: 'one' }), 30)
const two = withQuorumGroups(renderSmallLab({ body: 'two' }), 30)
/** Only one host changes, so there is one step. */
const single = (what: Parameters<typeof renderSmallLab>[0]) =>
  withQuorumGroups(renderSmallLab({ body: 'one' }, { n1: what }), 30)

test.before.each(async (context) => {
  const bench = await startDeployedBench(one, 40, [webRenderer])
  const lab = join(dirname(bench.lab.folder('n1')), '.lab')
  Object.assign(context, { bench, ha: simulateHa(lab, hosts) })
})
test.after.each(({ bench }) => bench.close())

const hasMarker = (bench: TestBench, host: string) => existsSync(join(bench.lab.folder(host), 'var/lib/quorate/ha'))
const content = (bench: TestBench, host: string) =>
  readFileSync(join(bench.lab.folder(host), 'etc/web/web.conf'), 'utf8').trim()
const windows = (events: readonly DeployEvent[]) => events.flatMap((event) => (event.kind === 'ha' ? [event.ha] : []))
const deadlines = (events: readonly DeployEvent[]) =>
  events.flatMap((event) => (event.kind === 'phase' && event.phase === 'armed' ? [event.detail] : []))
const haResults = (outcome: DeployOutcome) => outcome.steps.map(({ ha }) => ha ?? null)

const lost = () =>
  new FailureError({ code: 'host-unreachable', what: 'n3 is gone', where: 'n3', now: 'not known', next: '-' }, 4)

/** Asserts that HA is armed and that nothing remains of the disarm window. */
function assertClosed(bench: TestBench, ha: SimulatedHa): void {
  assert.is(ha.state, 'armed')
  for (const host of hosts) {
    assert.not.ok(hasMarker(bench, host), host)
    const timers = readdirSync(join(bench.lab.folder(host), 'run/sim/timers'))
    assert.equal(
      timers.filter((name) => name.startsWith('quorate-arm-')),
      [],
      host,
    )
  }
}

test('HA is disarmed and rearmed separately for each step that is too slow for the watchdog', async ({ bench, ha }) => {
  const states: string[] = []
  const outcome = await expectSuccess(
    bench.deploy(two, {
      report: (event) => {
        bench.events.push(event)
        if (event.kind === 'phase' && ['armed', 'activated', 'probed'].includes(event.phase)) states.push(ha.state)
      },
    }),
  )
  assertContract('outcome', outcome)
  for (const host of hosts) assert.is(content(bench, host), 'two')
  assert.equal(new Set(states), new Set(['disarmed']))
  assert.equal(ha.receivedCommands(), Array.from({ length: 3 }, () => ['disarm-ha freeze', 'arm-ha']).flat())
  assert.equal(windows(bench.events), Array.from({ length: 3 }, () => ['disarmed', 'armed-again']).flat())
  assert.ok(deadlines(bench.events).every((each) => Number.parseInt(each) > 24))
  assert.equal(haResults(outcome), ['armed-again', 'armed-again', 'armed-again'])
  assertClosed(bench, ha)
  const text = createDeployProgressFormatter({ now: () => 0, groups: false })
  const lines = bench.events.flatMap((event) => (event.kind === 'ha' ? [text.lines(event)] : []))
  assert.match(
    lines[0] ?? '',
    /^00:00:00 {2}ha {8}1\/3 HA disarmed for this step; n1, n2, n3 will rearm it automatically in \d+ s\n$/,
  )
  assert.is(lines[1], '00:00:00  ha        1/3 HA rearmed\n')
})

test('a step that is fast enough leaves HA alone', async ({ bench, ha }) => {
  const outcome = await expectSuccess(bench.deploy(withQuorumGroups(renderSmallLab({ body: 'two' }), 2)))
  assert.equal([ha.receivedCommands(), windows(bench.events), haResults(outcome)], [[], [], [null, null, null]])
})

test('after a failed step, HA is rearmed once the rollback is done', async ({ bench, ha }) => {
  const outcome = await bench.deploy(single({ body: 'two', asks: 'missing.service' }), {
    report: (event) => {
      bench.events.push(event)
      if (event.kind === 'reverted') assert.is(ha.state, 'disarmed')
    },
  })
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.is(content(bench, 'n1'), 'one')
  assert.equal(haResults(outcome), ['armed-again'])
  assertClosed(bench, ha)
})

for (const version of ['5.1.2', null]) {
  test(`with pve-ha-manager ${version ?? 'of an unknown version'}, a slow step is refused with the commands to stop HA`, async ({
    bench,
    ha,
  }) => {
    ha.version(version)
    const outcome = await bench.deploy(two)
    assert.is(outcome.exit, 4)
    assert.match(outcome.failure?.what ?? '', /^HA is armed on n1, n2, n3, .* needs 45 s \([^;]*\)$/)
    assert.match(outcome.failure?.next ?? '', /stop pve-ha-lrm.*stop pve-ha-crm/)
    assert.not.match(outcome.failure?.next ?? '', 'disarm-ha')
    assert.equal([ha.receivedCommands(), content(bench, 'n1')], [[], 'one'])
  })
}

test('a slow step is refused as ha-state-unknown if the HA state cannot be read', async ({ bench, ha }) => {
  writeFileSync(join(dirname(bench.lab.folder('n1')), '.lab/bin/ha-manager'), '#!/bin/sh\nexit 124\n')
  const { exit, failure } = await bench.deploy(two)
  assertFailure(failure, 'ha-state-unknown', ['n1, n2, n3'])
  assert.equal([exit, ha.receivedCommands(), content(bench, 'n1')], [4, [], 'one'])
})

test('if HA is already disarmed, the step runs and HA stays disarmed', async ({ bench, ha }) => {
  ha.set('disarmed')
  const outcome = await expectSuccess(bench.deploy(single({ body: 'two' })))
  assert.equal([ha.receivedCommands(), ha.state, haResults(outcome)], [[], 'disarmed', [null]])
})

test('if HA is already being disarmed, the step is refused and HA is left alone', async ({ bench, ha }) => {
  ha.set('disarming')
  ha.defect('never-disarms', true)
  const outcome = await bench.deploy(single({ body: 'two' }))
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.what ?? '', /^HA is armed on n1, n2, n3, [^;]*$/)
  assert.equal([ha.receivedCommands(), ha.state], [[], 'disarming'])
})

test('if an administrator disarms HA just before quorate would, HA stays disarmed and the markers are removed', async ({
  bench,
  ha,
}) => {
  const connect = interceptMessages(bench.connect, ({ call }, send) => {
    if (call.startsWith('disarm-ha')) ha.set('disarmed')
    return send()
  })
  const outcome = await bench.deploy(single({ body: 'two' }), { connect })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assertFailure(outcome.failure, 'ha-disarm-failed', ['could not be disarmed'])
  assert.equal([ha.receivedCommands(), ha.state], [[], 'disarmed'])
  for (const host of hosts) assert.not.ok(hasMarker(bench, host))
})

test('if HA does not disarm in time, it is rearmed and the step is refused', async ({ bench, ha }) => {
  ha.defect('never-disarms', true)
  const outcome = await bench.deploy(single({ body: 'two' }))
  assert.is(outcome.exit, 4)
  assert.match(outcome.failure?.what ?? '', /after 60 s it is still disarming on n1, disarming on n2, disarming on n3$/)
  assert.equal([ha.receivedCommands().slice(0, 2), content(bench, 'n1')], [['disarm-ha freeze', 'arm-ha'], 'one'])
  assertClosed(bench, ha)
})

test('HA is not disarmed if one host cannot write its marker, and no marker is left', async ({ bench, ha }) => {
  const connect = interceptMessages(bench.connect, ({ host, call }, send) =>
    host === 'n3' && call.startsWith('note-ha') ? Promise.reject(lost()) : send(),
  )
  const outcome = await bench.deploy(single({ body: 'two' }), { connect })
  assert.is(outcome.exit, 4)
  assert.match(outcome.failure?.what ?? '', /^HA is armed on .*; HA was not disarmed for the step: n3 is gone$/)
  assert.equal([ha.receivedCommands(), haResults(outcome)], [[], [null]])
  assertClosed(bench, ha)
})

test('if the disarm command fails on every host, the step is refused and HA is rearmed as a precaution', async ({
  bench,
  ha,
}) => {
  ha.defect('disarm-fails', true)
  const outcome = await bench.deploy(single({ body: 'two' }))
  assert.is(outcome.exit, 4)
  assertFailure(outcome.failure, 'ha-disarm-failed', ['n2: unable to open file: Permission denied'])
  assert.equal(ha.receivedCommands(), ['arm-ha'])
  assertClosed(bench, ha)
})

test('a disarm request whose reply is lost still counts, and the step runs', async ({ bench, ha }) => {
  const connect = interceptMessages(bench.connect, async ({ call }, send) => {
    const answer = await send()
    if (call.startsWith('disarm-ha')) throw lost()
    return answer
  })
  const outcome = await expectSuccess(bench.deploy(single({ body: 'two' }), { connect }))
  assert.equal([ha.receivedCommands(), haResults(outcome)], [['disarm-ha freeze', 'arm-ha'], ['armed-again']])
  assertClosed(bench, ha)
})

test('a step does not start if the rearm timer could fire before it ends', async ({ bench, ha }) => {
  const connect = interceptMessages(bench.connect, async ({ call }, send) => {
    const answer = await send()
    if (call.startsWith('disarm-ha')) await bench.lab.clock.sleep(210_000)
    return answer
  })
  const outcome = await bench.deploy(single({ body: 'two' }), { connect })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.what ?? '', 'took too long')
  assert.is(content(bench, 'n1'), 'one')
  assertClosed(bench, ha)
})

test('a step does not start if a member fails while HA is being disarmed, and HA is rearmed', async ({ bench, ha }) => {
  const connect = interceptMessages(bench.connect, ({ verb }, send) => {
    if (verb === 'disarm-ha')
      writeFileSync(join(bench.lab.folder('n3'), 'run/sim/units/web.service'), 'ActiveState=failed\n')
    return send()
  })
  const outcome = await bench.deploy(single({ body: 'two' }), { connect })
  assert.equal(
    outcome.steps.map((step) => [step.outcome, step.ha]),
    [['not-started', 'armed-again']],
  )
  assert.is(outcome.exit, 4)
  assertFailure(outcome.failure, 'group-unhealthy', ['web@n3'])
  assert.equal([deadlines(bench.events), content(bench, 'n1')], [[], 'one'])
  assert.equal(ha.receivedCommands(), ['disarm-ha freeze', 'arm-ha'])
  assertClosed(bench, ha)
})

test('steps of one wave run one at a time if each needs HA disarmed', async ({ bench, ha }) => {
  const apart = (rendering: LabRendering): LabRendering => ({
    ...rendering,
    hosts: Object.fromEntries(
      Object.values(rendering.hosts).map((bundle) => {
        const groups = bundle.groups.map((group) => ({
          ...group,
          id: `${group.id}-${bundle.host}`,
          minimum: 1,
          members: group.members.filter(({ host }) => host === bundle.host),
        }))
        return [bundle.host, { ...bundle, groups }]
      }),
    ),
  })
  const acceptOutage = hosts.map((host) => `web-${host}`)
  ha.set('disarmed')
  assert.is((await bench.deploy(apart(one), { acceptOutage })).exit, 0)
  ha.set('armed')
  bench.events.length = 0
  await expectSuccess(bench.deploy(apart(two), { acceptOutage }))
  const planned = bench.events.flatMap((event) => (event.kind === 'planned' ? [event.rollout.waves.length] : []))
  assert.equal(planned, [1])
  assert.equal(ha.receivedCommands(), Array.from({ length: 3 }, () => ['disarm-ha freeze', 'arm-ha']).flat())
  assertClosed(bench, ha)
})

const stuckText = `error: stopped: manual action is needed (exit 4)
  why   HA was disarmed and could not be rearmed: n1 refuses to rearm HA: ha-manager failed to arm HA: unable to open file: Permission denied; n2 refuses to rearm HA: ha-manager failed to arm HA: unable to open file: Permission denied; n3 refuses to rearm HA: ha-manager failed to arm HA: unable to open file: Permission denied
  where n1, n2, n3
  now   step 1 is confirmed; while HA is disarmed, no guest is recovered and no node is fenced anywhere in the cluster; n1, n2, n3 will rearm it automatically within S s, retrying every 10 s until that succeeds; step 1 remains applied: nothing else is changed until HA is known to be armed
  next  check "ha-manager status"; if HA is not armed, run "ha-manager crm-command arm-ha" on a node that has quorum
  n1  applied    step 1 confirmed
  n2  unchanged  step 2 not started
  n3  unchanged  step 3 not started
`

test('a run that cannot rearm HA stops and says so, and the hosts keep retrying', async ({ bench, ha }) => {
  ha.defect('arm-fails', true)
  const outcome = await bench.deploy(two)
  assertContract('outcome', outcome)
  assert.is(formatDeploymentOutcome(outcome, true).replace(/within \d+ s/, 'within S s'), stuckText)
  assert.equal(haResults(outcome), ['disarmed', null, null])
  assert.is(ha.state, 'disarmed')
  for (const host of hosts) assert.ok(hasMarker(bench, host))
  ha.defect('arm-fails', false)
  const { clock } = bench.lab
  const latest = clock.now() + 400_000
  while (hosts.some((host) => hasMarker(bench, host)) && clock.now() < latest) await clock.sleep(1000)
  assertClosed(bench, ha)
})

test('a failed step and a failure to rearm HA are reported together', async ({ bench, ha }) => {
  ha.defect('arm-fails', true)
  const outcome = await bench.deploy(single({ body: 'two', asks: 'missing.service' }))
  assert.is(outcome.exit, 4)
  assert.match(outcome.failure?.what ?? '', /web is active.*; in addition, HA .* could not be rearmed/)
  assert.match(outcome.failure?.now ?? '', /n1: rolled back by quorate; while HA is disarmed/)
  assert.match(outcome.failure?.next ?? '', /arm-ha.*; then: fix the problem/)
})

for (const at of ['disarm-ha', 'arm', 'confirm', 'arm-ha', 'drop-ha']) {
  test(`after the deployer is killed at "${at}", the next run rearms HA before it recovers anything else`, async ({
    bench,
    ha,
  }) => {
    const deployer = { dead: false }
    const connect = interceptMessages(bench.connect, async ({ call }, send) => {
      if (!deployer.dead && call.startsWith(`${at} `)) {
        deployer.dead = true
        if (at === 'disarm-ha') await send()
      }
      return deployer.dead ? new Promise<never>(() => {}) : send()
    })
    void bench.deploy(single({ body: 'two' }), {
      connect,
      leaseSeconds: 20,
      clock: { ...bench.lab.clock, after: () => () => {} },
    })
    while (!deployer.dead) await bench.lab.clock.sleep(500)
    const events: DeployEvent[] = []
    const report = (event: DeployEvent) => {
      if (event.kind === 'recovered' && event.detail.includes('generation')) assert.is(ha.state, 'armed')
      events.push(event)
    }
    assert.ok(hasMarker(bench, 'n1'))
    let next = await bench.deploy(one, { report })
    while (next.exit === 5) {
      await bench.lab.clock.sleep(10_000)
      next = await bench.deploy(one, { report })
    }
    assert.is(next.exit, 0, JSON.stringify(next.failure))
    const found = events.flatMap((event) => (event.kind === 'recovered' ? [`${event.host}: ${event.detail}`] : []))
    assert.match(found[0] ?? '', /^n1: rearmed HA, .* step 000002-s0001$/)
    assert.is(ha.state, 'armed')
    assertClosed(bench, ha)
  })
}

test('if the deployer is killed while HA is disarmed, the hosts rearm HA by themselves', async ({ bench, ha }) => {
  const deployer = { dead: false }
  const connect = interceptMessages(bench.connect, ({ call }, send) => {
    if (call.startsWith('activate ')) deployer.dead = true
    return deployer.dead ? new Promise<never>(() => {}) : send()
  })
  void bench.deploy(single({ body: 'two' }), { connect })
  const { clock } = bench.lab
  while (!deployer.dead) await clock.sleep(500)
  assert.is(ha.state, 'disarmed')
  // The timers fire after 401 s, and the hosts then need some time themselves.
  const latest = clock.now() + 460_000
  while (hosts.some((host) => hasMarker(bench, host)) && clock.now() < latest) await clock.sleep(1000)
  assertClosed(bench, ha)
  assert.is(content(bench, 'n1'), 'one')
})

test('a host that loses power while HA is disarmed rearms HA when it boots', async ({ bench, ha }) => {
  const { lab } = bench
  const off: Promise<void>[] = []
  const outcome = await bench.deploy(single({ body: 'two' }), {
    report: (event) => {
      if (event.kind === 'phase' && event.phase === 'activated') {
        ha.defect('arm-fails', true)
        off.push(lab.node('n1').kill())
      }
    },
  })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  await Promise.all(off)
  ha.defect('arm-fails', false)
  // The other nodes would also re-arm HA eventually.
  const before = lab.clock.now()
  await lab.node('n1').boot()
  while (hasMarker(bench, 'n1') && lab.clock.now() < before + 100_000) await lab.clock.sleep(500)
  assert.is(ha.state, 'armed')
  assert.not.ok(hasMarker(bench, 'n1'))
  assert.is(content(bench, 'n1'), 'one')
})

test('a dry run reports that HA is still disarmed, and does not rearm it', async ({ bench, ha }) => {
  ha.defect('arm-fails', true)
  assert.is((await bench.deploy(single({ body: 'two' }))).exit, 4)
  const callCount = ha.receivedCommands().length
  bench.events.length = 0
  await bench.deploy(one, { apply: false })
  const waits = bench.events.flatMap((event) => (event.kind === 'waiting' ? [event.detail] : []))
  assert.match(waits[0] ?? '', /n1: HA is disarmed, and this node will rearm it in \d+ s/)
  assert.is(ha.receivedCommands().length, callCount)
  const next = await bench.deploy(one)
  assert.is(next.exit, 4)
  assertFailure(next.failure, 'ha-left-disarmed')
})

test.run()
