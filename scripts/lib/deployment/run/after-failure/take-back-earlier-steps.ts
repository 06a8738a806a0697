/** Takes the confirmed steps of a failed rollout back, as an ordinary rollout of its own: planned, gated, armed, probed. */
import { compare } from '../../../bundle/compare.ts'
import type { Bundle, Rendering } from '../../../bundle/rendering.ts'
import { plan } from '../../../rollout/plan.ts'
import { jointsOf } from '../../../rollout/steps/joint.ts'
import { irreversibleIn } from '../../../rollout/steps/rollback.ts'
import type { Rollout, Step } from '../../../rollout/rollout.ts'
import { closed, stands, type Failed } from '../exit-code.ts'
import { finishRollbacks, waitsForOldAddress } from './readdressed-guests.ts'
import { carryOutAll } from '../waves.ts'
import { bundleBetween } from '../../state/held.ts'
import type { Begun, Progress, Run } from '../run.ts'
import { notOurs } from '../../state/not-ours.ts'
import { viewsOf } from '../../step/job.ts'
import { assumed } from '../../state/assumed-state.ts'
import { settledOrNot, type HealthFailure } from '../../step/soak.ts'
import type { GenerationState } from '../../state/facts.ts'
import { survey } from '../../state/survey.ts'
import { discardStep } from '../../step/files/stage-step.ts'
import { after, changedParts, type Course } from '../../step/course.ts'
import type { StepEnd } from '../../step/step-end.ts'
import type { Ending } from '../../outcome.ts'

/** How the run ends: exit 3 when all is as it was before, 4 when something stands that a person has to look at. */
export async function takeBack(run: Begun, course: Course, failed: Failed): Promise<Ending> {
  const { progress } = run
  const confirmed = course.rollout.waves.flat().filter(({ id }) => progress.ends.get(id)?.kind === 'confirmed')
  const { ending } = failed
  if (confirmed.length === 0)
    return failed.hold === undefined ? closed(ending, 'nothing else was changed') : stands(ending, failed.hold)
  const isOne = confirmed.length === 1
  const steps = `${isOne ? 'step' : 'steps'} ${confirmed.map(({ id }) => id).join(', ')}`
  const stay = `${steps} ${isOne ? 'stays' : 'stay'}`
  if (failed.hold !== undefined) return stands(ending, `${stay}: ${failed.hold}`)
  if (run.keep) return stands(ending, `${stay} (--keep)`)
  if ([...progress.ends.values()].some((end) => isOpen(end, confirmed))) {
    return stands(ending, `${stay}: while the failed step is not known to be undone, nothing else is touched`)
  }
  // Whether the daemon ran before, and with what besides these files, is not written down anywhere: stopping it could stop somebody's own.
  const unmanaged = notOurs(course.facts, course.target.hosts, confirmed)
  if (unmanaged.length > 0) {
    const why = `they replaced files that were not ours, ${unmanaged.join(', ')}, which are kept in /var/lib/quorate/adopted there`
    return stands(ending, `${stay}: ${why}`)
  }
  const unwell = await whole(run, course, confirmed)
  if (unwell !== null) return stands(ending, `${stay}: it is not safe to take them back (${unwell.why})`)
  run.report({ kind: 'waiting', detail: `all groups are healthy; taking back ${steps}` })
  const back = await backCourse(run, course, confirmed)
  if (typeof back === 'string') return stands(ending, `${stay}: ${back}`)
  const ends: Progress['ends'] = new Map()
  const again = await carryOutAll({ ...run, progress: { ...progress, ends } }, back)
  const stuck = confirmed.filter((step) => !isBack(step, back, ends))
  for (const step of confirmed) {
    if (!stuck.includes(step)) progress.back.set(step.id, 'reverted')
    else if (isTouched(step, back, ends)) progress.back.set(step.id, 'unknown')
  }
  if (again === null && stuck.length === 0) {
    const irreversible = irreversibleIn(confirmed)
    const except = irreversible.length === 0 ? '' : `, except for ${irreversible.join('; ')}`
    const last = await finishRollbacks(run, course, confirmed, failed)
    if ([...progress.ends.values()].some((end) => isOpen(end)))
      return stands(last.ending, `${steps} ${isOne ? 'was' : 'were'} taken back`)
    return closed(last.ending, `${steps} ${isOne ? 'was' : 'were'} taken back: all hosts are as before${except}`)
  }
  if (again === null)
    return stands(ending, `of ${steps}, ${stuck.map(({ id }) => id).join(', ')} could not be taken back completely`)
  const { what, now, next } = again.ending.failure
  const why = `taking back failed: ${what} (${now})`
  const both = { ...ending, failure: { ...ending.failure, next: `${next}; ${ending.failure.next}` } }
  return stands(again.hold === undefined ? ending : both, why)
}

/** Whether a host may still hold what the step brought. A guest that only waits for the rollback of one of the `confirmed` steps does not count. */
function isOpen(end: StepEnd, confirmed: readonly Step[] = []): boolean {
  if (end.kind !== 'undone') return false
  return Object.entries(end.hosts).some(
    ([host, each]) => each.state !== 'reverted' && !waitsForOldAddress(confirmed, host, each),
  )
}

