/**
 * Formats a rollout for a pull request: a short list of steps, then a collapsed section with the table, the reasons for
 * the order, and a diagram.
 */
import type { RolloutPlan, Rollout, Step } from '../../rollout/rollout.ts'
import { hasManualTask } from '../headline.ts'
import { formatRolloutRefusals } from '../text/safety-text.ts'
import {
  nonBreakingSpace,
  formatHostList,
  buildRolloutTableRows,
  isClusterQuorum,
  quorumsLosingVotes,
  formatExternalGroupCounts,
  type LineCountLookup,
  type RolloutTableRow,
} from '../rollout-rows.ts'
import { formatDurationLines } from '../text/duration-text.ts'
import {
  formatPredictedRefusal,
  formatRolloutNotes,
  formatManualTasks,
  formatRolloutLength,
  listCreatedGuests,
} from '../text/rollout-text.ts'
import { buildRolloutStepTable } from '../text/steps-text.ts'
import { formatStepNumberRanges } from '../step-numbers.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { joinWithinLimit, truncatedBulletList, maxTruncationNoteChars, truncationNote } from './size-limits.ts'
import { trustedMarkdown, truncatedSpan, markdownTable, collapsedSection } from './markdown.ts'
import { rolloutMermaidDiagram } from './mermaid.ts'
import { foldGuestRows } from '../guest-rows.ts'

/** A larger diagram is unreadable. GitHub's own limit is 50,000 characters. */
const maxDiagramChars = 4000
const maxNotesChars = 4000
/** The number of quorums that get their own column. */
const maxQuorumColumns = 3
const fixedColumnCount = 6
const maxCellLines = 6
/** The indexes of the table columns that contain paths and commands. */
const codeColumns = [2, 3]

/**
 * Returns at most `maxChars` characters, or an empty string if there is nothing to roll out. `maxChars` must be 10,000
 * or more. `artifactHint` is Markdown that says where the full plan is.
 */
export function formatRolloutAsMarkdown(
  plan: RolloutPlan,
  lines: LineCountLookup,
  maxChars: number,
  artifactHint: string,
): string {
  if (plan.kind === 'refused')
    return `#### No safe rollout\n\n${truncatedBulletList(formatRolloutRefusals(plan.refusals), maxChars - 50, artifactHint)}`
  const { rollout, estimate } = plan
  const manualList = truncatedBulletList(formatManualTasks(rollout), maxNotesChars, artifactHint)
  if (rollout.waves.length === 0) {
    const manual = manualList === '' ? [] : [`#### ${hasManualTask(rollout) ? 'Manual steps' : 'Steps'}`, manualList]
    return [...manual, ...formatDurationLines(estimate).map((line) => line.replace(/^e/, 'E'))].join('\n\n')
  }
  const head = `#### Steps\n\n${rolloutStepSummaryMarkdown(rollout)}${manualList === '' ? '' : `\n${manualList}`}`
  const notes =
    formatPredictedRefusal(plan.effects) ??
    formatRolloutNotes({ ...rollout, byHand: [], makes: listCreatedGuests(rollout, plan.effects) })
  const reasons = truncatedBulletList(notes, maxNotesChars / 2, artifactHint)
  const below = `${reasons}\n\n${diagramSection(rollout, artifactHint)}`
  // Only the diffs count files. The steps would give another number, because they write a shared file only once.
  const title = `Rollout ${rollout.digest.replaceAll(/[^0-9a-f]/g, '').slice(0, 8)}: ${formatRolloutLength(rollout, estimate)}`
  const maxTableChars = Math.max(3000, maxChars - head.length - below.length - title.length - 200)
  const steps = stepTable(rollout, lines, maxTableChars, artifactHint)
  return `${head}\n\n${collapsedSection(title, `${steps}\n\n${below}`)}`
}

