/**
 * Builds the pull request comment, which gives a verdict and then shows what the change would do to the hosts. Pure, so
 * the same review gives identical text.
 */
import { createHash } from 'node:crypto'
import type { ReachabilityDiff } from '../../analysis/reachability.ts'
import type { FileChange } from '../../bundle/file-change.ts'
import type { FileDiff } from '../../bundle/diff.ts'
import type { CommitsSinceDeployment } from '../../bundle/revisions/since-deployed.ts'
import type { Problem } from '../../definition/problem.ts'
import type { RolloutPlan } from '../../rollout/rollout.ts'
import type { RehearsalReport } from '../../twin/report.ts'
import { codeChangeWarning } from './code-warning.ts'
import { changedFilesSection, removedFilesSection, changedSecretsSection } from './changes-sections.ts'
import { parseReviewedState, commentMarker, formatReviewedState, type ReviewedState } from '../github/comment-marker.ts'
import { joinBlocksWithinLimit, truncatedCodeBlock, truncatedBulletList, omissionNoteChars } from './size-limits.ts'
import type { TopologyDiff } from './topology-diff.ts'
import { labMermaidDiagram } from './lab-mermaid.ts'
import { createLineCountLookup } from '../line-counts.ts'
import { truncatedCodeSpan } from './markdown.ts'
import { labProblemsSection } from './problems-markdown.ts'
import { rehearsalMarkdownBlocks } from './rehearsal-markdown.ts'
import { requirementsSection } from './requirements-markdown.ts'
import type { RequirementReport } from '../text/requirements-text.ts'
import { summarizeChanges } from '../changes-summary.ts'
import { isNewQuorateScript, mergeDiffsIgnoringHashes } from '../condense-diffs.ts'
import { effectsMarkdown, collapsibleSection } from './summary-markdown.ts'
import { createRiskLookup } from '../risk.ts'
import { rolloutMarkdown } from './rollout-markdown.ts'
import { formatReachabilityChange } from '../text/reachability-text.ts'
import { formatUndeployedCommits } from '../text/deployed-commit-text.ts'
import { formatReviewVerdict } from '../verdict.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'

/** Everything known about a pull request. A null field was not produced or could not be determined. */
export interface PullRequestReview {
  /** The lab's name, or null if its definition has an error. */
  readonly lab: string | null
  readonly problems: readonly Problem[] | null
  readonly requirements: readonly RequirementReport[] | null
  readonly changes: {
    readonly base: string | null
    readonly changes: readonly FileChange[]
    readonly diffs: readonly FileDiff[]
    readonly sinceDeployed: CommitsSinceDeployment | null
    /** Absent in documents from older versions of quorate. */
    readonly marks?: TopologyDiff
    /** Absent in documents from older versions, and if the previous lab is unavailable. */
    readonly reach?: ReachabilityDiff
  } | null
  /** Paths of changed code, which either computes the review or runs during a deployment. */
  readonly code: readonly string[]
  readonly plan: RolloutPlan | null
  readonly rehearsal: RehearsalReport | null
  /** Full hash of the reviewed commit. */
  readonly head: string | null
  /** URL of the artifact with the complete results. */
  readonly artifact: string | null
}

/** GitHub's limit is 65,536 characters. This leaves a margin. */
export const maxCommentChars = 60_000

/** The changes section gets less if the other sections leave less. */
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
}

/** The first line is the hidden marker. `before` is the body of the comment that is being replaced. */
export function reviewCommentBody(review: PullRequestReview, before: string | null): string {
  const { changes, plan, problems, requirements, rehearsal } = review
  const artifactHint = formatArtifactHint(review.artifact)
  const diffs = changes?.diffs ?? []
  const lookUpRisk = createRiskLookup(plan)
  const state = hashHostChanges(review)
  const previous = before === null ? null : parseReviewedState(before)
  const since = previous !== null && previous.state === state ? previous.since : review.head
  const head = [
    commentMarker(review.lab, before),
    ...(state !== null && since !== null ? [formatReviewedState({ state, since })] : []),
    `### ${formatReviewVerdict(review)}${formatCommitRange(review)}${unchangedSinceNote(review, since, previous)}`,
  ].join('\n')
  const effects = plan?.kind === 'rollout' ? (plan.effects ?? []) : []
  // Ports have their own section.
  const listed = changes?.reach === undefined ? effects : effects.filter(({ kind }) => !kind.startsWith('port-'))
  const above = [
    codeChangeWarning(review.code, maxSectionChars.code, artifactHint),
    effectsMarkdown(listed, artifactHint),
    labProblemsSection(problems ?? [], maxSectionChars.problems, artifactHint),
    reachabilitySection(changes?.reach, artifactHint),
    requirementsSection(requirements ?? [], maxSectionChars.requirements, artifactHint),
    undeployedSection(changes?.sinceDeployed ?? null, artifactHint),
    changedSecretsSection(diffs, maxSectionChars.secrets, artifactHint),
    plan === null ? '' : rolloutMarkdown(plan, createLineCountLookup(diffs), maxSectionChars.rollout, artifactHint),
    rehearsal === null ? '' : rehearsalSection(rehearsal, artifactHint),
    labDiagramSection(changes?.marks, artifactHint),
  ]
  const merged = mergeDiffsIgnoringHashes(diffs)
  const shown = merged.filter((diff) => !isNewQuorateScript(diff))
  const below = [
    removedFilesSection(merged, lookUpRisk, maxSectionChars.removed, artifactHint),
    quorateFilesSection(merged.filter(isNewQuorateScript), artifactHint),
  ]
  const used = [head, ...above, ...below].reduce((sum, text) => sum + text.length + 2, 0)
  const maxChangesChars = Math.min(maxSectionChars.changes, maxCommentChars - used - omissionNoteChars)
  const files = joinBlocks([changedFilesSection(shown, lookUpRisk, maxChangesChars, artifactHint), ...below])
  return `${joinBlocks([head, ...above, collapsibleSection(summarizeChanges(diffs), files), footer(review, artifactHint)])}\n`
}

