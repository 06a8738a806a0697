/** The pages about a rollout: its plan or the reasons for refusing it, and the results of its rehearsal. */
import {
  formatExternalGroupCounts,
  formatHostList,
  nonBreakingSpace,
  buildRolloutTableRows,
  quorumsLosingVotes,
  isClusterQuorum,
  type RolloutTableRow,
} from '../review/rollout-rows.ts'
import { formatStepNumberRanges, formatStepNumbersAsProse } from '../review/step-numbers.ts'
import type { Lab, LabEffect } from '../../../renderers/renderer.ts'
import { describeLabChangeEffect, formatLabChangeHeadline, omitHeadline } from '../review/headline.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import type { RolloutPlan, PlanRefusal } from '../rollout/rollout.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import {
  describeInjectedFaultImpact,
  formatInjectedFaultTitle,
  describeRehearsalNodeImage,
  formatRehearsalVerdict,
} from '../review/text/rehearsal-text.ts'
import {
  minReportedOutageSeconds,
  formatOutageSeconds,
  type MeasuredStep,
  type RehearsalReport,
} from '../rehearsal/report.ts'
import { htmlLinkForGroupOrMemberId, hostLinks } from './links.ts'
import { html, type Markup } from './markup.ts'
import type { SitePage } from './site-data.ts'
import { htmlPlainList, htmlTable } from './table.ts'
import { rolloutTimelineSvg, type OutageBar } from './timeline.ts'
import { selectActualEffects } from '../review/actual-effects.ts'

export function rolloutPlanHtmlPage(lab: Lab, plan: RolloutPlan): SitePage {
  const content = plan.kind === 'rollout' ? rolloutContent(lab, plan) : refusalContent(plan.refusals)
  return { file: 'rollout.html', title: 'Rollout', content }
}

function rolloutContent(lab: Lab, { rollout, effects = [], edits }: Extract<RolloutPlan, { kind: 'rollout' }>): Markup {
  const rows = buildRolloutTableRows(rollout, () => null)
  const steps = rollout.waves.flat().length
  const waves = rollout.waves.length
  return html`<h1>Rollout</h1>
    ${effects.length === 0 ? null : effectList(selectActualEffects(effects, rollout), formatLabChangeHeadline(effects, rollout, edits))}
    <p class="lead">
      ${pluralize(steps, 'step')} in ${pluralize(waves, 'wave')}. Steps in the same wave can run in parallel.
    </p>
    ${interruptionTimeline(rows)}
    <ol class="plain timeline">
      ${rollout.waves.map((_, index) => html`<li>${rows.filter(({ wave }) => wave === index + 1).map((row) => rowSection(lab, row))}</li>`)}
    </ol>
    ${(rollout.byHand ?? []).map(
      ({ service, why, manual, automatic }) =>
        html`<h2>${automatic === true ? 'Before the first step' : 'Manual step afterwards'}: ${service}</h2>
          <p>${why}</p>
          <pre tabindex="0">${manual}</pre>`,
    )}`
}

function effectList(effects: readonly LabEffect[], headline: string): Markup {
  const item = (effect: LabEffect) => {
    const text = [describeLabChangeEffect(effect), effect.note ?? []].flat().join(' ')
    return effect.severity === 'info' ? html`<li>${text}</li>` : html`<li class="doubtful">${text}</li>`
  }
  return html`<p class="lead">${headline}</p>
    <ul>
      ${effects.map((effect) => item(omitHeadline(effect, headline)))}
    </ul>`
}

/** Returns null if no step interrupts anything. */
function interruptionTimeline(rows: readonly RolloutTableRow[]): Markup | null {
  const longest = (row: RolloutTableRow) =>
    Math.max(...row.steps.map(({ interrupts, maxSeconds }) => (interrupts.length === 0 ? 0 : maxSeconds)))
  let after = 0
  const lines = [...Map.groupBy(rows, ({ wave }) => wave).values()].flatMap((wave) => {
    const start = after
    after += Math.max(...wave.map(longest))
    return wave.map((row) => ({
      name: `${formatStepNumberRanges(row.steps.map(({ id }) => id))} ${row.part}`,
      hosts: formatHostList(row.hosts),
      span: null,
      offsetSeconds: start,
      maxSeconds: longest(row),
      outages: [],
    }))
  })
  return lines.some(({ maxSeconds }) => maxSeconds > 0)
    ? rolloutTimelineSvg('Maximum interruption per step', lines)
    : null
}

