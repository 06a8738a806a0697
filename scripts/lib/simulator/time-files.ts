/** Publishes the simulated time in files, because a host's programs have no other way to read it. */
import { closeSync, openSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import type { Clock } from '../clock.ts'

export interface TimeFiles {
  /** Writes the current time. `booted` is the host's boot time in milliseconds since the epoch. */
  update(booted: number): void
  close(): void
}

/**
 * Opens /proc/uptime and /run/date, which has the ctime(3) format. The date is outside the watched folders, because it
 * changes every second.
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
