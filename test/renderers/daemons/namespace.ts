import { spawnSync } from 'node:child_process'
import { findSystemProgram, systemPath } from '../../tools/system-path.ts'

export interface NamespaceResult {
  readonly status: number | null
  readonly stdout: string
  readonly stderr: string
}

/**
 * Runs a shell script as root of new network and mount namespaces. The script may add interfaces and mount over /etc.
 * Nothing persists, and no packet leaves the namespace.
 */
export function inNamespace(script: string, ...args: readonly string[]): NamespaceResult {
  return runUnshared('-rnmp', script, args)
}

/**
 * Like `inNamespace`, but as the machine's real root, which may change groups. The script can modify the machine,
 * except for its networks and mounts.
 */
export function inNamespaceAsRealRoot(script: string, ...args: readonly string[]): NamespaceResult {
  return runUnshared('-nmp', script, args)
}

function runUnshared(flags: string, script: string, args: readonly string[]): NamespaceResult {
  const { status, stdout, stderr } = spawnSync(
    'unshare',
    [flags, '--fork', '--mount-proc', '--kill-child', 'sh', '-c', script, 'sh', ...args],
    {
      encoding: 'utf8',
      timeout: 360_000,
      // unshare ignores all other signals. Killing it also ends everything that the script started.
      killSignal: 'SIGKILL',
      env: { PATH: systemPath, LC_ALL: 'C' },
    },
  )
  return { status, stdout, stderr }
}

/** Returns why a test that needs these programs cannot run here, or null if it can. */
export function daemonSkipReason(...programs: readonly [string, ...string[]]): string | null {
  const absent = programs.filter((program) => findSystemProgram(program) === null)
  if (absent.length > 0) return `${absent.join(', ')} not installed`
  return inNamespace('true').status === 0 ? null : 'no namespaces here'
}
