/** Lays out the steps of a rollout for a terminal: as a table if that fits without wrapping, and otherwise as a list. */
import {
  formatExternalGroupCounts,
  formatHostList,
  nonBreakingSpace,
  condenseRolloutTableRows,
  buildRolloutTableRows,
  foldIdenticalRows,
  isClusterQuorum,
  isDisruptive,
  quorumsLosingVotes,
  type RolloutTableRow,
  type LineCountLookup,
} from '../rollout-rows.ts'
import { formatStepNumberRanges } from '../step-numbers.ts'
import type { GroupFailureMargin, Rollout, Step } from '../../rollout/rollout.ts'
import { visibleWidth, wrapLine } from '../../wrap-lines.ts'
import { pluralize, inflect } from '../../../../renderers/shared/words.ts'
import { unique, sumBy } from '../../../../renderers/shared/collections.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { limitList } from '../lists.ts'
import { addRebootToStepSeconds } from '../../rollout/duration.ts'
import type { Id } from '../../../../renderers/renderer.ts'
import { formatRoundedSeconds } from './duration-text.ts'
import type { Paint, TextStyle } from './paint.ts'
import { formatTextTable, type TextTableRow } from './text-table.ts'
import { foldGuestRows } from '../guest-rows.ts'

export interface RolloutStepTextTable {
  readonly headers: readonly string[]
  /** Each cell is a list of lines. The columns are step, host, changes, actions, interrupts, time, and the quorums. */
  readonly rows: readonly TextTableRow[]
  /** The steps behind each row. */
  readonly sources: readonly RolloutTableRow[]
}

const changesColumn = 2
const timeColumn = 5
const labelWidth = '  interrupts  '.length

/** Identical steps share a row, and the steps that only set up new guests share the last line. */
export function formatFoldedSteps(rollout: Rollout, lines: LineCountLookup, columns: number, paint: Paint): string {
  const newGuests = new Set(rollout.makes?.map(({ host }) => host))
  const isSetup = (step: Step) => !isDisruptive(step) && step.writes.every(({ host }) => newGuests.has(host))
  const waves = rollout.waves.map((wave) => wave.filter((step) => !isSetup(step)))
  const table = buildRolloutStepTable({ ...rollout, waves }, lines, 'identical')
  const others = table.rows.length === 0 ? '' : formatStepLayout(table, columns, paint)
  return `${others}${formatGuestSetup(rollout.waves.flat().filter(isSetup), paint)}`
}

function formatGuestSetup(steps: readonly Step[], paint: Paint): string {
  if (steps.length === 0) return ''
  const guests = unique(steps.flatMap(({ writes }) => writes.map(({ host }) => host)))
  const services = unique(steps.map(({ service }) => service))
  return `${paint('bold', `${formatStepNumbers(steps)}: set up ${formatHostList(guests)}`)} (${services.join(', ')})\n`
}

function formatStepNumbers(steps: readonly Step[]): string {
  return `${inflect(steps, 'step')} ${formatStepNumberRanges(steps.map(({ id }) => id))}`
}

/** Which steps of different waves share a row: none, those that change guests in the same way, or all identical ones. */
type RowFolding = 'none' | 'guests' | 'identical'

/** The table has six fixed columns, plus one for each affected quorum and one for all external groups. */
export function buildRolloutStepTable(
  rollout: Rollout,
  lines: LineCountLookup,
  folding: RowFolding = 'none',
): RolloutStepTextTable {
  const sources = foldRows(buildRolloutTableRows(rollout, lines), folding)
  const margins = rollout.waves.flat().flatMap(({ groups }) => groups)
  const quorums = listQuorums(margins)
  const services = unique(margins.flatMap(({ external }) => external?.service ?? []))
  const headers = ['step', 'host', 'changes', 'actions', 'interrupts', 'time']
  for (const { id, total, needs } of quorums) headers.push(`${id}, of ${total} (needs ${needs.join(' to ')})`)
  if (services.length > 0) headers.push(sanitizeForDisplay(services.join(', ')))
  const orDash = (texts: readonly string[]) => (texts.length === 0 ? ['–'] : texts)
  const rows = sources.map((row) => [
    [formatStepNumberRanges(row.steps.map(({ id }) => id))],
    describeHosts(row),
    row.changes.length <= 4 ? row.changes : limitList(row.changes, 3),
    orDash(row.actions),
    orDash(row.interrupts),
    [formatRoundedSeconds(sumBy(splitIntoWaves(row), (steps) => Math.max(...steps.map(addRebootToStepSeconds))))],
    ...quorums.map((quorum) => [formatVotes(row.steps[0]!, quorum)]),
    ...(services.length === 0 ? [] : [orDash(formatExternalGroupCounts(row.steps[0]!.groups))]),
  ])
  return { headers, sources, rows }
}

function foldRows(all: readonly RolloutTableRow[], folding: RowFolding): readonly RolloutTableRow[] {
  const rows = folding === 'none' ? all : foldGuestRows(all)
  const guestRows = rows.filter(({ folded }) => folded !== undefined)
  const condensed = condenseRolloutTableRows(rows.filter(({ folded }) => folded === undefined))
  const others = folding === 'identical' ? foldIdenticalRows(condensed) : condensed
  return guestRows.length === 0 ? others : [...others, ...guestRows].toSorted((a, b) => a.steps[0]!.id - b.steps[0]!.id)
}

