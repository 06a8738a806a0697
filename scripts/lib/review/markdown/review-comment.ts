/**
 * Builds the pull request comment, which gives a verdict and then shows what the change would do to the hosts. Pure, so
 * the same review gives identical text.
 */
import { createHash } from 'node:crypto'
import type { FileDiff } from '../../bundle/diff.ts'
import { parseReviewedChangesMarker, buildMarker, formatReviewedChangesMarker } from '../github/comment-marker.ts'
import { createLineCountLookup } from '../rollout-rows.ts'
import { summarizeFileChangeCounts, isQuorateOwnFile, mergeDiffsIgnoringHashes } from '../changes-summary.ts'
import { createFileDiffRiskLookup } from '../risk.ts'
import { formatNetworkReachabilityDiff } from '../text/reachability-text.ts'
import { formatUndeployedBase, shortHash } from '../text/deployed-commit-text.ts'
import { formatReviewVerdict } from '../verdict.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'
import { splitProblemsByAge, getUndeployedBase, type ReviewData } from '../review-data.ts'
import { unique, sumBy } from '../../../../renderers/shared/collections.ts'
import { isKnownHostsOrSopsConfig } from '../../bundle/revisions/code-changes.ts'
import type { Problem } from '../../definition/problem.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { formatMandatoryRequirementsMet } from '../text/requirements-text.ts'
import {
  changedFilesSection,
  removedFilesSection,
  changedSecretsSection,
  unsetSecretsSection,
} from './changes-markdown.ts'
import {
  joinWithinLimit,
  truncatedCodeBlock,
  truncatedBulletList,
  maxTruncationNoteChars,
  truncationNote,
  truncatedLines,
} from './size-limits.ts'
import type { TopologyDiff } from './topology-diff.ts'
import { labMermaidDiagram } from './mermaid.ts'
import { truncatedSpan, trustedMarkdown, collapsedSection, joinBlocks, withHeading } from './markdown.ts'
import { rehearsalReportMarkdownBlocks } from './rehearsal-markdown.ts'
import { formatRolloutAsMarkdown } from './rollout-markdown.ts'
import { effectsSection } from './effects-markdown.ts'
import { selectFilteredTraffic } from '../actual-effects.ts'
import { markDestroyedGuests } from '../guest-diffs.ts'

/** GitHub's limit is 65,536 characters. This leaves a margin. */
export const maxGitHubCommentChars = 60_000

/** The size limit of each section. The changes section shrinks further if the other sections leave too little room. */
const maxSectionChars = {
  code: 2000,
  requirements: 1500,
  reach: 3000,
  problems: 6500,
  rollout: 12_000,
  changes: 20_000,
  lab: 4000,
  rehearsal: 7500,
  undeployed: 3000,
  removed: 4000,
  secrets: 3000,
  unsetSecrets: 1500,
}

const minChangesChars = 2000

const maxPathChars = 200
/** A help may repeat a long path, and ends with the entry that accepts the error. */
const maxHelpChars = 1000

/** The first line is the hidden marker. `before` is the body of the comment that is being replaced. */
export function reviewCommentBody(review: ReviewData, before: string | null): string {
  const { changes, plan } = review
  const artifactHint = formatArtifactHint(review.artifact)
  const diffs = markDestroyedGuests(changes?.diffs ?? [], listDestroyedGuests(review))
  const lookUpRisk = createFileDiffRiskLookup(plan)
  const lineCounts = createLineCountLookup(diffs)
  const steps = plan === null ? '' : formatRolloutAsMarkdown(plan, lineCounts, maxSectionChars.rollout, artifactHint)
  const sections = [
    unsetSecretsSection(changes?.unsetSecrets ?? [], maxSectionChars.unsetSecrets, artifactHint),
    problemsSection(review, artifactHint),
    reachabilitySection(review, artifactHint),
    requirementsSection(review, artifactHint),
    undeployedSection(review, artifactHint),
    changedSecretsSection(diffs, maxSectionChars.secrets, artifactHint),
    steps,
    rehearsalSection(review),
    failedRehearsalJobNote(review),
    labDiagramSection(changes?.marks, artifactHint),
  ]
  const merged = mergeDiffsIgnoringHashes(diffs)
  const shown = merged.filter((diff) => !isQuorateOwnFile(diff))
  const below = [
    removedFilesSection(shown, lookUpRisk, maxSectionChars.removed, artifactHint),
    quorateFilesSection(merged.filter(isQuorateOwnFile), artifactHint),
  ]
  const top = [
    formatHead(review, before),
    codeChangeWarning(review, artifactHint),
    effectsSection(review, artifactHint),
  ]
  // Only a very long list of changes to access leaves too little room for the sections.
  const room = maxGitHubCommentChars - countChars([...top, ...below]) - minChangesChars
  const present = sections.filter((section) => section !== '')
  const above = [
    ...top,
    joinWithinLimit(present, room, (from) => truncationNote(present.length - from, 'section', artifactHint)),
  ]
  const used = countChars([...above, ...below])
  const maxChangesChars = Math.min(maxSectionChars.changes, maxGitHubCommentChars - used - maxTruncationNoteChars)
  const files = joinBlocks([changedFilesSection(shown, lookUpRisk, maxChangesChars, artifactHint), ...below])
  const filesSection = collapsedSection(summarizeFileChangeCounts(diffs), files)
  return `${joinBlocks([...above, filesSection, footer(review, artifactHint)])}\n`
}

