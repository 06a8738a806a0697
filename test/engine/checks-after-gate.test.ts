/** Which members may still be down after a step. All three were down when the run was planned. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listChecksAfterGate } from '../../scripts/lib/engine/step/quorum-gate.ts'
import { probeGroupHealth } from '../../scripts/lib/hosts/groups/group-health.ts'
import { fakeSession } from '../deployment/raw-calls.ts'
import { sketchRendering } from '../rollout/sketch.ts'
import { namedProbe } from './scripted-gate.ts'

const hosts = ['a', 'b', 'c']
const ids = hosts.map((host) => `dns@${host}`)
const rendering = sketchRendering(
  hosts.map((host) => ({ host, part: 'dns', layer: 3 })),
  [{ id: 'dns', minimum: 0, members: ids.map((id) => ({ id, up: [namedProbe(id)] })) }],
)
const group = rendering.hosts['a']!.groups[0]!

const failsEveryProbe = fakeSession((_host, _verb, _args, input = []) => {
  const ran = input.map((_probe, index) => ['ran', `${index}`, '1', '0', '0'])
  return Promise.resolve({ records: [...ran, ['said', '']], refused: null })
})

/** Returns the members that fail the step, if none is up after it. */
async function listFaults(interrupts: readonly string[], downAtGate: readonly string[]) {
  const spec = { group, members: group.members, mayBeDown: new Set(ids) }
  const [check] = listChecksAfterGate({ verifyHealthChecks: [spec], step: { id: 1, interrupts } } as never, downAtGate)
  const { down } = await probeGroupHealth(check!, failsEveryProbe, new Set())
  return [...down.keys()]
}

test('a member that had recovered at the gate must come back if the step interrupts it', async () => {
  assert.equal(await listFaults(['dns@a', 'dns@b'], ['dns@b', 'dns@c']), ['dns@a'])
})

test('a member may stay down if it was down at the gate, or if the step leaves it alone', async () => {
  assert.equal(await listFaults(['dns@a'], ['dns@a']), [])
})

test.run()
