/** With which exit code a run ends, and what it says: 3 where all is as before, 4 where a person has to look first. */
import { jointsOf, type Joint } from '../../rollout/steps/joint.ts'
import { irreversibleIn } from '../../rollout/steps/rollback.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import type { Ending } from '../outcome.ts'
import type { Course } from '../step/course.ts'
import { leftDisarmed } from '../step/ha/disarm-ha.ts'
import type { StepEnd } from '../step/step-end.ts'
import type { Progress } from './run.ts'
import type { Failure } from '../../failure.ts'

export interface Failed {
  /** The step that failed; null where it was something between two steps. */
  readonly step: number | null
  readonly ending: Ending
  /** Why nothing that was confirmed is to be touched now. Absent where it may be. */
  readonly hold?: string
}

/** How a run goes on after a step that was not confirmed, or that left HA disarmed. */
export function failedBy(step: Joint, end: StepEnd): Failed {
  const ending = end.kind === 'confirmed' ? null : endingOf(step, end)
  if (end.ha?.kind !== 'disarmed') return { step: step.id, ending: ending as Ending }
  return { step: step.id, ...leftDisarmed(step, ending, end.ha.failure) }
}

function endingOf({ ids, parts, writes }: Joint, end: Exclude<StepEnd, { readonly kind: 'confirmed' }>): Ending {
  const where = `${ids.length === 1 ? 'step' : 'steps'} ${ids.join(', ')}, ${parts.join(', ')} on ${writes.map(({ host }) => host).join(', ')}`
  if (end.kind === 'not-started') {
    const failure: Failure = { code: end.code, what: end.why, where, now: 'it was not begun', next: end.next }
    return { failure, exit: end.exit }
  }
  const known = Object.values(end.hosts).every(({ state }) => state === 'reverted')
  const now = [
    ...Object.entries(end.hosts).map(([host, { detail }]) => `${host}: ${detail}`),
    ...irreversibleIn([{ writes }]).map((what) => `the rollback does not undo ${what}`),
  ]
  const open = Object.keys(end.hosts).filter((host) => end.hosts[host]?.state !== 'reverted')
  const next = known
    ? `${end.disturbed === true ? 'see who else is at work there' : 'fix what is wrong, in the lab or on the host'}, and deploy again`
    : `look at ${open.join(', ')}, then deploy again: what is pending there is finished first`
  // The code names why the step failed; the exit code says whether its rollback worked.
  return { failure: { code: end.code, what: end.why, where, now: now.join('; '), next }, exit: known ? 3 : 4 }
}

/** What was under way beside the step that failed first, and was undone as well. */
export function withOthers(failed: Failed, { rollout }: Course, { ends }: Progress): Failed {
  const others = rollout.waves.flatMap(jointsOf).flatMap((step) => {
    const end = ends.get(step.id)
    return end?.kind === 'undone' && step.id !== failed.step ? [endingOf(step, end)] : []
  })
  if (others.length === 0) return failed
  const all = [failed.ending, ...others]
  const exit = all.find((each) => each.exit !== 3)?.exit ?? 3
  const failure = { ...failed.ending.failure, now: all.map((each) => each.failure.now).join('; ') }
  const open = others.find((each) => each.exit !== 3)
  const next = exit !== failed.ending.exit && open !== undefined ? open.failure.next : failure.next
  return { ...failed, ending: { failure: { ...failure, next }, exit } }
}

/** Where a run ends that is through but for what a person has to do; null where nothing is left. */
export function leftToDo({ byHand = [] }: Rollout): Ending | null {
  if (byHand.length === 0) return null
  const failure: Failure = {
    code: 'manual-action-needed',
    what: byHand.map(({ why }) => why).join('; '),
    where: byHand.map(({ service }) => service).join(', '),
    now: `everything else is in place; ${byHand.map(({ service }) => service).join(', ')} is as before`,
    next: byHand.map(({ manual }) => manual).join('; '),
  }
  return { failure, exit: 4 }
}

/** It ends as it would, and `now` is so besides. */
export function closed({ failure, exit }: Ending, now: string): Ending {
  return { failure: { ...failure, now: `${failure.now}; ${now}` }, exit }
}

/** Something stands that a person has to look at. */
export function stands({ failure }: Ending, now: string): Ending {
  return { failure: { ...failure, now: `${failure.now}; ${now}` }, exit: 4 }
}
