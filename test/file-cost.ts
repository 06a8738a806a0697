/** The time that a test file used, with its counts. test/run.ts prints it and test/lanes.ts parses it. */
import { readFileSync } from 'node:fs'
import type { TestCounts } from './runner/counts.ts'

export interface FileCost extends TestCounts {
  readonly file: string
  /** CPU time in seconds, including child processes that have exited. Rehearsal hosts are not included. */
  readonly processor: number
  /** Wall-clock time in seconds. */
  readonly took: number
}

/** The value of sysconf(_SC_CLK_TCK) on every Linux machine. See proc_pid_stat(5). */
const ticksPerSecond = 100

/** Returns the CPU seconds used so far by this process and, on Linux only, by its exited children. */
export function processorSeconds(): number {
  try {
    // Field 2 is a name in parentheses and may contain anything. Fields 14 to 17 are utime, stime, cutime and cstime.
    const fields = readFileSync('/proc/self/stat', 'utf8')
      .replace(/^.*\) /s, '')
      .split(' ')
    return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / ticksPerSecond
  } catch {
    const { user, system } = process.cpuUsage()
    return (user + system) / 1e6
  }
}

export function formatCostLine({ file, processor, took, skipped, passed, failed }: FileCost): string {
  return `cost: ${file} ${processor.toFixed(1)} ${took.toFixed(1)} ${skipped} ${passed} ${failed}\n`
}

/** Splits the output of a run into its costs and the remaining text. */
export function parseCostLines(output: string): { readonly costs: readonly FileCost[]; readonly rest: string } {
  const line = /^cost: (\S+) ([\d.]+) ([\d.]+) (\d+) (\d+) (\d+)\n/gm
  const costs = [...output.matchAll(line)].map(([, file = '', processor, took, skipped, passed, failed]) => ({
    file,
    processor: Number(processor),
    took: Number(took),
    skipped: Number(skipped),
    passed: Number(passed),
    failed: Number(failed),
  }))
  return { costs, rest: output.replace(line, '') }
}

/** Returns two lines: the total CPU time with the files that used most of it, and the files that took longest. */
export function formatCostSummary(costs: readonly FileCost[], limit = 12): string {
  const topFiles = (metric: 'processor' | 'took') =>
    costs
      .toSorted((a, b) => b[metric] - a[metric])
      .slice(0, limit)
      .filter((cost) => cost[metric] >= 1)
      .map((cost) => `${cost.file.replace(/\.test\.ts$/, '')} ${Math.round(cost[metric])}`)
      .join(', ')
  const total = Math.round(costs.reduce((sum, { processor }) => sum + processor, 0))
  return `seconds of processor time: ${total}${topFiles('processor') === '' ? '' : `; ${topFiles('processor')}`}\nlongest, in seconds: ${topFiles('took') || 'none'}\n`
}
