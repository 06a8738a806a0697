/**
 * `quorate announce`: reports a deployment result, drift or pending updates on GitHub, from a workflow. Needs no host
 * access and no lab secrets.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { DeployOutcome } from '../lib/engine/outcome.ts'
import { sanitizeForDisplay } from '../../renderers/shared/display-value.ts'
import { asFailure, failed, type FailureError, type ExitCode } from '../lib/failure.ts'
import {
  reportDeploymentToGitHub,
  deploymentSummaryMarkdown,
  type ReportContext,
} from '../lib/review/github/announce-deployment.ts'
import type { ReportTarget } from '../lib/review/github/tracking-issue.ts'
import { findJsonOutputSchemaViolation, type JsonOutputSchemaName } from '../lib/review/validate-document.ts'
import { updateDriftIssue, driftSummaryMarkdown, type DriftJsonOutput } from '../lib/review/github/announce-drift.ts'
import { createGitHubClient, isSafeLinkUrl, isValidGitHubRepositoryName } from '../lib/review/github/github-api.ts'
import { truncateWithCount } from '../lib/review/markdown/markdown.ts'
import { fetchGitHubTokenUsername } from '../lib/review/github/post-comment.ts'
import { readGitHubWorkflowEvent } from '../lib/review/github/pull-request.ts'
import type { RevertBranchState } from '../lib/review/github/revert-branch.ts'
import { updateUpkeepIssue, rollingUpdateSummaryMarkdown } from '../lib/review/github/announce-upkeep.ts'
import type { RollingUpdateOutcome } from '../lib/procedures/upkeep/rolling-update.ts'
import { doesRevertHelp } from '../lib/review/github/next-steps.ts'
import { isFirstRunForWindow, upkeepWorkflowPath } from '../lib/repository/upkeep-schedule.ts'
import { setStepFlag } from '../cli/workflow-step.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printJsonLine, printWarning } from '../cli/print-result.ts'

export interface AnnounceCommandOptions {
  /** File with the output of `deploy --json`. */
  readonly outcome?: string
  /** File with the output of `drift --json`. */
  readonly drift?: string
  /** File with the output of `upkeep --json`. */
  readonly upkeep?: string
  /** The commit that was being deployed. Used if the outcome does not name it. */
  readonly commit?: string
  /** The head of the main branch when the deployment began. */
  readonly head?: string
  /** Exit code of `deploy`. Used if there is no outcome. */
  readonly exit?: string
  readonly revert?: RevertBranchState
  readonly repository?: string
  readonly author?: string
  readonly dryRun: boolean
  readonly json: boolean
}

interface Announcement extends AnnounceCommandOptions {
  readonly environment: NodeJS.ProcessEnv
  /** Records and prints what was sent. */
  readonly log: (line: string) => void
}

