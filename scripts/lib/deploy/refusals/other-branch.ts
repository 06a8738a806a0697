/** Keeps a branch that was left checked out from being deployed by accident. */
import { usageError } from '../../failure.ts'
import type { DeploymentGitRefs } from '../git-refs.ts'

/** Throws a FailureError (exit 2) unless --at names the commit. A dry run only reports it. */
export function refuseOtherBranch(
  { branch, isExplicit }: Pick<DeploymentGitRefs, 'branch' | 'isExplicit'>,
  apply: boolean,
  note: (text: string) => void,
): void {
  if (branch === null || branch.isMain || isExplicit) return

  const what = `the branch ${branch.name} is checked out, but the main branch is ${branch.main}`
  const next = `merge the branch, run "git switch ${branch.main}" and deploy again; to deploy ${branch.name} deliberately: quorate deploy --apply --at HEAD`
  if (apply) throw usageError('other-branch', 'git', { what, next })
  note(`${what}, so --apply needs --at HEAD, and destroys no guest\n`)
}
