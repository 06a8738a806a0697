/** Shows a manual edit of a file on a host, for a terminal. */
import type { ManualFileEditDiff } from '../../hosts/state/manual-edits.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'

/** Limit per file. --json has all lines. */
const maxLines = 80

const headings = {
  deployed: 'deployed version (-) compared with the file on the host (+)',
  wanted: 'file on the host (-) compared with the new version (+); the deployed version is no longer available',
  foreign: 'file on the host (-) compared with the new version (+); quorate has never written this file',
} as const

/** Starts with a blank line and ends with a newline. */
export function formatManualFileEditDiff({ host, path, kind, from, hunks, why }: ManualFileEditDiff): string {
  const name = `${host}:${escapeInvisibleChars(path)}`
  if (hunks === null || from === null) return `\n${name}: ${escapeInvisibleChars(why ?? 'the file differs')}\n`
  const side = kind === 'foreign' ? kind : from
  const lines = (side === 'deployed' ? hunks : reverseHunks(hunks)).replace(/\n$/, '').split('\n')
  const more = lines.length - maxLines
  const shown = lines.slice(0, maxLines).map((line) => `  ${escapeInvisibleChars(line)}\n`)
  const rest = more > 0 ? [`  … and ${more} more lines\n`] : []
  return [`\n${name}: ${headings[side]}\n`, ...shown, ...rest].join('')
}

/**
 * In the JSON output, the host's version is the new side of the diff. If the old side is the file that quorate will
 * write, this swaps the sides so that the diff reads like a plan.
 */
function reverseHunks(hunks: string): string {
  const withSign = (lines: string, sign: string) => lines.replaceAll(/(?<=^|\n)[-+]/g, sign)
  return hunks
    .replaceAll(/(?<=^|\n)@@ -(\S+) \+(\S+)/g, '@@ -$2 +$1')
    .replaceAll(
      /(?<=\n)(?=[-+])((?:[-\\][^\n]*\n)*)((?:[+\\][^\n]*\n)*)/g,
      (_, desired: string, actual: string) => withSign(actual, '-') + withSign(desired, '+'),
    )
}
