/**
 * Builds the pull request comment, which gives a verdict and then shows what the change would do to the hosts. Pure, so
 * the same review gives identical text.
 */
import { createHash } from 'node:crypto'
import type { AllowedTrafficDiff } from '../../analysis/reachability.ts'
import type { FileDiff } from '../../bundle/diff.ts'
import type { RehearsalReport } from '../../rehearsal/report.ts'
import {
  parseReviewedChangesMarker,
  buildHiddenCommentMarker,
  formatReviewedChangesMarker,
  type LastReviewedChangesMarker,
} from '../github/comment-marker.ts'
import { createChangedLineCountLookup } from '../line-counts.ts'
import { summarizeFileChangeCounts } from '../changes-summary.ts'
import { isQuorateOwnFile, mergeDiffsIgnoringHashes } from '../condense-diffs.ts'
import { createFileDiffRiskLookup } from '../risk.ts'
import { formatNetworkReachabilityDiff } from '../text/reachability-text.ts'
import { formatUndeployedBase } from '../text/deployed-commit-text.ts'
import { formatReviewVerdict } from '../verdict.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'
import { splitProblemsByAge } from '../introduced-problems.ts'
import { getUndeployedBase, type PullRequestReviewCommentData } from '../review-data.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { pullRequestCodeChangeWarning } from './code-warning.ts'
import {
  changedFilesMarkdownSection,
  removedFilesMarkdownSection,
  changedSecretsMarkdownSection,
  unsetSecretsMarkdownSection,
} from './changes-sections.ts'
import {
  joinTextBlocksWithinLimit,
  truncatedCodeBlock,
  truncatedBulletList,
  maxTruncationNoteChars,
} from './size-limits.ts'
import type { TopologyDiff } from './topology-diff.ts'
import { labMermaidDiagram } from './lab-mermaid.ts'
import { truncatedMarkdownCodeSpan } from './markdown.ts'
import { labProblemsMarkdownSection } from './problems-markdown.ts'
import { rehearsalReportMarkdownBlocks } from './rehearsal-markdown.ts'
import { labRequirementsMarkdownSection } from './requirements-markdown.ts'
import { labChangeEffectsMarkdown, collapsibleMarkdownSection } from './summary-markdown.ts'
import { formatRolloutAsMarkdown } from './rollout-markdown.ts'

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

/** The first line is the hidden marker. `before` is the body of the comment that is being replaced. */
export function reviewCommentBody(review: PullRequestReviewCommentData, before: string | null): string {
  const { changes, plan, problems, requirements, rehearsal, rehearsalJob } = review
  const artifactHint = formatArtifactHint(review.artifact)
  const diffs = changes?.diffs ?? []
  const lookUpRisk = createFileDiffRiskLookup(plan)
  const state = hashHostChanges(review)
  const previous = before === null ? null : parseReviewedChangesMarker(before)
  const since = previous !== null && previous.state === state ? previous.since : review.head
  const head = [
    buildHiddenCommentMarker(review.lab, before),
    ...(state !== null && since !== null ? [formatReviewedChangesMarker({ state, since })] : []),
    `### ${formatReviewVerdict(review)}${formatCommitRange(review)}${unchangedSinceNote(review, since, previous)}`,
  ].join('\n')
  const effects = plan?.kind === 'rollout' ? (plan.effects ?? []) : []
  // Ports have their own section.
  const listed = changes?.reach === undefined ? effects : effects.filter(({ kind }) => !kind.startsWith('port-'))
  const above = [
    pullRequestCodeChangeWarning(review.code, maxSectionChars.code, artifactHint),
    labChangeEffectsMarkdown(listed, artifactHint),
    unsetSecretsMarkdownSection(changes?.unsetSecrets ?? [], maxSectionChars.unsetSecrets, artifactHint),
    labProblemsMarkdownSection(
      splitProblemsByAge(problems ?? [], changes?.baseWarnings),
      maxSectionChars.problems,
      artifactHint,
    ),
    reachabilitySection(changes?.reach, artifactHint),
    labRequirementsMarkdownSection(requirements ?? [], maxSectionChars.requirements, artifactHint),
    undeployedSection(review, artifactHint),
    changedSecretsMarkdownSection(diffs, maxSectionChars.secrets, artifactHint),
    plan === null
      ? ''
      : formatRolloutAsMarkdown(plan, createChangedLineCountLookup(diffs), maxSectionChars.rollout, artifactHint),
    rehearsal === null
      ? ''
      : rehearsalSection(rehearsal, formatArtifactHint(rehearsalJob?.url ?? review.artifact, 'rehearsal')),
    rehearsalJob?.state === 'failed' && rehearsal?.well !== false && plan?.kind === 'rollout'
      ? failedRehearsalJobNote(rehearsalJob.url ?? review.artifact)
      : '',
    labDiagramSection(changes?.marks, artifactHint),
  ]
  const merged = mergeDiffsIgnoringHashes(diffs)
  const shown = merged.filter((diff) => !isQuorateOwnFile(diff))
  const below = [
    removedFilesMarkdownSection(shown, lookUpRisk, maxSectionChars.removed, artifactHint),
    quorateFilesSection(merged.filter(isQuorateOwnFile), artifactHint),
  ]
  const used = [head, ...above, ...below].reduce((sum, text) => sum + text.length + 2, 0)
  const maxChangesChars = Math.min(maxSectionChars.changes, maxGitHubCommentChars - used - maxTruncationNoteChars)
  const files = joinBlocks([changedFilesMarkdownSection(shown, lookUpRisk, maxChangesChars, artifactHint), ...below])
  return `${joinBlocks([head, ...above, collapsibleMarkdownSection(summarizeFileChangeCounts(diffs), files), footer(review, artifactHint)])}\n`
}

