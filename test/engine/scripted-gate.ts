/** Runs the real planner and gate against members whose health a test decides. */
import type { Id, Probe } from '../../renderers/renderer.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { planLiveRollout } from '../../scripts/lib/deploy/live-rollout.ts'
import { buildGateSpecs } from '../../scripts/lib/engine/step/job.ts'
import { assertStepSafeToStart } from '../../scripts/lib/engine/step/quorum-gate.ts'
import { markRolloutStepConfirmed, type RolloutState } from '../../scripts/lib/engine/step/rollout-state.ts'
import { asFailure, failed } from '../../scripts/lib/failure.ts'
import { uncollectedChecks } from '../../scripts/lib/hosts/operations/checks.ts'
import { mergeSameHostStepsInWave, type MergedStep } from '../../scripts/lib/rollout/steps/merge-steps.ts'
import { fakeSession } from '../deployment/raw-calls.ts'

/** Fails while its name is in `failing`. */
export const namedProbe = (name: string): Probe => ({ title: name, run: ['probe', name], exit: [0], withinSeconds: 0 })

export interface GateScene {
  readonly before: LabRendering
  readonly after: LabRendering
  /** A step removes the members that it repairs. */
  readonly failing: Set<string>
  readonly unreachable?: readonly string[]
  readonly lost?: readonly string[]
  readonly last?: readonly string[]
  readonly acceptOutage?: readonly Id[]
  readonly apply?: boolean
  /** What an agreement check prints. */
  report?(host: string): string
  onPlanned?(): void
  /** Called with the steps of a wave that have passed their gates. */
  onWave?(steps: readonly MergedStep[]): void
}

/** Returns the hosts of the steps that started, by wave, and then the code of the refusal. */
export async function runGates(scene: GateScene) {
  const { before, after, failing, lost = [], last = [], acceptOutage = [], apply = true } = scene
  const asked = new Set<string>()
  const session = fakeSession((host, _verb, _args, input = []) => {
    if (scene.unreachable?.includes(host))
      return Promise.reject(failed('host-unreachable', host, { what: `${host} is gone`, now: '-', next: '-' }))
    const output = scene.report?.(host) ?? ''
    const names = input.map((fields) => fields.at(-1)!)
    for (const name of names) asked.add(name)
    const ran = names.map((name, index) => ['ran', `${index}`, failing.has(name) ? '1' : '0', `${output.length}`, '0'])
    return Promise.resolve({ records: [...ran, ['said', btoa(output.repeat(names.length))]], refused: null })
  })
  const progress = { checks: uncollectedChecks, warnings: [] }
  const clock = { now: () => 0 }
  const run = {
    session,
    clock,
    apply,
    acceptOutage,
    without: lost,
    deployLast: last,
    renderers: [],
    progress,
    report() {},
  }
  const changes = listRenderedFileChanges(before, after).filter(({ host }) => !lost.includes(host))
  const input = { before, after, changes, observed: { pmxcfsByHost: {}, stoppedGuests: [] } }
  const found = { before, target: after, facts: new Map() }

  const course: string[] = []
  try {
    const planned = await planLiveRollout(run as never, input, found as never)
    const position = { before: before.hosts, assumed: before.hosts, lost: new Set(lost), confirmedParts: new Map() }
    let state = { ...planned, ...found, ...position } as unknown as RolloutState
    scene.onPlanned?.()
    for (const wave of apply ? planned.rollout.waves : []) {
      const steps = mergeSameHostStepsInWave(wave)
      for (const step of steps) {
        const job = { step, gateHealthChecks: buildGateSpecs(state, step), lost: state.lost, acceptOutage, nodes: [] }
        await assertStepSafeToStart(run as never, job)
      }
      course.push(steps.map(({ writes }) => writes[0]?.host).join('+'))
      scene.onWave?.(steps)
      for (const id of steps.flatMap(({ repairs = [] }) => repairs)) failing.delete(id)
      state = steps.reduce(markRolloutStepConfirmed, state)
    }
    return { course: course.join(' '), digest: planned.rollout.digest, asked }
  } catch (error) {
    const { failure } = asFailure(error)
    return { course: [...course, failure.code].join(' '), failure, asked }
  }
}