function joinBlocks(blocks: readonly string[]): string {
  return blocks.filter((block) => block !== '').join('\n\n')
}

/** Lists only the file names. */
function quorateFilesSection(diffs: readonly FileDiff[], artifactHint: string): string {
  const paths = [...new Set(diffs.map(({ path }) => path))]
  const names = paths.slice(0, 8).map((path) => truncatedCodeSpan(path, 100))
  return collapsibleSection(
    "quorate's own files",
    paths.length === 0 ? '' : `${names.join(', ')}${paths.length > 8 ? ', …' : ''}: ${artifactHint}`,
  )
}

function formatArtifactHint(artifact: string | null): string {
  return artifact === null ? 'in the artifact "review"' : `in the [artifact](${artifact})`
}

/** Hashes what the hosts would receive, independently of the commit. */
function hashHostChanges({ changes, plan, code }: PullRequestReview): string | null {
  // If code changes, the same files may still behave differently.
  if (changes === null || code.length > 0) return null
  const text = JSON.stringify([
    plan?.kind ?? null,
    changes.changes,
    ...(plan?.kind === 'rollout' ? (plan.effects ?? []) : []),
  ])
  return createHash('sha256').update(text).digest('hex')
}

function formatCommitRange({ changes, head }: PullRequestReview): string {
  const sides = [changes?.base ?? null, head].flatMap((commit) => (commit === null ? [] : [commit.slice(0, 7)]))
  return sides.length === 0 ? '' : ` &nbsp; ${truncatedCodeSpan(sides.join(' → '), 40)}`
}

function unchangedSinceNote({ head }: PullRequestReview, since: string | null, previous: ReviewedState | null): string {
  if (previous === null || since === null || head === null || since === head) return ''
  return ` &nbsp; unchanged since ${truncatedCodeSpan(since.slice(0, 7), 40)}: later pushes make no difference to the hosts`
}

function reachabilitySection(reach: ReachabilityDiff | undefined, artifactHint: string): string {
  const text = reach === undefined ? '' : formatReachabilityChange(reach)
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
function rehearsalSection(report: RehearsalReport, artifactHint: string): string {
  const where = artifactHint.replace('"review"', '"rehearsal"')
  const [verdict = '', ...all] = rehearsalMarkdownBlocks(report)
  const blocks = report.violations.length === 0 ? all : all.slice(1)
  const violationList = truncatedBulletList(
    report.violations.map(escapeInvisibleChars).join('\n'),
    maxSectionChars.rehearsal / 3,
    where,
  )
  const above = [`#### Rehearsal\n\n${verdict}`, ...(violationList === '' ? [] : [violationList])].join('\n\n')
  const figures = joinBlocksWithinLimit(
    blocks,
    maxSectionChars.rehearsal - above.length - 100,
    () => `… and more measurements ${where}`,
  )
  return figures === '' ? above : `${above}\n\n<details><summary>Measurements</summary>\n\n${figures}\n\n</details>`
}

function undeployedSection(since: CommitsSinceDeployment | null, artifactHint: string): string {
  const text = formatUndeployedCommits(since)
  return text === ''
    ? ''
    : `#### Merged but not deployed\n\n${truncatedCodeBlock('', text, maxSectionChars.undeployed - 40, artifactHint)}`
}

function footer({ changes, plan }: PullRequestReview, artifactHint: string): string {
  if (plan === null || changes === null) return `All available details are ${artifactHint}.`
  const base =
    changes.base === null
      ? ''
      : ` · reproduce with ${truncatedCodeSpan(`quorate plan --base ${changes.base.slice(0, 7)}`, 60)}`
  return `The full diff, files and plan are ${artifactHint}${base}`
}
