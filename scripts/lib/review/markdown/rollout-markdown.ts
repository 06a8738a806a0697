/** A rollout for a pull request: a short list of steps, and folded below it the table, the reasons for the order, and a diagram. */
import type { Plan, Rollout } from '../../rollout/rollout.ts'
import { blocksWithin, listWithin, noteRoom, rest } from './fitting.ts'
import { sentence, shortCode, table } from './markdown.ts'
import { refusalText } from '../text/refusal-text.ts'
import { rolloutMermaid } from './rollout-mermaid.ts'
import { type Lines, noBreak } from '../rollout-rows.ts'
import { fold, stepsMarkdown } from './summary-markdown.ts'
import { closing, manualSteps, rolloutCounts, rolloutTable } from '../text/rollout-text.ts'

/** A larger diagram nobody can read, and GitHub draws none of more than 50,000 characters. */
const mostOfDiagram = 4000
const mostOfClosing = 4000
/** Quorums that have a column of their own. */
const mostQuorums = 3
const fixedHeads = 6
const mostInCell = 6
/** Paths and commands. */
const codeColumns = [2, 3]

/** At most `room` characters, which are 10,000 or more; empty where nothing is to be rolled out. `place`: where the whole plan is, in Markdown. */
export function rolloutMarkdown(plan: Plan, lines: Lines, room: number, place: string): string {
  if (plan.kind === 'refused')
    return `#### No safe rollout\n\n${listWithin(refusalText(plan.refusals), room - 50, place)}`
  const { rollout } = plan
  const byHand = listWithin(manualSteps(rollout), mostOfClosing, place)
  if (rollout.waves.length === 0) return byHand === '' ? '' : `#### By hand\n\n${byHand}`
  const head = `#### Steps\n\n${stepsMarkdown(rollout)}${byHand === '' ? '' : `\n${byHand}`}`
  const reasons = listWithin(closing({ ...rollout, byHand: [] }), mostOfClosing / 2, place)
  const below = `${reasons}\n\n${diagram(rollout, place)}`
  const steps = stepTable(rollout, lines, Math.max(3000, room - head.length - below.length - 300), place)
  const title = `Rollout ${rollout.digest.replaceAll(/[^0-9a-f]/g, '').slice(0, 8)}: ${rolloutCounts(rollout)}`
  return `${head}\n\n${fold(title, `${steps}\n\n${below}`)}`
}

function stepTable(rollout: Rollout, lines: Lines, room: number, place: string): string {
  const { heads, rows } = rolloutTable(rollout, lines)
  const columns = fixedHeads + mostQuorums
  const shown = heads.slice(0, columns).map((head, index) => (index < fixedHeads ? head : sentence(head, 80)))
  const [title = '', rule = '', ...body] = table(
    shown,
    rows.map((row) => row.slice(0, columns).map(cell)),
  ).split('\n')
  const more = heads.length > columns ? `\n\n${rest(heads.length - columns, 'quorum', place)}` : ''
  const steps = rollout.waves.flat().length
  const top = `${title}\n${rule}`
  const left = (from: number) => {
    const rowsLeft = rows.length - (from - 1)
    return rest(rowsLeft, 'row', `${steps} steps in all ${place}`)
  }
  return `${blocksWithin([top, ...body], room - noteRoom, left, '\n')}${more}`
}

/** Numbers of steps and votes, and times, are quorate's own words, the rest is anybody's. */
function cell(texts: readonly string[], column: number): string {
  const own = column === 0 || column >= fixedHeads - 1
  const shown = texts.slice(0, mostInCell).map((text) => {
    const plain = text.replaceAll(noBreak, ' ')
    if (own || plain === '–') return plain
    return codeColumns.includes(column) ? shortCode(plain, 160) : sentence(plain, 160)
  })
  const more = texts.length > mostInCell ? [`and ${texts.length - mostInCell} more`] : []
  return [...shown, ...more].join('<br>')
}

function diagram(rollout: Rollout, place: string): string {
  const text = rolloutMermaid(rollout)
  const inside =
    text.length > mostOfDiagram
      ? `too many steps to be drawn here: ${place}`
      : ['```mermaid', `${text}\`\`\``].join('\n')
  return `<details><summary>As a diagram</summary>\n\n${inside}\n\n</details>`
}
