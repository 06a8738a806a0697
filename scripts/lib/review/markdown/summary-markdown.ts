/**
 * The always visible part of a pull request comment: the change's effects and the rollout steps, as short lists that
 * fit on a phone.
 */
import { formatExternalGroupCounts } from '../external-group-counts.ts'
import type { LabEffect } from '../../../../renderers/renderer.ts'
import { groupByKey, unique } from '../../../../renderers/shared/collections.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { describeLabChangeEffect } from '../headline.ts'
import { formatHostList, buildRolloutTableRows, type RolloutTableRow } from '../rollout-rows.ts'
import { formatStepNumberRanges } from '../step-numbers.ts'
import { mergeSimilarEffects } from '../merge-effects.ts'
import { formatTruncationNote } from './size-limits.ts'
import { formatTrustedTextAsMarkdown, truncatedMarkdownCodeSpan } from './markdown.ts'

const maxEffects = 8
const maxSteps = 6

/** At most 6,000 characters. `artifactHint` is Markdown that says where the rest is. */
export function labChangeEffectsMarkdown(all: readonly LabEffect[], artifactHint: string): string {
  const effects = mergeSimilarEffects(all)
  const lines = effects.slice(0, maxEffects).map((effect) => {
    const [text = '', command] = describeLabChangeEffect(effect).split(/(?<=\b[Rr]un:) (.*)/s)
    const mark = effect.severity === 'info' ? '' : '⚠️ '
    return `- ${mark}${formatTrustedTextAsMarkdown(text, 450)}${command === undefined ? '' : ` ${truncatedMarkdownCodeSpan(command, 200)}`}`
  })
  const more =
    effects.length > maxEffects
      ? `\n- ${formatTruncationNote(effects.length - maxEffects, 'effect', artifactHint)}`
      : ''
  return `${lines.join('\n')}${more}`
}

/** Steps that do the same thing on their hosts share one line. At most 5,000 characters. */
export function rolloutStepSummaryMarkdown(rollout: Rollout): string {
  const rows = buildRolloutTableRows(rollout, () => null)
  const groups = [...groupByKey(rows, ({ part, actions }) => JSON.stringify([part, actions])).values()]
  const more = groups.slice(maxSteps).flatMap((group) => group.flatMap(({ steps }) => steps)).length
  return [...groups.slice(0, maxSteps).map(describeSteps), ...(more === 0 ? [] : [`- … and ${more} more`])].join('\n')
}

function describeSteps(rows: readonly RolloutTableRow[]): string {
  const { part, actions } = rows[0] as RolloutTableRow
  const steps = rows.flatMap((row) => row.steps)
  const hosts = unique(rows.flatMap((row) => row.hosts))
  const isRolling = hosts.length > 1 && new Set(rows.map(({ wave }) => wave)).size === hosts.length
  const lost = steps
    .flatMap(({ groups }) => groups)
    .find(({ kind, before, during, external }) => kind === 'quorum' && during < before && external === undefined)
  const externalCounts = new Set(steps.flatMap(({ groups }) => formatExternalGroupCounts(groups)))
  const texts = [
    formatTrustedTextAsMarkdown(`${part} on ${formatHostList(hosts)}${isRolling ? ', one at a time' : ''}`, 120),
    ...actions.slice(0, 2).map((act) => truncatedMarkdownCodeSpan(act, 80)),
    ...(lost === undefined
      ? []
      : [formatTrustedTextAsMarkdown(`${lost.group} ${lost.before} → ${lost.during} votes, needs ${lost.needs}`, 80)]),
    ...[...externalCounts].slice(0, 4).map((text) => formatTrustedTextAsMarkdown(text, 60)),
  ]
  const numbers = formatStepNumberRanges(steps.map(({ id }) => id))
  return `- **${numbers.length > 20 ? `${steps.length} steps` : numbers}** ${texts.join(' · ')}`
}

/** Returns an empty string if there is no content. */
export function collapsibleMarkdownSection(title: string, content: string): string {
  return content === '' ? '' : `<details><summary>${title}</summary>\n\n${content}\n\n</details>`
}