/** Every group that the rollout touched has to be healthy for its soak first. */
function whole(run: Run, course: Course, confirmed: readonly Step[]): Promise<HealthFailure | null> {
  const ids = [...new Set(course.rollout.waves.flat().flatMap(({ gate }) => gate))]
  const missing = confirmed.flatMap((step) => step.missing)
  const groups = viewsOf(afterAll(course, confirmed), ids, () => missing)
  return settledOrNot(run, { groups, lost: course.lost, until: run.clock.now() + 120_000 })
}

function afterAll(course: Course, steps: readonly Step[]): Course {
  return steps.reduce((now, { writes, part }) => after(now, { writes, parts: [part] }), course)
}

async function backCourse(run: Run, course: Course, confirmed: readonly Step[]): Promise<Course | string> {
  const changed = changedParts(course.rollout)
  const { done } = afterAll(course, confirmed)
  const now = bundles(course, (host, target) =>
    bundleBetween(course.before[host] ?? null, target, changed.get(host) ?? new Set(), done.get(host) ?? new Set()),
  )
  const before = bundles(
    course,
    (host, target) => course.before[host] ?? { ...target, services: {}, parts: [], groups: [] },
  )
  const touched = new Set(
    confirmed.flatMap(({ writes }) =>
      writes.flatMap(({ host, changes }) => changes.map(({ path }) => `${host}:${path}`)),
    ),
  )
  const changes = compare(now, before).filter(({ host, path }) => touched.has(`${host}:${path}`))
  const lost = [...course.lost]
  const side = (held: Rendering) => assumed(held, course.target, course.running, lost)
  const { renderers, last, acceptOutage, postponeRestarts = false } = run
  const result = plan(side(now), side(before), changes, renderers, { last, acceptOutage, lost, postponeRestarts })
  if (result.kind === 'refused')
    return `no safe order back exists (${result.refusals.map(({ why }) => why).join('; ')})`
  const { facts } = await survey(run.session, { ...course.target, hosts: now.hosts }, [...course.facts.keys()])
  // Files that were sent ahead to a host which did not answer when they were to be removed.
  const left = [...facts.values()].flatMap(({ host, generations }) =>
    generations.flatMap(({ name, state }) => (isOnlyLaid(state) ? [{ host, generation: name }] : [])),
  )
  await discardStep(run, left)
  return {
    ...course,
    rollout: result.rollout,
    strands: result.strands,
    formation: null,
    before: now.hosts,
    assumed: side(now).hosts,
    target: before,
    facts,
    kept: {},
    done: new Map(),
    oldBytes: oldBytes(course.rollout, run.progress.ends),
    sharedWrites: [...new Set(run.progress.ends.values())].flatMap((end) =>
      end.kind === 'confirmed' ? (end.shared ?? []) : [],
    ),
    readBacks: [],
    commit: null,
  }
}

function bundles(course: Course, of: (host: string, target: Bundle) => Bundle): Rendering {
  const hosts = Object.entries(course.target.hosts).map(([host, target]) => [host, of(host, target)] as const)
  return { ...course.target, hosts: Object.fromEntries(hosts) }
}

function isOnlyLaid(state: GenerationState): boolean {
  return state === 'open' || state === 'staged'
}

/** Where the hosts keep what the confirmed steps took the place of, by "host:path". */
function oldBytes({ waves }: Rollout, ends: Progress['ends']): ReadonlyMap<string, string> {
  return new Map(
    waves.flatMap(jointsOf).flatMap(({ id, writes }) => {
      const end = ends.get(id)
      if (end?.kind !== 'confirmed') return []
      return writes.flatMap(({ host, changes }) =>
        changes.map(({ path }, index) => [`${host}:${path}`, `${end.generation}/old/${index}`] as const),
      )
    }),
  )
}

/** Whether every file that the step changed was changed back. */
function isBack(step: Step, { rollout }: Pick<Course, 'rollout'>, ends: Progress['ends']): boolean {
  const done = new Set(filesOf(rollout.waves.flat().filter(({ id }) => ends.get(id)?.kind === 'confirmed')))
  return filesOf([step]).every((file) => done.has(file))
}

/** Whether any of them may have been. Where none was, the step stands as it was confirmed. */
function isTouched(step: Step, { rollout }: Pick<Course, 'rollout'>, ends: Progress['ends']): boolean {
  const isMaybe = (end: StepEnd | undefined) => end !== undefined && (end.kind === 'confirmed' || isOpen(end))
  const maybe = new Set(filesOf(rollout.waves.flat().filter(({ id }) => isMaybe(ends.get(id)))))
  return filesOf([step]).some((file) => maybe.has(file))
}

function filesOf(steps: readonly Step[]): readonly string[] {
  return steps.flatMap(({ writes }) =>
    writes.flatMap(({ changes }) => changes.map(({ host, path }) => `${host}:${path}`)),
  )
}
