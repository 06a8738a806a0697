/** Summarizes the failures of a test run, briefly enough to fit into a log that is truncated to its end. */
import { stripVTControlCharacters } from 'node:util'

/** Returns the first and last lines of each failure, or of the whole output if it names no failure. */
export function summarizeTestFailures(output: string): string {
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
