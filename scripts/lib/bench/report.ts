/** The results of a benchmark, as plain data that --json prints. */
import type { InstallFootprint } from './footprint.ts'
import type { GrowthFactors } from './growth.ts'
import type { RolloutFigures } from './rollout-times.ts'
import type { TimingStats } from './timing.ts'
import type { PreviewTimes } from './preview-times.ts'

export interface BenchReport {
  readonly format: 1
  readonly hosts: number
  readonly runs: number
  readonly machine: { readonly node: string; readonly cores: number }
  /** Null if this machine has no OpenSSH server. */
  readonly hostsReached: {
    readonly unchanged: BaselineComparison
    /**
     * Compares a deployment that changes nothing with a Node.js program that only logs in. Absent in reports from older
     * releases.
     */
    readonly againstNode?: BaselineComparison
    /** A run that changes files, excluding the soak time. */
    readonly changed: BaselineComparison & {
      readonly files: number
      /** The fixed additional time that the rollout waits on purpose, in seconds. */
      readonly soakSeconds: number
    }
    /** The runs with and without changes, repeated with `ms` of latency added to every message in each direction. */
    readonly delayed: {
      readonly ms: number
      readonly unchanged: BaselineComparison
      readonly changed: BaselineComparison
    }
    /** Round trips per host, counted with the delay on. `step` is what one step adds, including writing its record. */
    readonly roundTrips: { readonly unchanged: number; readonly changed: number; readonly step: number }
  } | null
  /** Median milliseconds per stage, for the example lab and for synthetic labs of 300 hosts. */
  readonly preview: PreviewTimes
  /**
   * How many times as long each stage takes for twice the hosts (`preview`), or twice the files on a host (`step`). 2 is
   * linear. `step` is null without an OpenSSH server. Absent in reports from older releases.
   */
  readonly growth?: { readonly preview: GrowthFactors; readonly step: GrowthFactors | null }
  /** Typical changes to the example lab. */
  readonly rollouts?: readonly RolloutFigures[]
  /** Throughput of one TCP stream in Mbit/s, by VPN program. */
  readonly userSpaceCarriers?: Readonly<Record<string, number>>
  readonly footprint: InstallFootprint
  /** The peak resident memory of `plan` for one more guest in the example lab. Absent in reports from older releases. */
  readonly planPeakBytes?: number
  /** The measurements that were skipped, with reasons. */
  readonly notMeasured: readonly string[]
}

export interface BaselineComparison {
  readonly quorate: TimingStats
  readonly floor: TimingStats
  /** quorate's median divided by the baseline's median. */
  readonly ratio: number
}
