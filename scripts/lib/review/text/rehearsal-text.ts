/** Formats a rehearsal report for a terminal. */
import { formatOutageSeconds, type MeasuredInjectedFaultImpact, type RehearsalReport } from '../../rehearsal/report.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { formatTextTable } from './text-table.ts'

/** `columns` is the available width in characters. */
export function formatRehearsalReport(report: RehearsalReport, columns: number): string {
  const { steps, offers, faults, violations, standIns, notRehearsed } = report
  const list = (title: string, lines: readonly string[]) =>
    lines.length === 0 ? '' : `\n${title}\n${lines.map((line) => `  ${line}\n`).join('')}`
  return [
    `${formatRehearsalVerdict(report)}\n`,
    steps.length === 0 ? '' : `\n${stepTable(report, columns)}`,
    list(
      'impact on users',
      offers.map(
        ({ title, asked, lost, longestSeconds }) =>
          `${title}: ${lost} of ${asked} requests lost${longestSeconds === 0 ? '' : `, longest outage ${formatOutageSeconds(longestSeconds)} s`}`,
      ),
    ),
    ...faults.map((fault) => list(formatInjectedFaultTitle(fault), describeInjectedFaultImpact(fault))),
    list('problems', violations),
    list('ran on', describeRehearsalNodeImage(report)),
    list('simulated', standIns),
    list('not rehearsed', notRehearsed),
  ].join('')
}

/** Says in one line what was rehearsed and what impact it had. */
export function formatRehearsalVerdict({
  machines,
  seconds,
  groups,
  offers,
  well,
  violations,
}: RehearsalReport): string {
  const quorums = groups.filter(({ kind }) => kind === 'quorum')
  const votes = quorums.map(({ id, fewest, all }) => `${id} votes never below ${fewest} of ${all}`)
  const lost = offers
    .filter((offer) => offer.lost > 0)
    .map((offer) => `${offer.title} down for ${formatOutageSeconds(offer.longestSeconds)} s`)
  const cost = [...votes, ...(lost.length === 0 ? ['no impact on users'] : lost)]
  const where = `${machines.nodes} nodes and ${machines.guests} ${machines.guests === 1 ? 'guest' : 'guests'} in ${formatMinutesAndSeconds(seconds.total)}`
  return well
    ? `rehearsed on ${where}: ${cost.join(' · ')}`
    : `the rehearsal on ${where} found ${violations.length} ${inflect(violations, 'problem')} with this rollout`
}

function stepTable({ steps }: RehearsalReport, columns: number): string {
  const rows = steps.map(({ id, part, hosts, from, to, predicted, measured }) => [
    [String(id)],
    hosts,
    [part],
    [`${formatOutageSeconds(from)}–${formatOutageSeconds(to)} s`],
    predicted.interrupts.length === 0 ? ['–'] : [`${predicted.interrupts.join(', ')} ≤ ${predicted.maxSeconds} s`],
    measured.length === 0 ? ['–'] : measured.map((entry) => `${entry.id} ${formatOutageSeconds(entry.seconds)} s`),
  ])
  return formatTextTable(['step', 'host', 'part', 'when', 'predicted', 'measured'], rows, columns)
}

export function formatInjectedFaultTitle({ name, host, when }: MeasuredInjectedFaultImpact): string {
  return `${name}${host === null ? '' : ` (${host})`}, ${when}`
}

export function describeInjectedFaultImpact({
  rollout,
  away,
  fewest,
  predicted = [],
  wholeAfterSeconds,
}: MeasuredInjectedFaultImpact): readonly string[] {
  return [
    ...(rollout === null ? [] : [`the rollout ${rollout}`]),
    ...away.map(
      ({ id, seconds, open }) =>
        `${id} down for ${formatOutageSeconds(seconds)} s${open ? ', and did not recover' : ''}`,
    ),
    ...fewest.map(({ group, fewest: number }) => {
      const expected = predicted.find((entry) => entry.group === group)
      return `${group}: lowest count ${number}${expected === undefined ? '' : `, predicted ${expected.left}`}`
    }),
    wholeAfterSeconds === null
      ? 'did not fully recover'
      : `fully recovered ${formatOutageSeconds(wholeAfterSeconds)} s after the repair`,
  ]
}

function formatMinutesAndSeconds(seconds: number): string {
  return seconds < 60 ? `${Math.round(seconds)} s` : `${Math.floor(seconds / 60)} min ${Math.round(seconds % 60)} s`
}

/**
 * Empty if the nodes did not boot from a Proxmox VE image. The report then lists their test doubles under the simulated
 * components.
 */
export function describeRehearsalNodeImage({ nodeImage }: RehearsalReport): readonly string[] {
  if (nodeImage === undefined) return []
  return [`real Proxmox VE${nodeImage.version === null ? '' : ` ${nodeImage.version}`}, from ${nodeImage.path}`]
}
