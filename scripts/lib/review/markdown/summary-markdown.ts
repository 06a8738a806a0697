/** What a comment shows without a click: the effects and the steps, as short lists that fit a phone. */
import type { LabEffect } from '../../../../renderers/renderer.ts'
import { grouped } from '../../rollout/grouped.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { describeEffect } from '../headline.ts'
import { hostList, rolloutRows, type Row } from '../rollout-rows.ts'
import { stepNumbers } from '../step-numbers.ts'
import { rest } from './fitting.ts'
import { sentence, shortCode } from './markdown.ts'

const maxEffects = 8
const maxSteps = 6

/** At most 6,000 characters. `place`: where the rest is, in Markdown. */
export function effectsMarkdown(effects: readonly LabEffect[], place: string): string {
  const lines = effects.slice(0, maxEffects).map((effect) => {
    const [text = '', command] = describeEffect(effect).split(/(?<=\b[Rr]un:) (.*)/s)
    const mark = effect.severity === 'info' ? '' : '⚠️ '
    return `- ${mark}${sentence(text, 300)}${command === undefined ? '' : ` ${shortCode(command, 200)}`}`
  })
  const more = effects.length > maxEffects ? `\n- ${rest(effects.length - maxEffects, 'effect', place)}` : ''
  return `${lines.join('\n')}${more}`
}

/** One line for all steps that do the same on their hosts. At most 5,000 characters. */
export function stepsMarkdown(rollout: Rollout): string {
  const rows = rolloutRows(rollout, () => null)
  const groups = [...grouped(rows, ({ part, acts }) => JSON.stringify([part, acts])).values()]
  const more = groups.slice(maxSteps).flatMap((same) => same.flatMap(({ steps }) => steps)).length
  return [...groups.slice(0, maxSteps).map(describeSteps), ...(more === 0 ? [] : [`- … and ${more} more`])].join('\n')
}

function describeSteps(rows: readonly Row[]): string {
  const { part, acts } = rows[0] as Row
  const steps = rows.flatMap((row) => row.steps)
  const hosts = [...new Set(rows.flatMap((row) => row.hosts))]
  const isRolling = hosts.length > 1 && new Set(rows.map(({ wave }) => wave)).size === hosts.length
  const lost = steps
    .flatMap(({ groups }) => groups)
    .find(({ kind, before, during }) => kind === 'quorum' && during < before)
  const texts = [
    sentence(`${part} on ${hostList(hosts)}${isRolling ? ', one at a time' : ''}`, 120),
    ...acts.slice(0, 2).map((act) => shortCode(act, 80)),
    ...(lost === undefined
      ? []
      : [sentence(`${lost.group} ${lost.before} → ${lost.during} votes, needs ${lost.needs}`, 80)]),
  ]
  const numbers = stepNumbers(steps.map(({ id }) => id))
  return `- **${numbers.length > 20 ? `${steps.length} steps` : numbers}** ${texts.join(' · ')}`
}

/** Folded; empty if there is nothing inside. */
export function fold(title: string, inside: string): string {
  return inside === '' ? '' : `<details><summary>${title}</summary>\n\n${inside}\n\n</details>`
}
