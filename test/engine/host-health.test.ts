import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostAction } from '../../renderers/renderer.ts'
import { unitActiveProbe } from '../../renderers/shared/units/systemd.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import { extractAgreedValue } from '../../scripts/lib/hosts/groups/group-health.ts'
import { buildHostHealthCheckSpec } from '../../scripts/lib/hosts/groups/host-health.ts'
import { describeProbeFailure } from '../../scripts/lib/hosts/probe-failure.ts'
import { startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const acts = (...does: readonly ('enable' | 'start' | 'reload' | 'restart' | 'stop')[]): readonly HostAction[] =>
  does.map((act) => ({ unit: 'x.service', do: act }))

const checks = suite('health checks of the units that a step changes')

checks('a unit that was started, restarted or reloaded gets one health check and a 12 s soak', () => {
  for (const actions of [acts('start'), acts('restart'), acts('reload'), acts('enable', 'start', 'reload')]) {
    const { group, members } = buildHostHealthCheckSpec('a', [], actions)
    assert.is(members[0]?.up.length, 2)
    assert.is(group.agree.length, 1)
    assert.is(group.soakSeconds, 12)
  }
})

checks('a unit that was only enabled or stopped gets no health check and no soak', () => {
  const { group, members } = buildHostHealthCheckSpec(
    'a',
    [],
    [...acts('enable', 'stop'), { run: ['corosync-cfgtool', '-R'] }],
  )
  assert.equal([members[0]?.up, group.agree, group.soakSeconds], [[], [], 0])
})

checks("a unit is not checked twice if the part's own probe already requires it to be active", () => {
  const { group, members } = buildHostHealthCheckSpec('a', [unitActiveProbe('x.service', 10)], acts('restart'))
  assert.equal([members[0]?.up.length, group.agree.length, group.soakSeconds], [1, 1, 12])
  assert.is(buildHostHealthCheckSpec('a', [unitActiveProbe('y.service', 10)], acts('restart')).members[0]?.up.length, 3)
})

checks('on an unconfigured host, a unit only has to be up, without a soak', () => {
  const { group, members } = buildHostHealthCheckSpec('a', [], acts('start'), true)
  assert.equal([members[0]?.up.length, group.agree, group.soakSeconds], [2, [], 0])
})

/** The properties are in the order in which systemd 252 prints them. */
const unitProperties = (type: string, active: string, condition = 'yes') =>
  `${type === '' ? '' : `Type=${type}\n`}ActiveState=${active}\nConditionResult=${condition}\nInvocationID=1f\n`

const states: readonly (readonly [what: string, failed: number, state: string, shown: string, isHealthy: boolean])[] = [
  ['a running daemon', 1, 'active', unitProperties('notify', 'active'), true],
  ['a reloading daemon', 1, 'reloading', unitProperties('notify', 'reloading'), true],
  ['a timer', 1, 'active', unitProperties('', 'active'), true],
  ['a failed unit', 0, 'failed', unitProperties('simple', 'failed'), false],
  ['a unit that is waiting to restart', 1, 'activating', unitProperties('simple', 'activating'), false],
  ['a daemon that has exited', 1, 'inactive', unitProperties('simple', 'inactive'), false],
  ['a finished oneshot unit', 1, 'inactive', unitProperties('oneshot', 'inactive'), true],
  ['a unit whose condition is not met', 1, 'inactive', unitProperties('notify', 'inactive', 'no'), true],
  ['a unit that systemd does not know', 1, 'inactive', 'ActiveState=inactive\n', false],
]
for (const [what, exit, state, shown, isHealthy] of states) {
  checks(`${what} is ${isHealthy ? '' : 'not '}healthy`, () => {
    const answers = [
      { exit, stdout: `${state}\n`, stderr: '' },
      { exit: 0, stdout: shown, stderr: '' },
    ]
    const up = buildHostHealthCheckSpec('a', [], acts('start')).members[0]?.up ?? []
    const faults = up.flatMap((probe, index) => describeProbeFailure(probe, answers[index]!) ?? [])
    assert.is(faults.length === 0, isHealthy, faults.join('\n'))
  })
}

checks("a unit's InvocationID is the value that must stay the same during the soak", () => {
  const [run] = buildHostHealthCheckSpec('a', [], acts('start')).group.agree
  assert.is(
    extractAgreedValue(run!, { exit: 0, stdout: unitProperties('notify', 'active'), stderr: '' }),
    'Type=notify InvocationID=1f',
  )
})

checks('the soak ends early only if every unit is a oneshot', () => {
  const actions = ['x', 'y'].map((name): HostAction => ({ unit: `${name}.service`, do: 'restart' }))
  const { group, isFinished } = buildHostHealthCheckSpec('a', [], actions)
  const over = (...types: readonly string[]) =>
    isFinished?.(new Map(types.map((type, index) => [group.agree[index]!.title, `${type}InvocationID=1f`])))
  assert.equal(
    [over('Type=oneshot ', 'Type=oneshot '), over('Type=oneshot ', 'Type=notify '), over('Type=oneshot ', ''), over()],
    [true, false, false, false],
  )
  assert.is(buildHostHealthCheckSpec('a', []).isFinished?.(new Map()), false)
})
checks.run()

const one = renderSmallLab({ body: 'one' })
const two = renderSmallLab({ body: 'two' })

const stable = suite<{ bench: TestBench }>('a unit that does not stay up')
stable.before.each(async (context) => {
  context.bench = await startDeployedBench(one, 20, [webRenderer])
})
stable.after.each(async ({ bench }) => {
  await bench.close()
})

/**
 * Deploys, and after the first step is activated applies `change` to the unit's systemd state `times` times, 8 seconds
 * apart.
 */
async function deployWithUnitChange(bench: TestBench, change: (state: string) => string, times = 1) {
  const pendingChanges: Promise<void>[] = []
  const report = (event: DeployEvent) => {
    if (event.kind !== 'phase' || event.phase !== 'activated' || event.isRollback || event.step !== 1) return
    const state = join(bench.lab.folder(event.hosts[0] ?? ''), 'run/sim/units/web.service')
    pendingChanges.push(
      (async () => {
        for (let count = 0; count < times; count += 1) {
          await bench.lab.clock.sleep(8000)
          if (existsSync(state)) writeFileSync(state, change(readFileSync(state, 'utf8')))
        }
      })(),
    )
  }
  const outcome = await bench.deploy(two, { report, clock: { ...bench.lab.clock, soakPauseMs: 5000 } })
  await Promise.all(pendingChanges)
  return outcome
}

stable(
  "a step is rolled back if its unit dies after the group's soak time, and the failure names the unit",
  async ({ bench }) => {
    const outcome = await deployWithUnitChange(bench, (state) =>
      state.replace('ActiveState=active', 'ActiveState=failed'),
    )
    assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
    assert.match(
      outcome.failure?.what ?? '',
      'did not stay healthy: expected "web is active", but systemctl is-active web.service exited with 3 (failed)',
    )
  },
)

stable(
  'a step is rolled back if systemd keeps restarting its unit, and the failure names the unit',
  async ({ bench }) => {
    let run = 0
    const outcome = await deployWithUnitChange(
      bench,
      (state) => state.replace(/InvocationID=.*/, `InvocationID=${(run += 1)}`),
      8,
    )
    assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
    assert.match(
      outcome.failure?.what ?? '',
      /not stable: the invocation of web.service of n\d changed during the soak time of 12 s/,
    )
  },
)

stable('a step is confirmed if its unit stays up', async ({ bench }) => {
  await expectSuccess(deployWithUnitChange(bench, (state) => state))
})
stable.run()
