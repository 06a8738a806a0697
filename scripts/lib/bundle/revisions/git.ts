/** Access to the git repository. This is the only file that imports simple-git. */
import { realpath } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import type { SimpleGit } from 'simple-git'
import { failed, type FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { askOrigin, type OriginAnswer } from './origin.ts'

export interface GitRepository {
  /** The opened folder relative to the root of the working tree, with "/". Empty at the root. */
  readonly prefix: string
  /**
   * Returns the checked-out commit, or null before the first commit. `uncommitted` is true if there are modified or
   * untracked files.
   */
  current(): Promise<{ readonly commit: string | null; readonly uncommitted: boolean }>
  /** Returns the checked-out commit, or null before the first commit. */
  head(): Promise<string | null>
  /** Returns the parent of HEAD, or null if there is none. */
  parent(): Promise<string | null>
  /**
   * Returns the newest commit before `commit` in which these paths were different, following first parents. Null if the
   * clone has none.
   */
  previousVersion(commit: string, paths: readonly string[]): Promise<string | null>
  /** Returns the blob IDs of a commit's files at and below these paths, by path relative to the folder. */
  blobs(commit: string, paths: readonly string[]): Promise<ReadonlyMap<string, string>>
  /**
   * Returns the files among `paths` whose current content could not be restored from the commit: modified, ignored and
   * assume-unchanged files. The files must exist, and paths are relative to the folder.
   */
  unrecoverableFiles(commit: string, paths: readonly string[]): Promise<readonly string[]>
  /** Lists the files below the folder that git tracks, or that "git add" would add. Paths are relative to the folder. */
  visibleFiles(): Promise<readonly string[]>
  /** Returns the full hash of a revision. Throws a FailureError (exit 2) if there is no such commit. */
  resolve(revision: string): Promise<string>
  /**
   * Returns the merge base of HEAD and the main branch, or null before the first commit. Throws a FailureError (exit 2)
   * if there is none.
   */
  mergeBase(): Promise<string | null>
  /** Returns the last commit deployed to all hosts, from refs/quorate/deployed. Null if the ref does not exist. */
  deployedCommit(): Promise<string | null>
  /**
   * Atomically moves refs/quorate/deployed to `to` if it still points to `from` (null: if it does not exist). Returns
   * false if the ref has moved in the meantime. Throws a FailureError if git cannot update it.
   */
  moveDeployed(to: string, from: string | null): Promise<boolean>
  /**
   * Returns the commit whose deployment started but did not reach all hosts, from refs/quorate/unfinished. Null if the
   * ref does not exist.
   */
  unfinishedCommit(): Promise<string | null>
  /** Points refs/quorate/unfinished to a commit, or deletes the ref if the commit is null. */
  setUnfinished(commit: string | null): Promise<void>
  /** Whether the repository has the commit with this full hash. */
  hasCommit(commit: string): Promise<boolean>
  /** Lists the refs with these full names, and those below them. */
  branches(...patterns: readonly string[]): Promise<readonly BranchRef[]>
  /** Asks the remote "origin" for the commit of this branch. */
  askOrigin(branch: string): Promise<OriginAnswer>
  /** Whether a commit, given by its full hash, is `to` or one of its ancestors. False if the repository lacks either. */
  isAncestor(commit: string, to: string): Promise<boolean>
  /**
   * Whether a commit, given by its full hash, is in the history of `to`. A squash merge counts too, and is recognized
   * by a later commit with the same tree. False if the repository lacks either.
   */
  isInHistory(commit: string, to: string): Promise<boolean>
  isShallow(): Promise<boolean>
  /** The patches of the commits that added or deleted files below `path`, newest first. */
  addedAndDeletedFiles(path: string): Promise<readonly string[]>
  /** The lines that any commit of the history has added below `path`, in one text. */
  addedLines(path: string): Promise<string>
  /** The text of a file in a commit, or null if it has no such file. The path is relative to the repository root. */
  readFile(commit: string, path: string): Promise<string | null>
  /** The last 100 committed texts of a file, newest first. The path is relative to the folder. */
  fileVersions(path: string): Promise<readonly string[]>
  /**
   * Lists the commits in `to` but not in `from` that touch one of the paths, newest first. Paths are relative to the
   * folder.
   */
  commitsBetween(from: string, to: string, ...paths: readonly string[]): Promise<readonly CommitSummary[]>
  /** Like `commitsBetween`, for the last `count` commits in a range. It follows only the first parent of a merge. */
  lastCommits(range: string, paths: readonly string[], count: number): Promise<readonly CommitWithParent[]>
  /**
   * Lists the files below `path` in which a commit of `to` but not of `from` adds or removes a line that matches the
   * extended regular expression. Paths are relative to the folder.
   */
  filesWithChangedLine(from: string, to: string, pattern: string, path: string): Promise<readonly string[]>
  /**
   * Lists the files at or below the given paths that differ between the commit and the working tree, including
   * untracked files. Paths are relative to the folder.
   */
  changedPaths(commit: string, paths: readonly string[]): Promise<readonly string[]>
  /**
   * Lists all files that differ between the commit and the working tree, including untracked files. Paths are relative
   * to the repository root.
   */
  changedAnywhere(commit: string): Promise<readonly string[]>
  /**
   * Checks the commit out into a new worktree, without running hooks. The folder must not exist. `sparsePath` limits the
   * checkout to one path relative to the repository root, which is much faster in a large repository. If the commit
   * lacks that path, nothing is checked out.
   */
  addWorktree(folder: string, commit: string, sparsePath?: string): Promise<void>
  /** Removes a worktree, even if it has changes. */
  removeWorktree(folder: string): Promise<void>
  /** Prunes the worktrees whose folder no longer exists. */
  prune(): Promise<void>
}

export interface CommitSummary {
  /** The full hash. */
  readonly commit: string
  /** The first line of the commit message. This is untrusted text. */
  readonly subject: string
}

export interface CommitWithParent extends CommitSummary {
  /** Null for the first commit, also of a shallow clone. */
  readonly parent: string | null
  /** The second parent of a merge. */
  readonly merged: string | null
}

/** Names are full, such as "refs/heads/main". */
export interface BranchRef {
  readonly name: string
  readonly commit: string
  /** The ref that a symbolic ref points to. Otherwise empty. */
  readonly target: string
  /** Empty if the branch tracks none. */
  readonly upstream: string
  readonly isCheckedOut: boolean
}

/** Outside refs/heads, so it is not a branch and a clone does not fetch it. */
export const lastDeployedCommitGitRef = 'refs/quorate/deployed'

/** While this ref exists, deploying a different commit needs the user's explicit consent. */
export const unfinishedDeploymentGitRef = 'refs/quorate/unfinished'

/**
 * Makes every fetch replace the two refs with those of the origin. That can discard what a deployment from this clone has
 * recorded, which is safe because deployments go by the hosts' records. Only --prune removes a ref that the origin has deleted.
 */
export const fetchRefsAdvice = `run "git config --add remote.origin.fetch '+refs/quorate/*:refs/quorate/*'" once, and then "git pull --prune"`

export const unshallowAdvice = 'this is a shallow clone; run "git fetch --unshallow" (in CI: fetch-depth: 0)'

/** Candidates for the main branch, in order of preference. */
const mainBranches = [
  'refs/remotes/origin/HEAD',
  'refs/remotes/origin/main',
  'refs/heads/main',
  'refs/remotes/origin/master',
  'refs/heads/master',
]

/** Options of "git log" that print every change in the same form, whatever the user's configuration is. */
const plainPatches = ['-m', '--patch', '--no-renames', '--no-color', '--no-ext-diff', '--no-textconv']

/**
 * Opens the repository that contains the folder. Returns null if there is none or git is not installed. Throws a
 * FailureError (exit 2) if git refuses the folder.
 */
export async function openGitRepository(folder: string): Promise<GitRepository | null> {
  const git = createClient(await realpath(folder))
  const output = await git.raw('rev-parse', '--is-inside-work-tree', '--show-prefix').catch((error: unknown) => {
    const message = error instanceof Error ? error.message.trim() : String(error)
    if (/not a git repository|spawn git ENOENT/.test(message)) return ''
    const next = 'fix the error that git reports, then try again'
    throw gitError('git-failed', `git cannot open ${folder}: ${message}`, next, error)
  })
  const [isInside, rawPrefix = ''] = output.split('\n')
  if (isInside !== 'true') return null
  const knownCommits = new Map<string, Promise<boolean>>()
  const isCachedAncestor = cacheHistoryQuery((commit, to) => isAncestor(git, commit, to))
  return {
    prefix: rawPrefix.replace(/\/$/, ''),
    current: () => readStatus(git),
    head: () => findCommit(git, 'HEAD'),
    parent: () => findCommit(git, 'HEAD^'),
    previousVersion: async (commit, paths) => {
      const changed = (await git.raw('rev-list', '--max-count=1', '--first-parent', commit, '--', ...paths)).trim()
      return changed === '' ? null : await findCommit(git, `${changed}^`)
    },
    blobs: (commit, paths) => listBlobs(git, commit, paths),
    unrecoverableFiles: async (commit, paths) => {
      if (paths.length === 0) return []
      const committed = await listBlobs(git, commit, paths)
      // hash-object applies git's own conversions, such as line endings.
      const hashes = (await git.raw('hash-object', '--', ...paths)).split('\n')
      return paths.filter((path, index) => committed.get(path) !== hashes[index])
    },
    visibleFiles: () => readRecords(git.raw('ls-files', '--cached', '--others', '--exclude-standard', '-z')),
    resolve: (revision) => resolveRevision(git, revision),
    mergeBase: () => mergeBase(git),
    deployedCommit: () => findRecordedCommit(git, lastDeployedCommitGitRef),
    moveDeployed: (to, from) => moveDeployed(git, to, from),
    unfinishedCommit: async () => {
      // for-each-ref is used because it lists the ref even if its commit cannot be read.
      const ref = await git.raw('for-each-ref', '--format=%(objectname)', unfinishedDeploymentGitRef)
      return ref.trim() === '' ? null : ((await findRecordedCommit(git, ref.trim())) ?? ref.trim())
    },
    setUnfinished: async (commit) => {
      if (commit === null) await git.raw('update-ref', '-d', unfinishedDeploymentGitRef)
      else await git.raw('update-ref', unfinishedDeploymentGitRef, commit)
    },
    hasCommit: (commit) => knownCommits.getOrInsertComputed(commit, () => hasCommit(git, commit)),
    branches: (...patterns) => listBranches(git, patterns),
    askOrigin: async (branch) => {
      const remotes = (await git.raw('remote')).split('\n')
      if (!remotes.includes('origin')) return { kind: 'answered', commit: null }
      const fetchHead = (await git.raw('rev-parse', '--git-path', 'FETCH_HEAD')).trim()
      return await askOrigin(folder, branch, resolve(await realpath(folder), fetchHead))
    },
    isAncestor: isCachedAncestor,
    isInHistory: cacheHistoryQuery(
      async (commit, to) => (await isCachedAncestor(commit, to)) || (await isSquashed(git, commit, to)),
    ),
    isShallow: () => isShallow(git),
    readFile: async (commit, path) => {
      const entry = await git.raw('ls-tree', '--full-tree', commit, '--', path)
      const blob = /^\d+ blob (\w+)/.exec(entry)?.[1]
      return blob === undefined ? null : await git.raw('cat-file', 'blob', blob)
    },
    fileVersions: async (path) => {
      const log = await git.raw('log', '--max-count=100', '--diff-filter=AM', '--format=%H', '--', path)
      const commits = log.match(/\w+/g) ?? []
      return await Promise.all(commits.map((commit) => git.raw('cat-file', 'blob', `${commit}:./${path}`)))
    },
    addedAndDeletedFiles: async (path) => {
      const patches = ['--first-parent', ...plainPatches]
      return (await git.raw('log', ...patches, '--diff-filter=AD', '--format=%x00', '--', path)).split('\0')
    },
    addedLines: async (path) => {
      const patches = await git.raw('log', '--full-history', ...plainPatches, '--unified=0', '--format=', '--', path)
      return (patches.match(/(?<=^\+).*/gm) ?? []).join('\n')
    },
    commitsBetween: async (from, to, ...paths) => {
      if (paths.length === 0) return []
      const literal = paths.map((path) => `:(literal)${path}`)
      const lines = await readRecords(git.raw('log', '-z', '--format=%H %s', `${from}..${to}`, '--', ...literal))
      return lines.map((line) => ({ commit: line.split(' ')[0]!, subject: line.slice(line.indexOf(' ') + 1) }))
    },
    lastCommits: async (range, paths, count) => {
      const options = ['-z', '--first-parent', `--max-count=${count}`, '--format=%H %P%n%s']
      const lines = await readRecords(
        git.raw('log', ...options, range, '--', ...paths.map((path) => `:(literal)${path}`)),
      )
      return lines.map((line) => {
        const [hashes = '', subject = ''] = line.split('\n')
        const [commit = '', parent, merged] = hashes.split(' ')
        return { commit, parent: parent || null, merged: merged ?? null, subject }
      })
    },
    filesWithChangedLine: (from, to, pattern, path) => {
      const names = ['-z', '--format=', '--name-only', '--relative', '--no-renames', '--no-textconv']
      return readRecords(git.raw('log', ...names, `-G${pattern}`, `${from}..${to}`, '--', `:(literal)${path}`))
    },
    changedPaths: (commit, paths) =>
      readRecords(
        git.raw('diff', '--name-only', '--no-renames', '--relative', '-z', commit, '--', ...paths),
        git.raw('ls-files', '--others', '--exclude-standard', '-z', '--', ...paths),
      ),
    changedAnywhere: (commit) =>
      readRecords(
        git.raw('diff', '--name-only', '--no-renames', '--no-relative', '-z', commit),
        git.raw('ls-files', '--others', '--exclude-standard', '--full-name', '-z', '--', ':(top)'),
      ),
    addWorktree: (target, commit, sparsePath) => addWorktree(git, target, commit, sparsePath),
    removeWorktree: async (target) => {
      await git.raw('worktree', 'remove', '--force', '--force', target)
    },
    prune: async () => {
      await git.raw('worktree', 'prune')
    },
  }
}

/** Initializes a repository with the branch "main" and no commit. Returns false if git is not installed. */
export async function initGitRepository(folder: string): Promise<boolean> {
  const git = createClient(folder)
  const { installed } = await git.version()
  if (installed) await git.raw('init', '--initial-branch=main')
  return installed
}

/**
 * Returns "a1b2c3d", or "a1b2c3d + uncommitted" if the working tree has changes. Null before the first commit and
 * outside a repository.
 */
export async function describeCurrentRevision(repoRoot: string): Promise<string | null> {
  const git = await openGitRepository(repoRoot)
  const { commit, uncommitted } = (await git?.current()) ?? { commit: null, uncommitted: false }
  return commit === null ? null : `${commit.slice(0, 7)}${uncommitted ? ' + uncommitted' : ''}`
}

/**
 * Creates the git client, with three adjustments:
 * - It emits an empty chunk after each command's output, because simple-git waits an extra 50 ms for a command that
 * printed nothing.
 * - It disables the repository's hooks.
 * - It drops variables such as GIT_DIR, which inside a hook would point to another repository.
 */
function createClient(folder: string): SimpleGit {
  // The CommonJS build loads faster than the ES module.
  const { simpleGit } = createRequire(import.meta.url)('simple-git') as typeof import('simple-git')
  const git = simpleGit(folder, { config: ['core.hooksPath=/dev/null'], unsafe: { allowUnsafeHooksPath: true } })
  const { PATH = '', HOME = '/nonexistent' } = process.env
  return git
    .env({ PATH, HOME, LC_ALL: 'C' })
    .outputHandler((_command, stdout) => void stdout.once('end', () => stdout.emit('data', Buffer.alloc(0))))
}

async function readStatus(git: SimpleGit): Promise<{ commit: string | null; uncommitted: boolean }> {
  const status = await git.raw('status', '--porcelain=v2', '--branch', '--no-ahead-behind', '--untracked-files=normal')
  const lines = status.split('\n').filter((line) => line !== '')
  const oid = lines.find((line) => line.startsWith('# branch.oid '))?.split(' ')[2] ?? ''
  // Before the first commit, the oid is "(initial)".
  return { commit: isHash(oid) ? oid : null, uncommitted: lines.some((line) => !line.startsWith('# ')) }
}

async function listBlobs(git: SimpleGit, commit: string, paths: readonly string[]): Promise<Map<string, string>> {
  const lines = await readRecords(git.raw('ls-tree', '-r', '-z', commit, '--', ...paths))
  // Each line is "MODE TYPE ID", a tab and the path.
  return new Map(lines.map((line) => [line.slice(line.indexOf('\t') + 1), line.split(/[ \t]/)[2] ?? '']))
}

/** Splits the output of commands that run with -z. */
async function readRecords(...commands: readonly Promise<string>[]): Promise<readonly string[]> {
  const output = (await Promise.all(commands)).join('')
  return output.split('\0').filter((record) => record !== '')
}

async function resolveRevision(git: SimpleGit, revision: string): Promise<string> {
  const legal = /^[^-\p{Cc}\s:][^\p{Cc}\s:]*$/u.test(revision) && revision.length <= 255
  const commit = legal ? await findCommit(git, revision) : null
  if (commit !== null) return commit
  const next = (await isShallow(git))
    ? `${unshallowAdvice}, or specify another commit`
    : 'specify a branch, a tag or a commit; in CI, fetch it first (fetch-depth: 0)'
  throw gitError('revision-not-found', `${JSON.stringify(revision)} is not a commit in this repository`, next)
}

async function mergeBase(git: SimpleGit): Promise<string | null> {
  const head = await findCommit(git, 'HEAD')
  if (head === null) return null
  const specifyBase = 'specify the base with --base REV'
  for (const branch of mainBranches) {
    const main = await findCommit(git, branch)
    if (main === null) continue
    const base = await git.raw('merge-base', head, main).catch(() => '')
    if (base.trim() !== '') return base.trim()
    const advice = (await isShallow(git)) ? unshallowAdvice : 'fetch the full history (fetch-depth: 0)'
    throw gitError('revision-not-found', `HEAD and ${branch} have no commit in common`, `${advice}, or ${specifyBase}`)
  }
  const what = `there is no main branch to compare with (looked for ${mainBranches.join(', ')})`
  // A shallow clone has only one branch, so "git fetch --unshallow" alone would not fetch the main branch.
  const fetchAll = `this is a shallow clone; run "git fetch --unshallow origin '+refs/heads/*:refs/remotes/origin/*'" (in CI: fetch-depth: 0)`
  throw gitError('revision-not-found', what, (await isShallow(git)) ? `${fetchAll}, or ${specifyBase}` : specifyBase)
}

async function isShallow(git: SimpleGit): Promise<boolean> {
  return (await git.raw('rev-parse', '--is-shallow-repository')).trim() === 'true'
}

async function listBranches(git: SimpleGit, patterns: readonly string[]): Promise<readonly BranchRef[]> {
  // The name of a ref cannot have a colon.
  const format = '--format=%(refname):%(objectname):%(symref):%(upstream):%(HEAD)'
  const lines = (await git.raw('for-each-ref', format, ...patterns)).split('\n').filter((line) => line !== '')
  return lines.map((line) => {
    const [name = '', commit = '', target = '', upstream = '', mark] = line.split(':')
    return { name, commit, target, upstream, isCheckedOut: mark === '*' }
  })
}

async function hasCommit(git: SimpleGit, commit: string): Promise<boolean> {
  return isHash(commit) && (await findCommit(git, commit)) !== null
}

/** Returns the commit's hash, or null if git reports an error because the commit does not exist. */
async function findCommit(git: SimpleGit, revision: string): Promise<string | null> {
  const known = verifiedCommits.get(git) ?? new Set()
  if (known.has(revision)) return revision
  const output = await git.raw('rev-parse', '--verify', '--end-of-options', `${revision}^{commit}`).catch(() => '')
  if (!isHash(output.trim())) return null
  verifiedCommits.set(git, known.add(output.trim()))
  return output.trim()
}

/**
 * Like findCommit, but reads a marker as its parent. .github/actions/deployed.sh pushes a marker if GitHub refuses a ref
 * to the commit itself.
 */
async function findRecordedCommit(git: SimpleGit, ref: string): Promise<string | null> {
  const output = await git.raw('rev-list', '--max-count=1', '--format=%P %s', `${ref}^{commit}`, '--').catch(() => '')
  const commit = /^(\w+) quorate marker for \1$/m.exec(output)?.[1] ?? /^commit (\w+)/.exec(output)?.[1] ?? ''
  if (!isHash(commit)) return null
  verifiedCommits.set(git, (verifiedCommits.get(git) ?? new Set<string>()).add(commit))
  return commit
}

/**
 * Caches, per repository, the full hashes that git has confirmed as commits, because a run looks up the deployed commit
 * several times.
 */
const verifiedCommits = new WeakMap<SimpleGit, Set<string>>()

function isHash(text: string): boolean {
  return /^[0-9a-f]{40,64}$/.test(text)
}

async function moveDeployed(git: SimpleGit, to: string, from: string | null): Promise<boolean> {
  try {
    // For a ref that does not exist yet, git expects all zeros as the old value.
    await git.raw('update-ref', lastDeployedCommitGitRef, to, from ?? '0'.repeat(to.length))
    return true
  } catch (error) {
    const now = await git.raw('for-each-ref', '--format=%(objectname)', lastDeployedCommitGitRef).catch(() => '')
    if (now.trim() !== (from ?? '')) {
      const isMarker = from !== null && isHash(now.trim()) && (await findRecordedCommit(git, now.trim())) === from
      return isMarker && (await moveDeployed(git, to, now.trim()))
    }
    const what = `git could not update ${lastDeployedCommitGitRef}: ${error instanceof Error ? error.message.trim() : String(error)}`
    const next = `fix the error that git reports, then run: git update-ref ${lastDeployedCommitGitRef} ${to}`
    throw failed('git-failed', 'git', { what, now: `all hosts are at ${to}`, next, cause: error })
  }
}

type HistoryQuery = (commit: string, to: string) => Promise<boolean>

/** Cached because a commit's history never changes, and a run queries it both before and after taking the lease. */
function cacheHistoryQuery(query: HistoryQuery): HistoryQuery {
  const results = new Map<string, Promise<boolean>>()
  return (commit, to) =>
    isHash(to) ? results.getOrInsertComputed(`${commit} ${to}`, () => query(commit, to)) : query(commit, to)
}

async function isAncestor(git: SimpleGit, commit: string, to: string): Promise<boolean> {
  if (!isHash(commit)) return false
  if (commit === to) return true
  const found = await Promise.all([findCommit(git, commit), findCommit(git, to)])
  return !found.includes(null) && (await git.raw('rev-list', '--max-count=1', `${to}..${commit}`)).trim() === ''
}

async function isSquashed(git: SimpleGit, commit: string, to: string): Promise<boolean> {
  if (!(await hasCommit(git, commit)) || (await findCommit(git, to)) === null) return false
  const [tree, since] = await Promise.all([
    git.raw('rev-parse', `${commit}^{tree}`),
    git.raw('log', '--format=%T', `${commit}..${to}`),
  ])
  return since.split('\n').includes(tree.trim())
}

async function addWorktree(git: SimpleGit, target: string, commit: string, sparsePath?: string): Promise<void> {
  if (sparsePath === undefined) {
    await git.raw('worktree', 'add', '--detach', target, commit)
    return
  }
  const path = `:(top,literal)${sparsePath}`
  const [committed] = await Promise.all([
    git.raw('ls-tree', '--full-tree', '--name-only', commit, '--', sparsePath),
    git.raw('worktree', 'add', '--detach', '--no-checkout', target, commit),
  ])
  if (committed !== '') await createClient(target).raw('checkout', commit, '--', path)
}

function gitError(code: FailureCode, what: string, next: string, cause?: unknown): FailureError {
  return failed(code, 'git', { what, now: 'nothing was compared', next, exit: 2, cause })
}
