/** Tests which steps may end their crash watch early. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostAction, Renderer, RolloutLayer } from '../../renderers/renderer.ts'
import { mergeSameHostStepsInWave } from '../../scripts/lib/rollout/steps/merge-steps.ts'
import { expectRollout, transitionOnlyRenderer } from './lab.ts'
import { type PartSketch, sketchRendering } from './sketch.ts'

const reload: readonly HostAction[] = [
  { unit: 'web.service', do: 'start' },
  { unit: 'web.service', do: 'reload' },
]
const renderer: Renderer = {
  ...transitionOnlyRenderer('web', { kind: 'rolling' }),
  reloadCheck: () => ({ run: ['webctl', 'version'] }),
}

interface Change {
  readonly hosts?: readonly string[]
  readonly layer?: RolloutLayer
  readonly acts?: readonly HostAction[]
  readonly hasGroup?: boolean
  readonly kind?: 'pool' | 'quorum'
  readonly service?: Renderer
  setting?(host: string, version: string): string
}

function plan({
  hosts = ['a', 'b', 'c'],
  layer = 1,
  acts = reload,
  hasGroup = true,
  kind = 'pool',
  setting,
  service,
}: Change) {
  const side = (version: string) => {
    const parts = hosts.map((host): PartSketch => {
      const value = setting?.(host, version) ?? version
      return { host, part: 'web', layer, files: value, settings: { value }, effect: { acts } }
    })
    const members = hosts.map((host) => ({ id: `web@${host}` }))
    return sketchRendering(parts, hasGroup ? [{ id: 'web', kind, minimum: 0, members }] : [])
  }
  return expectRollout(side('old'), side('new'), {}, [service ?? renderer])
}

const shortened = (change: Change) =>
  plan(change)
    .waves.flatMap(mergeSameHostStepsInWave)
    .flatMap(({ reloaded, writes }) => (reloaded === undefined ? [] : [writes[0]?.host]))

test('the canary keeps its full watch, and the hosts after it are planned without one', () => {
  assert.equal(
    plan({})
      .waves.flat()
      .map(({ seconds, reloaded }) => [seconds, reloaded]),
    [
      [15, undefined],
      [3, [{ unit: 'web.service', run: ['webctl', 'version'] }]],
      [3, [{ unit: 'web.service', run: ['webctl', 'version'] }]],
    ],
  )
})

test('a single host is its own canary', () => {
  assert.equal(shortened({ hosts: ['a'] }), [])
})

test('a host with a different change is its own canary', () => {
  assert.equal(shortened({ setting: (host, version) => (host === 'c' ? `${version} too` : version) }), ['b'])
})

test('a restart, the start of another unit, and every layer from the router on keep the full watch', () => {
  for (const act of [{ unit: 'web.service', do: 'restart' } as const, { unit: 'web.timer', do: 'start' } as const])
    assert.equal(shortened({ acts: [...reload, act] }), [])
  for (const layer of [0, 3, 4, 5, 6, 7, 8, 9] as const) assert.equal(shortened({ layer }), [], `layer ${layer}`)
})

test('rules that are read back from the kernel also count in the access layer, but not for a firewall or a network', () => {
  const service: Renderer = {
    ...renderer,
    reloadCheck: () => ({ run: ['nft', 'list', 'ruleset'], isKernelOnly: true }),
  }
  assert.equal(shortened({ service, layer: 5 }), ['b', 'c'])
  for (const layer of [0, 3, 4, 6, 7, 8, 9] as const) assert.equal(shortened({ service, layer }), [], `layer ${layer}`)
})

test('a daemon that no gate has found running keeps the full watch', () => {
  assert.equal(shortened({ hasGroup: false }), [])
})

test('a merged step keeps the full watch if another of its parts acts on the same unit', () => {
  const step = plan({}).waves[1]![0]!
  const mergeWith = (unit: string) => {
    const writes = [{ host: 'b', changes: [], acts: [{ unit, do: 'reload' as const }] }]
    const { reloaded: _, ...other } = { ...step, id: 9, part: 'zone', writes }
    return mergeSameHostStepsInWave([step, other])[0]?.reloaded
  }
  assert.is(mergeWith('web.service'), undefined)
  assert.equal(mergeWith('zone.service'), [{ unit: 'web.service', run: ['webctl', 'version'] }])
})

const records: Renderer = { ...renderer, reloadCheck: () => ({ run: ['webctl', 'records'], isRecordsOnly: true }) }

test('a change of records is planned without a soak, on the first host too', () => {
  const steps = plan({ service: records }).waves.flatMap(mergeSameHostStepsInWave)
  assert.equal(
    steps.map(({ seconds, provenGroups }) => [seconds, provenGroups]),
    Array.from({ length: 3 }, () => [3, ['web']]),
  )
  assert.equal(shortened({ service: records, hosts: ['a'] }), ['a'])
})

test('records keep the soak with a restart, in a quorum, and in a layer that risks a network', () => {
  assert.equal(shortened({ service: records, acts: [{ unit: 'web.service', do: 'restart' }] }), [])
  assert.equal(shortened({ service: records, kind: 'quorum' }), [])
  for (const layer of [0, 3, 4, 5, 6, 7, 8, 9] as const)
    assert.equal(shortened({ service: records, layer }), [], `layer ${layer}`)
})

test('a merged step keeps the soak of each group that a part without a proof needs', () => {
  const step = plan({ service: records }).waves[0]![0]!
  const mergeWith = (whole: readonly string[]) => {
    const { reloaded: _, ...other } = {
      ...step,
      id: 9,
      part: 'zone',
      whole,
      writes: [{ ...step.writes[0]!, acts: [] }],
    }
    return mergeSameHostStepsInWave([step, other])[0]?.provenGroups
  }
  assert.equal([mergeWith([]), mergeWith(['zone']), mergeWith(['web'])], [['web'], ['web'], undefined])
})

test.run()
