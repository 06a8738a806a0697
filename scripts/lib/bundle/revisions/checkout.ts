/** The commit that a command works with, and how other commits relate to it. */
import { posix } from 'node:path'
import type { LabRendering } from '../rendering.ts'
import type { CommitWithParent, GitRepository } from './git.ts'
import type { OriginAnswer } from './origin.ts'
import { tryRenderLabAtGitRevision, type RevisionRenderRequest } from './render-revision.ts'

/**
 * Where a commit is, seen from the checkout:
 * - same, behind: it is the checkout's commit, or one of its ancestors.
 * - squashed: it has entered the checkout's history through a squash merge.
 * - ahead: its own history has the checkout's commit.
 * - other-branch: neither has the other in its history.
 * - unknown: the clone lacks it, or is too shallow to tell.
 */
export type CommitRelation = 'same' | 'behind' | 'squashed' | 'ahead' | 'other-branch' | 'unknown'

/** Whether the checkout may lack changes of that commit. An unknown commit counts as newer. */
export function isNewer(relation: CommitRelation | null): boolean {
  return relation === 'ahead' || relation === 'other-branch' || relation === 'unknown'
}

/** What refs/quorate/ said when the command began. The refs may be missing or out of date. */
export interface DeploymentRefs {
  /** The last commit that reached all hosts. */
  readonly deployed: string | null
  /** A commit whose deployment began and did not reach all hosts. Only deployments read it. */
  readonly unfinished?: string | null
}

/** All commits are full hashes. Those that come from a host may be any text. */
export interface Checkout extends DeploymentRefs {
  /** HEAD, or the commit that --at names. */
  readonly commit: string
  relate(commit: string): Promise<CommitRelation>
  /** Whether the commit is in the history of the deployed ref. */
  isCoveredByRef(commit: string): Promise<boolean>
  /** Whether the checkout has a commit that `since` lacks, and that touches this file of the lab. */
  hasChangedFile(path: string, since: string): Promise<boolean>
  /** The guests whose file has gained or lost the key "destroy" in any commit that `since` lacks. */
  listChangedDestroyKeys(since: string): Promise<readonly string[]>
  /** The last commits that touch these files or folders of the lab, newest first. See `lastCommits`. */
  listLastCommits(paths: readonly string[], count: number, range?: string): Promise<readonly CommitWithParent[]>
  isShallow(): Promise<boolean>
  /** The only question that needs the network. */
  askOrigin(branch: string): Promise<OriginAnswer>
  /**
   * Renders the lab at a commit with the running quorate release, so that two commits differ only in their labs. Returns
   * null if this clone cannot render it.
   */
  render(commit: string): Promise<LabRendering | null>
}

export function createCheckout(
  git: GitRepository,
  commit: string,
  { deployed, unfinished = null }: DeploymentRefs,
  request: Omit<RevisionRenderRequest, 'revision'>,
): Checkout {
  // Most nodes are at the same commit.
  const changedKeys = new Map<string, Promise<readonly string[]>>()
  const originAnswers = new Map<string, Promise<OriginAnswer>>()
  const renderings = new Map<string, Promise<LabRendering | null>>()
  const findChangedKeys = async (since: string) => {
    const files = await git.filesWithChangedLine(since, commit, 'destroy', posix.join(request.labPath, 'guests'))
    return files.map((path) => posix.basename(path, '.yaml'))
  }

  return {
    commit,
    deployed,
    unfinished,
    relate: (other) => relateCommit(git, other, commit),
    isCoveredByRef: async (other) => deployed !== null && (await git.isInHistory(other, deployed)),
    async hasChangedFile(path, since) {
      const commits = await git.commitsBetween(since, commit, posix.join(request.labPath, path))
      return commits.length > 0
    },
    listChangedDestroyKeys: (since) => changedKeys.getOrInsertComputed(since, () => findChangedKeys(since)),
    listLastCommits: (paths, count, range = commit) =>
      git.lastCommits(
        range,
        paths.map((path) => posix.join(request.labPath, path)),
        count,
      ),
    isShallow: () => git.isShallow(),
    askOrigin: (branch) => originAnswers.getOrInsertComputed(branch, () => git.askOrigin(branch)),
    render: (revision) =>
      renderings.getOrInsertComputed(revision, () => tryRenderLabAtGitRevision({ ...request, revision })),
  }
}

async function relateCommit(git: GitRepository, other: string, own: string): Promise<CommitRelation> {
  if (other === own) return 'same'
  if (await git.isAncestor(other, own)) return 'behind'
  if (!(await git.hasCommit(other))) return 'unknown'
  if (await git.isInHistory(other, own)) return 'squashed'
  if (await git.isInHistory(own, other)) return 'ahead'
  return (await git.isShallow()) ? 'unknown' : 'other-branch'
}
