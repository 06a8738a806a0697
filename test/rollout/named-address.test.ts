/** Tests changing and removing a host's address while files on other hosts refer to it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { expectRefusals, expectRollout, rolloutShape } from './lab.ts'
import { type PartSketch, sketchRendering } from './sketch.ts'

/** Two hosts share the address `held` (null for none), and a third host has a file that contains `told`. */
function lab(held: string | null, told: string): LabRendering {
  const told1: PartSketch = { host: 'c', part: 'dhcp', layer: 1, files: told }
  const owners = ['a', 'b'].map((host): PartSketch => ({
    host,
    part: 'router',
    layer: 8,
    files: `has ${held}`,
    onRemove: { interrupts: [`router@${host}`] },
  }))
  const parts = [told1, ...(held === null ? [] : owners)]
  const router = {
    id: 'router',
    minimum: 1,
    offers: [{ kind: 'address', title: 'the router', network: 'lan', address: held ?? '' } as const],
    members: ['a', 'b'].map((host) => ({ id: `router@${host}` })),
  }
  const made = sketchRendering(parts, held === null ? [] : [router])
  const texts = parts.flatMap(({ files }) => (typeof files === 'string' ? [files] : []))
  return { ...made, contents: Object.fromEntries(texts.map((text) => [text, [text]])) }
}

test('a file that refers to a new virtual IP changes after the hosts that hold that address', () => {
  const order = rolloutShape(expectRollout(lab('10.0.0.1', 'go by 10.0.0.1'), lab('10.0.0.2', 'go by 10.0.0.2'))).flat()
  assert.equal(order, ['router@a', 'router@b', 'dhcp@c'])
  const other = rolloutShape(
    expectRollout(lab('10.0.0.1', 'go by 10.0.0.1'), lab('10.0.0.2', 'go by 10.0.0.20')),
  ).flat()
  assert.is(other[0], 'dhcp@c', 'a longer address with the same prefix does not count')
})

test('removing a virtual IP that files still refer to is refused, unless the outage is accepted', () => {
  const [refusal] = expectRefusals(lab('10.0.0.1', 'go by 10.0.0.1'), lab(null, 'go by 10.0.0.1'))
  assert.match(refusal?.why ?? '', /10\.0\.0\.1,.*\(\/etc\/dhcp on c\)/)
  assert.match(refusal?.waysOut.join() ?? '', '--accept-outage router')
  const accepted = expectRollout(lab('10.0.0.1', 'go by 10.0.0.1'), lab(null, 'go by 10.0.0.1'), {
    acceptOutage: ['router'],
  })
  assert.is(accepted.waves.flat().length, 2)
  const because = expectRollout(lab('10.0.0.1', 'go by 10.0.0.1'), lab(null, 'go by itself'))
    .waves.flat()
    .at(-1)?.because
  assert.match(because?.join() ?? '', 'no host has 10.0.0.1 after')
})

test('a rollback can remove a new virtual IP together with the files that refer to it', () => {
  const deployed = lab('10.0.0.1', 'go by 10.0.0.1')
  const rollout = expectRollout(deployed, { ...lab(null, 'go by itself'), contents: deployed.contents })
  assert.is(rollout.waves.flat().length, 3)
})

test.run()
