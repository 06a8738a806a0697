/** How a deployment ended, in Markdown: which host is in which state, and what to do next. Whatever comes from outside stands in code spans. */
import type { HostOutcome, Outcome, StepOutcome } from '../../deployment/outcome.ts'
import { blocksWithin, fenceWithin, fitting, noteRoom, rest } from './fitting.ts'
import { shortCode, table } from './markdown.ts'
import { editText } from '../text/edit-text.ts'
import { packagesSentence } from '../text/packages-text.ts'
import { snippetsText } from '../text/snippets-text.ts'
import { commitList } from '../text/since-deployed-text.ts'
import { plural } from '../../plural.ts'

/** What each section may take at most: together they stay below what GitHub takes as a comment. */
const rooms = {
  failure: 6000,
  carries: 3000,
  warnings: 2000,
  snippets: 2000,
  hosts: 16_000,
  steps: 12_000,
  logs: 4000,
  edits: 8000,
  packages: 3000,
}

/** The sections, each a block: what happened and what to do, the hosts, the steps, where to read on. `place`: where the rest is. */
export function outcomeBlocks(outcome: Outcome, place: string): readonly string[] {
  const { held, logs = [], edits = [], packages = [], warnings = [], snippets = [], steps } = outcome
  const blocks = [
    failureBlock(outcome, place),
    warnings.length === 0 ? '' : `Warnings:\n\n${fenceWithin('', warnings.join('\n'), rooms.warnings, place)}`,
    snippets.length === 0 ? '' : fenceWithin('', snippetsText(snippets).trim(), rooms.snippets, place),
    held === undefined ? '' : carriesBlock(held.carries, place),
    hostsBlock(outcome, place),
    stepsBlock(steps, place),
    packagesBlock(packages, place),
    logs.length === 0 ? '' : `What the services said:\n\n${fenceWithin('', logs.join('\n'), rooms.logs, place)}`,
    edits.length === 0 ? '' : fenceWithin('', edits.map(editText).join('').trimStart(), rooms.edits, place),
  ]
  return blocks.filter((block) => block !== '')
}

function failureBlock({ failure }: Outcome, place: string): string {
  if (failure === null) return ''
  const { what, where, now, next } = failure
  const lines = Object.entries({ why: what, where, now, next }).map(
    ([name, text]) => `- **${name}** ${shortCode(text, 1200)}`,
  )
  return blocksWithin(lines, rooms.failure, (from) => rest(lines.length - from, 'line', place), '\n')
}

function carriesBlock(carries: NonNullable<Outcome['held']>['carries'], place: string): string {
  if (carries.length === 0) return ''
  const head = `It would also deploy ${plural(carries.length, 'commit')}:`
  return `${head}\n\n${fenceWithin('', commitList(carries), rooms.carries, place)}`
}

/** Those that need somebody first, so that these are not what is folded away. */
const states = [
  '❌ not known: a person has to look',
  '⚠️ partly updated',
  '↩️ as before: taken back',
  '⚪ as before: not updated',
  '⚪ not asked: nothing was written',
  '✅ updated',
  '✅ up to date',
] as const

/** In which state a host is, in quorate's own words. */
export function stateOf(
  { outcome, notBegun, behind }: HostOutcome,
  steps: readonly StepOutcome[],
): (typeof states)[number] {
  const isWhole = notBegun === undefined && behind !== true
  switch (outcome) {
    case 'applied':
      return isWhole ? '✅ updated' : '⚠️ partly updated'
    case 'reverted':
      return '↩️ as before: taken back'
    case 'unchanged':
      return isWhole ? '✅ up to date' : '⚪ as before: not updated'
    case 'unknown':
      return steps.every((step) => step.outcome === 'not-started')
        ? '⚪ not asked: nothing was written'
        : '❌ not known: a person has to look'
  }
}

function hostsBlock({ hosts, steps }: Outcome, place: string): string {
  const entries = Object.entries(hosts).map(([name, host]) => ({ name, host, state: stateOf(host, steps) }))
  const sorted = entries.toSorted((a, b) => states.indexOf(a.state) - states.indexOf(b.state))
  const rows = sorted.map(({ name, host, state }) => [shortCode(name, 80), state, shortCode(host.detail, 300)])
  return tableWithin(['host', 'state', 'what is known'], rows, rooms.hosts, 'host', place)
}

function packagesBlock(packages: NonNullable<Outcome['packages']>, place: string): string {
  const lines = packages.map((each) => `- ${shortCode(each.host, 80)} ${shortCode(packagesSentence(each), 600)}`)
  if (lines.length === 0) return ''
  const left = (from: number) => rest(lines.length - from, 'host', place)
  return `Packages:\n\n${blocksWithin(lines, rooms.packages, left, '\n')}`
}

const ends: Readonly<Record<StepOutcome['outcome'], string>> = {
  confirmed: 'done',
  reverted: 'taken back',
  unknown: '❌ not known',
  'not-started': 'not begun',
  'nothing-to-do': 'nothing to do',
}

function stepsBlock(steps: readonly StepOutcome[], place: string): string {
  if (steps.length === 0) return ''
  const counts = Object.entries(ends).flatMap(([end, words]) => {
    const count = steps.filter(({ outcome }) => outcome === end).length
    return count === 0 ? [] : [`${count} ${words}`]
  })
  const rows = steps.map(({ id, outcome, detail, faults = [], ha }) => [
    String(id),
    `${ends[outcome]}${ha === 'disarmed' ? ', ❌ HA is still disarmed' : ''}`,
    [detail, ...faults.slice(0, 5)].map((text) => shortCode(text, 300)).join('<br>'),
  ])
  const all = tableWithin(['step', 'end', 'why'], rows, rooms.steps, 'step', place)
  return `<details><summary>${plural(steps.length, 'step')}: ${counts.join(', ')}</summary>\n\n${all}\n\n</details>`
}

/** As many rows, from the front, as fit. */
export function tableWithin(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  room: number,
  noun: string,
  place: string,
): string {
  if (rows.length === 0) return ''
  const lengths = rows.map((row) => row.join(' | ') + ' '.repeat(4))
  const count = fitting(lengths, room - noteRoom, 1)
  const shown = table(head, rows.slice(0, count))
  return count === rows.length ? shown : `${shown}\n\n${rest(rows.length - count, noun, place)}`
}
