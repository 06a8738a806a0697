/** Formats a benchmark report for a terminal. */
import type { BenchReport, BaselineComparison } from '../../bench/report.ts'
import type { GrowthFactors } from '../../bench/growth.ts'
import type { RolloutFigures } from '../../bench/rollout-times.ts'
import type { TimingStats } from '../../bench/timing.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { formatTextTable } from './text-table.ts'

/** `columns` is the available width in characters. */
export function formatBenchmarkReport(report: BenchReport, columns: number): string {
  const { hosts, runs, machine, hostsReached, preview, rollouts = [], footprint, planPeakBytes } = report
  const { starts, size } = footprint
  const startRow = (name: string, time: TimingStats) =>
    comparisonRow(name, { quorate: time, floor: starts.node, ratio: time.median / starts.node.median })
  const rows = hostsReached === null ? [] : hostBenchRows(hostsReached)
  rows.push(startRow('quorate --help vs. node -e 0', starts.help))
  rows.push(startRow('quorate check on the example lab vs. node -e 0', starts.check))
  const { example, cells, oneVpn } = preview
  const previews = { 'example lab': example, '300 hosts in cells': cells, '300 hosts in one VPN': oneVpn }
  const previewRows = Object.entries(previews).map(([name, phases]) => {
    const times: number[] = Object.values(phases)
    return [name, ...times.map(formatInteger), formatInteger(sumBy(times, (time) => time))]
  })
  const blocks = [
    `Medians of at least ${runs} runs, alternating with the baseline; ${hosts} hosts on loopback, ${machine.cores} cores, Node ${machine.node}\n`,
    formatTable(['', 'quorate', 'without quorate', 'ratio'], rows, columns),
    formatTable(['Preview, ms', 'check', 'render', 'compare', 'diff', 'plan', 'total'], previewRows, columns),
    rollouts.length === 0 ? '' : formatRolloutFigures(rollouts, columns),
    hostsReached === null ? '' : formatRoundTrips(hostsReached.roundTrips, hostsReached.changed.soakSeconds),
    size === null
      ? 'Installed size: not reported by npm\n'
      : `Installed size: ${formatMebibytes(size.own + size.dependencies)} MiB (${formatMebibytes(size.own)} MiB for quorate, the rest for ${size.packages} packages)\n`,
  ]
  if (planPeakBytes !== undefined)
    blocks.push(`Peak memory of quorate plan on the example lab: ${formatMebibytes(planPeakBytes)} MiB\n`)
  if (report.growth !== undefined)
    blocks.push(
      formatGrowth('a preview for twice the hosts', report.growth.preview) +
        formatGrowth('a step for twice the files', report.growth.step),
    )
  const speeds = Object.entries(report.userSpaceCarriers ?? {}).map(([name, speed]) => `${name} ${speed} Mbit/s`)
  const caveat = 'not representative of kernel implementations'
  if (speeds.length > 0) blocks.push(`Throughput of user-space carriers (${caveat}): ${speeds.join(', ')}\n`)
  return [...blocks, ...report.notMeasured.map((what) => `Not measured: ${what}\n`)].join('\n')
}

export function formatRolloutFigures(rollouts: readonly RolloutFigures[], columns: number): string {
  const heads = ['hosts', 'steps', 'waves', 'steps, predicted', 'measured', 'Ansible, serial: 1', '5 forks']
  const formatSeconds = (seconds?: number) => (seconds === undefined ? '–' : `${seconds.toFixed(1)} s`)
  const rows = rollouts.map((rollout) => [
    rollout.name,
    ...[rollout.hosts, rollout.steps, rollout.waves].map(formatInteger),
    `${formatInteger(rollout.seconds)} s`,
    ...[rollout.measuredSeconds, rollout.ansibleSeconds, rollout.ansibleForksSeconds].map(formatSeconds),
  ])
  return formatTable(['Rollouts of the example lab', ...heads], rows, columns)
}

function formatGrowth(subject: string, factors: GrowthFactors | null): string {
  if (factors === null) return ''
  const stages = Object.entries(factors).map(([stage, factor]) => `${stage} ${factor.toFixed(1)} ×`)
  return `Time of ${subject}: ${stages.join(', ')}\n`
}

function formatTable(heads: readonly string[], rows: readonly string[][], columns: number): string {
  const cells = rows.map((row) => row.map((cell) => [cell]))
  return formatTextTable(heads, cells, columns)
}

type HostFigures = NonNullable<BenchReport['hostsReached']>

function hostBenchRows({ unchanged, againstNode, changed, delayed }: HostFigures): string[][] {
  const delayLabel = `delayed by ${delayed.ms} ms`
  const work = `${changed.files} files and a unit per host vs. sftp and ssh`
  return [
    comparisonRow('no changes vs. ssh true', unchanged),
    ...(againstNode ? [comparisonRow('no changes vs. a Node.js program that only logs in', againstNode)] : []),
    comparisonRow(work, changed),
    comparisonRow(`no changes, every message ${delayLabel}`, delayed.unchanged),
    comparisonRow(`${work}, every message ${delayLabel}`, delayed.changed),
  ]
}

function comparisonRow(name: string, { quorate, floor, ratio }: BaselineComparison): string[] {
  return [name, formatTiming(quorate), formatTiming(floor), `${ratio.toFixed(2)} ×`]
}

function formatRoundTrips({ unchanged, changed, step }: HostFigures['roundTrips'], soakSeconds: number): string {
  return (
    `Round trips per host: ${formatInteger(unchanged)} with no changes, ${formatInteger(changed)} with one step, so ${formatInteger(step)} per step\n` +
    `Not counted: the ${soakSeconds} s that each step waits to check that services keep running\n`
  )
}

function formatTiming({ median, fastest, slowest }: TimingStats): string {
  return `${formatInteger(median)} ms (${formatInteger(fastest)}–${formatInteger(slowest)})`
}

function formatInteger(number: number): string {
  return String(Math.round(number))
}

function formatMebibytes(bytes: number): string {
  return (bytes / 1024 / 1024).toFixed(1)
}