function stepTable(rollout: Rollout, lines: LineCountLookup, maxChars: number, artifactHint: string): string {
  const { headers, rows } = buildRolloutStepTable(rollout, lines, 'guests')
  const columns = fixedColumnCount + maxQuorumColumns
  const shown = headers
    .slice(0, columns)
    .map((head, index) => (index < fixedColumnCount ? head : trustedMarkdown(head, 80)))
  const cells = rows.map((row) => row.slice(0, columns).map(formatCell))
  const [title = '', rule = '', ...body] = markdownTable(shown, cells).split('\n')
  const stepsHint = `all ${rollout.waves.flat().length} steps are ${artifactHint}`
  const describeOmitted = (from: number) => truncationNote(rows.length - (from - 1), 'row', stepsHint)
  const table = joinWithinLimit(
    [`${title}\n${rule}`, ...body],
    maxChars - maxTruncationNoteChars,
    describeOmitted,
    '\n',
  )
  const more = headers.length - columns
  return more > 0 ? `${table}\n\n${truncationNote(more, 'quorum', artifactHint)}` : table
}

/** Step numbers, votes and times come from quorate. All other columns are untrusted and get escaped. */
function formatCell(texts: readonly string[], column: number): string {
  const isTrusted = column === 0 || column >= fixedColumnCount - 1
  const shown = texts.slice(0, maxCellLines).map((text) => {
    const plain = text.replaceAll(nonBreakingSpace, ' ')
    if (isTrusted || plain === '–') return plain
    return codeColumns.includes(column) ? truncatedSpan(plain, 160) : trustedMarkdown(plain, 160)
  })
  const more = texts.length > maxCellLines ? [`and ${texts.length - maxCellLines} more`] : []
  return [...shown, ...more].join('<br>')
}

function diagramSection(rollout: Rollout, artifactHint: string): string {
  const text = rolloutMermaidDiagram(rollout)
  const inside =
    text.length > maxDiagramChars
      ? `Too many steps for a diagram. They are listed ${artifactHint}.`
      : ['```mermaid', `${text}\`\`\``].join('\n')
  return collapsedSection('As a diagram', inside)
}

/** The list of steps is always visible, and has to fit on a phone. */
const maxSteps = 6

/** Steps that do the same thing on their hosts share one line. Those that leave a cluster no vote to spare always have one. */
function rolloutStepSummaryMarkdown(rollout: Rollout): string {
  const rows = foldGuestRows(buildRolloutTableRows(rollout, () => null))
  const groups = [...Map.groupBy(rows, ({ part, actions }) => JSON.stringify([part, actions])).values()]
  const listSteps = (group: readonly RolloutTableRow[]) => group.flatMap(({ steps }) => steps)
  const hasNoSpareVote = (step: Step) =>
    quorumsLosingVotes(step).some((each) => isClusterQuorum(each) && each.margin <= 0)
  const shown = groups.filter((group, index) => index < maxSteps || listSteps(group).some(hasNoSpareVote))
  const more = groups.filter((group) => !shown.includes(group)).flatMap(listSteps).length
  return [...shown.map(describeSteps), ...(more === 0 ? [] : [`- … and ${more} more`])].join('\n')
}

function describeSteps(rows: readonly RolloutTableRow[]): string {
  const { part, actions } = rows[0] as RolloutTableRow
  const steps = rows.flatMap((row) => row.steps)
  const hosts = unique(rows.flatMap((row) => row.hosts))
  const unfolded = rows.flatMap((row) => row.folded ?? [row])
  const targets = rows.some(({ folded }) => folded !== undefined) ? unfolded.length : hosts.length
  const isRolling = targets > 1 && new Set(unfolded.map(({ wave }) => wave)).size === targets
  const lost = steps.flatMap(quorumsLosingVotes).find(({ external }) => external === undefined)
  const externalCounts = new Set(steps.flatMap(({ groups }) => formatExternalGroupCounts(groups)))
  const texts = [
    trustedMarkdown(`${part} on ${formatHostList(hosts)}${isRolling ? ', one at a time' : ''}`, 120),
    ...actions.slice(0, 2).map((act) => truncatedSpan(act, 80)),
    ...(lost === undefined
      ? []
      : [trustedMarkdown(`${lost.group} ${lost.before} → ${lost.during} votes, needs ${lost.needs}`, 80)]),
    ...[...externalCounts].slice(0, 4).map((text) => trustedMarkdown(text, 60)),
  ]
  const numbers = formatStepNumberRanges(steps.map(({ id }) => id))
  return `- **${numbers.length > 20 ? `${steps.length} steps` : numbers}** ${texts.join(' · ')}`
}
