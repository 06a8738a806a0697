/** Compares the checked-out branch with the origin's main branch. */
import type { BranchRef, GitRepository } from './git.ts'

/** Both names are short, such as "main". */
export interface CheckedOutBranch {
  readonly name: string
  /** The origin's name of the main branch. */
  readonly main: string
  readonly isMain: boolean
  /** The commit of the origin's main branch at the last fetch. */
  readonly originCommit: string
}

const local = 'refs/heads/'
const origin = 'refs/remotes/origin/'

/** Null if HEAD is detached, or if the clone knows neither origin/HEAD nor origin/main. */
export async function findCheckedOutBranch(git: GitRepository): Promise<CheckedOutBranch | null> {
  // git omits an origin/HEAD whose branch is gone.
  const refs = await git.branches(local, `${origin}HEAD`, `${origin}main`)
  const originHead = refs.find(({ name, target }) => name === `${origin}HEAD` && target.startsWith(origin))
  const originMain = refs.find(({ name }) => name === `${origin}main`)
  const remote = originHead === undefined ? originMain : { ...originHead, name: originHead.target }
  const current = refs.find(({ isCheckedOut }) => isCheckedOut)
  if (remote === undefined || current === undefined) return null

  const main = remote.name.slice(origin.length)
  const namesake = refs.find(({ name }) => name === local + main)
  const isMain = namesake === undefined ? isMainUnderOtherName(current, remote) : namesake === current
  return { name: current.name.slice(local.length), main, isMain, originCommit: remote.commit }
}

/** The upstream alone proves nothing, because "git switch -c topic origin/main" sets it too. */
function isMainUnderOtherName({ name, upstream, commit }: BranchRef, remote: BranchRef): boolean {
  const hasUsualName = name === `${local}main` || name === `${local}master`
  return upstream === remote.name && (hasUsualName || commit === remote.commit)
}
