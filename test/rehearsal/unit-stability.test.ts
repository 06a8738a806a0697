import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployEvent, RolloutStepPhase } from '../../scripts/lib/hosts/event.ts'
import { createUnitMonitor } from '../../scripts/lib/rehearsal/shorten-soaks.ts'

const step = (id: number, host: string, unit: string) => ({
  id,
  writes: [{ host, changes: [], acts: [{ unit, do: 'restart' }] }],
})
const rollout = { waves: [[step(1, 'a', 'vpn')], [step(2, 'b', 'vpn')], [step(3, 'b', 'dns')]] }
const state = (active: string, run: string) => `Type=simple\nActiveState=${active}\nInvocationID=${run}\n`

/**
 * Returns the problems found after steps 2 and 3. Each unit on host b is healthy at first, and later has the state
 * given in `then`.
 */
async function collectUnitProblems(then: Readonly<Record<string, string>>): Promise<readonly string[]> {
  const seen = new Set<string>()
  const exec = (words: readonly string[]) => {
    const unit = words.at(-1) ?? ''
    const stdout = seen.has(unit) ? (then[unit] ?? '') : state('active', '1')
    seen.add(unit)
    return Promise.resolve({ exit: 0, stdout, stderr: '' })
  }
  const care = createUnitMonitor(() => ({ exec }))
  const reportPhase = (id: number, phase: RolloutStepPhase) =>
    care.onEvent({ kind: 'phase', step: id, steps: 3, hosts: ['b'], phase, detail: '', isRollback: false })
  care.onEvent({ kind: 'planned', rollout, steps: 3 } as unknown as DeployEvent)
  for (const id of [2, 3]) for (const phase of ['activated', 'probed'] as const) reportPhase(id, phase)
  return await care.collectProblems([2, 3])
}

test('a daemon that dies or restarts after its step has finished is reported', async () => {
  const [well, dead, anew] = await Promise.all([
    collectUnitProblems({ vpn: state('active', '1'), dns: state('active', '1') }),
    collectUnitProblems({ vpn: state('failed', '1'), dns: state('active', '1') }),
    collectUnitProblems({ vpn: state('active', '1'), dns: state('active', '2') }),
  ])
  assert.equal(well, [])
  assert.equal(dead, ['vpn on b went down within 12 s of passing the health check of step 2'])
  assert.equal(anew, ['dns on b exited and was restarted within 12 s of passing the health check of step 3'])
})

test.run()
