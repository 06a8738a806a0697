/** The one comment on a pull request: what it would do to the hosts, the verdict first. Pure: the same review gives the same letters. */
import { createHash } from 'node:crypto'
import type { ReachChange } from '../../analysis/reach.ts'
import type { Change } from '../../bundle/change.ts'
import type { FileDiff } from '../../bundle/diff.ts'
import type { SinceDeployed } from '../../bundle/revisions/since-deployed.ts'
import type { Problem } from '../../definition/problem.ts'
import type { Plan } from '../../rollout/rollout.ts'
import type { RehearsalReport } from '../../twin/report.ts'
import { codeWithin } from './code-within.ts'
import { changesWithin, removedWithin, secretsWithin } from './changes-within.ts'
import { earlierIn, markerFor, stateLine, type Earlier } from '../github/comment-marker.ts'
import { blocksWithin, fenceWithin, listWithin, noteRoom } from './fitting.ts'
import type { LabMarks } from './lab-marks.ts'
import { labMermaid } from './lab-mermaid.ts'
import { linesOf } from '../line-counts.ts'
import { shortCode } from './markdown.ts'
import { problemsWithin } from './problems-markdown.ts'
import { rehearsalBlocks } from './rehearsal-markdown.ts'
import { requirementsWithin } from './requirements-markdown.ts'
import type { RequirementReport } from '../text/requirements-text.ts'
import { changesSummary } from '../changes-summary.ts'
import { isOwnScript, mergeByHash } from '../condense-diffs.ts'
import { effectsMarkdown, fold } from './summary-markdown.ts'
import { risks } from '../risk.ts'
import { rolloutMarkdown } from './rollout-markdown.ts'
import { reachText } from '../text/reach-text.ts'
import { undeployedText } from '../text/since-deployed-text.ts'
import { verdictOf } from '../verdict.ts'
import { visible } from '../visible.ts'

/** What is known of a pull request. Null: it was not made, or nothing can be said. */
export interface Review {
  /** The lab's name; null where there is an error in its definition. */
  readonly lab: string | null
  readonly problems: readonly Problem[] | null
  readonly requirements: readonly RequirementReport[] | null
  readonly changes: {
    readonly base: string | null
    readonly changes: readonly Change[]
    readonly diffs: readonly FileDiff[]
    readonly sinceDeployed: SinceDeployed | null
    /** Absent in what was made before it was written down. */
    readonly marks?: LabMarks
    /** Absent there, too, and where nobody knows the lab as it was. */
    readonly reach?: ReachChange
  } | null
  /** Paths of code that changes with it: what works out the review, and what a deployment runs. */
  readonly code: readonly string[]
  readonly plan: Plan | null
  readonly rehearsal: RehearsalReport | null
  /** The commit that was reviewed: the full hash. */
  readonly head: string | null
  /** The address of the artifact that holds everything. */
  readonly artifact: string | null
}

/** GitHub takes 65,536 characters; some are kept free. */
export const mostCharacters = 60_000

