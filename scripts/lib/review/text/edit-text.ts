/** What somebody changed in a file on a host, for a terminal. */
import type { Edit } from '../../deployment/state/edits.ts'
import { visible } from '../visible.ts'

/** More lines of one file than a person reads at once; --json has all. */
const mostLines = 80

const heads = {
  deployed: 'from what was deployed (-) to what is there now (+)',
  wanted: 'from what is there now (-) to what would be written (+); what was deployed is not kept anywhere any more',
  foreign: 'from what is there now (-) to what would be written (+); quorate never wrote it',
} as const

/** Begins with an empty line, and ends with a newline. */
export function editText({ host, path, kind, from, hunks, why }: Edit): string {
  const name = `${host}:${visible(path)}`
  if (hunks === null || from === null) return `\n${name}: ${visible(why ?? 'it differs')}\n`
  const side = kind === 'foreign' ? kind : from
  const lines = (side === 'deployed' ? hunks : turnedRound(hunks)).replace(/\n$/, '').split('\n')
  const more = lines.length - mostLines
  const shown = lines.slice(0, mostLines).map((line) => `  ${visible(line)}\n`)
  const rest = more > 0 ? [`  … and ${more} lines more\n`] : []
  return [`\n${name}: ${heads[side]}\n`, ...shown, ...rest].join('')
}

/** The document has the host's side second. Where the other side is what would be written, a person reads it as in a plan. */
function turnedRound(hunks: string): string {
  const signed = (lines: string, sign: string) => lines.replaceAll(/(?<=^|\n)[-+]/g, sign)
  return hunks
    .replaceAll(/(?<=^|\n)@@ -(\S+) \+(\S+)/g, '@@ -$2 +$1')
    .replaceAll(
      /(?<=\n)(?=[-+])((?:[-\\][^\n]*\n)*)((?:[+\\][^\n]*\n)*)/g,
      (_, wanted: string, there: string) => signed(there, '-') + signed(wanted, '+'),
    )
}