function countChars(blocks: readonly string[]): number {
  return sumBy(blocks, (text) => text.length + 2)
}

function listDestroyedGuests({ plan }: ReviewData): readonly string[] {
  const effects = plan?.kind === 'rollout' ? (plan.effects ?? []) : []
  return effects.flatMap(({ kind, severity, subject }) =>
    kind === 'guest-destroyed' && severity === 'loss' ? [subject] : [],
  )
}

function formatArtifactHint(url: string | null, name = 'review'): string {
  return url === null ? `in the artifact "${name}"` : `in the [artifact](${url})`
}

/** The hidden markers, the verdict and the commits. */
function formatHead(review: ReviewData, before: string | null): string {
  const { lab, changes, head } = review
  const state = hashHostChanges(review)
  const previous = before === null ? null : parseReviewedChangesMarker(before)
  const since = previous !== null && previous.state === state ? previous.since : head
  const markers = [buildMarker(lab, before)]
  if (state !== null && since !== null) markers.push(formatReviewedChangesMarker({ state, since }))
  const title = [`### ${formatReviewVerdict(review)}`]
  const commits = [changes?.base ?? null, head].filter((commit) => commit !== null)
  if (commits.length > 0) title.push(truncatedSpan(commits.map(shortHash).join(' → '), 40))
  if (since !== null && head !== null && since !== head)
    title.push(`unchanged since ${truncatedSpan(shortHash(since), 40)}: later pushes make no difference to the hosts`)
  return [...markers, title.join(' &nbsp; ')].join('\n')
}

/** Hashes what the hosts would receive, independently of the commit. */
function hashHostChanges({ changes, plan, code }: ReviewData): string | null {
  // Return no hash if code changes, because identical host files may then be deployed differently.
  if (changes === null || code.length > 0) return null
  const effects = plan?.kind === 'rollout' ? (plan.effects ?? []) : []
  const text = JSON.stringify([plan?.kind ?? null, changes.changes, ...effects])
  return createHash('sha256').update(text).digest('hex')
}

const warnings = {
  trust: '**This changes which keys are trusted**: the pinned SSH host keys, or the keys that can decrypt the secrets.',
  code: '**This changes code** that generated this review and that runs with access to your keys during a deployment. Review that code before you trust the rest of this comment.',
}

/** The reader has to know if code or trusted keys change, because that code produced the rest of the review. */
function codeChangeWarning({ code }: ReviewData, artifactHint: string): string {
  const maxChars = maxSectionChars.code
  const trust = warningBlock(warnings.trust, code.filter(isKnownHostsOrSopsConfig), maxChars / 2, artifactHint)
  const others = code.filter((path) => !isKnownHostsOrSopsConfig(path))
  return joinBlocks([trust, warningBlock(warnings.code, others, maxChars - trust.length, artifactHint)])
}

function warningBlock(warning: string, paths: readonly string[], maxChars: number, artifactHint: string): string {
  if (paths.length === 0) return ''
  const names: string[] = []
  let used = warning.length + 500
  for (const path of paths) {
    const name = truncatedSpan(path, maxPathChars)
    used += name.length + 3
    if (used > maxChars && names.length > 0) break
    names.push(name)
  }
  const omitted = paths.length - names.length
  const more = omitted === 0 ? '' : ` ${truncationNote(omitted, 'file', artifactHint)}`
  return `> ⚠️ ${warning}\n> ${names.join(' · ')}${more}`
}

