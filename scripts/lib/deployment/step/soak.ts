/** Waits until groups are healthy, and then for as long as they have to stay so. */
import { healthOf, whyUnhealthy, type GroupView } from '../groups/groups.ts'
import type { Session } from '../host/session.ts'
import type { Tools } from './tools.ts'
import type { FailureCode } from '../../failure-codes.ts'

export interface Asked {
  readonly groups: readonly GroupView[]
  readonly lost: ReadonlySet<string>
  /** When to give up, by the clock: milliseconds since 1970. */
  readonly until: number
}

export interface HealthFailure {
  readonly code: Extract<FailureCode, 'group-unhealthy' | 'group-relapsed' | 'group-unstable'>
  readonly why: string
}

/** The message for a group that was healthy and then failed. */
export function describeRelapse(why: string): string {
  return `did not stay well: ${why}`
}

/** Between two looks, until all is well: most daemons are within a moment, and nobody has to wait longer for them. */
const firstPauseMs = 250
const pauseMs = 1000
/** So long members may go on naming one that is away (measured: a node is out 7 s after its VPN was stopped). */
const noticeMs = 10_000
/** Between two looks during a soak: a ring that was left and joined again meanwhile has another id, however short it was. */
const soakPauseMs = 5000

/**
 * Why it did not become well in time, or did not stay well; null where all is well.
 * A daemon is given its own `withinSeconds`; from the first time that all is well, the longest soak of the groups begins, and it begins anew
 * where what the members agree on changes, until `asked.until`.
 */
export async function settledOrNot(
  { session, clock, soaks }: Omit<Tools, 'report'>,
  asked: Asked,
): Promise<HealthFailure | null> {
  const within = asked.groups.flatMap(({ members }) => members.flatMap(({ up }) => up))
  const patience = Math.max(0, ...within.map((probe) => probe.withinSeconds)) * 1000
  const latest = Math.min(asked.until, clock.now() + patience)
  let state = await look(session, asked)
  for (let pause = firstPauseMs; state.why !== null; pause = Math.min(2 * pause, clock.againMs ?? pauseMs)) {
    if (clock.now() >= latest) return { code: 'group-unhealthy', why: state.why }
    await clock.sleep(Math.min(pause, latest - clock.now()))
    state = await look(session, asked)
  }
  soaks?.()
  const watched = asked.groups.filter((view) => !state.over.has(view))
  const soak = Math.max(0, ...watched.map(({ group }) => group.soakSeconds)) * 1000
  const first = clock.now()
  let whole = first
  let lastWell = first
  let { common } = state
  while (clock.now() < whole + soak) {
    await clock.sleep(Math.min(clock.soakPauseMs ?? soakPauseMs, whole + soak - clock.now()))
    state = await look(session, asked)
    // It went since the last look. Where that may be the step's own doing, noticed late, a daemon has as long as if it had been noticed at once.
    const patient = lastWell < first + noticeMs ? Math.max(latest, first + noticeMs) : lastWell
    const noticed = clock.now()
    while (state.why !== null) {
      const paused = state.pausesSeconds === 0 ? 0 : noticed + state.pausesSeconds * 1000
      if (clock.now() > Math.min(asked.until, Math.max(patient, paused)))
        return { code: 'group-relapsed', why: describeRelapse(state.why) }
      await clock.sleep(pauseMs)
      whole = clock.now()
      state = await look(session, asked)
    }
    lastWell = clock.now()
    const changed = changedIn(common, state.common)
    if (changed.length === 0) continue
    // Members may notice some seconds late that somebody was away, and form a new ring then: from there on they have to hold still.
    if (clock.now() > asked.until)
      return {
        code: 'group-unstable',
        why: `did not hold still: during the soak of ${soak / 1000} s ${changed.join(', ')} changed`,
      }
    whole = clock.now()
    common = state.common
  }
  return null
}

interface Look {
  /** Why not all is well; null where it is. */
  readonly why: string | null
  /** For how long that may be so. */
  readonly pausesSeconds: number
  /** By what has to hold still, in words: how it is. */
  readonly common: ReadonlyMap<string, string>
  /** Those of which nothing is left to be watched. */
  readonly over: ReadonlySet<GroupView>
}

/** Everything is asked at the same moment, so that each host is called once. */
async function look(session: Session, { groups, lost }: Asked): Promise<Look> {
  const answers = await Promise.all(groups.map(async (view) => ({ view, health: await healthOf(view, session, lost) })))
  const unwell = answers.flatMap(({ view, health }) => {
    const why = whyUnhealthy(view, health, lost)
    return why === null ? [] : [{ why, pauses: health.pausesSeconds ?? 0 }]
  })
  const reasons = unwell.map(({ why }) => why)
  const pausesSeconds = Math.min(...unwell.map(({ pauses }) => pauses))
  const common = new Map(
    answers.flatMap(({ view, health }) =>
      [...health.common].map(([title, picked]) => [`${title} of ${view.group.id}`, picked] as const),
    ),
  )
  const over = answers.flatMap(({ view, health }) => (view.isOver?.(health.common) === true ? [view] : []))
  return { why: reasons.length === 0 ? null : reasons.join('; '), pausesSeconds, common, over: new Set(over) }
}

function changedIn(was: Look['common'], is: Look['common']): readonly string[] {
  return [...is].flatMap(([what, picked]) => (was.get(what) === picked ? [] : [what]))
}
