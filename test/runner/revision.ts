/** Identifies the code that a test runs on. */
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { lstatSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const git = (root: string, ...args: readonly string[]) =>
  execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 30 })

function resolveCommit(root: string, name: string): string | null {
  const args = ['rev-parse', '--verify', '--quiet', '--end-of-options', `${name}^{commit}`]
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' })
  return status === 0 ? stdout.trim() : null
}

/** Returns the commit, followed by "+" and a hash of any uncommitted changes. Returns null outside a git checkout. */
export function readRevision(root: string): string | null {
  const commit = resolveCommit(root, 'HEAD')
  if (commit === null) return null
  const diff = git(root, 'diff', '--binary', '--no-ext-diff', 'HEAD')
  const untracked = git(root, 'ls-files', '-z', '--others', '--exclude-standard').split('\0').slice(0, -1)
  if (diff === '' && untracked.length === 0) return commit
  const hash = createHash('sha256').update(diff)
  for (const path of untracked) {
    hash.update(`\0${path}\0`)
    if (lstatSync(join(root, path)).isFile()) hash.update(readFileSync(join(root, path)))
  }
  return `${commit}+${hash.digest('hex').slice(0, 16)}`
}

/** Returns `first` and its descendants up to HEAD. Throws unless `first` is in the history of HEAD. */
export function listCommitsSince(root: string, first: string): readonly string[] {
  const commit = resolveCommit(root, first)
  if (commit === null || git(root, 'rev-list', '--count', `HEAD..${commit}`).trim() !== '0')
    throw new Error(`--since ${first} is not a commit of this branch. Choose one from "git log".`)
  return [commit, ...git(root, 'rev-list', '--ancestry-path', `${commit}..HEAD`).split('\n').slice(0, -1)]
}
