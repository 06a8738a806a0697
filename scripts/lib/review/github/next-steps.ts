/** What someone can do on GitHub after a deployment has failed or was refused. Pure. */
import type { DeployOutcome } from '../../engine/outcome.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { Failure } from '../../failure.ts'
import { codeSpan, truncatedSpan } from '../markdown/markdown.ts'
import type { DeploymentExit } from '../text/deployment-status.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { listLeftOutSteps } from './left-out-steps.ts'
import { findAnsweringInputs, manualRunMarkdown, mergeManualRunInputs, type ManualRunInputs } from './manual-run.ts'
import { revertInstructions, type RevertBranchState } from './revert-branch.ts'

/** What the workflow run offers for a recovery. */
export interface RecoveryContext {
  /** "https://github.com/owner/name", safe to use as a link. */
  readonly repository: string | null
  /** State of the branch that reverts the change, or null if none was attempted. */
  readonly revert: RevertBranchState | null
  /** The inputs of this run, which the next manual run needs too. */
  readonly inputs?: ManualRunInputs
}

/** Running the same commit again ends in the same way. */
const causedByCommit: ReadonlySet<FailureCode> = new Set([
  'deployment-held',
  'files-drifted',
  'hosts-ahead',
  'lab-invalid',
  'no-safe-order',
  'nothing-to-override',
  'revision-unrenderable',
  'secret-invalid',
  'secret-missing',
  'unmanaged-files',
])

/** No change to the lab helps. */
const causedElsewhere: ReadonlySet<FailureCode> = new Set([
  'age-identity-malformed',
  'age-identity-missing',
  'host-busy',
  'lease-held',
  'lease-lost',
  'run-interrupted',
  'ssh-key-encrypted',
  'ssh-key-invalid',
  'ssh-key-missing',
  'ssh-key-unsupported',
  'time-limit-reached',
])

/** The advice of these failures is written for a terminal, so the steps replace it. */
const replacedAdvice: Readonly<Partial<Record<FailureCode, string>>> = {
  'deployment-held': 'merge a commit that corrects or reverts the failed change',
  'files-drifted': 'merge a commit that copies the edits into the lab',
  'hosts-ahead': 'merge the commit that the hosts have into main',
  'unmanaged-files':
    'merge a commit that gives the files the content that the hosts have, or removes them from the lab',
}

const inputEffects: Readonly<Record<string, string>> = {
  adopt: 'overwrites the existing files',
  override: 'overwrites the edits',
  without: 'treats these hosts as down',
}

/** Released names, which no rewording changes. The step only comments on those that the printed advice mentions. */
const workstationPattern =
  /--(?:accept-(?:ceph-check|incomplete|key|loss|outage)|backup-first|create-empty|only|postpone-restarts)\b|\bquorate (?:drift|maintenance|pull|rebuild|release|replace|restore|secrets|startup|status|trust|upkeep)\b/g

/** Whether the steps say everything that the failure's `next` says. */
export function isAdviceReplaced({ code }: Failure): boolean {
  return Object.hasOwn(replacedAdvice, code)
}

/** True if the commit's changes were tried and failed. A refused, held or interrupted run needs no revert. */
export function doesRevertHelp(outcome: DeployOutcome | null): boolean {
  const code = outcome?.failure?.code
  if (outcome === null || outcome.failure === null || outcome.held !== undefined) return false
  // The branch would also undo what was deployed.
  if (outcome.isOtherwiseDeployed === true) return false
  if (code !== undefined && (causedElsewhere.has(code) || code === 'manual-action-needed')) return false
  return code === 'validation-failed' || outcome.failedFiles !== undefined || hasBegun(outcome)
}

/** A paragraph on what happens to later commits, and a list of the steps that can work. */
export function nextStepsMarkdown(result: DeploymentExit, context: RecoveryContext): string {
  const { outcome, commit } = result
  const leftOut = outcome === null ? [] : listLeftOutSteps(outcome, context.repository)
  if (outcome?.isOtherwiseDeployed === true)
    return formatSteps(
      'Later commits are deployed as usual, but no run succeeds while an application is left out.',
      leftOut,
    )

  const failures = listFailures(outcome)
  const steps = [...listManualRunSteps(result, context), ...listFixSteps(result, context)]
  if (commit !== null && doesRevertHelp(outcome))
    steps.push(...revertInstructions(commit, context.revert, context.repository))
  steps.push(...listRetrySteps(result, failures), ...listWorkstationSteps(failures))
  const all = failures.length > 1 ? ' Every refusal must be resolved.' : ''
  return formatSteps(`${describeLaterCommits(result)}${all}`, [...steps, ...leftOut])
}

function formatSteps(introduction: string, steps: readonly string[]): string {
  return [`**What now?** ${introduction}`, '', ...steps.map((step) => `- ${step}`)].join('\n')
}

