/**
 * Formats a deployment's outcome as Markdown: the state of each host, and what to do next. All untrusted text goes into
 * code spans.
 */
import type { HostDeployOutcome, DeployOutcome, OperationOutcome, RolloutStepOutcome } from '../../engine/outcome.ts'
import { formatManualFileEditDiff } from '../text/manual-edit-text.ts'
import { describeFilesStillInEffect } from '../text/adopted-text.ts'
import { describeOperationTiming, listNotableOperations } from '../text/operations-text.ts'
import { describeHostPackageInstallState } from '../text/packages-text.ts'
import { formatPasteableConfigSnippets } from '../text/snippets-text.ts'
import { formatPendingChanges } from '../text/stopped-guests-text.ts'
import { formatCommitList } from '../text/deployed-commit-text.ts'
import type { Failure } from '../../failure.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import {
  joinTextBlocksWithinLimit,
  truncatedCodeBlock,
  countTextBlocksWithinLimit,
  maxTruncationNoteChars,
  formatTruncationNote,
} from './size-limits.ts'
import { truncatedMarkdownCodeSpan, markdownTable } from './markdown.ts'

/** The size limit of each section. Their sum stays below GitHub's limit for a comment. */
const maxSectionChars = {
  failure: 6000,
  refusals: 3000,
  carries: 3000,
  warnings: 2000,
  snippets: 2000,
  pending: 2500,
  hosts: 10_500,
  steps: 10_000,
  operations: 2000,
  logs: 4000,
  edits: 8000,
  packages: 3000,
}

/**
 * Returns one block per section, such as the failure and its remedy, the hosts, the steps and the logs. `artifactHint`
 * says where omitted content is. `isAdviceReplaced` selects the failures for which the caller has better advice.
 */
export function deployOutcomeMarkdownBlocks(
  outcome: DeployOutcome,
  artifactHint: string,
  isAdviceReplaced: (failure: Failure) => boolean = () => false,
): readonly string[] {
  const { held, logs = [], edits = [], packages = [], snippets = [] } = outcome
  const warnings = [...(outcome.warnings ?? []), ...describeFilesStillInEffect(outcome.left ?? [])]
  const blocks = [
    failureBlock(outcome, artifactHint, isAdviceReplaced),
    furtherRefusalsBlock(outcome, artifactHint, isAdviceReplaced),
    warnings.length === 0
      ? ''
      : `Warnings:\n\n${truncatedCodeBlock('', warnings.join('\n'), maxSectionChars.warnings, artifactHint)}`,
    snippets.length === 0
      ? ''
      : truncatedCodeBlock('', formatPasteableConfigSnippets(snippets).trim(), maxSectionChars.snippets, artifactHint),
    held === undefined ? '' : carriedCommitsBlock(held.carries, artifactHint),
    pendingChangesBlock(outcome, artifactHint),
    hostsBlock(outcome, artifactHint),
    stepsBlock(outcome, artifactHint),
    operationsBlock(outcome, artifactHint),
    packagesBlock(packages, artifactHint),
    logs.length === 0
      ? ''
      : `Service logs:\n\n${truncatedCodeBlock('', logs.join('\n'), maxSectionChars.logs, artifactHint)}`,
    edits.length === 0
      ? ''
      : truncatedCodeBlock(
          '',
          edits.map(formatManualFileEditDiff).join('').trimStart(),
          maxSectionChars.edits,
          artifactHint,
        ),
  ]
  return blocks.filter((block) => block !== '')
}

function failureBlock(
  { failure }: DeployOutcome,
  artifactHint: string,
  isAdviceReplaced: (failure: Failure) => boolean,
): string {
  if (failure === null) return ''
  const { what, where, now, next } = failure
  // A list of files is often both the end of the cause and its location.
  const fields = {
    why: what,
    ...(!(where.includes(':') && what.includes(where)) && { where }),
    now: omitCause(now, failure),
    ...(!isAdviceReplaced(failure) && { next }),
  }
  const lines = Object.entries(fields).map(([name, text]) => `- **${name}** ${truncatedMarkdownCodeSpan(text, 1200)}`)
  return joinTextBlocksWithinLimit(
    lines,
    maxSectionChars.failure,
    (from) => formatTruncationNote(lines.length - from, 'line', artifactHint),
    '\n',
  )
}

/** The failure states its cause first, so the rest of the report only refers to it. */
function omitCause(text: string, failure: Failure | null): string {
  return failure === null || failure.what === '' ? text : text.replaceAll(failure.what, 'see "why" above')
}

function furtherRefusalsBlock(
  { refusals = [] }: DeployOutcome,
  artifactHint: string,
  isAdviceReplaced: (failure: Failure) => boolean,
): string {
  const rows = refusals
    .slice(1)
    .map((refusal) => [
      truncatedMarkdownCodeSpan(refusal.what, 600),
      isAdviceReplaced(refusal) ? 'see below' : truncatedMarkdownCodeSpan(refusal.next, 600),
    ])
  return truncatedMarkdownTable(['also refused', 'next'], rows, maxSectionChars.refusals, 'refusal', artifactHint)
}

