/**
 * Decides which commit `diff`, `plan`, `rehearse` and the review compare the working tree with. That is the base, unless
 * it has errors or the change repairs it before it was deployed.
 *
 * The refs only suggest where the hosts are: a failed run leaves them anywhere between the deployed commit and the base,
 * and a deployment from a workstation may not have moved the ref. The risks for the other commits are therefore listed too.
 */
import { findOtherRisks, listChangeRisks, type ChangeRisks } from '../lib/analysis/plan-with-effects.ts'
import { listRenderedFileChanges, type FileChange } from '../lib/bundle/compare.ts'
import type { LabProblemReporter, LoadedLab } from '../lib/bundle/load-lab.ts'
import {
  compareLoadedLab,
  loadWorkingTreeLab,
  type BaseRevisionComparison,
  type WorkingTreeLab,
} from '../lib/bundle/revisions/compare-with-base.ts'
import { openGitRepository, type GitRepository } from '../lib/bundle/revisions/git.ts'
import { codePathsAffectingRendering } from '../lib/bundle/revisions/render-revision.ts'
import { isInvalidLabError } from '../lib/bundle/revisions/render-with-own-version.ts'
import { findUndeployedBase, type UndeployedBase } from '../lib/bundle/revisions/undeployed-commits.ts'
import { FailureError, nullForFailure } from '../lib/failure.ts'
import { formatNeverDeployedWarning, formatUndeployedBase } from '../lib/review/text/deployed-commit-text.ts'
import { unique } from '../../renderers/shared/collections.ts'
import { pluralize } from '../../renderers/shared/words.ts'
import { formatLabProblems } from '../lib/definition/problem.ts'
import { splitProblemsByAge } from '../lib/review/review-data.ts'
import { planForReview } from '../lib/review/refusals/predict.ts'

export interface ReviewComparison {
  /** `sides.base` is the commit that was chosen. */
  readonly sides: BaseRevisionComparison
  /** The full hash of the commit that the change is made on. Null if there is none. */
  readonly changeBase: string | null
  readonly undeployed: UndeployedBase | undefined
  /** Tells a reader at the terminal how the hosts may differ from the base. Empty if there is nothing to say. */
  readonly note: string
}

interface ReviewOptions {
  readonly lab: string
  readonly base?: string | undefined
  /** Also prints in full the warnings that the base already had. */
  readonly verbose?: boolean
  /** Compares an unchanged lab with itself, even if no deployment is recorded. */
  readonly assumesDeployed?: boolean
  /** The working tree's lab, if the caller has it already. */
  readonly loaded?: LoadedLab
}

interface ReviewContext {
  readonly lab: WorkingTreeLab
  readonly git: GitRepository
  readonly base: string
  readonly deployed: string | null
  /** The paths that affect the hosts. */
  readonly paths: readonly string[]
  readonly report: LabProblemReporter
}

interface Candidate {
  readonly sides: BaseRevisionComparison
  readonly risks: ChangeRisks
  /** Set if its plan fails the review. A predicted refusal does not. */
  readonly isRejected: boolean
}

/** More undeployed commits than this, without a failed deployment, mean that the ref is not kept up to date. */
const maxUndeployedCommits = 10

const silent: LabProblemReporter = { colour: false, warnings: false, note: () => {} }

/** Throws a FailureError if the working tree's lab has errors (exit 1) or the base does not exist (exit 2). */
export async function compareLabForReview(
  options: ReviewOptions,
  report: LabProblemReporter,
): Promise<ReviewComparison> {
  const { verbose = false } = options
  const lab = await loadWorkingTreeLab(options.lab, { ...report, warnings: verbose }, options.loaded)
  const comparison = await compareWorkingTree(lab, options, report)
  if (!verbose) reportWarnings(lab, comparison.sides, report)
  return comparison
}

