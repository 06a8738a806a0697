/** Formats a plan for a pull request: its refusal or manual steps, and the folded table of its steps. */
import { isRefusalEffect } from '../../../../renderers/shared/model/lab-effect.ts'
import type { RolloutPlan, Rollout } from '../../rollout/rollout.ts'
import { hasManualTask } from '../headline.ts'
import { formatRolloutRefusals } from '../text/safety-text.ts'
import { nonBreakingSpace, buildRolloutTableRows, type LineCountLookup } from '../rollout-rows.ts'
import { formatDurationLines } from '../text/duration-text.ts'
import {
  formatPredictedRefusal,
  formatRolloutNotes,
  formatManualTasks,
  formatRolloutLength,
  listCreatedGuests,
} from '../text/rollout-text.ts'
import { buildRolloutStepTable } from '../text/steps-text.ts'
import { joinWithinLimit, truncatedBulletList, maxTruncationNoteChars, truncationNote } from './size-limits.ts'
import { trustedMarkdown, truncatedSpan, markdownTable, collapsedSection, joinBlocks, withHeading } from './markdown.ts'
import { rolloutMermaidDiagram } from './mermaid.ts'
import type { SummaryItem } from './summary-markdown.ts'
import type { Fold } from './folds.ts'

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
 * What a plan says besides its steps: why it is refused, or what has to be done manually. `artifactHint` is Markdown
 * that says where the full plan is.
 */
export function planNotesSection(plan: RolloutPlan, maxChars: number, artifactHint: string): string {
  if (plan.kind === 'refused')
    return `#### No safe rollout\n\n${truncatedBulletList(formatRolloutRefusals(plan.refusals), maxChars - 50, artifactHint)}`

  const tasks = truncatedBulletList(formatManualTasks(plan.rollout), maxNotesChars, artifactHint)
  return withHeading(`#### ${hasManualTask(plan.rollout) ? 'Manual steps' : 'Other steps'}`, tasks)
}

/** The time of a plan that has only operations. With steps, the title of their table has it. */
export function listDurationItems(plan: RolloutPlan | null): readonly SummaryItem[] {
  if (plan?.kind !== 'rollout' || plan.rollout.waves.length > 0 || plan.effects?.some(isRefusalEffect)) return []
  return formatDurationLines(plan.estimate).map((line) => ({ rank: 'routine', text: line.replace(/^e/, 'E') }))
}

/** The table of steps, the reasons for their order, and a diagram. Null if there are no steps. */
export function rolloutFold(
  plan: RolloutPlan | null,
  lines: LineCountLookup,
  maxChars: number,
  artifactHint: string,
): Fold | null {
  if (plan?.kind !== 'rollout' || plan.rollout.waves.length === 0) return null
  const { rollout, estimate } = plan
  const notes =
    formatPredictedRefusal(plan.effects) ??
    formatRolloutNotes({ ...rollout, byHand: [], makes: listCreatedGuests(rollout, plan.effects) })
  const below = joinBlocks([truncatedBulletList(notes, maxNotesChars, artifactHint), diagramSection(rollout)])
  // Only the diffs count files. The steps would give another number, because they write a shared file only once.
  const title = `Rollout ${rollout.digest.replaceAll(/[^0-9a-f]/g, '').slice(0, 8)}: ${formatRolloutLength(rollout, estimate)}`
  const format = (spareChars: number) => {
    const maxTableChars = Math.max(3000, Math.min(maxChars, spareChars) - below.length)
    return joinBlocks([stepTable(rollout, lines, maxTableChars, artifactHint), below])
  }
  return { title, format }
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

/** A diagram of so few rows would only repeat the table. */
const maxRowsWithoutDiagram = 6

export function isSmallRollout(rollout: Rollout): boolean {
  return buildRolloutTableRows(rollout, () => null).length <= maxRowsWithoutDiagram
}

/** Empty if the rollout is too small or too large for a diagram. */
function diagramSection(rollout: Rollout): string {
  const text = isSmallRollout(rollout) ? null : rolloutMermaidDiagram(rollout)
  if (text === null || text.length > maxDiagramChars) return ''
  return collapsedSection('As a diagram', ['```mermaid', `${text}\`\`\``].join('\n'))
}
