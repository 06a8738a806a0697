/** Lays out the steps of a rollout for a terminal: as a table if that fits without wrapping, and otherwise as a list. */
import { formatExternalGroupCounts, formatStepNumberRanges } from '../step-numbers.ts'
import type { GroupFailureMargin } from '../../rollout/rollout.ts'
import { formatHostList, nonBreakingSpace, type RolloutTableRow } from '../rollout-rows.ts'
import { visibleWidth, wrapLine } from '../../wrap-lines.ts'
import { pluralize, inflect } from '../../../../renderers/shared/words.ts'
import type { Paint, TextStyle } from './paint.ts'
import { formatTextTable } from './text-table.ts'

export interface RolloutStepTextTable {
  readonly headers: readonly string[]
  /** Each cell is a list of lines. The columns are step, host, changes, actions, interrupts, time, and the quorums. */
  readonly rows: readonly (readonly (readonly string[])[])[]
  /** The steps behind each row. */
  readonly sources: readonly RolloutTableRow[]
}

const changesColumn = 2
const timeColumn = 5
const labelWidth = '  interrupts  '.length

export function formatStepLayout(table: RolloutStepTextTable, columns: number, paint: Paint): string {
  const rows = table.rows.map((row) =>
    row.map((cell, column) => cell.map((text) => paint(cellStyle(text, column), text))),
  )
  const heads = table.headers.map((head) => paint('bold', head))
  const text = formatTextTable(heads, rows, Infinity)
  if (text.split('\n').every((line) => visibleWidth(line) <= columns)) return text
  return table.sources.map((source, index) => formatListItem(source, rows[index] ?? [], columns, paint)).join('')
}

/** Says how many more failures are tolerable during the step. */
export function formatMargin(margin: number): string {
  if (margin < 0) return `${-margin} too few`
  return margin === 0 ? 'none to spare' : `${margin} to spare`
}

function cellStyle(text: string, column: number): TextStyle | null {
  if (column === changesColumn) return text.endsWith(' new') ? 'green' : text.endsWith(' removed') ? 'red' : null
  return column > timeColumn ? votesStyle(text) : null
}

function votesStyle(text: string): TextStyle | null {
  return text.endsWith(' too few') ? 'red' : text.endsWith(formatMargin(0)) ? 'yellow' : null
}

/** Omits empty fields, and quorums that keep all their votes. */
function formatListItem(
  { steps, part, hosts, actions, interrupts, fileCount }: RolloutTableRow,
  cells: RolloutStepTextTable['rows'][number],
  columns: number,
  paint: Paint,
): string {
  const field = (label: string, values: readonly string[]) =>
    values.map((value, index) => {
      const start = paint('dim', `  ${index === 0 ? label : ''}`.padEnd(labelWidth))
      return wrapLine(`${start}${value}`, columns, labelWidth + 2)
    })
  const numbers = `${inflect(steps, 'step')} ${formatStepNumberRanges(steps.map(({ id }) => id))}`
  const time = cells[timeColumn]?.join('').replace(' ', nonBreakingSpace)
  const groups = steps[0]?.groups ?? []
  const votes = groups.filter(
    ({ kind, before, during, external }) => kind === 'quorum' && during < before && external === undefined,
  )
  const summary = fileCount === undefined ? '' : `: ${[pluralize(fileCount, 'file'), ...actions].join(', ')}`
  const lines = [
    wrapLine(
      `${paint('bold', `${numbers}: ${part} on ${formatHostList(hosts)}`)} (${time})${summary}`,
      columns,
      labelWidth,
    ),
    ...(summary === '' ? [...field('changes', cells[changesColumn] ?? []), ...field('actions', actions)] : []),
    ...field('interrupts', interrupts),
    ...field(
      'votes',
      [...votes.map(formatLostVotes), ...formatExternalGroupCounts(groups)].map((text) =>
        paint(votesStyle(text), text),
      ),
    ),
  ]
  return `${lines.join('\n').replaceAll(nonBreakingSpace, ' ')}\n`
}

function formatLostVotes({ group, before, during, needs, margin }: GroupFailureMargin): string {
  return `${group} (needs ${needs}): ${before} → ${during}   ${formatMargin(margin)}`
}
