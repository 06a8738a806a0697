/** Identifies the code that a test runs on. */
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { lstatSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import { readTestSources } from './test-sources.ts'

export interface Revision {
  /** Ends with "+" if there are uncommitted changes. */
  readonly commit: string
  /** A hash of the files that can change the result of this test file, whose path is relative to the repository. */
  keyOf(testFile: string): string
}

const git = (root: string, ...args: readonly string[]) =>
  execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 30 })

function resolveCommit(root: string, name: string): string | null {
  const args = ['rev-parse', '--verify', '--quiet', '--end-of-options', `${name}^{commit}`]
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' })
  return status === 0 ? stdout.trim() : null
}

const isPage = (path: string) => /^[^/]+\.md$|^docs\/.*\.md$|^docs\/pictures\//.test(path)
const isTestFile = (path: string) => /^test\/.*\.test\.ts$/.test(path)
/** They only decide the order of the files, and saving them must not discard the results that they come from. */
const isDurations = (path: string) => /^test\/runner\/(slow-)?durations\.json$/.test(path)

const sha256 = (content: string | Buffer) => createHash('sha256').update(content).digest('hex')

/**
 * A result depends on every file of the checkout, except the other test files and the pages of the manual that its test
 * does not read. Returns null outside a git checkout.
 */
export function readRevision(root: string): Revision | null {
  const commit = resolveCommit(root, 'HEAD')
  if (commit === null) return null

  const hashes = hashCheckout(root)
  const paths = [...hashes.keys()].filter((path) => !isDurations(path))
  const hashAll = (some: readonly string[]) => sha256(JSON.stringify(some.map((path) => [path, hashes.get(path)])))
  const code = hashAll(paths.filter((path) => !isPage(path) && !isTestFile(path)))
  const pages = paths.filter(isPage)
  const sources = readTestSources(root)

  return {
    commit: git(root, 'status', '--porcelain') === '' ? commit : `${commit}+`,
    keyOf(testFile) {
      if (!hashes.has(testFile) || sources.readsEverything(testFile)) return hashAll(paths)
      return sha256(code + hashAll([testFile, ...sources.listPages(testFile, pages)]))
    },
  }
}

/** By path, in order. It makes no difference whether a file is committed. */
function hashCheckout(root: string): ReadonlyMap<string, string> {
  const listed = git(root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard').split('\0').slice(0, -1)
  const hashes = new Map<string, string>()
  for (const path of listed.toSorted()) {
    const file = join(root, path)
    const stats = lstatSync(file, { throwIfNoEntry: false })
    if (stats?.isSymbolicLink()) hashes.set(path, `link ${readlinkSync(file)}`)
    if (stats?.isFile()) hashes.set(path, `${stats.mode & 0o100} ${sha256(readFileSync(file))}`)
  }
  return hashes
}

/** Returns `first` and its descendants up to HEAD. Throws unless `first` is in the history of HEAD. */
export function listCommitsSince(root: string, first: string): readonly string[] {
  const commit = resolveCommit(root, first)
  if (commit === null || git(root, 'rev-list', '--count', `HEAD..${commit}`).trim() !== '0')
    throw new Error(`--since ${first} is not a commit of this branch. Choose one from "git log".`)
  return [commit, ...git(root, 'rev-list', '--ancestry-path', `${commit}..HEAD`).split('\n').slice(0, -1)]
}