/** With `dryRun`, prints the text and sends nothing. Throws a FailureError if reporting fails. */
export async function runAnnounceCommand(
  options: AnnounceCommandOptions,
  terminal: TerminalOutput,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<ExitCode> {
  const told: string[] = []
  const log = (line: string) => {
    told.push(line)
    terminal.note(`${line}\n`)
  }
  const body = await announce({ ...options, environment, log }, terminal)
  if (options.json) printJsonLine(terminal, { format: 1, told, body })
  else if (options.dryRun) terminal.out(body)
  return 0
}

/** Returns the report as Markdown. */
async function announce(request: Announcement, terminal: TerminalOutput): Promise<string> {
  const { outcome, drift, upkeep, dryRun, log } = request
  const { run } = workflowContext(request)
  if (upkeep !== undefined) {
    if ((outcome ?? drift) !== undefined)
      throw usageError('--upkeep cannot be used with --outcome or --drift', 'use only one of them')
    const document = await readUpkeepOutcome(upkeep, request.environment)
    if (!dryRun) log(await updateUpkeepIssue(document, run, await resolveReportTarget(request)))
    return rollingUpdateSummaryMarkdown(document, run)
  }
  if (drift !== undefined) {
    if (outcome !== undefined) throw usageError('--outcome and --drift cannot be used together', 'use only one of them')
    const document = await readDocument<DriftJsonOutput>(drift, 'drift')
    if (!dryRun) log(await updateDriftIssue(document, run, await resolveReportTarget(request)))
    return driftSummaryMarkdown(document, run)
  }
  if (outcome === undefined) throw usageError('no file to report on was given', 'add --outcome FILE or --drift FILE')
  return await reportDeployment(request, outcome, terminal)
}

/** A late run does not count as a missed window if an earlier run of the schedule may have been in time. */
async function readUpkeepOutcome(file: string, environment: NodeJS.ProcessEnv): Promise<RollingUpdateOutcome> {
  const outcome = await readDocument<RollingUpdateOutcome>(file, 'upkeep')
  const { missedWindow, ...rest } = outcome
  if (missedWindow === undefined || outcome.hosts.length > 0) return outcome

  const { GITHUB_EVENT_PATH: eventPath, GITHUB_WORKSPACE: root = '.' } = environment
  const event = await readGitHubWorkflowEvent(eventPath).catch(() => null)
  const workflow = await readFile(join(root, upkeepWorkflowPath), 'utf8').catch(() => '')
  return event?.schedule === undefined || isFirstRunForWindow(event.schedule, workflow) ? outcome : rest
}

async function reportDeployment(request: Announcement, file: string, terminal: TerminalOutput): Promise<string> {
  const { environment, log } = request
  // An aborted run may leave the file missing or truncated. That case is still reported, and never as a success.
  const outcome = await readDocument<DeployOutcome>(file, 'outcome').catch((error: unknown) => {
    terminal.note(`the deployment left no usable outcome file: ${asFailure(error).failure.what}\n`)
    return null
  })
  const commit = outcome?.commit ?? parseCommitHash('--commit', request.commit)
  const result = { outcome, commit, head: parseCommitHash('--head', request.head), exit: request.exit ?? null }
  // An unreadable event must not prevent the report.
  const event = await readGitHubWorkflowEvent(environment['GITHUB_EVENT_PATH']).catch(() => null)
  const context = { ...workflowContext(request), inputs: event?.inputs ?? {} }
  if (doesRevertHelp(outcome)) setStepFlag('revert', environment)
  const listener = { log, warn: (warning: string) => printWarning(terminal, warning) }
  if (!request.dryRun)
    await reportDeploymentToGitHub(result, context, await resolveReportTarget(request), listener, event?.queuedCommits)
  return deploymentSummaryMarkdown(result, context)
}

async function readDocument<Document>(file: string, name: JsonOutputSchemaName): Promise<Document> {
  const failure = (reason: string) => {
    const what = truncateWithCount(sanitizeForDisplay(reason), 300)
    const next = 'check the log of the run that wrote the file'
    return failed('malformed-document', file, { what, now: 'nothing was sent', next })
  }
  const text = await readFile(file, 'utf8').catch((error: unknown) => {
    throw failure(`the file cannot be read: ${error instanceof Error ? error.message : ''}`)
  })
  let document: unknown
  try {
    document = JSON.parse(text)
  } catch {
    throw failure(text === '' ? 'the file is empty' : 'the file is not valid JSON')
  }
  const violation = findJsonOutputSchemaViolation(name, document)
  if (violation !== null) throw failure(violation)
  return document as Document
}

function workflowContext({ revert, environment }: Announcement): ReportContext {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name, GITHUB_RUN_ID: id } = environment
  const linkOrNull = (url: string) => (isSafeLinkUrl(url) ? url : null)
  const repository = server === undefined || name === undefined ? null : linkOrNull(`${server}/${name}`)
  const run = repository === null || id === undefined ? null : linkOrNull(`${repository}/actions/runs/${id}`)
  return { run, repository, revert: revert ?? null }
}

async function resolveReportTarget({ environment, ...options }: Announcement): Promise<ReportTarget> {
  const repository = options.repository ?? environment['GITHUB_REPOSITORY'] ?? ''
  if (!isValidGitHubRepositoryName(repository)) {
    const next = 'add --repository OWNER/NAME, or run this command in a workflow'
    throw usageError(`${JSON.stringify(repository)} is not a valid repository name`, next)
  }
  const url = environment['GITHUB_API_URL'] ?? 'https://api.github.com'
  const github = createGitHubClient(url, environment['GITHUB_TOKEN'] ?? '')
  return { github, repository, author: options.author ?? (await fetchGitHubTokenUsername(github)) }
}

/** Validates the hash, because it becomes part of a URL. */
function parseCommitHash(option: string, hash: string | undefined): string | null {
  if (hash === undefined || hash === '') return null
  if (/^[0-9a-f]{40,64}$/.test(hash)) return hash
  const next = 'use the full hash, as printed by "git rev-parse HEAD"'
  throw usageError(`${option} ${JSON.stringify(hash)} is not a full commit hash`, next)
}

function usageError(what: string, next: string): FailureError {
  return failed('usage', 'announce', { what, now: 'nothing was sent', next, exit: 2 })
}
