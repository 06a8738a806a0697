import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Probe } from '../../renderers/renderer.ts'
import { waitUntilGroupsStayHealthy } from '../../scripts/lib/engine/step/soak.ts'
import { buildHostHealthCheckSpec } from '../../scripts/lib/hosts/groups/host-health.ts'
import { listCurrentWaits } from '../../scripts/lib/waits.ts'
import { containerProbe, scriptProbes, type Answer } from './scripted-probes.ts'

const ownProbe: Probe = { title: 'it sells', run: ['curl'], exit: [0], withinSeconds: 20 }
const starting = [1, 'db has not passed its health check yet\n'] as const

async function wait(probes: readonly Probe[], answer: (program: string, seconds: number) => Answer) {
  const host = scriptProbes(answer)
  const groups = [buildHostHealthCheckSpec('box', probes)]
  const failure = await waitUntilGroupsStayHealthy(host, { groups, lost: new Set(), until: 3_600_000 })
  return { why: failure?.why ?? null, isFinal: failure?.isFinal, seconds: host.clock.now() / 1000, calls: host.calls }
}

test('a final exit ends the wait at once, and the message quotes the command', async () => {
  const crashed = [3, 'web keeps restarting, and last exited with 1\n'] as const
  const { why, isFinal, seconds } = await wait([containerProbe, ownProbe], (program, time) =>
    program === 'curl' ? [7] : time < 3 ? starting : crashed,
  )
  assert.is(why, 'box: shop on box: web keeps restarting, and last exited with 1')
  assert.ok(isFinal)
  assert.ok(seconds < 5, String(seconds))
})

test('the same exit code does not end the wait of another probe', async () => {
  assert.is((await wait([ownProbe], () => [3])).seconds, 20)
})

test('a long wait says what it is for, and polls slowly', async () => {
  const shown = new Set<string>()
  const { seconds, isFinal, calls } = await wait([containerProbe], () => {
    for (const subject of listCurrentWaits()) shown.add(subject)
    return starting
  })
  assert.equal([seconds, isFinal], [300, undefined])
  assert.ok(calls.length < 120, String(calls.length))
  assert.ok(shown.has('shop on box: db has not passed its health check yet'), [...shown].join())
})

test("the time of the user's probe starts when the containers are ready", async () => {
  const run = (readyAt: number, passesAt: number) =>
    wait([containerProbe, ownProbe], (program, time) => {
      if (program === 'curl') return [time < passesAt ? 7 : 0]
      return time < readyAt ? starting : [0]
    })
  assert.is((await run(295, 310)).why, null)

  const broken = await run(0, Infinity)
  assert.match(broken.why ?? '', 'expected "it sells"')
  assert.is(broken.seconds, 20)
})

test('a lost connection does not cut the wait short, and a boot does not count', async () => {
  const interrupted = await wait([containerProbe], (_, time) => (time < 50 ? starting : time < 60 ? null : [0]))
  assert.is(interrupted.why, null)
  const booting = await wait([containerProbe], (_, time) => (time < 100 ? null : time < 390 ? starting : [0]))
  assert.is(booting.why, null)
})

test('an excused service fails nothing, and neither hides nor hurries another', async () => {
  const probe = { ...containerProbe, excused: ['cron'] }
  const missing = 'cron has no container\n'
  assert.is((await wait([probe], (_, time) => [3, time < 40 ? missing + starting[1] : missing])).why, null)
  const { why } = await wait([probe], () => [3, `${missing}web fails its health check\n`])
  assert.is(why, 'box: shop on box: web fails its health check')
  assert.match((await wait([probe], () => [1])).why ?? '', 'exited with 1')
})

test.run()
