/** Runs deployed.sh, the workflow script that moves refs, as a job does. */
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { repositoryRoot } from '../conventions/source-tree.ts'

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

/**
 * Makes a bare repository a test double of GitHub's rule: a workflow's token may not point any ref to a commit with a
 * workflow file that no branch has with the same path and content. People, who have no GH_TOKEN here, may.
 */
export function refuseNewWorkflowFiles(bareRepository: string): void {
  const hook = `#!/bin/bash
[ -n "$GH_TOKEN" ] || exit 0
while read -r _ new _; do
  [[ $new =~ ^0+$ ]] && continue
  known=$(for branch in $(git for-each-ref --format='%(refname)' refs/heads); do git ls-tree -r "$branch" .github/workflows; done)
  file=$(git ls-tree -r "$new" .github/workflows | grep -vxF -e "$known" | head -n 1 | cut -f 2)
  [ -n "$file" ] || continue
  printf 'refusing to allow a GitHub App to create or update workflow \\140%s\\140 without \\140workflows\\140 permission\\n' "$file" >&2
  exit 1
done
`
  writeFileSync(join(bareRepository, 'hooks/pre-receive'), hook, { mode: 0o755 })
}