const operationOutcomeLabels: Readonly<Record<OperationOutcome['outcome'], string>> = {
  done: 'done',
  failed: '❌ failed',
  'not-started': 'not started',
  'nothing-to-do': 'nothing to do',
}

function operationsBlock(outcome: DeployOutcome, artifactHint: string): string {
  const rows = listNotableOperations(outcome).map((operation) => [
    truncatedMarkdownCodeSpan(`${operation.subject}: ${operation.title}`, 200),
    describeOperationTiming(operation),
    operationOutcomeLabels[operation.outcome],
  ])
  const head = ['operation', 'when', 'result']
  return truncatedMarkdownTable(head, rows, maxSectionChars.operations, 'operation', artifactHint)
}

function carriedCommitsBlock(commits: NonNullable<DeployOutcome['held']>['carries'], artifactHint: string): string {
  if (commits.length === 0) return ''
  const head = `This would also deploy ${pluralize(commits.length, 'commit')}:`
  return `${head}\n\n${truncatedCodeBlock('', formatCommitList(commits), maxSectionChars.carries, artifactHint)}`
}

function pendingChangesBlock({ stoppedGuests = {} }: DeployOutcome, artifactHint: string): string {
  const lines = formatPendingChanges(stoppedGuests)
  if (lines.length === 0) return ''
  const hasRevocations = Object.values(stoppedGuests).some(({ pendingRevocations }) => pendingRevocations.length > 0)
  const head = hasRevocations
    ? '⚠️ Changes are pending on stopped guests, and some of them revoke access:'
    : 'Changes are pending on stopped guests:'
  return `${head}\n\n${truncatedCodeBlock('', lines.join('\n'), maxSectionChars.pending, artifactHint)}`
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
  const entries = Object.entries(hosts).map(([name, host]) => ({
    name,
    host,
    state: hostDeployOutcomeLabel(host, steps),
  }))
  const sorted = entries.toSorted((a, b) => hostStateLabels.indexOf(a.state) - hostStateLabels.indexOf(b.state))
  const rows = sorted.map(({ name, host, state }) => [
    truncatedMarkdownCodeSpan(name, 80),
    state,
    truncatedMarkdownCodeSpan(omitCause(host.detail, failure), 300),
  ])
  return truncatedMarkdownTable(['host', 'state', 'details'], rows, maxSectionChars.hosts, 'host', artifactHint)
}

function packagesBlock(packages: NonNullable<DeployOutcome['packages']>, artifactHint: string): string {
  const lines = packages.map(
    (entry) =>
      `- ${truncatedMarkdownCodeSpan(entry.host, 80)} ${truncatedMarkdownCodeSpan(describeHostPackageInstallState(entry, true), 600)}`,
  )
  if (lines.length === 0) return ''
  const describeOmitted = (from: number) => formatTruncationNote(lines.length - from, 'host', artifactHint)
  return `Packages:\n\n${joinTextBlocksWithinLimit(lines, maxSectionChars.packages, describeOmitted, '\n')}`
}

const stepOutcomeLabels: Readonly<Record<RolloutStepOutcome['outcome'], string>> = {
  confirmed: 'done',
  reverted: 'rolled back',
  unknown: '❌ unknown',
  'not-started': 'not started',
  'nothing-to-do': 'nothing to do',
}

function stepsBlock({ steps, failure }: DeployOutcome, artifactHint: string): string {
  if (steps.length === 0) return ''
  const counts = Object.entries(stepOutcomeLabels).flatMap(([kind, label]) => {
    const count = steps.filter(({ outcome }) => outcome === kind).length
    return count === 0 ? [] : [`${count} ${label}`]
  })
  const isInCause = (fault: string) => failure?.what.includes(fault) === true
  const rows = steps.map(({ id, outcome, detail, faults = [], ha }) => [
    String(id),
    `${stepOutcomeLabels[outcome]}${ha === 'disarmed' ? ', ❌ HA is still disarmed' : ''}`,
    [detail, ...faults.filter((fault) => !isInCause(fault)).slice(0, 5)]
      .map((text) => truncatedMarkdownCodeSpan(omitCause(text, failure), 300))
      .join('<br>'),
  ])
  const all = truncatedMarkdownTable(['step', 'result', 'details'], rows, maxSectionChars.steps, 'step', artifactHint)
  return `<details><summary>${pluralize(steps.length, 'step')}: ${counts.join(', ')}</summary>\n\n${all}\n\n</details>`
}

/** Shows as many leading rows as fit into `maxChars`. */
export function truncatedMarkdownTable(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  maxChars: number,
  noun: string,
  artifactHint: string,
): string {
  if (rows.length === 0) return ''
  const lengths = rows.map((row) => row.join(' | ') + ' '.repeat(4))
  const count = countTextBlocksWithinLimit(lengths, maxChars - maxTruncationNoteChars, 1)
  const shown = markdownTable(head, rows.slice(0, count))
  return count === rows.length ? shown : `${shown}\n\n${formatTruncationNote(rows.length - count, noun, artifactHint)}`
}
