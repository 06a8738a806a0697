/** The page with the results of a rehearsal: a timeline of the steps, and what users would have noticed. */
import type { Lab } from '../../../renderers/renderer.ts'
import {
  describeInjectedFaultImpact,
  formatInjectedFaultTitle,
  describeRehearsalNodeImage,
  formatRehearsalVerdict,
} from '../review/text/rehearsal-text.ts'
import {
  minReportedOutageSeconds,
  formatOutageSeconds,
  type RehearsalStepMeasurement,
  type RehearsalReport,
} from '../rehearsal/report.ts'
import { htmlLinkToDetailPage, htmlLinkForGroupOrMemberId, joinHtmlWithCommas } from './links.ts'
import { html, type Markup, type HtmlTemplateValue } from './markup.ts'
import type { DocsSitePageContent } from './page-layout.ts'
import { htmlPlainList, htmlTable } from './table.ts'
import { rolloutTimelineSvg, type RolloutTimelineOutageBar } from './timeline.ts'

export function rehearsalReportHtmlPage(lab: Lab, report: RehearsalReport): DocsSitePageContent {
  const { steps, offers, faults, violations, standIns, notRehearsed } = report
  const content = html`<h1>Rehearsal</h1>
    <p class="lead">${asSentence(formatRehearsalVerdict(report))}</p>
    ${titledList('Problems', violations, 'bad')}
    ${steps.length === 0 ? null : [html`<h2>Steps</h2>`, stepTimeline(steps), stepTable(lab, steps)]}
    ${
      offers.length === 0
        ? null
        : html`<h2>Impact on users</h2>
            ${htmlTable(
              { label: 'Impact on users' },
              ['Service', 'Requests', 'Lost', 'Longest outage'],
              offers.map(({ title, asked, lost, longestSeconds }) => [
                title,
                asked,
                lost,
                formatSeconds(longestSeconds),
              ]),
            )}`
    }
    ${faults.map((fault) => titledList(formatInjectedFaultTitle(fault), describeInjectedFaultImpact(fault)))}
    ${titledList('Ran on', describeRehearsalNodeImage(report))} ${titledList('Simulated', standIns)}
    ${titledList('Not rehearsed', notRehearsed)}`
  return { file: 'rehearsal.html', title: 'Rehearsal', content }
}

function stepTimeline(steps: readonly RehearsalStepMeasurement[]): Markup {
  const lines = steps.map((step) => ({
    name: `${step.id} ${step.part}`,
    hosts: step.hosts.join(', '),
    span: { from: step.from, to: step.to },
    maxSeconds: step.predicted.interrupts.length === 0 ? 0 : step.predicted.maxSeconds,
    outages: measuredInterruptions(step),
  }))
  return rolloutTimelineSvg('Timeline of the rehearsal', lines)
}

/** Ignores gaps that are too short to measure, because a single check takes that long. */
function measuredInterruptions({ predicted, measured }: RehearsalStepMeasurement): readonly RolloutTimelineOutageBar[] {
  return measured.map(({ id, seconds: length }) => {
    const isExpected = predicted.interrupts.includes(id) && length <= predicted.maxSeconds
    return { id, seconds: length, isFault: length >= minReportedOutageSeconds && !isExpected }
  })
}

function stepTable(lab: Lab, steps: readonly RehearsalStepMeasurement[]): Markup {
  const rows = steps.map((step): readonly HtmlTemplateValue[] => {
    const { interrupts, maxSeconds } = step.predicted
    const outages = measuredInterruptions(step).map(
      ({ id, seconds: length, isFault }) =>
        html`${htmlLinkForGroupOrMemberId(lab, id)}
          <span class="${isFault ? 'bad' : 'quiet'}">${formatSeconds(length)}</span>`,
    )
    return [
      step.id,
      step.part,
      // A host that is being removed from the lab has no page.
      joinHtmlWithCommas(
        step.hosts.map((host) => (Object.hasOwn(lab.hosts, host) ? htmlLinkToDetailPage('host', host) : host)),
      ),
      `${formatOutageSeconds(step.from)}–${formatOutageSeconds(step.to)} s`,
      interrupts.length === 0 ? 'nothing' : [htmlPlainList(interrupts), `up to ${maxSeconds} s`],
      outages.length === 0 ? 'nothing' : htmlPlainList(outages),
    ]
  })
  return htmlTable({ label: 'Steps' }, ['Step', 'Part', 'Host', 'When', 'May interrupt', 'Interrupted'], rows)
}

function formatSeconds(length: number): string {
  return length === 0 ? '–' : `${formatOutageSeconds(length)} s`
}

function titledList(title: string, lines: readonly string[], tone = ''): Markup | null {
  if (lines.length === 0) return null
  return html`<h2>${title}</h2>
    <ul>
      ${lines.map((text) => html`<li class="${tone}">${text}</li>`)}
    </ul>`
}

function asSentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
}
