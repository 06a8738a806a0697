/** Whether a deployment may begin while the one before it is not over. */
import { unfinishedRef, type Git } from '../../../bundle/revisions/git.ts'
import type { SinceDeployed } from '../../../bundle/revisions/since-deployed.ts'
import { type Failure, nothingChanged } from '../../../failure.ts'
import type { Held, Outcome } from '../../outcome.ts'

/**
 * What holds the deployment of a commit, as far as git knows; null where nothing does. The unfinished commit itself may be tried again, and what is exactly
 * the deployed commit, such as a revert, carries nothing along.
 */
export async function heldBy(
  git: Git,
  commit: string,
  unfinished: string | null,
  since: SinceDeployed | null,
): Promise<Held | null> {
  if (unfinished === null || unfinished === commit) return null
  const deployed = since?.deployed ?? null
  if (deployed !== null && (await git.isSame(deployed, commit))) return null
  return { unfinished, deployed, carries: since?.ahead ?? [] }
}

/** How a deployment ends that did not begin. `why`: what speaks against letting it through, in a sentence. */
export function heldOutcome(lab: string, commit: string, held: Held, why: string): Outcome {
  return {
    format: 1,
    lab,
    rollout: null,
    commit,
    exit: 4,
    hosts: {},
    steps: [],
    failure: failureOf(commit, held, why),
    held,
  }
}

/** Whether a run has begun a step, and everything is as before it. */
export function isTakenBack({ exit, steps }: Pick<Outcome, 'exit' | 'steps'>): boolean {
  return exit === 3 && isBegun(steps)
}

/** The outcome of a run in a repository, with what it means for the next commit. */
export function withHold(outcome: Outcome): Outcome {
  const { failure, failedFiles = [] } = outcome
  if (failure === null || !isLeftUnfinished(outcome)) return outcome
  const next = failedFiles.length === 0 ? 'to deploy another commit, name it with --at' : wayOf(failedFiles)
  return { ...outcome, failure: { ...failure, next: `${failure.next}; ${next}` } }
}

/**
 * Writes down, after a run, whether another commit may follow by itself, and says so. `isWhole`: all hosts are at the commit. `former`: what was
 * unfinished when the run began, and still is where this one has begun no step.
 */
export async function settle(git: Git, outcome: Outcome, isWhole: boolean, former: string | null): Promise<string> {
  if (isWhole) {
    await git.setUnfinished(null)
    return former === null ? '' : `${unfinishedRef} is gone (for others: git push origin :${unfinishedRef})\n`
  }
  if (isLeftUnfinished(outcome)) {
    const but = outcome.failedFiles === undefined ? '' : ', unless it changes what failed'
    return `${unfinishedRef} is at ${short(outcome.commit ?? '')}: no other commit is deployed until somebody names it with --at${but} (for others: git push --force origin ${unfinishedRef})\n`
  }
  await git.setUnfinished(former)
  return ''
}

/** "n1:/etc/a, n2:/etc/a and 4 more" */
export function fewFiles(files: readonly string[]): string {
  return files.length <= 3 ? files.join(', ') : `${files.slice(0, 2).join(', ')} and ${files.length - 2} more`
}

function wayOf(failedFiles: readonly string[]): string {
  return `a commit that changes what failed (${fewFiles(failedFiles)}) is deployed like any other, and one that does not has to be named with --at`
}

function isLeftUnfinished({ exit, steps }: Outcome): boolean {
  return (exit === 3 || exit === 4) && isBegun(steps)
}

function isBegun(steps: Outcome['steps']): boolean {
  return steps.some(({ outcome }) => outcome !== 'not-started' && outcome !== 'nothing-to-do')
}

function failureOf(commit: string, { unfinished, deployed, carries }: Held, why: string): Failure {
  const [first] = carries
  const along =
    first === undefined
      ? 'whatever came since'
      : `${carries.length} ${carries.length === 1 ? 'commit' : 'commits'} of the lab (${carries
          .map(({ commit: each }) => short(each))
          .slice(0, 5)
          .join(', ')}${carries.length > 5 ? ', …' : ''})`
  const back = deployed === null ? '' : `, back with --at ${short(deployed)}`
  return {
    code: 'deployment-held',
    what: `the deployment of ${short(unfinished)} has not ended with all hosts there, and ${why}; this one would carry along ${along}`,
    where: unfinishedRef,
    now: nothingChanged,
    next: `look at what happened, then go on with "quorate deploy --apply --at ${short(commit)}"${back}; "quorate status" says what each host is at`,
  }
}

function short(commit: string): string {
  return commit.slice(0, 7)
}
