/**
 * Detects whether this machine was too busy for reliable measurements, because the rehearsal's daemons share the CPUs
 * with all other processes.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { minReportedOutageSeconds } from '../report.ts'
import type { RehearsalEnvironment } from '../twin.ts'

export interface CpuLoadMonitor {
  /**
   * Describes the CPU starvation in one sentence. Resolves to null if no delay was long enough to be mistaken for an
   * outage.
   */
  describeStarvation(twin: Pick<RehearsalEnvironment, 'machine'>, nodes: readonly string[]): Promise<string | null>
  stop(): void
}

/**
 * Matches the message that corosync logs if it got no CPU time despite its top priority. corosync then loses its token
 * regardless of the change being rehearsed.
 */
const notScheduledPattern = /not scheduled.* for ([\d.]+) ms \(threshold is ([\d.]+) ms\)/g

/** Starts measuring the event loop delay of this process. */
export function startCpuLoadMonitor(): CpuLoadMonitor {
  const delay = monitorEventLoopDelay({ resolution: 20 })
  delay.enable()
  return {
    async describeStarvation(twin, nodes) {
      const running = nodes.filter((node) => twin.machine(node).isOn)
      const argv = ['journalctl', '--unit=corosync', '--output=cat', '--no-pager', '--grep=not scheduled']
      const journals = await Promise.all(running.map((node) => twin.machine(node).exec(argv)))
      const stalls = journals.map(({ stdout }, index) => [running[index], longestCorosyncStall(stdout)] as const)
      const [worst, stall] = stalls.toSorted(([, a], [, b]) => (b?.ms ?? 0) - (a?.ms ?? 0))[0] ?? ['', null]
      if (stall !== null) {
        const [waited, allowed] = [stall.ms, stall.threshold].map((ms) => (ms / 1000).toFixed(1))
        return `corosync on ${worst} got no CPU time for ${waited} s, and its token timeout allows ${allowed} s`
      }
      const seconds = delay.max / 1e9
      return seconds < minReportedOutageSeconds ? null : `programs waited up to ${seconds.toFixed(1)} s for CPU time`
    },
    stop: () => void delay.disable(),
  }
}

/** Parses corosync's journal. Returns null if corosync was always scheduled in time. */
export function longestCorosyncStall(journal: string): { readonly ms: number; readonly threshold: number } | null {
  const matches = [...journal.matchAll(notScheduledPattern)]
  const all = matches.map(([, ms, threshold]) => ({ ms: Number(ms), threshold: Number(threshold) }))
  return all.toSorted((a, b) => b.ms - a.ms)[0] ?? null
}

/** If the machine was overloaded, marks the findings as inconclusive and puts an explanation in front of them. */
export function addOverloadCaveat(
  findings: readonly string[],
  starvation: string | null | undefined,
): readonly string[] {
  if (starvation == null || findings.length === 0) return findings
  const first = `the result is inconclusive because this machine was overloaded, which the change did not cause: ${starvation}. Rehearse again with less load or more CPUs`
  return [first, ...findings.map((sentence) => `possibly caused by the overload: ${sentence}`)]
}