function joinBlocks(blocks: readonly string[]): string {
  return blocks.filter((block) => block !== '').join('\n\n')
}

/** Lists only the file names. */
function quorateFilesSection(diffs: readonly FileDiff[], artifactHint: string): string {
  const paths = unique(diffs.map(({ path }) => path))
  const names = paths.slice(0, 8).map((path) => truncatedMarkdownCodeSpan(path, 100))
  return collapsibleMarkdownSection(
    "quorate's own files",
    paths.length === 0 ? '' : `${names.join(', ')}${paths.length > 8 ? ', …' : ''}: ${artifactHint}`,
  )
}

function formatArtifactHint(url: string | null, name = 'review'): string {
  return url === null ? `in the artifact "${name}"` : `in the [artifact](${url})`
}

/** Hashes what the hosts would receive, independently of the commit. */
function hashHostChanges({ changes, plan, code }: PullRequestReviewCommentData): string | null {
  // Return no hash if code changes, because identical host files may then be deployed differently.
  if (changes === null || code.length > 0) return null
  const text = JSON.stringify([
    plan?.kind ?? null,
    changes.changes,
    ...(plan?.kind === 'rollout' ? (plan.effects ?? []) : []),
  ])
  return createHash('sha256').update(text).digest('hex')
}

function formatCommitRange({ changes, head }: PullRequestReviewCommentData): string {
  const sides = [changes?.base ?? null, head].flatMap((commit) => (commit === null ? [] : [commit.slice(0, 7)]))
  return sides.length === 0 ? '' : ` &nbsp; ${truncatedMarkdownCodeSpan(sides.join(' → '), 40)}`
}

function unchangedSinceNote(
  { head }: PullRequestReviewCommentData,
  since: string | null,
  previous: LastReviewedChangesMarker | null,
): string {
  if (previous === null || since === null || head === null || since === head) return ''
  return ` &nbsp; unchanged since ${truncatedMarkdownCodeSpan(since.slice(0, 7), 40)}: later pushes make no difference to the hosts`
}

function reachabilitySection(reach: AllowedTrafficDiff | undefined, artifactHint: string): string {
  const text = reach === undefined ? '' : formatNetworkReachabilityDiff(reach)
  return text === ''
    ? ''
    : `#### Firewall changes\n\n${truncatedBulletList(text, maxSectionChars.reach - 30, artifactHint)}`
}

/** Empty if no host or network changes. */
function labDiagramSection(marks: TopologyDiff | undefined, artifactHint: string): string {
  if (marks === undefined || [...marks.hosts, ...marks.networks].every(({ mark }) => mark === null)) return ''
  const text = labMermaidDiagram(marks)
  const inside =
    text === null || text.length > maxSectionChars.lab - 200
      ? `Too many changes for a diagram. They are listed ${artifactHint}.`
      : `\`\`\`mermaid\n${text}\`\`\``
  return `<details><summary>Diagram of the changes</summary>\n\n${inside}\n\n</details>`
}

/** Violations are always visible, and the measurements are collapsed. */
function rehearsalSection(report: RehearsalReport, where: string): string {
  const [verdict = '', ...all] = rehearsalReportMarkdownBlocks(report)
  const blocks = report.violations.length === 0 ? all : all.slice(1)
  const violationList = truncatedBulletList(
    report.violations.map(escapeInvisibleChars).join('\n'),
    maxSectionChars.rehearsal / 3,
    where,
  )
  const above = [`#### Rehearsal\n\n${verdict}`, ...(violationList === '' ? [] : [violationList])].join('\n\n')
  const figures = joinTextBlocksWithinLimit(
    blocks,
    maxSectionChars.rehearsal - above.length - 100,
    () => `… and more measurements ${where}`,
  )
  return figures === '' ? above : `${above}\n\n<details><summary>Measurements</summary>\n\n${figures}\n\n</details>`
}

function failedRehearsalJobNote(url: string | null): string {
  const log = url === null ? "its workflow's log" : `[its log](${url})`
  return `⚠️ The rehearsal's job failed, was cancelled or ran out of time. See ${log}, and run the job again.`
}

function undeployedSection({ changes }: PullRequestReviewCommentData, artifactHint: string): string {
  const base = getUndeployedBase({ changes })
  const text = formatUndeployedBase(base, changes?.sinceDeployed?.deployed ?? null)
  const title = base.missing.length > 0 ? 'Deployed but not merged' : 'Merged but not deployed'
  return text === ''
    ? ''
    : `#### ${title}\n\n${truncatedCodeBlock('', text, maxSectionChars.undeployed - 50, artifactHint)}`
}

function footer({ changes, plan }: PullRequestReviewCommentData, artifactHint: string): string {
  if (plan === null || changes === null) return `All available details are ${artifactHint}.`
  const base =
    changes.base === null
      ? ''
      : ` · reproduce with ${truncatedMarkdownCodeSpan(`quorate plan --base ${changes.base.slice(0, 7)}`, 60)}`
  return `The full diff, files and plan are ${artifactHint}${base}`
}