/** Prints the warnings that the change introduces, and only names the others. */
function reportWarnings(lab: WorkingTreeLab, { loadedBase }: BaseRevisionComparison, report: LabProblemReporter): void {
  const { problems, files } = lab.current.definition
  const { introduced, older } = splitProblemsByAge(problems, loadedBase?.definition.problems)
  if (introduced.length > 0) report.note(formatLabProblems({ problems: introduced, files }, report))
  if (older.length === 0) return
  const rules = unique(older.map(({ rule }) => rule)).join(', ')
  report.note(`${pluralize(older.length, 'older warning')}, which "quorate check" shows in full: ${rules}\n`)
}

async function compareWorkingTree(
  lab: WorkingTreeLab,
  options: ReviewOptions,
  report: LabProblemReporter,
): Promise<ReviewComparison> {
  const git = await openGitRepository(lab.repoRoot)
  const deployed = (await git?.deployedCommit()) ?? null
  const labPath = lab.labPath || '.'
  const base =
    git && (await (options.base === undefined ? findDefaultBase(git, deployed, labPath) : git.resolve(options.base)))
  if (git === null || base === null)
    return { sides: await compareLoadedLab(lab, undefined, report), changeBase: null, undeployed: undefined, note: '' }
  // An upgrade of quorate changes the hosts too.
  const context = { lab, git, base, deployed, paths: [labPath, ...codePathsAffectingRendering], report }
  const found = await findUndeployedBase(git, deployed, base, context.paths)
  const isFirst = options.base === undefined && options.assumesDeployed !== true && (await hasNoEarlierState(context))
  const { sides, ...choice }: Choice = isFirst
    ? { sides: await compareLoadedLab(lab, null, report) }
    : await chooseComparison(context, found)
  const hasChoice = Object.keys(choice).length > 0
  const undeployed = hasChoice
    ? { unfinished: null, included: [], reverted: [], missing: [], ...found, ...choice }
    : found
  const warning = options.base === undefined ? formatNeverDeployedWarning(deployed) : ''
  const text = options.base === undefined || hasChoice ? formatUndeployedBase(undeployed, deployed) : ''
  return { sides, changeBase: base, undeployed, note: `${warning}${text}` }
}

/** The merge base with the main branch. If the lab is the same as there, only its undeployed changes are left to show. */
async function findDefaultBase(git: GitRepository, deployed: string | null, labPath: string): Promise<string | null> {
  const [head, mergeBase] = await Promise.all([git.head(), git.mergeBase()])
  if (deployed === null || head === null || head === deployed || head !== mergeBase) return mergeBase
  const isUnchanged = (await git.changedPaths(head, [labPath])).length === 0
  return isUnchanged && (await git.isInHistory(deployed, head)) ? deployed : mergeBase
}

/** Whether no deployment is recorded, and there is no branch and no edit to compare either. */
async function hasNoEarlierState({ git, base, deployed, paths }: ReviewContext): Promise<boolean> {
  return deployed === null && (await git.head()) === base && (await git.changedPaths(base, paths)).length === 0
}

type Choice = Pick<UndeployedBase, 'comparedWith' | 'corrected' | 'otherRisks'> & Pick<Candidate, 'sides'>

async function chooseComparison(context: ReviewContext, undeployed: UndeployedBase | undefined): Promise<Choice> {
  const { lab, git, base } = context
  const fromDeployed = undeployed === undefined ? null : await compareWithDeployed(context, undeployed)
  const valid = await compareWithLastValid(context).catch(async (error: unknown) => {
    // For example, the base has an upgrade that cannot be installed.
    if (error instanceof FailureError && fromDeployed !== null && (await editsUndeployedFiles(context))) return null
    throw error
  })
  const lastValid = valid?.base.commit === base ? {} : ({ comparedWith: 'last-valid' } as const)
  if (fromDeployed === null) return { sides: valid as BaseRevisionComparison, ...lastValid }
  const fromBase = valid && toCandidate(valid)
  const isRepair = fromBase === null || (await prefersDeployed(context, fromBase, fromDeployed))
  const chosen = isRepair ? fromDeployed : fromBase
  const unfinished = undeployed?.unfinished ?? null
  const known = [fromBase, fromDeployed].find((each) => each?.sides.base.commit === unfinished)
  const isMerged = unfinished !== null && (await git.isInHistory(unfinished, base))
  const fromUnfinished = isMerged ? (known ?? (await tryCompare(lab, unfinished))) : null
  const otherRisks = unique([fromBase, fromUnfinished, fromDeployed]).flatMap((other) => {
    const commit = other?.sides.base.commit ?? null
    const risks = other && findOtherRisks(other.risks, chosen.risks)
    return commit === null || risks === null ? [] : [{ commit, ...risks }]
  })
  return {
    sides: chosen.sides,
    ...(isRepair ? { comparedWith: 'deployed' } : lastValid),
    ...(fromUnfinished !== null && editsEveryPart(fromDeployed.sides, fromUnfinished.sides) && { corrected: true }),
    ...(otherRisks.length > 0 && { otherRisks }),
  }
}

