/** What a rehearsal of the rollout found: its steps in time, and what people would have noticed. */
import type { Lab } from '../../../renderers/renderer.ts'
import { faultLines, faultTitle, ranOn, verdict } from '../review/text/rehearsal-text.ts'
import { floorSeconds, shown, type MeasuredStep, type RehearsalReport } from '../twin/report.ts'
import { link, linkedId, listed } from './links.ts'
import { html, type Markup, type Value } from './markup.ts'
import type { PageContent } from './page.ts'
import { stacked, table } from './table.ts'
import { timeLine, type Away } from './time-line.ts'

export function rehearsalPage(lab: Lab, report: RehearsalReport): PageContent {
  const { steps, offers, faults, violations, standIns, notRehearsed } = report
  const content = html`<h1>Rehearsal</h1>
    <p class="lead">${sentence(verdict(report))}</p>
    ${list('Problems', violations, 'bad')}
    ${steps.length === 0 ? null : [html`<h2>Steps</h2>`, stepLine(steps), stepTable(lab, steps)]}
    ${
      offers.length === 0
        ? null
        : html`<h2>What people noticed</h2>
            ${table(
              { label: 'What people noticed' },
              ['What', 'Asked', 'Lost', 'Longest outage'],
              offers.map(({ title, asked, lost, longestSeconds }) => [title, asked, lost, seconds(longestSeconds)]),
            )}`
    }
    ${faults.map((fault) => list(faultTitle(fault), faultLines(fault)))} ${list('Ran on', ranOn(report))}
    ${list('Simulated by a stand-in', standIns)} ${list('Not rehearsed', notRehearsed)}`
  return { file: 'rehearsal.html', title: 'Rehearsal', content }
}

function stepLine(steps: readonly MeasuredStep[]): Markup {
  const lines = steps.map((step) => ({
    name: `${step.id} ${step.part}`,
    hosts: step.hosts.join(', '),
    during: { from: step.from, to: step.to },
    most: step.predicted.interrupts.length === 0 ? 0 : step.predicted.maxSeconds,
    away: awayIn(step),
  }))
  return timeLine('The steps of the rehearsal in time', lines)
}

/** Shorter than the floor is no interruption: so long a look takes. */
function awayIn({ predicted, measured }: MeasuredStep): readonly Away[] {
  return measured.map(({ id, seconds: length }) => {
    const isMeant = predicted.interrupts.includes(id) && length <= predicted.maxSeconds
    return { id, seconds: length, isFault: length >= floorSeconds && !isMeant }
  })
}

function stepTable(lab: Lab, steps: readonly MeasuredStep[]): Markup {
  const rows = steps.map((step): readonly Value[] => {
    const { interrupts, maxSeconds } = step.predicted
    const away = awayIn(step).map(
      ({ id, seconds: length, isFault }) =>
        html`${linkedId(lab, id)} <span class="${isFault ? 'bad' : 'quiet'}">${seconds(length)}</span>`,
    )
    return [
      step.id,
      step.part,
      // One that leaves the lab has no page any more.
      listed(step.hosts.map((host) => (Object.hasOwn(lab.hosts, host) ? link('host', host) : host))),
      `${shown(step.from)}–${shown(step.to)} s`,
      interrupts.length === 0 ? 'nothing' : [stacked(interrupts), `${maxSeconds} s at most`],
      away.length === 0 ? 'nothing' : stacked(away),
    ]
  })
  return table({ label: 'Steps' }, ['Step', 'Part', 'Host', 'When', 'May interrupt', 'Interrupted'], rows)
}

function seconds(length: number): string {
  return length === 0 ? '–' : `${shown(length)} s`
}

function list(title: string, lines: readonly string[], tone = ''): Markup | null {
  if (lines.length === 0) return null
  return html`<h2>${title}</h2>
    <ul>
      ${lines.map((text) => html`<li class="${tone}">${text}</li>`)}
    </ul>`
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
}
