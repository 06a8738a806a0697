/** Runs the programs of simulated hosts, each in its own process group so that none can be left behind. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process'
import reaper from './reaper.sh'

export interface SimulatedProcessManager {
  /** Starts a program in a new process group, without inheriting the environment of this process. */
  start(host: string, argv: readonly string[], options: SimulatedSpawnOptions): ChildProcessWithoutNullStreams
  /** Kills all programs of a host and resolves when they have exited. */
  kill(host: string): Promise<void>
  /** Kills the programs of all hosts. */
  close(): Promise<void>
}

export interface SimulatedSpawnOptions {
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string
}

/** Also starts a guard process that kills any remaining programs if this process is killed. */
export function startProcessManager(): SimulatedProcessManager {
  const running = new Map<ChildProcessWithoutNullStreams, { readonly host: string; readonly exited: Promise<void> }>()
  const guard = spawn('/bin/sh', ['-c', reaper.text], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] })
  const guardExited = new Promise<void>((resolve) => guard.once('close', () => resolve()))
  // If the guard is killed manually, the lab keeps running without it.
  guard.stdin.on('error', () => guard.stdin.destroy())
  guard.unref()
  ;(guard.stdin as unknown as { unref(): void }).unref()

  const notifyGuard = (sign: '+' | '-', group: number) => {
    if (guard.stdin.writable) guard.stdin.write(`${sign} ${group}\n`)
  }

  const killMatching = async (matches: (host: string) => boolean) => {
    const targets = [...running].filter(([, { host }]) => matches(host))
    for (const [child] of targets) killGroup(child)
    await Promise.all(targets.map(([, { exited }]) => exited))
  }

  return {
    start(host, [program = '', ...args], { env, cwd }) {
      const child = spawn(program, args, { cwd, env, detached: true })
      const exited = new Promise<void>((resolve) => {
        child.once('close', () => {
          running.delete(child)
          if (child.pid !== undefined) notifyGuard('-', child.pid)
          resolve()
        })
      })
      running.set(child, { host, exited })
      if (child.pid !== undefined) notifyGuard('+', child.pid)
      return child
    },
    kill: (host) => killMatching((name) => name === host),
    async close() {
      await killMatching(() => true)
      // Keep the event loop alive until the guard exits, because nothing else may be pending.
      guard.ref()
      guard.stdin.end()
      await guardExited
    },
  }
}

/** Kills the whole group, because it can outlive its leader. */
function killGroup(child: ChildProcessWithoutNullStreams): void {
  if (child.pid === undefined) return
  try {
    process.kill(-child.pid, 'SIGKILL')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}
