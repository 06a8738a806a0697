/**
 * The clock of a simulated lab. It runs in real time while a host is busy, and `pace` times faster while everything is
 * waiting.
 */
import { existsSync, closeSync, openSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import type { Clock } from '../clock.ts'
import { readIfExists } from './host-folder.ts'

export interface SimulatedClock extends Clock {
  readonly pace: number
  /**
   * Calls `callback` once after `ms` of simulated time, and returns a function that cancels it. Does not keep the
   * process alive.
   */
  after(ms: number, callback: () => void): () => void
  /** Keeps the clock at real speed until the returned function is first called. */
  markBusy(): () => void
  /** Like `sleep`, but the clock is sped up even while hosts are busy. For a program that is slow on purpose. */
  sleepDespiteWork(ms: number): Promise<void>
}

interface PendingTimer {
  readonly due: number
  readonly callback: () => void
  /** Whether this timer keeps the process alive. */
  readonly keepsAlive: boolean
}

/** The longest single real-time wait while the clock is sped up. */
const maxRealWaitMs = 20

/**
 * Creates a clock that starts at the current time. `pace` must be greater than 0. Only waiting is sped up: after each
 * wait, the clock jumps ahead by the intended amount. Time spent computing or waiting for a CPU passes at real speed.
 * If that time were sped up too, a slow machine would miss deadlines that a real host meets easily.
 */
export function createSimulatedClock(pace: number): SimulatedClock {
  if (!(pace > 0 && Number.isFinite(pace))) throw new RangeError(`pace must be a number greater than 0, not ${pace}`)
  const started = { lab: Date.now(), wall: performance.now() }
  const slow = Math.min(1, pace)
  let [busyCount, slowProgramCount, skipped] = [0, 0, 0]
  const isBusy = () => busyCount > 0 && slowProgramCount === 0
  let timer: NodeJS.Timeout | undefined
  /** Sorted by due time. */
  let pending: readonly PendingTimer[] = []
  const now = () => started.lab + (performance.now() - started.wall) * slow + skipped

  const reschedule = () => {
    clearTimeout(timer)
    const [next] = pending
    if (next === undefined) return
    const remainingMs = () => Math.max(0, next.due - now())
    const ms = Math.ceil(isBusy() ? remainingMs() / slow : Math.min(maxRealWaitMs, remainingMs() / pace))
    timer = setTimeout(() => {
      if (!isBusy()) skipped += Math.min(remainingMs(), ms * (pace - slow))
      if (remainingMs() > 0) return reschedule()
      cancel(next)
      next.callback()
    }, ms)
    if (!pending.some(({ keepsAlive }) => keepsAlive)) timer.unref()
  }
  const cancel = (entry: PendingTimer) => {
    pending = pending.filter((other) => other !== entry)
    reschedule()
  }
  const schedule = (ms: number, keepsAlive: boolean, callback: () => void) => {
    const entry: PendingTimer = { due: now() + ms, callback, keepsAlive }
    pending = [...pending, entry].toSorted((a, b) => a.due - b.due)
    reschedule()
    return entry
  }
  const changeBusyCount = (by: 1 | -1) => {
    const wasIdle = busyCount === 0
    busyCount += by
    if (wasIdle || busyCount === 0) reschedule()
  }

  return {
    pace,
    // Probe rarely, because probes are half the cost of simulated hosts and nothing on those hosts changes by itself.
    soakPauseMs: 60_000,
    maxPollIntervalMs: 8000,
    now,
    sleep: (ms) => new Promise((resolve) => void schedule(ms, true, resolve)),
    async sleepDespiteWork(ms) {
      slowProgramCount += 1
      await new Promise<void>((resolve) => void schedule(ms, true, resolve))
      slowProgramCount -= 1
      reschedule()
    },
    after(ms, callback) {
      const entry = schedule(ms, false, callback)
      return () => cancel(entry)
    },
    markBusy() {
      let ended = false
      changeBusyCount(1)
      return () => {
        if (ended) return
        ended = true
        changeBusyCount(-1)
      }
    },
  }
}

/**
 * Marks the clock as busy until the returned function is called, except while a program on the host is waiting. A
 * program signals that by writing its PID to run/sim/waits.
 */
export function markBusyForProgram(clock: SimulatedClock, sim: string): () => void {
  let done: (() => void) | null = clock.markBusy()
  const poller = setInterval(() => {
    if (isWaiting(join(sim, 'waits'))) {
      done?.()
      done = null
    } else done ??= clock.markBusy()
  }, 50).unref()
  return () => {
    clearInterval(poller)
    done?.()
  }
}

/** A process that has been killed does not count as waiting. */
function isWaiting(file: string): boolean {
  const pid = readIfExists(file)?.trim() ?? ''
  return pid !== '' && existsSync(`/proc/${pid}`)
}

export interface TimeFiles {
  /** Writes the current time. `booted` is the host's boot time in milliseconds since the epoch. */
  update(booted: number): void
  close(): void
}

/**
 * Publishes the simulated time in /proc/uptime and /run/date, because a host's programs have no other way to read it.
 * The date has the ctime(3) format. It is outside the watched folders, because it changes every second.
 */
export function openTimeFiles(folder: string, clock: Pick<Clock, 'now'>): TimeFiles {
  const uptime = openSync(join(folder, 'proc/uptime'), 'w')
  const date = openSync(join(folder, 'run/date'), 'w')
  let lastSecond = 0
  return {
    update(booted) {
      const seconds = ((clock.now() - booted) / 1000).toFixed(2)
      // Overwrite in place with a fixed length, so that a concurrent reader always sees a complete line.
      writeSync(uptime, `${`${seconds} ${seconds}`.padEnd(40)}\n`, 0)
      const second = Math.floor(clock.now() / 1000)
      if (second === lastSecond) return
      lastSecond = second
      writeSync(date, `${ctime(new Date(second * 1000))}\n`, 0)
    },
    close() {
      closeSync(uptime)
      closeSync(date)
    },
  }
}

/** Formats a date as "Mon Nov  3 18:22:04 2025". */
function ctime(date: Date): string {
  const [weekday, month, , year, time] = date.toString().split(' ')
  return `${weekday} ${month} ${String(date.getDate()).padStart(2)} ${time} ${year}`
}
