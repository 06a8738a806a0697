/** Formats a rehearsal report for a pull request or job summary. */
import {
  formatOutageSeconds,
  type MeasuredOffer,
  type MeasuredStep,
  type RehearsalReport,
} from '../../rehearsal/report.ts'
import {
  describeInjectedFaultImpact,
  formatInjectedFaultTitle,
  describeRehearsalNodeImage,
  formatRehearsalVerdict,
} from '../text/rehearsal-text.ts'
import { codeSpan, trustedMarkdown, markdownTable, withHeading } from './markdown.ts'

/** GitHub-flavoured Markdown with the verdict, the violations and the measurements, ending with a newline. */
export function rehearsalReportMarkdown(report: RehearsalReport): string {
  return `${rehearsalReportMarkdownBlocks(report).join('\n\n')}\n`
}

/** Returns the report as separate blocks, the verdict first. */
export function rehearsalReportMarkdownBlocks(report: RehearsalReport): readonly string[] {
  const { well, steps, offers, faults, violations, standIns, notRehearsed } = report
  const blocks = [
    `${well ? '✅' : '❌'} **${trustedMarkdown(formatRehearsalVerdict(report), 800)}**`,
    titledList('Problems', violations),
    tableOrEmpty(['step', 'host', 'part', 'when', 'predicted', 'measured'], steps.map(stepRow)),
    tableOrEmpty(['impact on users', 'requests', 'lost', 'longest outage'], offers.map(offerRow)),
    ...faults.map((fault) =>
      titledList(trustedMarkdown(formatInjectedFaultTitle(fault), 200), describeInjectedFaultImpact(fault)),
    ),
    titledList('Ran on', describeRehearsalNodeImage(report)),
    titledList('Simulated', standIns),
    titledList('Not rehearsed', notRehearsed),
  ]
  return blocks.filter((block) => block !== '')
}

function stepRow({ id, hosts, part, from, to, predicted, measured }: MeasuredStep): readonly string[] {
  const { interrupts, maxSeconds } = predicted
  return [
    String(id),
    hosts.map(codeSpan).join(' '),
    codeSpan(part),
    `${formatOutageSeconds(from)}–${formatOutageSeconds(to)} s`,
    interrupts.length === 0 ? '–' : `${interrupts.map(codeSpan).join(', ')} ≤ ${maxSeconds} s`,
    measured.map((entry) => `${codeSpan(entry.id)} ${formatOutageSeconds(entry.seconds)} s`).join(', ') || '–',
  ]
}

function offerRow({ title, asked, lost, longestSeconds }: MeasuredOffer): readonly string[] {
  const longest = longestSeconds === 0 ? '–' : `${formatOutageSeconds(longestSeconds)} s`
  return [codeSpan(title), String(asked), String(lost), longest]
}

function titledList(title: string, lines: readonly string[]): string {
  return withHeading(`**${title}**`, lines.map((line) => `- ${trustedMarkdown(line, 800)}`).join('\n'))
}

function tableOrEmpty(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return rows.length === 0 ? '' : markdownTable(head, rows)
}
