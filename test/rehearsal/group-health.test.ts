import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Group } from '../../renderers/renderer.ts'
import { waitForTwinHealth } from '../../scripts/lib/rehearsal/sampling/group-health.ts'

const groups = ['slow', 'other'].map((id): Group => {
  const up = [{ title: `${id} runs`, run: [id], exit: [0], withinSeconds: 0 }]
  const members = [{ id: `${id}@n1`, host: 'n1', votes: 1, needs: [], provides: [], up }]
  return { id, kind: 'pool', minimum: 1, soakSeconds: 0, members, agree: [] }
})

/** `exits` lists the successive exit codes of each group's probe. Later probes exit with 0. */
function machineWith(exits: Readonly<Record<string, number[]>>) {
  const asked: string[] = []
  const exec = (words: readonly string[]) => {
    const group = words.at(-1) ?? ''
    asked.push(group)
    return Promise.resolve({ exit: exits[group]?.shift() ?? 0, stdout: '', stderr: '' })
  }
  return { asked, machine: (name: string) => ({ name, isOn: true, exec }) }
}

test('only unhealthy groups are polled again, and the wait ends when all are healthy in the same pass', async () => {
  const { asked, machine } = machineWith({ slow: [1, 1], other: [0, 1] })
  assert.is(await waitForTwinHealth(groups, machine, Infinity), null)
  assert.is(asked.join(' '), 'slow other slow slow slow other other slow other')
})

test('on timeout, every unhealthy group is reported', async () => {
  const { machine } = machineWith({ slow: [1], other: [3] })
  assert.is(
    await waitForTwinHealth(groups, machine, -1),
    'expected "slow runs", but slow exited with 1; expected "other runs", but other exited with 3',
  )
})

test.run()
