/**
 * Soaks of a rollout on copies. What a kind of step does to its host is waited for in full once: on the first host, or on the last one where the rollout
 * ends with it, for its end is watched in any case. On the other hosts that wait is shorter, and what the units do later is looked at while the rollout
 * goes on (aftercare.ts).
 */
import type { Clock } from '../deployment/clock.ts'
import type { Event } from '../deployment/event.ts'

export interface Soaks {
  /** For the deployment: time passes faster by it while nothing is done but to wait for what another host goes through in full. */
  readonly clock: Clock
  /** Is to be told of everything before anybody else is. */
  hear(event: Event): void
  /** Steps whose soak was shorter. */
  shortened(): readonly number[]
}

/** How many times faster such a soak is over. */
const pace = 8
/** Whoever sleeps longer has seen that all is well, and only watches whether it stays so; daemons that are not up yet are asked every second. Milliseconds. */
const askingMs = 1000
/** Between two looks whether others are at work by now. Milliseconds. */
const sliceMs = 100

interface Underway {
  readonly ids: readonly number[]
  readonly kind: string
  /** What the clock was ahead when it began. Milliseconds. */
  readonly ahead: number
}

/** `full`: from this step on no soak is shorter. */
export function soaksOf(wall: Clock, full: number): Soaks {
  const kinds = new Map<number, string>()
  const known = new Set<string>()
  const underway = new Map<number, Underway>()
  const shortened = new Set<number>()
  /** The kinds of the last wave's steps, by id. */
  let last = new Map<number, string | undefined>()
  let [ahead, soaking, hasFailed] = [0, 0, false]
  const now = () => wall.now() + ahead
  const isAsLast = (id: number) => [...last.values()].includes(kinds.get(id))
  const isElsewhere = ({ ids, kind }: Underway) =>
    ids.every((id) => id < full && !last.has(id)) && (known.has(kind) || ids.every(isAsLast))
  /** Whoever does anything else needs the time that it really takes. */
  const mayHurry = () =>
    !hasFailed && underway.size > 0 && soaking === underway.size && [...underway.values()].every(isElsewhere)

  const soak = async (ms: number) => {
    const [due, least] = [now() + ms, wall.now() + ms / pace]
    soaking += 1
    try {
      while (now() < due) {
        await wall.sleep(Math.min(sliceMs, due - now()))
        if (now() >= due || wall.now() < least || !mayHurry()) continue
        ahead += due - now()
        for (const { ids } of underway.values()) for (const id of ids) shortened.add(id)
      }
    } finally {
      soaking -= 1
    }
  }

  const hear = (event: Event) => {
    if (event.kind === 'planned') {
      for (const { id, part, writes } of event.rollout.waves.flat())
        kinds.set(id, JSON.stringify([part, writes.map(({ acts }) => acts)]))
      last = new Map(event.rollout.waves.at(-1)?.map(({ id }) => [id, kinds.get(id)]))
    }
    if (event.kind === 'failed') {
      // The timers on the hosts know nothing of a clock that is ahead.
      ahead = underway.get(event.step)?.ahead ?? ahead
      hasFailed = true
    }
    if (event.kind !== 'phase') return
    const ids = [event.step, ...(event.also ?? [])]
    const kind = JSON.stringify(ids.map((id) => kinds.get(id)))
    if (event.phase === 'gated') underway.set(event.step, { ids, kind, ahead })
    if (event.phase !== 'probed') return
    underway.delete(event.step)
    known.add(kind)
  }

  return {
    clock: { ...wall, now, sleep: (ms) => (ms > askingMs ? soak(ms) : wall.sleep(ms)) },
    hear,
    shortened: () => [...shortened].toSorted((a, b) => a - b),
  }
}
