/**
 * `quorate bench`: measures quorate against a baseline. The baseline is the minimum time for the same work, measured in
 * the same run on the same machine.
 */
import { availableParallelism } from 'node:os'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { measureVpnThroughput } from '../lib/bench/vpn-throughput.ts'
import { measureFootprint, measurePlanPeakBytes } from '../lib/bench/footprint.ts'
import { benchmarkDeployments } from '../lib/bench/deploy-times.ts'
import { localSshdBinaryPath } from '../lib/bench/openssh-servers.ts'
import { benchmarkDeployPreviews } from '../lib/bench/preview-times.ts'
import { measurePreviewGrowth, measureStepGrowth } from '../lib/bench/growth.ts'
import type { BenchReport } from '../lib/bench/report.ts'
import { planBenchmarkRollouts } from '../lib/bench/rollout-estimates.ts'
import { timeBenchmarkRollouts } from '../lib/bench/rollout-times.ts'
import { stopExternalPrograms } from '../lib/bench/programs.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
import { formatBenchmarkReport, formatRolloutFigures } from '../lib/review/text/bench-text.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'

export interface BenchCommandOptions {
  readonly hosts: string
  readonly runs: string
  readonly delay: string
  /** Measure only the rollouts of the example lab, compared with Ansible. */
  readonly rollouts: boolean
  readonly json: boolean
}

/** Prints a table, or one document with --json. Takes several minutes. */
export async function runBenchCommand(options: BenchCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const hosts = parseIntegerOption('--hosts', options.hosts, 1, 250)
  const runs = parseIntegerOption('--runs', options.runs, 1, 100)
  const delay = parseIntegerOption('--delay', options.delay, 0, 10_000)
  const startedAt = performance.now()
  const note = (text: string) => terminal.note(`${formatElapsed(performance.now() - startedAt)}  ${text}`)
  // Exit explicitly on a signal, so that the servers started for the benchmark are stopped.
  process.once('exit', stopExternalPrograms)
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130))
  note('planning rollouts of the example lab\n')
  const { rollouts, failures, ...timed } = await timeBenchmarkRollouts(await planBenchmarkRollouts(), note)
  if (options.rollouts) {
    for (const what of timed.skipped) terminal.note(`Not measured: ${what}\n`)
    printResult(terminal, options.json && sortKeysDeep(rollouts), () =>
      formatRolloutFigures(rollouts, terminal.columns),
    )
    return requireNoFailedRun(failures)
  }
  note('measuring size, startup time and memory\n')
  const size = await measureFootprint(runs)
  const planPeakBytes = await measurePlanPeakBytes(runs)
  note('measuring the preview: check, render both revisions, compare, diff, plan\n')
  const preview = await benchmarkDeployPreviews(runs)
  const growth = {
    preview: await measurePreviewGrowth(runs),
    step: localSshdBinaryPath === null ? null : await measureStepGrowth(runs),
  }
  const hostsReached = localSshdBinaryPath === null ? null : await benchmarkDeployments(hosts, runs, delay, note)
  const carriers = await measureVpnThroughput()
  const skipped: string[] = []
  if (carriers === null) skipped.push('VPN throughput, which needs namespaces, tinc, wireguard-tools and wireguard-go')
  if (localSshdBinaryPath === null)
    skipped.push('deployments to hosts, because sshd is not installed (apt-get install openssh-server)')
  const report: BenchReport = {
    format: 1,
    hosts,
    runs,
    machine: { node: process.version, cores: availableParallelism() },
    footprint: size,
    planPeakBytes,
    preview,
    growth,
    rollouts,
    hostsReached,
    ...(carriers !== null && { userSpaceCarriers: carriers }),
    notMeasured: [...skipped, ...timed.skipped, ...failures],
  }
  const document = options.json && sortKeysDeep(report)
  printResult(terminal, document, () => formatBenchmarkReport(report, terminal.columns))
  return requireNoFailedRun(failures)
}

function requireNoFailedRun(failures: readonly string[]): ExitCode {
  if (failures.length === 0) return 0
  throw failed('command-failed', 'bench', {
    what: `a timed run failed: ${failures.join('; ')}`,
    now: 'the other figures were printed; only temporary hosts were used',
    next: 'fix the reported error, and run the benchmark again on an idle machine',
  })
}

/** Formats as minutes and seconds, for example "2:05". */
function formatElapsed(ms: number): string {
  const seconds = Math.round(ms / 1000)
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
}

function parseIntegerOption(option: string, text: string, min: number, max: number): number {
  const number = Number(text)
  if (/^\d+$/.test(text) && number >= min && number <= max) return number
  throw failed('usage', option, {
    what: `${option} ${JSON.stringify(text)} is not an integer from ${min} to ${max}`,
    now: 'nothing was measured',
    next: `use a number in that range, for example ${option} ${Math.max(min, 3)}`,
    exit: 2,
  })
}
