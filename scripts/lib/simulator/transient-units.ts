/**
 * Runs a simulated host's transient services and timers. The simulated systemd-run writes a file for each, and this
 * module runs it independently of the caller, even without an SSH connection.
 */
import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  rmSync,
  writeFileSync,
  readFileSync,
  renameSync,
  statSync,
} from 'node:fs'
import { join } from 'node:path'
import { markBusyForProgram, type SimulatedClock } from './clock.ts'
import { readIfExists, ignoreRaces } from './host-folder.ts'

interface UnitRunner {
  /** Handles the units that were started or stopped since the last call. */
  poll(): void
  /** Forgets all units, as a power failure would. The caller kills their processes. */
  clear(): void
}

/** `start` starts a program on the host. `onExit` is called when a service has exited. */
export function runTransientServices(
  sim: string,
  clock: SimulatedClock,
  start: (argv: readonly string[]) => ChildProcessWithoutNullStreams,
  onExit: () => void,
): UnitRunner {
  const requestFolder = join(sim, 'services')
  const running = new Map<string, ChildProcessWithoutNullStreams>()
  mkdirSync(requestFolder, { recursive: true })
  const isActive = (unit: string) => readIfExists(join(sim, 'units', unit))?.includes('ActiveState=active\n') === true

  const run = (unit: string) => {
    const [seconds = '0', collect, ...argv] = (readIfExists(join(requestFolder, unit)) ?? '').split('\n').slice(0, -1)
    const child = start(argv)
    running.set(unit, child)
    let result: string | undefined
    const done = markBusyForProgram(clock, sim)
    const limit = Number(seconds)
    const timeOut = () => {
      result = 'timeout'
      terminate(child)
    }
    const cancelTimeout = limit === 0 ? () => {} : clock.after(limit * 1000, timeOut)
    const logOutput = (chunk: Buffer) => {
      for (const line of chunk.toString().split('\n').filter(Boolean))
        appendFileSync(join(sim, 'journal'), `${unit}: ${line}\n`)
    }
    child.stdin.end()
    child.stdout.on('data', logOutput)
    child.stderr.on('data', logOutput)
    child.once('error', done)
    child.once('close', (code, signal) => {
      done()
      cancelTimeout()
      // The host lost power, so the result must not be visible after the next boot.
      if (running.get(unit) !== child) return
      running.delete(unit)
      const hasEnded = code === 0 || collect === 'yes' || !isActive(unit)
      result ??= signal === null ? 'exit-code' : 'signal'
      if (hasEnded) rmSync(join(sim, 'units', unit), { force: true })
      else writeFileSync(join(sim, 'units', unit), failedUnitState(result, code))
      rmSync(join(requestFolder, unit), { force: true })
      onExit()
    })
  }

  return {
    poll() {
      for (const [unit, child] of running) if (!isActive(unit)) terminate(child)
      for (const unit of readdirSync(requestFolder)) if (!unit.startsWith('.') && !running.has(unit)) run(unit)
    },
    clear() {
      running.clear()
      for (const unit of readdirSync(requestFolder)) rmSync(join(requestFolder, unit), { force: true })
    },
  }
}

function failedUnitState(result: string, code: number | null): string {
  return `ActiveState=failed\nSubState=failed\nResult=${result}\nNRestarts=0\nExecMainPID=0\nExecMainStatus=${code ?? 15}\n`
}

/** Signals the whole process group, as systemd stops everything that a service started. */
function terminate(child: ChildProcessWithoutNullStreams): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
  process.kill(-child.pid, 'SIGTERM')
}

/** `run` executes a timer's command on the host. */
export function runTransientTimers(
  sim: string,
  clock: SimulatedClock,
  run: (argv: readonly string[]) => Promise<void>,
): UnitRunner {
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
