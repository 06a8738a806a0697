/** The page that shows a rollout wave by wave, or the reasons for refusing it. */
import { formatExternalGroupCounts, formatStepNumberRanges, formatStepNumbersAsProse } from '../review/step-numbers.ts'
import type { Lab, LabEffect } from '../../../renderers/renderer.ts'
import { describeLabChangeEffect, formatLabChangeHeadline } from '../review/headline.ts'
import {
  formatHostList,
  nonBreakingSpace,
  buildRolloutTableRows,
  type RolloutTableRow,
} from '../review/rollout-rows.ts'
import { groupByKey, unique } from '../../../renderers/shared/collections.ts'
import type { RolloutPlan, RolloutPlanRefusal } from '../rollout/rollout.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { htmlLinkToDetailPage, joinHtmlWithCommas } from './links.ts'
import { html, type Markup, type HtmlTemplateValue } from './markup.ts'
import type { DocsSitePageContent } from './page-layout.ts'
import { htmlPlainList, htmlTable } from './table.ts'
import { rolloutTimelineSvg } from './timeline.ts'

export function rolloutPlanHtmlPage(lab: Lab, plan: RolloutPlan): DocsSitePageContent {
  const content = plan.kind === 'rollout' ? rolloutContent(lab, plan) : refusalContent(plan.refusals)
  return { file: 'rollout.html', title: 'Rollout', content }
}

function rolloutContent(lab: Lab, { rollout, effects = [], edits }: Extract<RolloutPlan, { kind: 'rollout' }>): Markup {
  const rows = buildRolloutTableRows(rollout, () => null)
  const [steps, waves] = [rollout.waves.flat().length, rollout.waves.length]
  return html`<h1>Rollout</h1>
    ${effects.length === 0 ? null : effectList(effects, formatLabChangeHeadline(effects, rollout, edits))}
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
  const item = (effect: LabEffect) =>
    effect.severity === 'info'
      ? html`<li>${describeLabChangeEffect(effect)}</li>`
      : html`<li class="doubtful">${describeLabChangeEffect(effect)}</li>`
  return html`<p class="lead">${headline}</p>
    <ul>
      ${effects.map(item)}
    </ul>`
}

/** Returns null if no step interrupts anything. */
function interruptionTimeline(rows: readonly RolloutTableRow[]): Markup | null {
  const longest = (row: RolloutTableRow) =>
    Math.max(...row.steps.map(({ interrupts, maxSeconds }) => (interrupts.length === 0 ? 0 : maxSeconds)))
  let after = 0
  const lines = [...groupByKey(rows, ({ wave }) => wave).values()].flatMap((wave) => {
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

function rowSection({ hosts }: Lab, row: RolloutTableRow): Markup {
  // A host that is being removed from the lab has no page.
  const names = row.hosts.map((host) => (Object.hasOwn(hosts, host) ? htmlLinkToDetailPage('host', host) : host))
  const losses = row.steps.flatMap(({ groups }) =>
    groups.filter(
      ({ kind, before, during, external }) => kind === 'quorum' && during < before && external === undefined,
    ),
  )
  const voteWarnings = losses.map(({ group, before, during, needs }) => {
    const last = during === needs ? '; one more failure during this step would break quorum' : ''
    return `${group}: ${before} → ${during} votes, needs ${needs}${last}`
  })
  voteWarnings.push(...row.steps.flatMap(({ groups }) => formatExternalGroupCounts(groups)))
  const interrupts = row.interrupts.map((text) => text.replaceAll(nonBreakingSpace, ' '))
  return html`<h2>${row.part} on ${joinHtmlWithCommas(names)}</h2>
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

function refusalContent(refusals: readonly RolloutPlanRefusal[]): Markup {
  const rows = refusals.map(({ part, host, why, waysOut }): readonly HtmlTemplateValue[] => [
    `${part} on ${host}`,
    why,
    htmlPlainList(waysOut),
  ])
  return html`<h1>No safe rollout</h1>
    <p class="lead">Nothing would be changed, because no order of the steps is safe.</p>
    ${htmlTable({ label: 'Reasons' }, ['Change', 'Reason', 'How to fix it'], rows)}`
}

function countPaths({ steps }: RolloutTableRow): number {
  return new Set(steps.flatMap(({ writes }) => writes.flatMap(({ changes }) => changes.map(({ path }) => path)))).size
}
