/** Formats file diffs for a terminal or a log. */
import { posix } from 'node:path'
import type { FileDiff } from '../../bundle/diff.ts'
import {
  summarizeFileChangeCounts,
  summarizeFileDiff,
  describeOmittedDiff,
  foldQuoratePrograms,
  type FoldedDiffs,
} from '../changes-summary.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'
import { createTerminalColorizer, type Paint } from './paint.ts'
import { displayGuestDiffs } from '../guest-diffs.ts'

/** Shows each diff once, under its hosts and path, or "no changes". quorate's own programs are only named. Ends with a newline. */
export function formatFileDiffs(diffs: readonly FileDiff[], options: { readonly colour: boolean }): string {
  const paint = createTerminalColorizer(options.colour)
  const { shown, folded } = foldQuoratePrograms(diffs)
  const files = displayGuestDiffs(shown).map((diff) => `${formatFile(diff, paint)}\n`)
  return [...files, ...folded.map((each) => formatFolded(each, paint)), `${summarizeFileChangeCounts(diffs)}\n`].join(
    '',
  )
}

function formatFolded({ hosts, part, summary, paths }: FoldedDiffs, paint: Paint): string {
  const head = `${paint('bold', escapeInvisibleChars(hosts.join(' ')))}  ${summary} (see --json)  ${paint('dim', escapeInvisibleChars(part))}`
  const lines = [...Map.groupBy(paths, (path) => posix.dirname(path))].map(([folder, files]) => {
    const names = files.map((path) => posix.basename(path)).join(' ')
    return `  ${paint('dim', escapeInvisibleChars(`${folder}/${files.length === 1 ? names : `: ${names}`}`))}`
  })
  return [head, ...lines, '', ''].join('\n')
}

function formatFile(diff: FileDiff, paint: Paint): string {
  const head = `${paint('bold', escapeInvisibleChars(diff.hosts.join(' ')))}  ${escapeInvisibleChars(diff.path)}  ${summarizeFileDiff(diff)}  ${paint('dim', escapeInvisibleChars(diff.part))}`
  const notes = diff.notes.map((note) => paint('yellow', `  ! ${escapeInvisibleChars(note)}`))
  return [head, ...notes, ...formatHunks(diff, paint), ''].join('\n')
}

function formatHunks(diff: FileDiff, paint: Paint): readonly string[] {
  if (diff.hunks === null) return [`  ${describeOmittedDiff(diff)}`]
  const lines = diff.hunks.split('\n').slice(0, -1)
  const shown = diff.kind === 'changed' ? lines : lines.filter((line) => !line.startsWith('@@'))
  return shown.map((line) => `  ${colourLine(line, paint)}`)
}

function colourLine(line: string, paint: Paint): string {
  const text = escapeInvisibleChars(line)
  if (line.startsWith('+')) return paint('green', text)
  if (line.startsWith('-')) return paint('red', text)
  return line.startsWith('@@') ? paint('cyan', text) : text
}
