/** Formats a rehearsal report for a pull request or job summary. */
import { formatOutageSeconds, type MeasuredOffer, type MeasuredStep, type RehearsalReport } from '../../twin/report.ts'
import { markdownCodeSpan, safeMarkdownText, markdownTable } from './markdown.ts'
import {
  describeFaultImpact,
  formatInjectedFaultTitle,
  describeNodeImage,
  formatRehearsalVerdict,
} from '../text/rehearsal-text.ts'

/** GitHub-flavoured Markdown with the verdict, the violations and the measurements, ending with a newline. */
export function rehearsalMarkdown(report: RehearsalReport): string {
  return `${rehearsalMarkdownBlocks(report).join('\n\n')}\n`
}

/** Returns the report as separate blocks, the verdict first. */
export function rehearsalMarkdownBlocks(report: RehearsalReport): readonly string[] {
  const { well, steps, offers, faults, violations, standIns, notRehearsed } = report
  const blocks = [
    `${well ? '✅' : '❌'} **${safeMarkdownText(formatRehearsalVerdict(report), 800)}**`,
    titledList('Problems', violations),
    tableOrEmpty(['step', 'host', 'part', 'when', 'predicted', 'measured'], steps.map(stepRow)),
    tableOrEmpty(['impact on users', 'requests', 'lost', 'longest outage'], offers.map(offerRow)),
    ...faults.map((fault) =>
      titledList(safeMarkdownText(formatInjectedFaultTitle(fault), 200), describeFaultImpact(fault)),
    ),
    titledList('Ran on', describeNodeImage(report)),
    titledList('Simulated', standIns),
    titledList('Not rehearsed', notRehearsed),
  ]
  return blocks.filter((block) => block !== '')
}

function stepRow({ id, hosts, part, from, to, predicted, measured }: MeasuredStep): readonly string[] {
  const { interrupts, maxSeconds } = predicted
  return [
    String(id),
    hosts.map(markdownCodeSpan).join(' '),
    markdownCodeSpan(part),
    `${formatOutageSeconds(from)}–${formatOutageSeconds(to)} s`,
    interrupts.length === 0 ? '–' : `${interrupts.map(markdownCodeSpan).join(', ')} ≤ ${maxSeconds} s`,
    measured.length === 0
      ? '–'
      : measured.map((entry) => `${markdownCodeSpan(entry.id)} ${formatOutageSeconds(entry.seconds)} s`).join(', '),
  ]
}

function offerRow({ title, asked, lost, longestSeconds }: MeasuredOffer): readonly string[] {
  return [
    markdownCodeSpan(title),
    String(asked),
    String(lost),
    longestSeconds === 0 ? '–' : `${formatOutageSeconds(longestSeconds)} s`,
  ]
}

function titledList(title: string, lines: readonly string[]): string {
  return lines.length === 0
    ? ''
    : [`**${title}**`, '', ...lines.map((line) => `- ${safeMarkdownText(line, 800)}`)].join('\n')
}

function tableOrEmpty(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return rows.length === 0 ? '' : markdownTable(head, rows)
}
