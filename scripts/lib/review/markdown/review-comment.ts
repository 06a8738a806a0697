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
import { formatUndeployedBase, shortHash } from '../text/deployed-commit-text.ts'
import { splitReviewVerdict, type SplitVerdict } from '../verdict.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'
import { splitProblemsByAge, getUndeployedBase, type ReviewData } from '../review-data.ts'
import { unique, sumBy } from '../../../../renderers/shared/collections.ts'
import { isKnownHostsOrSopsConfig } from '../../bundle/revisions/code-changes.ts'
import type { Problem } from '../../definition/problem.ts'
import { isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { parseGuestPartId } from '../../../../renderers/shared/guests/part-id.ts'
import { isHealthTargetList } from '../../../../renderers/shared/model/own-files.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { formatMandatoryRequirementsMet } from '../text/requirements-text.ts'
import { formatRehearsalVerdict } from '../text/rehearsal-text.ts'
import {
  changedFilesSection,
  removedFilesSection,
  shortDiffSection,
  listChangedSecretItems,
  listUnsetSecretItems,
} from './changes-markdown.ts'
import {
  joinWithinLimit,
  truncatedCodeBlock,
  truncatedBulletList,
  maxTruncationNoteChars,
  truncationNote,
  truncatedLines,
} from './size-limits.ts'
import { labMermaidDiagram } from './mermaid.ts'
import { truncatedSpan, trustedMarkdown, collapsedSection, joinBlocks, withHeading } from './markdown.ts'
import { rehearsalReportMarkdownBlocks } from './rehearsal-markdown.ts'
import { isSmallRollout, listDurationItems, planNotesSection, rolloutFold } from './rollout-markdown.ts'
import { listEffectItems } from './effects-markdown.ts'
import { listStepItems } from './steps-markdown.ts'
import { buildSummary, type SummaryItem } from './summary-markdown.ts'
import { countVisibleLines, joinFolds, type Fold } from './folds.ts'
import { isCreation } from '../actual-effects.ts'
import { isUpdate } from '../headline.ts'
import { followsFromGuests, markDestroyedGuests } from '../guest-diffs.ts'

/** GitHub's limit is 65,536 characters. This leaves a margin. */
export const maxGitHubCommentChars = 60_000

/** Counts the titles of the folded sections too. Only risks, problems and a short diff make a comment longer. */
const maxVisibleLines = 11

/** The size limit of each section. The changes section shrinks further if the other sections leave too little room. */
const maxSectionChars = {
  code: 2000,
  requirements: 1500,
  problems: 6500,
  rollout: 12_000,
  changes: 20_000,
  lab: 4000,
  rehearsal: 7500,
  undeployed: 3000,
  removed: 4000,
  effects: 6000,
}

/** Enough for the titles of the folded sections, each with a link to the artifact. */
const minFoldChars = 5000
const minChangesChars = 2000

const maxPathChars = 200
/** A help may repeat a long path, and ends with the entry that accepts the error. */
const maxHelpChars = 1000

/** The first line is the hidden marker. `before` is the body of the comment that is being replaced. */
export function reviewCommentBody(review: ReviewData, before: string | null): string {
  const { changes, plan } = review
  const artifactHint = formatArtifactHint(review.artifact)
  const diffs = markDestroyedGuests(changes?.diffs ?? [], listDestroyedGuests(review))
  const verdict = splitReviewVerdict(review)
  const top = [formatHead(review, verdict, before), codeChangeWarning(review, artifactHint)]
  const items = [
    ...listEffectItems(review, verdict.headline, artifactHint),
    ...(plan?.kind === 'rollout' ? listStepItems(plan.rollout) : []),
    ...listDurationItems(plan),
    ...listChangedSecretItems(diffs, artifactHint),
    ...listUnsetSecretItems(changes?.unsetSecrets ?? [], artifactHint),
  ]
  const sections = [
    problemsSection(review, artifactHint),
    unmetRequirementsSection(review, artifactHint),
    undeployedSection(review, artifactHint),
    plan === null ? '' : planNotesSection(plan, maxSectionChars.rollout, artifactHint),
    failedRehearsalJobNote(review),
    rehearsalSection(review),
    diffs.length === 0 ? footer(review, artifactHint) : '',
  ]
  const folds = [
    rolloutFold(plan, createLineCountLookup(diffs), maxSectionChars.rollout, artifactHint),
    filesFold(review, diffs, artifactHint),
    checksFold(review, artifactHint),
  ].filter((fold) => fold !== null)

  const spareLines = maxVisibleLines - countVisibleLines(joinBlocks([...top, ...sections])) - folds.length
  // The headers of an open diff name the actions of the steps.
  const besideDiff = items.filter(({ rank }) => rank !== 'step')
  const diff = openDiffSection(review, diffs, besideDiff, spareLines)
  const maxLines = spareLines - countVisibleLines(diff)
  const maxChars = maxGitHubCommentChars - countChars([...top, diff, ...sections]) - minFoldChars
  const { shown, folded } = buildSummary(diff === '' ? items : besideDiff, { maxLines, maxChars }, artifactHint)

  const visible = joinBlocks([[joinBlocks(top), ...shown].join('\n'), diff, ...sections])
  const allFolds = folded.length === 0 ? folds : [effectsFold(folded, artifactHint), ...folds]
  const foldChars = maxGitHubCommentChars - countChars([visible]) - 1
  return `${joinBlocks([visible, joinFolds(allFolds, foldChars, artifactHint)])}\n`
}

function countChars(blocks: readonly string[]): number {
  return sumBy(blocks, (text) => text.length + 2)
}

/**
 * Shows what the user changed. The list says what happens to existing guests, so the files that follow from that stay
 * folded. It also names a new guest and an update, so their diff is open only if the comment stays short.
 */
function openDiffSection(
  { plan }: ReviewData,
  diffs: readonly FileDiff[],
  items: readonly SummaryItem[],
  spareLines: number,
): string {
  const { effects = [], edits = [] } = plan?.kind === 'rollout' ? plan : {}
  const isAboutGuests = effects.some(({ noun }) => noun === 'guest')
  const isOnlyAboutGuests = isAboutGuests && edits.length === 0 && !effects.some(isUpdate)
  const created = effects.filter(isCreation).map(({ subject }) => subject)
  const showsEdit = (diff: FileDiff) => {
    if (isGuestConfigPath(diff.path) && created.includes(parseGuestPartId(diff.part) ?? '')) return true
    if (isQuorateOwnFile(diff) || isHealthTargetList(diff)) return false
    return !isOnlyAboutGuests && !(isAboutGuests && followsFromGuests(diff))
  }

  const section = shortDiffSection(mergeDiffsIgnoringHashes(diffs).filter(showsEdit), createFileDiffRiskLookup(plan))
  const isDescribed = edits.length === 0 && (created.length > 0 || effects.some(isUpdate))
  return isDescribed && items.length + countVisibleLines(section) > spareLines ? '' : section
}

function effectsFold(lines: readonly string[], artifactHint: string): Fold {
  const content = truncatedLines(lines, maxSectionChars.effects, 'effect', artifactHint)
  return { title: pluralize(lines.length, 'more effect'), format: () => content }
}

function filesFold(review: ReviewData, diffs: readonly FileDiff[], artifactHint: string): Fold | null {
  if (diffs.length === 0) return null
  const lookUpRisk = createFileDiffRiskLookup(review.plan)
  const merged = mergeDiffsIgnoringHashes(diffs)
  const shown = merged.filter((diff) => !isQuorateOwnFile(diff))
  const below = [
    removedFilesSection(shown, lookUpRisk, maxSectionChars.removed, artifactHint),
    quorateFilesSection(merged.filter(isQuorateOwnFile), artifactHint),
    labDiagramSection(review),
    footer(review, artifactHint),
  ]
  const format = (maxChars: number) => {
    const room = Math.max(minChangesChars, maxChars - countChars(below) - maxTruncationNoteChars)
    const changed = changedFilesSection(shown, lookUpRisk, Math.min(maxSectionChars.changes, room), artifactHint)
    return joinBlocks([changed, ...below])
  }
  return { title: summarizeFileChangeCounts(diffs), format }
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
function formatHead(review: ReviewData, { headline, remarks }: SplitVerdict, before: string | null): string {
  const { lab, changes, head } = review
  const state = hashHostChanges(review)
  const previous = before === null ? null : parseReviewedChangesMarker(before)
  const since = previous !== null && previous.state === state ? previous.since : head
  const markers = [buildMarker(lab, before)]
  if (state !== null && since !== null) markers.push(formatReviewedChangesMarker({ state, since }))
  const title = [`### ${headline}`]
  const commits = [changes?.base ?? null, head].filter((commit) => commit !== null)
  if (commits.length > 0) title.push(truncatedSpan(commits.map(shortHash).join(' → '), 40))
  const below = [...remarks]
  if (since !== null && head !== null && since !== head)
    below.push(`For the hosts, this is unchanged since ${truncatedSpan(shortHash(since), 40)}.`)
  return [...markers, title.join(' &nbsp; '), ...(below.length === 0 ? [] : [below.join(' ')])].join('\n')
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

/** Each problem also appears as an annotation on its line. */
function problemsSection({ problems, changes }: ReviewData, artifactHint: string): string {
  const { introduced } = splitProblemsByAge(problems ?? [], changes?.baseWarnings)
  const errorsFirst = introduced.toSorted((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'))
  const list = truncatedLines(errorsFirst.map(formatProblem), maxSectionChars.problems, 'problem', artifactHint)
  return withHeading('#### Problems', list)
}

/** What the change leaves as it was: the warnings that the lab already had, and the requirements that it meets. */
function checksFold({ problems, changes, requirements }: ReviewData, artifactHint: string): Fold | null {
  const { older } = splitProblemsByAge(problems ?? [], changes?.baseWarnings)
  const met = (requirements ?? []).filter(({ priority, kept }) => priority === 'must' && kept)
  const titles = [
    ...(older.length === 0 ? [] : [pluralize(older.length, 'older warning')]),
    ...(met.length === 0 ? [] : [`Requirements: ${formatMandatoryRequirementsMet(requirements ?? [])}`]),
  ]
  const lines = [...older.map(formatProblem), ...met.map(({ text }) => `- ✅ ${truncatedSpan(text, 200)}`)]
  const content = truncatedLines(lines, maxSectionChars.problems / 2, 'line', artifactHint)
  return titles.length === 0 ? null : { title: titles.join(' · '), format: () => content }
}

function formatProblem({ severity, rule, file, line: number, message, help }: Problem): string {
  const icon = severity === 'error' ? '❌' : '⚠️'
  const where = truncatedSpan(`${file}:${number}`, 200)
  // Messages repeat the file's name without quotes, so the words of an odd name would look like quorate's own.
  const format = /^[\w./-]+$/.test(file) ? trustedMarkdown : truncatedSpan
  return `- ${icon} ${where} ${format(message, 400)} (${truncatedSpan(rule, 80)})<br>help: ${format(help, maxHelpChars)}`
}

/** The reasons appear under the problems. */
function unmetRequirementsSection(review: ReviewData, artifactHint: string): string {
  const reports = review.requirements ?? []
  const labels = { must: '❌ must', should: '⚠️ should', wont: "⚠️ won't" }
  const blocks = [`**Requirements** ${formatMandatoryRequirementsMet(reports)}`]
  for (const { priority, kept, text } of reports)
    if (!kept && priority !== 'could') blocks.push(`${labels[priority]}: ${truncatedSpan(text, 200)}`)
  if (blocks.length === 1) return ''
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

/** Violations are always visible, and the measurements are collapsed. A rehearsal that passed takes one line. */
function rehearsalSection({ rehearsal, rehearsalJob, artifact }: ReviewData): string {
  if (rehearsal === null) return ''
  const maxChars = maxSectionChars.rehearsal
  const where = formatArtifactHint(rehearsalJob?.url ?? artifact, 'rehearsal')
  const [verdict = '', ...all] = rehearsalReportMarkdownBlocks(rehearsal)
  const blocks = rehearsal.violations.length === 0 ? all : all.slice(1)
  const violations = truncatedBulletList(rehearsal.violations.map(escapeInvisibleChars).join('\n'), maxChars / 3, where)
  const above = joinBlocks(['#### Rehearsal', verdict, violations])
  const figures = joinWithinLimit(blocks, maxChars - above.length - 100, () => `… and more measurements ${where}`)
  if (!rehearsal.well || violations !== '') return joinBlocks([above, collapsedSection('Measurements', figures)])

  // A title is HTML, in which code spans do not protect a text.
  const sentence = formatRehearsalVerdict(rehearsal)
  const title = trustedMarkdown(sentence, 800) === sentence ? sentence : 'the rehearsal passed'
  return collapsedSection(`✅ ${title}`, joinBlocks([above, figures]))
}

function failedRehearsalJobNote({ rehearsal, rehearsalJob, plan, artifact }: ReviewData): string {
  if (rehearsalJob?.state !== 'failed' || rehearsal?.well === false || plan?.kind !== 'rollout') return ''
  const url = rehearsalJob.url ?? artifact
  const log = url === null ? "its workflow's log" : `[its log](${url})`
  return `⚠️ The rehearsal's job failed, was cancelled or ran out of time. See ${log}, and run the job again.`
}

/** Empty if the rollout is small, if no host or network changes, or if too many do. */
function labDiagramSection({ changes, plan }: ReviewData): string {
  const marks = changes?.marks
  if (marks === undefined || (plan?.kind === 'rollout' && isSmallRollout(plan.rollout))) return ''
  if ([...marks.hosts, ...marks.networks].every(({ mark }) => mark === null)) return ''
  const text = labMermaidDiagram(marks)
  if (text === null || text.length > maxSectionChars.lab) return ''
  return collapsedSection('Diagram of the changes', `\`\`\`mermaid\n${text}\`\`\``)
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
