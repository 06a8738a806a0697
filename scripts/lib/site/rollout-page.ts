/** A rollout from its first wave to its last one, or why there is none. */
import type { Lab, LabEffect } from '../../../renderers/renderer.ts'
import { describeEffect, formatHeadline } from '../review/headline.ts'
import { hostList, noBreak, rolloutRows, type Row } from '../review/rollout-rows.ts'
import { stepNumbers, stepWords } from '../review/step-numbers.ts'
import { grouped } from '../rollout/grouped.ts'
import type { Plan, Refusal, Rollout } from '../rollout/rollout.ts'
import { link, listed } from './links.ts'
import { html, type Markup, type Value } from './markup.ts'
import type { PageContent } from './page.ts'
import { stacked, table } from './table.ts'
import { timeLine } from './time-line.ts'
import { plural } from '../plural.ts'

export function rolloutPage(lab: Lab, plan: Plan): PageContent {
  const content = plan.kind === 'rollout' ? timeline(lab, plan.rollout, plan.effects ?? []) : refused(plan.refusals)
  return { file: 'rollout.html', title: 'Rollout', content }
}

function timeline(lab: Lab, rollout: Rollout, effects: readonly LabEffect[]): Markup {
  const rows = rolloutRows(rollout, () => null)
  const [steps, waves] = [rollout.waves.flat().length, rollout.waves.length]
  return html`<h1>Rollout</h1>
    ${effects.length === 0 ? null : effectList(effects, rollout)}
    <p class="lead">
      ${plural(steps, 'step')} in ${plural(waves, 'wave')}: the steps of a wave may run at the same time.
    </p>
    ${interruptions(rows)}
    <ol class="plain timeline">
      ${rollout.waves.map((_, index) => html`<li>${rows.filter(({ wave }) => wave === index + 1).map((row) => stepsOf(lab, row))}</li>`)}
    </ol>
    ${(rollout.byHand ?? []).map(
      ({ service, why, manual }) =>
        html`<h2>Then a person has to act: ${service}</h2>
          <p>${why}</p>
          <pre tabindex="0">${manual}</pre>`,
    )}`
}

function effectList(effects: readonly LabEffect[], rollout: Rollout): Markup {
  const item = (effect: LabEffect) =>
    effect.severity === 'info'
      ? html`<li>${describeEffect(effect)}</li>`
      : html`<li class="doubtful">${describeEffect(effect)}</li>`
  return html`<p class="lead">${formatHeadline(effects, rollout)}</p>
    <ul>
      ${effects.map(item)}
    </ul>`
}

/** Null where nothing is away at any time. */
function interruptions(rows: readonly Row[]): Markup | null {
  const longest = (row: Row) =>
    Math.max(...row.steps.map(({ interrupts, maxSeconds }) => (interrupts.length === 0 ? 0 : maxSeconds)))
  let after = 0
  const lines = [...grouped(rows, ({ wave }) => wave).values()].flatMap((wave) => {
    const start = after
    after += Math.max(...wave.map(longest))
    return wave.map((row) => ({
      name: `${stepNumbers(row.steps.map(({ id }) => id))} ${row.part}`,
      hosts: hostList(row.hosts),
      during: null,
      after: start,
      most: longest(row),
      away: [],
    }))
  })
  return lines.some(({ most }) => most > 0) ? timeLine('How long each step may interrupt something', lines) : null
}

function stepsOf({ hosts }: Lab, row: Row): Markup {
  // One that leaves the lab has no page any more.
  const names = row.hosts.map((host) => (Object.hasOwn(hosts, host) ? link('host', host) : host))
  const losses = row.steps.flatMap(({ groups }) =>
    groups.filter(({ kind, before, during }) => kind === 'quorum' && during < before),
  )
  const left = losses.map(({ group, before, during, needs }) => {
    const last = during === needs ? ': if one more failed meanwhile, the quorum would be lost' : ''
    return `${group}: ${before} → ${during} votes, needs ${needs}${last}`
  })
  const interrupts = row.interrupts.map((text) => text.replaceAll(noBreak, ' '))
  return html`<h2>${row.part} on ${listed(names)}</h2>
    <p>${row.acts.length === 0 ? 'nothing is restarted' : row.acts.join(', ')}</p>
    ${interrupts.length === 0 ? null : html`<p>interrupts ${interrupts.join('; ')}</p>`}
    ${[...new Set(left)].map((text) => html`<p class="doubtful">${text}</p>`)}
    <details>
      <summary>${stepWords(row.steps.map(({ id }) => id))}, ${plural(row.changes.length, 'file')}</summary>
      ${stacked(row.changes)}
    </details>`
}

function refused(refusals: readonly Refusal[]): Markup {
  const rows = refusals.map(({ part, host, why, waysOut }): readonly Value[] => [
    `${part} on ${host}`,
    why,
    stacked(waysOut),
  ])
  return html`<h1>No safe rollout</h1>
    <p class="lead">Nothing would be changed: no order of the steps is safe.</p>
    ${table({ label: 'Reasons' }, ['What', 'Why', 'Ways out'], rows)}`
}
