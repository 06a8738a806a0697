/** Formats a rehearsal report for a terminal. */
import { formatOutageSeconds, type MeasuredFault, type RehearsalReport } from '../../rehearsal/report.ts'
import { textSection } from '../lists.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { formatTextTable } from './text-table.ts'

/** `columns` is the available width in characters. */
export function formatRehearsalReport(report: RehearsalReport, columns: number): string {
  const { steps, offers, faults, violations, standIns, notRehearsed } = report
  const impact = offers.map(({ title, asked, lost, longestSeconds }) => {
    const longest = longestSeconds === 0 ? '' : `, longest outage ${formatOutageSeconds(longestSeconds)} s`
    return `${title}: ${lost} of ${asked} requests lost${longest}`
  })
  return [
    `${formatRehearsalVerdict(report)}\n`,
    steps.length === 0 ? '' : `\n${stepTable(report, columns)}`,
    textSection('impact on users', impact),
    ...faults.map((fault) => textSection(formatInjectedFaultTitle(fault), describeInjectedFaultImpact(fault))),
    textSection('problems', violations),
    textSection('ran on', describeRehearsalNodeImage(report)),
    textSection('simulated', standIns),
    textSection('not rehearsed', notRehearsed),
  ].join('')
}

/** Says in one line what was rehearsed and what impact it had. */
export function formatRehearsalVerdict(report: RehearsalReport): string {
  const { machines, seconds, groups, offers, well, violations, untestedChanges } = report
  const duration = formatMinutesAndSeconds(seconds.total)
  const where = `${machines.nodes} nodes and ${pluralize(machines.guests, 'guest')} in ${duration}`
  if (!well) return `the rehearsal on ${where} found ${pluralize(violations.length, 'problem')} with this rollout`
  const untested = untestedChanges?.parts.join(', ')
  if (untestedChanges?.isWholeChange === true)
    return `little was rehearsed on ${where}: the change is only to ${untested}, which cannot run without the internet`

  const quorums = groups.filter(({ kind }) => kind === 'quorum')
  const costs = quorums.map(({ id, fewest, all }) => `${id} votes never below ${fewest} of ${all}`)
  const failed = offers.filter(({ lost }) => lost > 0)
  for (const offer of failed) costs.push(`${offer.title} down for ${formatOutageSeconds(offer.longestSeconds)} s`)
  if (untested !== undefined) costs.push(`${untested} did not run`)
  if (failed.length === 0) costs.push(`no impact on users${untested === undefined ? '' : ' from the rest'}`)
  return `rehearsed on ${where}: ${costs.join(' · ')}`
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

export function formatInjectedFaultTitle({ name, host, when }: MeasuredFault): string {
  return `${name}${host === null ? '' : ` (${host})`}, ${when}`
}

export function describeInjectedFaultImpact(fault: MeasuredFault): readonly string[] {
  const lines = fault.rollout === null ? [] : [`the rollout ${fault.rollout}`]
  for (const { id, seconds, open } of fault.away)
    lines.push(`${id} down for ${formatOutageSeconds(seconds)} s${open ? ', and did not recover' : ''}`)
  for (const { group, fewest } of fault.fewest) {
    const expected = fault.predicted?.find((entry) => entry.group === group)
    lines.push(`${group}: lowest count ${fewest}${expected === undefined ? '' : `, predicted ${expected.left}`}`)
  }
  if (fault.wholeAfterSeconds === null) return [...lines, 'did not fully recover']
  return [...lines, `fully recovered ${formatOutageSeconds(fault.wholeAfterSeconds)} s after the repair`]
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