/** What each section may take at most; the changes get less if less is left. */
const rooms = {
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

/** The comment's body; its first line is the hidden marker. `before`: the body that it takes the place of. */
export function commentBody(review: Review, before: string | null): string {
  const { changes, plan, problems, requirements, rehearsal } = review
  const place = placeOf(review.artifact)
  const diffs = changes?.diffs ?? []
  const riskOf = risks(plan)
  const state = hostsState(review)
  const earlier = before === null ? null : earlierIn(before)
  const since = earlier !== null && earlier.state === state ? earlier.since : review.head
  const head = [
    markerFor(review.lab, before),
    ...(state !== null && since !== null ? [stateLine({ state, since })] : []),
    `### ${verdictOf(review)}${journey(review)}${samePush(review, since, earlier)}`,
  ].join('\n')
  const effects = plan?.kind === 'rollout' ? (plan.effects ?? []) : []
  // Ports have a section of their own.
  const listed = changes?.reach === undefined ? effects : effects.filter(({ kind }) => !kind.startsWith('port-'))
  const above = [
    codeWithin(review.code, rooms.code, place),
    effectsMarkdown(listed, place),
    problemsWithin(problems ?? [], rooms.problems, place),
    reachWithin(changes?.reach, place),
    requirementsWithin(requirements ?? [], rooms.requirements, place),
    undeployed(changes?.sinceDeployed ?? null, place),
    secretsWithin(diffs, rooms.secrets, place),
    plan === null ? '' : rolloutMarkdown(plan, linesOf(diffs), rooms.rollout, place),
    rehearsal === null ? '' : rehearsalWithin(rehearsal, place),
    labDrawn(changes?.marks, place),
  ]
  const merged = mergeByHash(diffs)
  const shown = merged.filter((diff) => !isOwnScript(diff))
  const below = [removedWithin(merged, riskOf, rooms.removed, place), ownFilesWithin(merged.filter(isOwnScript), place)]
  const used = [head, ...above, ...below].reduce((sum, text) => sum + text.length + 2, 0)
  const room = Math.min(rooms.changes, mostCharacters - used - noteRoom)
  const files = joinBlocks([changesWithin(shown, riskOf, room, place), ...below])
  return `${joinBlocks([head, ...above, fold(changesSummary(diffs), files), footer(review, place)])}\n`
}

function joinBlocks(blocks: readonly string[]): string {
  return blocks.filter((block) => block !== '').join('\n\n')
}

/** By name only. */
function ownFilesWithin(diffs: readonly FileDiff[], place: string): string {
  const paths = [...new Set(diffs.map(({ path }) => path))]
  const names = paths.slice(0, 8).map((path) => shortCode(path, 100))
  return fold(
    "quorate's own files",
    paths.length === 0 ? '' : `${names.join(', ')}${paths.length > 8 ? ', …' : ''}: ${place}`,
  )
}

function placeOf(artifact: string | null): string {
  return artifact === null ? 'in the artifact "review"' : `in the [artifact](${artifact})`
}

/** What the hosts get, whatever commit says so. */
function hostsState({ changes, plan, code }: Review): string | null {
  // Of code that changes nobody can say that it does the same.
  if (changes === null || code.length > 0) return null
  const text = JSON.stringify([
    plan?.kind ?? null,
    changes.changes,
    ...(plan?.kind === 'rollout' ? (plan.effects ?? []) : []),
  ])
  return createHash('sha256').update(text).digest('hex')
}

function journey({ changes, head }: Review): string {
  const sides = [changes?.base ?? null, head].flatMap((commit) => (commit === null ? [] : [commit.slice(0, 7)]))
  return sides.length === 0 ? '' : ` &nbsp; ${shortCode(sides.join(' → '), 40)}`
}

function samePush({ head }: Review, since: string | null, earlier: Earlier | null): string {
  if (earlier === null || since === null || head === null || since === head) return ''
  return ` &nbsp; the hosts get the same as with ${shortCode(since.slice(0, 7), 40)}: what was pushed since changes nothing there`
}

function reachWithin(reach: ReachChange | undefined, place: string): string {
  const text = reach === undefined ? '' : reachText(reach)
  return text === '' ? '' : `#### Who can reach what\n\n${listWithin(text, rooms.reach - 30, place)}`
}

/** Nothing where every part of the lab stays as it is. */
function labDrawn(marks: LabMarks | undefined, place: string): string {
  if (marks === undefined || [...marks.hosts, ...marks.networks].every(({ mark }) => mark === null)) return ''
  const text = labMermaid(marks)
  const inside =
    text === null || text.length > rooms.lab - 200
      ? `more changes than fit into a diagram: ${place}`
      : `\`\`\`mermaid\n${text}\`\`\``
  return `<details><summary>The lab, and what changes in it</summary>\n\n${inside}\n\n</details>`
}

/** What is against the rollout is there without a click. */
function rehearsalWithin(report: RehearsalReport, place: string): string {
  const where = place.replace('"review"', '"rehearsal"')
  const [verdict = '', ...all] = rehearsalBlocks(report)
  const blocks = report.violations.length === 0 ? all : all.slice(1)
  const against = listWithin(report.violations.map(visible).join('\n'), rooms.rehearsal / 3, where)
  const above = [`#### Rehearsal\n\n${verdict}`, ...(against === '' ? [] : [against])].join('\n\n')
  const figures = blocksWithin(blocks, rooms.rehearsal - above.length - 100, () => `… and more figures: ${where}`)
  return figures === '' ? above : `${above}\n\n<details><summary>Figures</summary>\n\n${figures}\n\n</details>`
}

function undeployed(since: SinceDeployed | null, place: string): string {
  const text = undeployedText(since)
  return text === '' ? '' : `#### Merged and not deployed\n\n${fenceWithin('', text, rooms.undeployed - 40, place)}`
}

function footer({ changes, plan }: Review, place: string): string {
  if (plan === null || changes === null) return `Everything that is known is ${place}.`
  const base =
    changes.base === null ? '' : ` · ${shortCode(`quorate plan --base ${changes.base.slice(0, 7)}`, 60)} gives the same`
  return `Complete differences, files and plan: ${place}${base}`
}
