/** Compares a commit with the deployed one, and finds what a merge does besides its own change. */
import { relative, resolve, sep } from 'node:path'
import { findRepoRoot } from '../../roots.ts'
import type { LabEffect } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { openGitRepository, type CommitSummary, type GitRepository } from './git.ts'

export interface CommitsSinceDeployment {
  /** The last commit deployed to all hosts. Null if refs/quorate/deployed does not exist. */
  readonly deployed: string | null
  /** Commits that touch the lab and are not deployed yet, newest first. */
  readonly ahead: readonly CommitSummary[]
  /** Deployed commits that the other commit lacks. Deploying it would roll them back. */
  readonly behind: readonly CommitSummary[]
}

/**
 * Compares `commit` with the deployed commit. `opened` is the lab's repository, if it is already open. Returns null if
 * there is no commit to compare with. `recorded` is the hosts' commit, which replaces the ref's.
 */
export async function commitsSinceDeployment(
  labFolder: string,
  commit: string | null,
  opened?: GitRepository | null,
  recorded?: string,
): Promise<CommitsSinceDeployment | null> {
  const lab = resolve(labFolder)
  const repoRoot = findRepoRoot(lab)
  const git = opened === undefined ? await openGitRepository(repoRoot) : opened
  if (git === null || commit === null) return null
  const deployed = recorded ?? (await git.deployedCommit())
  if (deployed === null || deployed === commit) return { deployed, ahead: [], behind: [] }
  const labPath = relative(repoRoot, lab).split(sep).join('/')
  const [ahead, behind] = await Promise.all([
    git.commitsBetween(deployed, commit, labPath),
    git.commitsBetween(commit, deployed, labPath),
  ])
  return { deployed, ahead, behind }
}

/** The lists are newest first. */
export interface UndeployedBase {
  /** The commit whose deployment started but did not finish, or null. */
  readonly unfinished: string | null
  /** Undeployed commits of the base, which the merge deploys too. */
  readonly included: readonly CommitSummary[]
  /** Undeployed commits of the base, whose files the change returns to what is deployed. */
  readonly reverted: readonly CommitSummary[]
  /** Deployed commits that neither the base nor the change has. */
  readonly missing: readonly CommitSummary[]
  /** What the diff and the plan start from. Absent if that is the base. */
  readonly comparedWith?: 'deployed' | 'last-valid'
  /** Set if the change edits every part that the unfinished deployment changed. */
  readonly corrected?: true
  /** Absent if it makes no difference to the risks which commit the hosts are at. */
  readonly otherRisks?: readonly RisksFromOtherCommit[]
}

/** The risks that the plan does not show, but that the change has for hosts at another commit. */
export interface RisksFromOtherCommit {
  readonly commit: string
  /** The reasons why no rollout is safe. */
  readonly refusals: readonly string[]
  readonly effects: readonly Pick<LabEffect, 'severity' | 'action' | 'subject' | 'noun' | 'detail'>[]
}

/** Whether the change reverts every undeployed commit. */
export function isFullRevert({ included, reverted }: UndeployedBase): boolean {
  return reverted.length > 0 && included.length === 0
}

/** Whether the merge may repeat a failed step unchanged. */
export function canBeHeld(base: UndeployedBase): boolean {
  return base.unfinished !== null && base.corrected !== true && !isFullRevert(base)
}

/**
 * The change is the working tree, and `paths` are those that affect the hosts. Returns undefined unless a git ref says
 * that the hosts are at another commit.
 */
export async function findUndeployedBase(
  git: GitRepository,
  deployed: string | null,
  base: string,
  paths: readonly string[],
): Promise<UndeployedBase | undefined> {
  const unfinished = await git.unfinishedCommit()
  if (deployed === null || deployed === base)
    return unfinished === null ? undefined : { unfinished, included: [], reverted: [], missing: [] }
  // Compares files, because commits mislead after a squash merge, or if the base has both a commit and its revert.
  const [onHosts, inBase, changed, head] = await Promise.all([
    git.blobs(deployed, paths),
    git.blobs(base, paths),
    git.changedPaths(deployed, paths).then((all) => new Set(all)),
    git.head(),
  ])
  const files = unique([...onHosts.keys(), ...inBase.keys()])
  const differing = files.filter((path) => onHosts.get(path) !== inBase.get(path))
  const remaining = differing.filter((path) => changed.has(path))
  const [undeployed, included, isKnown] = await Promise.all([
    git.commitsBetween(deployed, base, ...differing),
    git.commitsBetween(deployed, base, ...remaining),
    git.isInHistory(deployed, head ?? base),
  ])
  const includedHashes = new Set(included.map(({ commit }) => commit))
  const reverted = undeployed.filter(({ commit }) => !includedHashes.has(commit))
  const missing = isKnown ? [] : await git.commitsBetween(base, deployed, ...remaining)
  return { unfinished, included, reverted, missing }
}
