import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import type { Lab } from '../../../renderers/renderer.ts'
import { findSystemProgram, systemPath } from '../../tools/system-path.ts'
import { withFilledFiles } from '../filled-files.ts'
import unitLines from './unit-lines.sh'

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

/**
 * Runs a script in a namespace, with the functions of unit-lines.sh, and returns the lines that it prints. The script's
 * $1 is the folder with the host's rendered files.
 */
export async function runWithUnitFunctions(
  lab: Lab,
  host: string,
  script: string,
  args: readonly string[] = [],
  run = inNamespace,
): Promise<readonly string[]> {
  let lines: readonly string[] = []
  await withFilledFiles(lab, (folder) => {
    const { status, stdout, stderr } = run(`${unitLines.text}\n${script}`, join(folder, host), ...args)
    assert.is(status, 0, `${stdout}${stderr}`)
    lines = stdout.split('\n').slice(0, -1)
    return Promise.resolve()
  })
  return lines
}
