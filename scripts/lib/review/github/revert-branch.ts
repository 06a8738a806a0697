/** The branch that reverts a commit whose deployment failed. .github/actions/deployed.sh creates it. */
import { codeSpan } from '../markdown/markdown.ts'

/**
 * conflicts: the branch exists but does not merge cleanly. refused: GitHub rejected the push. none: there is nothing to
 * revert.
 */
export const revertBranchStates = ['made', 'conflicts', 'refused', 'none'] as const
export type RevertBranchState = (typeof revertBranchStates)[number]

/**
 * Returns Markdown list items. `commit` is a full hash. `repository` is "https://github.com/owner/name", and must be
 * safe to link.
 */
export function revertInstructions(
  commit: string,
  revert: RevertBranchState | null,
  repository: string | null,
): readonly string[] {
  if (revert === null || revert === 'none') return []
  const branch = `quorate/revert-${commit.slice(0, 12)}`
  const name =
    repository === null ? codeSpan(branch) : `[${codeSpan(branch)}](${repository}/compare/${branch}?expand=1)`
  const restores = 'restores the last commit that is recorded as deployed'
  const command = codeSpan(createRevertBranchCommand(commit))
  const instructions = {
    made: `open a pull request from ${name} and merge it; that branch ${restores}`,
    conflicts: `${name} ${restores}, but conflicts with later merges; resolve the conflicts and merge it`,
    refused: `quorate could not push a revert branch; create one with ${command}, delete any guest's file to which that adds the key destroy, then push and merge it`,
  }
  return [`Revert: ${instructions[revert]}`]
}

/** "git revert" is not enough, because it refuses a merge commit and undoes only the last of several commits. */
function createRevertBranchCommand(commit: string): string {
  const short = commit.slice(0, 12)
  return [
    'git fetch origin',
    `git switch -c revert-${short} ${short}`,
    'git fetch origin refs/quorate/deployed',
    'git restore -SW -s FETCH_HEAD -- :/ ":/!.github"',
    `git commit -m "Revert ${short}"`,
  ].join(' && ')
}