/** Older warnings are folded. Each problem also appears as an annotation on its line. */
function problemsSection({ problems, changes }: ReviewData, artifactHint: string): string {
  const { introduced, older } = splitProblemsByAge(problems ?? [], changes?.baseWarnings)
  const list = (shown: readonly Problem[], limit: number) =>
    truncatedLines(shown.map(formatProblem), limit, 'problem', artifactHint)
  const folded = collapsedSection(pluralize(older.length, 'older warning'), list(older, maxSectionChars.problems / 2))
  if (introduced.length === 0) return folded
  const head = '#### Problems\n\n'
  const tail = folded === '' ? '' : `\n\n${folded}`
  const errorsFirst = introduced.toSorted((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'))
  return `${head}${list(errorsFirst, maxSectionChars.problems - head.length - tail.length)}${tail}`
}

function formatProblem({ severity, rule, file, line: number, message, help }: Problem): string {
  const icon = severity === 'error' ? '❌' : '⚠️'
  const where = truncatedSpan(`${file}:${number}`, 200)
  // Messages repeat the file's name without quotes, so the words of an odd name would look like quorate's own.
  const format = /^[\w./-]+$/.test(file) ? trustedMarkdown : truncatedSpan
  return `- ${icon} ${where} ${format(message, 400)} (${truncatedSpan(rule, 80)})<br>help: ${format(help, maxHelpChars)}`
}

function reachabilitySection({ changes }: ReviewData, artifactHint: string): string {
  const text =
    changes?.reach === undefined
      ? ''
      : formatNetworkReachabilityDiff(selectFilteredTraffic(changes.reach, changes.changes))
  return withHeading('#### Firewall changes', truncatedBulletList(text, maxSectionChars.reach - 30, artifactHint))
}

/** Shows how many "must" requirements hold, and lists the unmet ones. The reasons appear under the problems. */
function requirementsSection(review: ReviewData, artifactHint: string): string {
  const reports = review.requirements ?? []
  if (reports.length === 0) return ''
  const labels = { must: '❌ must', should: '⚠️ should', wont: "⚠️ won't" }
  const blocks = [`**Requirements** ${formatMandatoryRequirementsMet(reports)}`]
  for (const { priority, kept, text } of reports)
    if (!kept && priority !== 'could') blocks.push(`${labels[priority]}: ${truncatedSpan(text, 200)}`)
  const describeOmitted = (from: number) => truncationNote(blocks.length - from, 'requirement', artifactHint)
  return joinWithinLimit(blocks, maxSectionChars.requirements, describeOmitted, ' · ')
}

function undeployedSection({ changes }: ReviewData, artifactHint: string): string {
  const base = getUndeployedBase({ changes })
  const text = formatUndeployedBase(base, changes?.sinceDeployed?.deployed ?? null)
  const title = base.missing.length > 0 ? 'Deployed but not merged' : 'Merged but not deployed'
  return text === ''
    ? ''
    : `#### ${title}\n\n${truncatedCodeBlock(text, maxSectionChars.undeployed - 50, artifactHint)}`
}

/** Violations are always visible, and the measurements are collapsed. */
function rehearsalSection({ rehearsal, rehearsalJob, artifact }: ReviewData): string {
  if (rehearsal === null) return ''
  const maxChars = maxSectionChars.rehearsal
  const where = formatArtifactHint(rehearsalJob?.url ?? artifact, 'rehearsal')
  const [verdict = '', ...all] = rehearsalReportMarkdownBlocks(rehearsal)
  const blocks = rehearsal.violations.length === 0 ? all : all.slice(1)
  const violations = truncatedBulletList(rehearsal.violations.map(escapeInvisibleChars).join('\n'), maxChars / 3, where)
  const above = joinBlocks(['#### Rehearsal', verdict, violations])
  const figures = joinWithinLimit(blocks, maxChars - above.length - 100, () => `… and more measurements ${where}`)
  return joinBlocks([above, collapsedSection('Measurements', figures)])
}

function failedRehearsalJobNote({ rehearsal, rehearsalJob, plan, artifact }: ReviewData): string {
  if (rehearsalJob?.state !== 'failed' || rehearsal?.well === false || plan?.kind !== 'rollout') return ''
  const url = rehearsalJob.url ?? artifact
  const log = url === null ? "its workflow's log" : `[its log](${url})`
  return `⚠️ The rehearsal's job failed, was cancelled or ran out of time. See ${log}, and run the job again.`
}

/** Empty if no host or network changes. */
function labDiagramSection(marks: TopologyDiff | undefined, artifactHint: string): string {
  if (marks === undefined || [...marks.hosts, ...marks.networks].every(({ mark }) => mark === null)) return ''
  const text = labMermaidDiagram(marks)
  const inside =
    text === null || text.length > maxSectionChars.lab - 200
      ? `Too many changes for a diagram. They are listed ${artifactHint}.`
      : `\`\`\`mermaid\n${text}\`\`\``
  return collapsedSection('Diagram of the changes', inside)
}

/** Lists only the file names. */
function quorateFilesSection(diffs: readonly FileDiff[], artifactHint: string): string {
  const paths = unique(diffs.map(({ path }) => path))
  const names = paths.slice(0, 8).map((path) => truncatedSpan(path, 100))
  const list = `${names.join(', ')}${paths.length > 8 ? ', …' : ''}: ${artifactHint}`
  return paths.length === 0 ? '' : collapsedSection("quorate's own files", list)
}

function footer({ changes, plan }: ReviewData, artifactHint: string): string {
  if (plan === null || changes === null) return `All available details are ${artifactHint}.`
  const details = `The full diff, files and plan are ${artifactHint}`
  if (changes.base === null) return details
  return `${details} · reproduce with ${truncatedSpan(`quorate plan --base ${shortHash(changes.base)}`, 60)}`
}
