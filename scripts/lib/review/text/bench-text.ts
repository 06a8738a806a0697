/** Formats a benchmark report for a terminal. */
import type { BenchReport, BenchmarkBaselineComparison } from '../../bench/report.ts'
import type { RolloutFigures } from '../../bench/rollout-times.ts'
import type { TimingStats } from '../../bench/timing.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { formatTextTable } from './text-table.ts'

/** `columns` is the available width in characters. */
export function formatBenchmarkReport(report: BenchReport, columns: number): string {
  const { hosts, runs, machine, hostsReached, preview, rollouts = [], footprint, notMeasured } = report
  const speeds = Object.entries(report.userSpaceCarriers ?? {}).map(([name, speed]) => `${name} ${speed} Mbit/s`)
  const { starts, size } = footprint
  const hostRows = hostsReached === null ? [] : hostBenchRows(hostsReached)
  const startRow = (name: string, time: TimingStats) => [
    name,
    formatTiming(time),
    formatTiming(starts.node),
    formatRatio(time.median / starts.node.median),
  ]
  const rows = [
    ...hostRows,
    startRow('quorate --help vs. node -e 0', starts.help),
    startRow('quorate check on the example lab vs. node -e 0', starts.check),
  ]
  const previewRows = Object.entries({
    'example lab': preview.example,
    '300 hosts in cells': preview.cells,
    '300 hosts in one VPN': preview.oneVpn,
  }).map(([name, times]) => [
    name,
    ...Object.values(times).map(formatInteger),
    formatInteger(sumBy(Object.values(times), (value) => value)),
  ])
  const cells = (all: readonly (readonly string[])[]) => all.map((row) => row.map((cell) => [cell]))
  return [
    `Medians of at least ${runs} runs, alternating with the baseline; ${hosts} hosts on loopback, ${machine.cores} cores, Node ${machine.node}\n`,
    formatTextTable(['', 'quorate', 'without quorate', 'ratio'], cells(rows), columns),
    formatTextTable(
      ['Preview, ms', 'check', 'render', 'compare', 'diff', 'plan', 'total'],
      cells(previewRows),
      columns,
    ),
    rollouts.length === 0 ? '' : formatRolloutFigures(rollouts, columns),
    hostsReached === null ? '' : formatRoundTrips(hostsReached.roundTrips, hostsReached.changed.soakSeconds),
    size === null
      ? 'Installed size: not reported by npm\n'
      : `Installed size: ${formatMebibytes(size.own + size.dependencies)} MiB (${formatMebibytes(size.own)} MiB for quorate, the rest for ${size.packages} packages)\n`,
    ...(report.planPeakBytes === undefined
      ? []
      : [`Peak memory of quorate plan on the example lab: ${formatMebibytes(report.planPeakBytes)} MiB\n`]),
    ...(speeds.length === 0
      ? []
      : [`Throughput of user-space carriers (not representative of kernel implementations): ${speeds.join(', ')}\n`]),
    ...notMeasured.map((what) => `Not measured: ${what}\n`),
  ].join('\n')
}

export function formatRolloutFigures(rollouts: readonly RolloutFigures[], columns: number): string {
  const counts = ['hosts', 'steps', 'waves']
  const heads = [
    'Rollouts of the example lab',
    ...counts,
    'steps, predicted',
    'measured',
    'Ansible, serial: 1',
    '5 forks',
  ]
  const rows = rollouts.map((rollout) => [
    rollout.name,
    ...[rollout.hosts, rollout.steps, rollout.waves].map(formatInteger),
    `${formatInteger(rollout.seconds)} s`,
    ...[rollout.measuredSeconds, rollout.ansibleSeconds, rollout.ansibleForksSeconds].map((seconds) =>
      seconds === undefined ? '–' : `${seconds.toFixed(1)} s`,
    ),
  ])
  return formatTextTable(
    heads,
    rows.map((cells) => cells.map((cell) => [cell])),
    columns,
  )
}

function hostBenchRows({
  unchanged,
  againstNode,
  changed,
  delayed,
}: NonNullable<BenchReport['hostsReached']>): readonly (readonly string[])[] {
  const row = (name: string, { quorate, floor, ratio: factor }: BenchmarkBaselineComparison) => [
    name,
    formatTiming(quorate),
    formatTiming(floor),
    formatRatio(factor),
  ]
  const delayLabel = `delayed by ${delayed.ms} ms`
  const work = `${changed.files} files and a unit per host vs. sftp and ssh`
  return [
    row('no changes vs. ssh true', unchanged),
    ...(againstNode === undefined ? [] : [row('no changes vs. a Node.js program that only logs in', againstNode)]),
    row(work, changed),
    row(`no changes, every message ${delayLabel}`, delayed.unchanged),
    row(`${work}, every message ${delayLabel}`, delayed.changed),
  ]
}

function formatRoundTrips(
  { unchanged, changed, step }: NonNullable<BenchReport['hostsReached']>['roundTrips'],
  soakSeconds: number,
): string {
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

function formatRatio(number: number): string {
  return `${number.toFixed(2)} ×`
}

function formatMebibytes(bytes: number): string {
  return (bytes / 1024 / 1024).toFixed(1)
}
