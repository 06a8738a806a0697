/** The end of a test run's output, which is short enough to fit into a log that is truncated to its end. */
import { stripVTControlCharacters } from 'node:util'
import type { FileResult } from './counts.ts'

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

/** Returns two lines: the total CPU time with the files that used most of it, and the files that took longest. */
export function summarizeDurations(files: readonly FileResult[], limit: number): string {
  const topFiles = (metric: 'cpu' | 'wall') =>
    files
      .filter((result) => result[metric] >= 1)
      .toSorted((a, b) => b[metric] - a[metric])
      .slice(0, limit)
      .map((result) => `${result.file.replace(/\.test\.ts$/, '')} ${Math.round(result[metric])}`)
      .join(', ') || 'none'
  const total = Math.round(files.reduce((sum, { cpu }) => sum + cpu, 0))
  return `CPU time: ${total} s; most expensive files: ${topFiles('cpu')}\nslowest files, in seconds: ${topFiles('wall')}\n`
}
