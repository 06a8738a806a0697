/** How a host's file and the lab's differ, for people's eyes: a value that nobody understood may be a secret, and is not shown. */
import { hunksBetween } from '../bundle/diff.ts'
import { masked } from '../deployment/secrets/mask.ts'
import { maySecret } from './secrets/secretive.ts'

/**
 * The lines that only the host's text has ("-…") and those that only the lab's has ("+…"), without blank ones and with single blanks; null where the
 * texts are too different, or where a key is in one. Of a line that sets what the lab's text sets nowhere, the first word is shown. `secrets`: known
 * values, which are taken out wherever they stand.
 */
export function shownChanges(there: string, here: string, secrets: readonly string[]): readonly string[] | null {
  if (/PRIVATE KEY/.test(there + here)) return null
  const wanted = plainLines(here).filter((line) => !/^#(?!!)/.test(line))
  const known = new Set(wanted.map(wordIn))
  const text = (lines: readonly string[]) => lines.map((line) => `${line}\n`).join('')
  const hunks = hunksBetween(text(plainLines(there)), text(wanted), 0)
  if (hunks === null) return null
  const changed = hunks.split('\n').filter((line) => /^[-+]/.test(line))
  const shown = changed.map((line) => (line.startsWith('-') ? `-${shownLine(line.slice(1), known)}` : line))
  return masked(shown.join('\n'), secrets).split('\n')
}

function plainLines(text: string): readonly string[] {
  const lines = text.split('\n').map((line) => line.trim().replaceAll(/\s+/g, ' '))
  return lines.filter((line) => line !== '')
}

function shownLine(line: string, known: ReadonlySet<string | null>): string {
  const word = wordIn(line)
  const isPlain = word === null ? !/[A-Za-z0-9+/=]{20}/.test(line) : known.has(word)
  return isPlain && !maySecret(line) ? line : `${word ?? ''} … (the rest is not shown)`.trimStart()
}

/** What a line sets, in small letters and with hyphens: null for one that begins with an address, a comment or a brace. */
function wordIn(line: string): string | null {
  const [, word] = /^([A-Za-z][A-Za-z0-9_.-]{0,30})(?=[\s=:{]|$)/.exec(line) ?? []
  return word?.toLowerCase().replaceAll('_', '-') ?? null
}
