/**
 * Formats a deployment's outcome as Markdown: the state of each host, and what to do next. All untrusted text goes into
 * code spans.
 */
import type { HostDeployOutcome, DeployOutcome, OperationOutcome, RolloutStepOutcome } from '../../engine/outcome.ts'
import {
  formatManualFileEditDiff,
  describeFilesStillInEffect,
  describeOperationTiming,
  listApplicationData,
  listNotableOperations,
  describeInstallState,
  formatConfigSnippets,
  formatContainerLogTitle,
  omitCause,
  shortenDeploymentFailure,
} from '../text/outcome-text.ts'
import { listBreakageLines } from '../text/breakage-text.ts'
import { formatPendingChanges } from '../text/stopped-guests-text.ts'
import { formatCommitList } from '../text/deployed-commit-text.ts'
import type { Failure } from '../../failure.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { formatLabelCounts } from '../lists.ts'
import { truncatedCodeBlock, truncatedLines, truncatedTable, truncationNote } from './size-limits.ts'
import { truncatedSpan, withHeading, collapsedSection, joinBlocks } from './markdown.ts'
import { shortenFailure } from '../text/failure-wording.ts'

/** The size limit of each section. Their sum stays below GitHub's limit for a comment. */
const maxSectionChars = {
  failure: 6000,
  refusals: 3000,
  broken: 3000,
  carries: 3000,
  warnings: 2000,
  snippets: 2000,
  pending: 2500,
  hosts: 9500,
  steps: 7500,
  operations: 2000,
  logs: 1500,
  containerLogs: 5000,
  data: 2500,
  edits: 6500,
  packages: 3000,
}

type FailureFilter = (failure: Failure) => boolean

/**
 * Returns one block per section, such as the failure and its remedy, the hosts, the steps and the logs. `artifactHint`
 * says where omitted content is. `isAdviceReplaced` selects the failures for which the caller has better advice.
 */
export function deployOutcomeMarkdownBlocks(
  outcome: DeployOutcome,
  artifactHint: string,
  isAdviceReplaced: FailureFilter = () => false,
): readonly string[] {
  const { logs = [], edits = [], snippets = [], stoppedGuests = {}, broken = [] } = outcome
  const warnings = [...new Set([...(outcome.warnings ?? []), ...describeFilesStillInEffect(outcome.left ?? [])])]
  const commits = outcome.held?.carries ?? []
  const pending = formatPendingChanges(stoppedGuests)
  const pendingHead = Object.values(stoppedGuests).some(({ pendingRevocations }) => pendingRevocations.length > 0)
    ? '⚠️ Changes are pending on stopped guests, and some of them revoke access:'
    : 'Changes are pending on stopped guests:'
  const commitsHead = `This would also deploy ${pluralize(commits.length, 'commit')}:`
  const data = listApplicationData(outcome).flatMap(({ title, lines }) => [
    `${title}:`,
    ...lines.map((line) => `  ${line}`),
  ])
  const codeBlock = (section: keyof typeof maxSectionChars, text: string) =>
    truncatedCodeBlock(text, maxSectionChars[section], artifactHint)
  return [
    failureBlock(outcome, artifactHint, isAdviceReplaced),
    furtherRefusalsBlock(outcome, artifactHint, isAdviceReplaced),
    data.length === 0 ? '' : codeBlock('data', data.join('\n')),
    containerLogsBlock(outcome, artifactHint),
    broken.length === 0 ? '' : `⚠️ Not working now:\n\n${codeBlock('broken', listBreakageLines(outcome).join('\n'))}`,
    warnings.length === 0 ? '' : `Warnings:\n\n${codeBlock('warnings', warnings.join('\n'))}`,
    snippets.length === 0 ? '' : codeBlock('snippets', formatConfigSnippets(snippets).trim()),
    commits.length === 0 ? '' : `${commitsHead}\n\n${codeBlock('carries', formatCommitList(commits))}`,
    pending.length === 0 ? '' : `${pendingHead}\n\n${codeBlock('pending', pending.join('\n'))}`,
    hostsBlock(outcome, artifactHint),
    stepsBlock(outcome, artifactHint),
    operationsBlock(outcome, artifactHint),
    packagesBlock(outcome, artifactHint),
    logs.length === 0 ? '' : `Service logs:\n\n${codeBlock('logs', logs.join('\n'))}`,
    edits.length === 0 ? '' : codeBlock('edits', edits.map(formatManualFileEditDiff).join('').trimStart()),
  ].filter((block) => block !== '')
}

function failureBlock({ failure }: DeployOutcome, artifactHint: string, isAdviceReplaced: FailureFilter): string {
  if (failure === null) return ''
  const { what, where, now, next } = shortenDeploymentFailure(failure)
  // A list of files is often both the end of the cause and its location.
  const fields = {
    why: what,
    ...(!(where.includes(':') && what.includes(where)) && { where }),
    now,
    ...(!isAdviceReplaced(failure) && { next }),
  }
  const lines = Object.entries(fields).map(([name, text]) => `- **${name}** ${truncatedSpan(text, 1200)}`)
  return truncatedLines(lines, maxSectionChars.failure, 'line', artifactHint)
}

const maxContainers = 4

