/** Runs deployed.sh, the workflow script that moves refs, as a job does. */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { repositoryRoot } from '../house/source-tree.ts'

/**
 * Runs the script in a clone of a real repository. Returns its exit code, all its output (`words`) and its standard
 * output alone (`printed`).
 */
export function runDeployedScript(clone: string, ...args: readonly string[]) {
  const env = { PATH: process.env['PATH'], HOME: clone, GH_TOKEN: 'poison', GIT_CONFIG_NOSYSTEM: '1' }
  const { status, stdout, stderr } = spawnSync('bash', [join(repositoryRoot, '.github/actions/deployed.sh'), ...args], {
    cwd: clone,
    env,
    encoding: 'utf8',
  })
  return { status, words: stdout + stderr, printed: stdout.trim() }
}
