/** What failed in a run, short enough for the end of a log of which only the end is kept. */
import { stripVTControlCharacters } from 'node:util'

/** Of each failure its first and last lines; of a run that names none, its own. */
export function failuresIn(output: string): string {
  const text = stripVTControlCharacters(output)
  const failures = text.match(/^ +FAIL .*?(?=^ +at |^ +FAIL |^ +Total:|^\S+\.test\.ts$)/gms) ?? [text]
  return failures
    .flatMap((failure) => {
      const lines = failure.split('\n').filter((line) => line.trim() !== '')
      return lines.length > 10 ? [...lines.slice(0, 4), '…', ...lines.slice(-5)] : lines
    })
    .map((line) => `${line.slice(0, 300)}\n`)
    .join('')
}