/** The containers share the space, and each keeps its last lines, which usually have the cause. */
function containerLogsBlock({ containerLogs = [] }: DeployOutcome, artifactHint: string): string {
  const shown = containerLogs.slice(0, maxContainers)
  const maxChars = Math.floor(maxSectionChars.containerLogs / shown.length) - 200
  const blocks = shown.map((log) => {
    const first = log.lines.findIndex((_, index) => log.lines.slice(index).join('\n').length < maxChars - 20)
    const block = truncatedCodeBlock(log.lines.slice(first).join('\n'), maxChars, artifactHint)
    return `Last log lines of ${truncatedSpan(formatContainerLogTitle(log), 100)}:\n\n${block}`
  })
  const omitted = containerLogs.length - shown.length
  return joinBlocks([...blocks, omitted === 0 ? '' : truncationNote(omitted, 'container', artifactHint)])
}

function furtherRefusalsBlock(outcome: DeployOutcome, artifactHint: string, isAdviceReplaced: FailureFilter): string {
  const advise = (refusal: Failure) => (isAdviceReplaced(refusal) ? 'see below' : truncatedSpan(refusal.next, 600))
  const rows = (outcome.refusals ?? [])
    .slice(1)
    .map(shortenFailure)
    .map((refusal) => [truncatedSpan(refusal.what, 600), advise(refusal)])
  return truncatedTable(['also refused', 'next'], rows, maxSectionChars.refusals, 'refusal', artifactHint)
}

const operationOutcomeLabels: Readonly<Record<OperationOutcome['outcome'], string>> = {
  done: 'done',
  failed: '❌ failed',
  'not-started': 'not started',
  'nothing-to-do': 'nothing to do',
}

function operationsBlock(outcome: DeployOutcome, artifactHint: string): string {
  const rows = listNotableOperations(outcome).map((operation) => [
    truncatedSpan(`${operation.subject}: ${operation.result ?? operation.title}`, 300),
    describeOperationTiming(operation),
    operationOutcomeLabels[operation.outcome],
  ])
  const head = ['operation', 'when', 'result']
  return truncatedTable(head, rows, maxSectionChars.operations, 'operation', artifactHint)
}

/** Display order. States that need an operator come first, so that they are never truncated. */
const hostStateLabels = [
  '❌ unknown: check manually',
  '⚠️ partly updated',
  '↩️ rolled back',
  '⚪ not updated',
  '⚪ not checked: nothing was written',
  '✅ updated',
  '✅ up to date',
] as const

/** Returns a fixed label, which contains no untrusted text. */
export function hostDeployOutcomeLabel(
  { outcome, notBegun, behind, rebooted, heldBack }: HostDeployOutcome,
  steps: readonly RolloutStepOutcome[],
): (typeof hostStateLabels)[number] {
  const isComplete = notBegun === undefined && behind !== true && heldBack !== true
  switch (outcome) {
    case 'applied':
      return isComplete ? '✅ updated' : '⚠️ partly updated'
    case 'reverted':
      return '↩️ rolled back'
    case 'unchanged':
      if (isComplete && rebooted === true) return '✅ updated'
      return isComplete ? '✅ up to date' : '⚪ not updated'
    case 'unknown':
      return behind !== true && steps.every((step) => step.outcome === 'not-started')
        ? '⚪ not checked: nothing was written'
        : '❌ unknown: check manually'
  }
}

function hostsBlock({ hosts, steps, failure }: DeployOutcome, artifactHint: string): string {
  const rows = Object.entries(hosts)
    .map(([name, host]) => ({
      name,
      state: hostDeployOutcomeLabel(host, steps),
      text: omitCause(host.detail, failure),
    }))
    .toSorted((a, b) => hostStateLabels.indexOf(a.state) - hostStateLabels.indexOf(b.state))
    .map(({ name, state, text }) => [truncatedSpan(name, 80), state, truncatedSpan(text, 300)])
  return truncatedTable(['host', 'state', 'details'], rows, maxSectionChars.hosts, 'host', artifactHint)
}

function packagesBlock({ packages = [] }: DeployOutcome, artifactHint: string): string {
  const lines = packages.map(
    (entry) => `- ${truncatedSpan(entry.host, 80)} ${truncatedSpan(describeInstallState(entry, true), 600)}`,
  )
  return withHeading('Packages:', truncatedLines(lines, maxSectionChars.packages, 'host', artifactHint))
}

const stepOutcomeLabels: Readonly<Record<RolloutStepOutcome['outcome'], string>> = {
  confirmed: 'done',
  reverted: 'rolled back',
  unknown: '❌ unknown',
  'not-started': 'not started',
  'nothing-to-do': 'nothing to do',
}

function stepsBlock({ steps, failure }: DeployOutcome, artifactHint: string): string {
  const labels = steps.map(({ outcome }) => stepOutcomeLabels[outcome])
  const counts = formatLabelCounts(Object.values(stepOutcomeLabels), labels)
  const isInCause = (fault: string) => failure?.what.includes(fault) === true
  const rows = steps.map(({ id, outcome, detail, faults = [], ha }) => [
    String(id),
    `${stepOutcomeLabels[outcome]}${ha === 'disarmed' ? ', ❌ HA is still disarmed' : ''}`,
    [detail, ...faults.filter((fault) => !isInCause(fault)).slice(0, 5)]
      .map((text) => truncatedSpan(omitCause(text, failure), 300))
      .join('<br>'),
  ])
  const all = truncatedTable(['step', 'result', 'details'], rows, maxSectionChars.steps, 'step', artifactHint)
  return collapsedSection(`${pluralize(steps.length, 'step')}: ${counts}`, all)
}