function listFailures(outcome: DeployOutcome | null): readonly Failure[] {
  return outcome?.refusals ?? (outcome?.failure == null ? [] : [outcome.failure])
}

function describeLaterCommits({ outcome, exit }: DeploymentExit): string {
  if (outcome?.failedFiles !== undefined || outcome?.held !== undefined)
    return 'A later commit is held only if it would repeat the failed step unchanged.'
  if (outcome === null && !['1', '2', 'skipped'].includes(exit ?? ''))
    return 'Later commits are not held. The next deployment first finishes or rolls back any step that this one left open.'
  return 'Later commits are not held, but they fail in the same way as long as the cause remains.'
}

function listManualRunSteps({ outcome, commit, head }: DeploymentExit, context: RecoveryContext): string[] {
  const { inputs: before = {} } = context
  const failures = listFailures(outcome)
  if (outcome === null || commit === null || outcome.exit === 2) return []
  const short = commit.slice(0, 7)
  const answer = mergeManualRunInputs(failures.map((failure) => findAnsweringInputs(failure, outcome, short)))
  const names = Object.keys(answer)
  if (names.length === 0) return []
  // Without `at`, a manual run deploys the head of main.
  const isHead = before.at === undefined && (head ?? commit) === commit
  const inputs = mergeManualRunInputs([before, isHead ? {} : { at: short }, answer])
  const effects: string[] = []
  if (failures.some(({ code }) => code === 'deployment-held')) effects.push('tries the failed step again')
  if (failures.some(({ code }) => code === 'hosts-ahead')) effects.push('undoes what only the hosts have')
  effects.push(...names.flatMap((name) => inputEffects[name] ?? []))
  let effect = `; that ${effects.join(' and ')}`
  if ((answer.adopt ?? answer.override) !== undefined)
    effect += `, and saves the old content on the host in ${codeSpan('/var/lib/quorate/adopted/')}`
  return [`Continue: ${manualRunMarkdown(inputs)}${effect}`]
}

function listFixSteps({ outcome, exit }: DeploymentExit, { inputs = {} }: RecoveryContext): readonly string[] {
  const failures = listFailures(outcome)
  if (outcome === null) return exit === '1' || exit === '2' ? ['Fix: correct the error that the log shows'] : []
  if (failures.some(({ code }) => code === 'nothing-to-override') && inputs.override !== undefined)
    return [`Fix: run the workflow "deploy" manually again, without these files in ${codeSpan('override')}`]
  const files = outcome.failedFiles?.join(', ')
  const general =
    files === undefined
      ? 'if the cause is in the lab, merge a commit that corrects or reverts it'
      : `merge a commit that corrects the failed step (${truncatedSpan(files, 300)})`
  const fixes = failures.flatMap(({ code }) => (causedElsewhere.has(code) ? [] : [replacedAdvice[code] ?? general]))
  if (failures.some(({ suggests }) => suggests?.identity === true))
    fixes.unshift('the workflow logs in with the secret `SSH_KEY`, which must be a private key that the hosts accept')
  if (failures.some(({ code }) => code === 'host-unreachable') && !hasBegun(outcome))
    fixes.unshift(
      "if the hosts are up, check the runner's route to them, such as the secret `WIREGUARD`, its endpoint and your router's port forward",
    )
  return unique(fixes).map((fix) => `Fix: ${fix}`)
}

function listRetrySteps({ outcome, exit }: DeploymentExit, failures: readonly Failure[]): readonly string[] {
  if (exit === '1' || failures.some(({ code }) => causedByCommit.has(code))) return []
  if (outcome === null && exit === 'skipped')
    return ['Retry: once the error that the log shows is resolved, choose "Re-run all jobs" in the workflow run']
  const isStopped = failures.some(({ code }) => code === 'run-interrupted' || code === 'time-limit-reached')
  const condition = outcome === null || isStopped ? '' : 'once a cause outside the lab is resolved, '
  return [`Retry: ${condition}choose "Re-run all jobs" in the workflow run`]
}

function listWorkstationSteps(failures: readonly Failure[]): readonly string[] {
  const all = failures.flatMap((failure) =>
    // Only the replaced advice would have offered --only.
    (failure.next.match(workstationPattern) ?? []).filter((name) => name !== '--only' || !isAdviceReplaced(failure)),
  )
  const names = unique(all).map((name) => codeSpan(name))
  if (names.length === 0) return []
  return [`Workstation: the workflow cannot use ${names.join(' or ')}, so that needs a clone with your keys`]
}

function hasBegun({ steps, operations = [], refusals }: DeployOutcome): boolean {
  return (
    steps.some(({ outcome }) => outcome !== 'not-started' && outcome !== 'nothing-to-do') ||
    (refusals === undefined && operations.some(({ outcome }) => outcome === 'failed'))
  )
}