function rowSection(lab: Lab, row: RolloutTableRow): Markup {
  const losses = row.steps.flatMap(quorumsLosingVotes).filter(isClusterQuorum)
  const voteWarnings = losses.map(({ group, before, during, needs }) => {
    const last = during === needs ? '; one more failure during this step would break quorum' : ''
    return `${group}: ${before} → ${during} votes, needs ${needs}${last}`
  })
  voteWarnings.push(...row.steps.flatMap(({ groups }) => formatExternalGroupCounts(groups)))
  const interrupts = row.interrupts.map((text) => text.replaceAll(nonBreakingSpace, ' '))
  return html`<h2>${row.part} on ${hostLinks(lab, row.hosts)}</h2>
    <p>${row.actions.length === 0 ? 'nothing is restarted' : row.actions.join(', ')}</p>
    ${interrupts.length === 0 ? null : html`<p>interrupts ${interrupts.join('; ')}</p>`}
    ${unique(voteWarnings).map((text) => html`<p class="doubtful">${text}</p>`)}
    <details>
      <summary>
        ${formatStepNumbersAsProse(row.steps.map(({ id }) => id))}, ${pluralize(countPaths(row), 'file')}
      </summary>
      ${htmlPlainList(row.changes)}
    </details>`
}

function refusalContent(refusals: readonly PlanRefusal[]): Markup {
  const rows = refusals.map(({ part, host, why, waysOut }) => [`${part} on ${host}`, why, htmlPlainList(waysOut)])
  return html`<h1>No safe rollout</h1>
    <p class="lead">Nothing would be changed, because no order of the steps is safe.</p>
    ${htmlTable({ label: 'Reasons' }, ['Change', 'Reason', 'How to fix it'], rows)}`
}

function countPaths({ steps }: RolloutTableRow): number {
  return new Set(steps.flatMap(({ writes }) => writes.flatMap(({ changes }) => changes.map(({ path }) => path)))).size
}

export function rehearsalReportHtmlPage(lab: Lab, report: RehearsalReport): SitePage {
  const { steps, offers, faults, violations, standIns, notRehearsed } = report
  const impact = offers.map(({ title, asked, lost, longestSeconds }) => [
    title,
    asked,
    lost,
    formatSeconds(longestSeconds),
  ])
  const content = html`<h1>Rehearsal</h1>
    <p class="lead">${asSentence(formatRehearsalVerdict(report))}</p>
    ${titledList('Problems', violations, 'bad')}
    ${steps.length === 0 ? null : [html`<h2>Steps</h2>`, stepTimeline(steps), stepTable(lab, steps)]}
    ${
      offers.length === 0
        ? null
        : html`<h2>Impact on users</h2>
            ${htmlTable({ label: 'Impact on users' }, ['Service', 'Requests', 'Lost', 'Longest outage'], impact)}`
    }
    ${faults.map((fault) => titledList(formatInjectedFaultTitle(fault), describeInjectedFaultImpact(fault)))}
    ${titledList('Ran on', describeRehearsalNodeImage(report))} ${titledList('Simulated', standIns)}
    ${titledList('Not rehearsed', notRehearsed)}`
  return { file: 'rehearsal.html', title: 'Rehearsal', content }
}

function stepTimeline(steps: readonly MeasuredStep[]): Markup {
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
function measuredInterruptions({ predicted, measured }: MeasuredStep): readonly OutageBar[] {
  return measured.map(({ id, seconds: length }) => {
    const isExpected = predicted.interrupts.includes(id) && length <= predicted.maxSeconds
    return { id, seconds: length, isFault: length >= minReportedOutageSeconds && !isExpected }
  })
}

function stepTable(lab: Lab, steps: readonly MeasuredStep[]): Markup {
  const rows = steps.map((step) => {
    const { interrupts, maxSeconds } = step.predicted
    const outages = measuredInterruptions(step).map(
      ({ id, seconds: length, isFault }) =>
        html`${htmlLinkForGroupOrMemberId(lab, id)}
          <span class="${isFault ? 'bad' : 'quiet'}">${formatSeconds(length)}</span>`,
    )
    return [
      step.id,
      step.part,
      hostLinks(lab, step.hosts),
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
