/** Time in an embedded lab: as on the wall while something works on a host, and `pace` times faster while all only wait. */
import type { Clock } from '../../deployment/clock.ts'

export interface PacedClock extends Clock {
  readonly pace: number
  /** Calls `act` once, after `ms` of the lab's time; the returned function calls it off. Does not keep the process alive. */
  after(ms: number, act: () => void): () => void
  /** Something works from here on, until the returned function is called for the first time. */
  work(): () => void
}

interface Waiting {
  readonly due: number
  readonly act: () => void
  /** Whether the process stays alive for it. */
  readonly holds: boolean
}

/** Of one wait on the wall. Milliseconds. */
const longestWait = 20

/**
 * A clock that starts at the present; `pace` is a number above 0. Only waiting is shortened: on a slow machine work takes longer, and were
 * that multiplied too, a deadline would pass that a real host keeps with ease. So time jumps after each wait, by what was meant to be
 * waited: that this process computed meanwhile, or got no processor, counts once.
 */
export function pacedClock(pace: number): PacedClock {
  if (!(pace > 0 && Number.isFinite(pace))) throw new RangeError(`pace is ${pace}; it has to be a number above 0`)
  const started = { lab: Date.now(), wall: performance.now() }
  const slow = Math.min(1, pace)
  let [works, skipped] = [0, 0]
  let timer: NodeJS.Timeout | undefined
  /** The next one first. */
  let waiting: readonly Waiting[] = []
  const now = () => started.lab + (performance.now() - started.wall) * slow + skipped

  const wind = () => {
    clearTimeout(timer)
    const [next] = waiting
    if (next === undefined) return
    const left = () => Math.max(0, next.due - now())
    const ms = Math.ceil(works > 0 ? left() / slow : Math.min(longestWait, left() / pace))
    timer = setTimeout(() => {
      if (works === 0) skipped += Math.min(left(), ms * (pace - slow))
      if (left() > 0) return wind()
      callOff(next)
      next.act()
    }, ms)
    if (!waiting.some(({ holds }) => holds)) timer.unref()
  }
  const callOff = (one: Waiting) => {
    waiting = waiting.filter((other) => other !== one)
    wind()
  }
  const wait = (ms: number, holds: boolean, act: () => void) => {
    const one: Waiting = { due: now() + ms, act, holds }
    waiting = [...waiting, one].toSorted((a, b) => a.due - b.due)
    wind()
    return one
  }
  const turn = (by: 1 | -1) => {
    const wasIdle = works === 0
    works += by
    if (wasIdle || works === 0) wind()
  }

  return {
    pace,
    // Probes are half of what simulated hosts cost, and on them nothing changes by itself.
    soakPauseMs: 60_000,
    againMs: 8000,
    now,
    sleep: (ms) => new Promise((resolve) => void wait(ms, true, resolve)),
    after(ms, act) {
      const one = wait(ms, false, act)
      return () => callOff(one)
    },
    work() {
      let ended = false
      turn(1)
      return () => {
        if (ended) return
        ended = true
        turn(-1)
      }
    },
  }
}