/** Null if the hosts are at the base, or if the ref is of no use. After a failed first deployment, they may have nothing. */
async function compareWithDeployed(context: ReviewContext, undeployed: UndeployedBase): Promise<Candidate | null> {
  const { lab, git, base, deployed } = context
  const { unfinished, included, reverted } = undeployed
  if (deployed === null) return unfinished === null ? null : toCandidate(await compareLoadedLab(lab, null, silent))
  const isBehind = included.length + reverted.length > 0 && (await git.isInHistory(deployed, base))
  const isOutdated = unfinished === null && included.length > maxUndeployedCommits
  return isBehind && !isOutdated ? await tryCompare(lab, deployed) : null
}

/** Passes over commits with errors, because they cannot have been deployed. */
async function compareWithLastValid(context: ReviewContext): Promise<BaseRevisionComparison> {
  const { lab, git, base, deployed, paths, report } = context
  for (let commit: string | null = base; ;) {
    try {
      return await compareLoadedLab(lab, commit, commit === deployed ? report : silent)
    } catch (error) {
      if (commit === null || commit === deployed || !isInvalidLabError(error)) throw error
      const previous: string | null = await git.previousVersion(commit, paths)
      // Where a shallow clone ends, the lab did not begin. The repeated comparison prints the errors.
      if (previous === null && (await git.isShallow())) return await compareLoadedLab(lab, commit, report)
      commit = previous
    }
  }
}

/**
 * A change that is refused from only one of the commits is not rejected, because the hosts may be at the other one.
 * `deploy` plans again from what they really have.
 */
async function prefersDeployed(context: ReviewContext, fromBase: Candidate, fromDeployed: Candidate): Promise<boolean> {
  if (fromDeployed.isRejected && !fromBase.isRejected) return false
  if (fromDeployed.risks.refusals.length > 0 && fromBase.risks.refusals.length === 0) return false
  return findOtherRisks(fromBase.risks, fromDeployed.risks) !== null || (await editsUndeployedFiles(context))
}

async function editsUndeployedFiles({ git, base, deployed, paths }: ReviewContext): Promise<boolean> {
  if (deployed === null) return false
  return (await git.commitsBetween(deployed, base, ...(await git.changedPaths(base, paths)))).length > 0
}

/** Whether the change edits every part that the unfinished commit changed, on every host, so that no step is the same. */
function editsEveryPart(fromDeployed: BaseRevisionComparison, fromUnfinished: BaseRevisionComparison): boolean {
  const toKey = ({ host, part }: FileChange) => `${host} ${part}`
  const edited = new Set(fromUnfinished.changes.map(toKey))
  const attempted = listRenderedFileChanges(fromDeployed.before, fromUnfinished.before)
  return attempted.length > 0 && attempted.every((change) => edited.has(toKey(change)))
}

/** Null if the commit has no lab that can be rendered. */
async function tryCompare(lab: WorkingTreeLab, commit: string): Promise<Candidate | null> {
  try {
    const sides = await compareLoadedLab(lab, commit, silent)
    return sides.base.note === null ? toCandidate(sides) : null
  } catch (error) {
    return nullForFailure(error)
  }
}

function toCandidate(sides: BaseRevisionComparison): Candidate {
  const plan = planForReview(sides)
  return { sides, risks: listChangeRisks(plan), isRejected: plan.result.kind === 'refused' }
}
