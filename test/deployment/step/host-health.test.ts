import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostAction } from '../../../renderers/renderer.ts'
import { systemdUnitActiveProbe } from '../../../renderers/shared/units/unit-active-probe.ts'
import type { DeployEvent } from '../../../scripts/lib/deployment/event.ts'
import { extractValueMembersMustAgreeOn } from '../../../scripts/lib/deployment/groups/group-health.ts'
import { buildHostHealthCheckSpec } from '../../../scripts/lib/deployment/groups/host-health.ts'
import { describeProbeFailure } from '../../../scripts/lib/deployment/host/probe-failure.ts'
import { startDeployedBench, type TestBench } from '../bench.ts'
import { renderSmallLab, webRenderer } from '../labs/small-lab.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const acts = (...does: readonly ('enable' | 'start' | 'reload' | 'restart' | 'stop')[]): readonly HostAction[] =>
  does.map((act) => ({ unit: 'x.service', do: act }))

const asked = suite('what a host is asked of the units that were told something')

asked('of a unit that was started, restarted or reloaded it is asked once whether it is up', () => {
  for (const told of [acts('start'), acts('restart'), acts('reload'), acts('enable', 'start', 'reload')]) {
    const { group, members } = buildHostHealthCheckSpec('a', [], told)
    assert.is(members[0]?.up.length, 2)
    assert.is(group.agree.length, 1)
    assert.is(group.soakSeconds, 12)
  }
})

asked('of one that was enabled or stopped nothing is asked, and nothing is waited for', () => {
  const { group, members } = buildHostHealthCheckSpec(
    'a',
    [],
    [...acts('enable', 'stop'), { run: ['corosync-cfgtool', '-R'] }],
  )
  assert.equal([members[0]?.up, group.agree, group.soakSeconds], [[], [], 0])
})

asked('where the part’s own probe wants it to be active it is not asked twice', () => {
  const { group, members } = buildHostHealthCheckSpec('a', [systemdUnitActiveProbe('x.service', 10)], acts('restart'))
  assert.equal([members[0]?.up.length, group.agree.length, group.soakSeconds], [1, 1, 12])
  assert.is(
    buildHostHealthCheckSpec('a', [systemdUnitActiveProbe('y.service', 10)], acts('restart')).members[0]?.up.length,
    3,
  )
})

asked('on a bare host it only has to be up', () => {
  const { group, members } = buildHostHealthCheckSpec('a', [], acts('start'), true)
  assert.equal([members[0]?.up.length, group.agree, group.soakSeconds], [2, [], 0])
})

/** The properties are in the order in which systemd 252 prints them. */
const said = (type: string, active: string, condition = 'yes') =>
  `${type === '' ? '' : `Type=${type}\n`}ActiveState=${active}\nConditionResult=${condition}\nInvocationID=1f\n`

const states: readonly (readonly [what: string, failed: number, state: string, shown: string, well: boolean])[] = [
  ['a daemon that runs', 1, 'active', said('notify', 'active'), true],
  ['one that reads its files anew', 1, 'reloading', said('notify', 'reloading'), true],
  ['a timer', 1, 'active', said('', 'active'), true],
  ['one that failed', 0, 'failed', said('simple', 'failed'), false],
  ['one that waits to be started again', 1, 'activating', said('simple', 'activating'), false],
  ['one that ended by itself', 1, 'inactive', said('simple', 'inactive'), false],
  ['a oneshot that is over', 1, 'inactive', said('oneshot', 'inactive'), true],
  ['one whose condition is not met', 1, 'inactive', said('notify', 'inactive', 'no'), true],
  ['nobody’s unit', 1, 'inactive', 'ActiveState=inactive\n', false],
]
for (const [what, exit, state, shown, well] of states) {
  asked(`${what} is ${well ? '' : 'not '}well`, () => {
    const answers = [
      { exit, stdout: `${state}\n`, stderr: '' },
      { exit: 0, stdout: shown, stderr: '' },
    ]
    const up = buildHostHealthCheckSpec('a', [], acts('start')).members[0]?.up ?? []
    const faults = up.flatMap((probe, index) => describeProbeFailure(probe, answers[index]!) ?? [])
    assert.is(faults.length === 0, well, faults.join('\n'))
  })
}

asked('another invocation is another run', () => {
  const [run] = buildHostHealthCheckSpec('a', [], acts('start')).group.agree
  assert.is(
    extractValueMembersMustAgreeOn(run!, { exit: 0, stdout: said('notify', 'active'), stderr: '' }),
    'Type=notify InvocationID=1f',
  )
})

asked('only where every unit does its work once, nothing is left to be watched', () => {
  const told = ['x', 'y'].map((name): HostAction => ({ unit: `${name}.service`, do: 'restart' }))
  const { group, isFinished } = buildHostHealthCheckSpec('a', [], told)
  const over = (...types: readonly string[]) =>
    isFinished?.(new Map(types.map((type, index) => [group.agree[index]!.title, `${type}InvocationID=1f`])))
  assert.equal(
    [over('Type=oneshot ', 'Type=oneshot '), over('Type=oneshot ', 'Type=notify '), over('Type=oneshot ', ''), over()],
    [true, false, false, false],
  )
  assert.is(buildHostHealthCheckSpec('a', []).isFinished?.(new Map()), false)
})
asked.run()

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
async function struck(bench: TestBench, change: (state: string) => string, times = 1) {
  const blows: Promise<void>[] = []
  const report = (event: DeployEvent) => {
    if (event.kind !== 'phase' || event.phase !== 'activated' || event.takingBack || event.step !== 1) return
    const state = join(bench.lab.folder(event.hosts[0] ?? ''), 'run/sim/units/web.service')
    blows.push(
      (async () => {
        for (let blow = 0; blow < times; blow += 1) {
          await bench.lab.clock.sleep(8000)
          if (existsSync(state)) writeFileSync(state, change(readFileSync(state, 'utf8')))
        }
      })(),
    )
  }
  const outcome = await bench.deploy(two, { report, clock: { ...bench.lab.clock, soakPauseMs: 5000 } })
  await Promise.all(blows)
  return outcome
}

stable('dies later than the group’s soak: the step is taken back, and says which unit', async ({ bench }) => {
  const outcome = await struck(bench, (state) => state.replace('ActiveState=active', 'ActiveState=failed'))
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.match(
    outcome.failure?.what ?? '',
    'did not stay healthy: web is active: systemctl is-active web.service exited with 3 (failed)',
  )
})

stable('is started again and again by systemd: the step is taken back, and says which unit', async ({ bench }) => {
  let run = 0
  const outcome = await struck(bench, (state) => state.replace(/InvocationID=.*/, `InvocationID=${(run += 1)}`), 8)
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.match(
    outcome.failure?.what ?? '',
    /not stable: the invocation of web.service of n\d changed during the soak time of 12 s/,
  )
})

stable('stays up: the step is confirmed', async ({ bench }) => {
  await expectSuccess(struck(bench, (state) => state))
})
stable.run()
