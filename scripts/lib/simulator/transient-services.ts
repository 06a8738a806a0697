/**
 * Runs a simulated host's transient services. The simulated systemd-run writes a file for each, and this module runs it
 * independently of the caller.
 */
import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { appendFileSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { markBusyForProgram } from './track-busy.ts'
import type { SimulatedClock } from './clock.ts'
import { readIfExists } from './file-races.ts'

export interface SimulatedSystemdServiceRunner {
  /** Handles the services that were started or stopped since the last call. */
  poll(): void
  /** Forgets all services, as a power failure would. The caller kills their processes. */
  clear(): void
}

/** `start` starts a program on the host. `onExit` is called when a service has exited. */
export function runTransientServices(
  sim: string,
  clock: SimulatedClock,
  start: (argv: readonly string[]) => ChildProcessWithoutNullStreams,
  onExit: () => void,
): SimulatedSystemdServiceRunner {
  const requestFolder = join(sim, 'services')
  const running = new Map<string, ChildProcessWithoutNullStreams>()
  mkdirSync(requestFolder, { recursive: true })
  const isActive = (unit: string) => readIfExists(join(sim, 'units', unit))?.includes('ActiveState=active\n') === true

  const run = (unit: string) => {
    const [seconds = '0', collect, ...argv] = (readIfExists(join(requestFolder, unit)) ?? '').split('\n').slice(0, -1)
    const child = start(argv)
    running.set(unit, child)
    let result = 'exit-code'
    const done = markBusyForProgram(clock, sim)
    const limit = Number(seconds)
    const cancelTimeout =
      limit === 0 ? () => {} : clock.after(limit * 1000, () => terminate(child, () => (result = 'timeout')))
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
      if (hasEnded) rmSync(join(sim, 'units', unit), { force: true })
      else
        writeFileSync(
          join(sim, 'units', unit),
          failedUnitState(signal === null || result === 'timeout' ? result : 'signal', code),
        )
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
function terminate(child: ChildProcessWithoutNullStreams, beforeKill = () => {}): void {
  beforeKill()
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
  process.kill(-child.pid, 'SIGTERM')
}