/** A folded row must not read as if its hosts changed at the same time. */
function describeHosts(row: RolloutTableRow): readonly string[] {
  const hosts = formatHostList(row.hosts)
  const waves = splitIntoWaves(row)
  if (waves.length === 1) return [hosts]
  const isRolling = waves.every((steps) => sumBy(steps, ({ writes }) => writes.length) === 1)
  return [hosts, isRolling ? 'one at a time' : `in ${waves.length} waves`]
}

function splitIntoWaves(row: RolloutTableRow): readonly (readonly Step[])[] {
  const waves = Map.groupBy(row.folded ?? [row], ({ wave }) => wave)
  return [...waves.values()].map((rows) => rows.flatMap(({ steps }) => steps))
}

interface QuorumColumn {
  readonly id: Id
  /** The highest vote count during the rollout. */
  readonly total: number
  /** The minimum, or the lowest and the highest one if it differs between steps. */
  readonly needs: readonly number[]
}

function listQuorums(margins: readonly GroupFailureMargin[]): readonly QuorumColumn[] {
  const quorums = [...Map.groupBy(margins.filter(isClusterQuorum), ({ group }) => group)].map(([id, all]) => {
    const minimums = unique(all.map(({ needs }) => needs))
    const total = all.reduce((highest, { before }) => Math.max(highest, before), 0)
    return { id, total, needs: unique([Math.min(...minimums), Math.max(...minimums)]) }
  })
  return quorums.toSorted((a, b) => (a.id < b.id ? -1 : 1))
}

function formatVotes({ groups }: Step, quorum: QuorumColumn): string {
  const votes = groups.find(({ group }) => group === quorum.id)
  if (votes === undefined) return String(quorum.total)
  const { before, during, margin } = votes
  const needs = quorum.needs.length > 1 ? `, needs ${votes.needs}` : ''
  return during < before ? `${before} → ${during}${needs}   ${formatMargin(margin)}` : `${before}${needs}`
}

export function formatStepLayout(table: RolloutStepTextTable, columns: number, paint: Paint): string {
  const rows = table.rows.map((row) =>
    row.map((cell, column) => cell.map((text) => paint(cellStyle(text, column), text))),
  )
  const heads = table.headers.map((head) => paint('bold', head))
  const text = formatTextTable(heads, rows, Infinity)
  if (text.split('\n').every((line) => visibleWidth(line) <= columns)) return text
  return table.sources.map((source, index) => formatListItem(source, rows[index] ?? [], columns, paint)).join('')
}

const shortfallSuffix = ' too few'

/** Says how many more failures are tolerable during the step. */
function formatMargin(margin: number): string {
  if (margin < 0) return `${-margin}${shortfallSuffix}`
  return margin === 0 ? 'none to spare' : `${margin} to spare`
}

function cellStyle(text: string, column: number): TextStyle | null {
  if (column === changesColumn) return text.endsWith(' new') ? 'green' : text.endsWith(' removed') ? 'red' : null
  return column > timeColumn ? votesStyle(text) : null
}

function votesStyle(text: string): TextStyle | null {
  return text.endsWith(shortfallSuffix) ? 'red' : text.endsWith(formatMargin(0)) ? 'yellow' : null
}

/** Omits empty fields, and quorums that keep all their votes. */
function formatListItem(row: RolloutTableRow, cells: TextTableRow, columns: number, paint: Paint): string {
  const { steps, part, actions, interrupts, fileCount } = row
  const field = (label: string, values: readonly string[]) =>
    values.map((value, index) => {
      const start = paint('dim', `  ${index === 0 ? label : ''}`.padEnd(labelWidth))
      return wrapLine(`${start}${value}`, columns, labelWidth + 2)
    })
  const time = cells[timeColumn]?.join('').replace(' ', nonBreakingSpace)
  const lostVotes = quorumsLosingVotes(steps[0]!).filter(isClusterQuorum).map(formatLostVotes)
  const counts = [...lostVotes, ...formatExternalGroupCounts(steps[0]!.groups)]
  const votes = counts.map((text) => paint(votesStyle(text), text))
  const title = paint('bold', `${formatStepNumbers(steps)}: ${part} on ${describeHosts(row).join(', ')}`)
  const summary = fileCount === undefined ? '' : `: ${[pluralize(fileCount, 'file'), ...actions].join(', ')}`
  const lines = [wrapLine(`${title} (${time})${summary}`, columns, labelWidth)]
  if (summary === '') lines.push(...field('changes', cells[changesColumn] ?? []), ...field('actions', actions))
  lines.push(...field('interrupts', interrupts), ...field('votes', votes))
  return `${lines.join('\n').replaceAll(nonBreakingSpace, ' ')}\n`
}

function formatLostVotes({ group, before, during, needs, margin }: GroupFailureMargin): string {
  return `${group} (needs ${needs}): ${before} → ${during}   ${formatMargin(margin)}`
}
