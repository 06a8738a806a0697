/**
 * Runs a simulated host's transient timers. The simulated systemd-run writes a file for each, and this module fires it
 * when due, even without an SSH connection.
 */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { SimulatedClock } from './clock.ts'
import { ignoreRaces } from './file-races.ts'

export interface SimulatedSystemdTimerRunner {
  /** Handles the timers that were armed or stopped since the last call. */
  poll(): void
  /** Forgets all timers, as a power failure would. */
  clear(): void
}

/** `run` executes a timer's command on the host. */
export function runTransientTimers(
  sim: string,
  clock: SimulatedClock,
  run: (argv: readonly string[]) => Promise<void>,
): SimulatedSystemdTimerRunner {
  const armed = join(sim, 'timers')
  const firing = join(sim, 'firing')
  // Keyed by unit. `file` is the inode of the timer file, so that a timer that is stopped and armed again restarts its
  // countdown.
  const pending = new Map<string, { readonly file: number; readonly cancel: () => void }>()
  mkdirSync(armed, { recursive: true })
  mkdirSync(firing, { recursive: true })

  const fire = async (unit: string) => {
    pending.delete(unit)
    // The file is missing if the timer was stopped at the last moment.
    if (ignoreRaces(() => renameSync(join(armed, unit), join(firing, unit))) === null) return
    const [, ...argv] = readTimerFile(join(firing, unit))
    await run(argv)
    rmSync(join(firing, unit), { force: true })
  }

  const cancel = (unit: string) => {
    pending.get(unit)?.cancel()
    pending.delete(unit)
  }

  const poll = () => {
    const units = readdirSync(armed).filter((name) => !name.startsWith('.'))
    for (const unit of pending.keys()) if (!units.includes(unit)) cancel(unit)
    for (const unit of units) {
      const file = statSync(join(armed, unit), { throwIfNoEntry: false })?.ino
      if (file === undefined || pending.get(unit)?.file === file) continue
      cancel(unit)
      const lines = ignoreRaces(() => readTimerFile(join(armed, unit)))
      if (lines === null) continue
      const seconds = Number(lines[0])
      pending.set(unit, { file, cancel: clock.after(seconds * 1000, () => void fire(unit)) })
    }
  }

  return {
    poll,
    clear() {
      for (const unit of pending.keys()) cancel(unit)
      for (const unit of readdirSync(armed)) rmSync(join(armed, unit), { force: true })
    },
  }
}

/** The first line is the delay in seconds, followed by one argument per line. */
function readTimerFile(file: string): string[] {
  return readFileSync(file, 'utf8').split('\n').slice(0, -1)
}
