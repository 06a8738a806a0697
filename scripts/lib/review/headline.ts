/**
 * Summarizes the effects of a change in a few sentences: "Reboots docker (about 1 min). Creates wiki. Quorum is maintained."
 */
import type { LabEffect } from '../../../renderers/renderer.ts'
import { pluralize } from '../plural.ts'
import { groupByKey } from '../rollout/group-by-key.ts'
import type { Rollout } from '../rollout/rollout.ts'

const maxSentences = 4
const maxNames = 3

/**
 * Whether a text may appear in the headline. The pull request's author controls the text, and the headline is also used
 * as a workflow output.
 */
export function isSafeText(text: string): boolean {
  return /^[A-Za-z][A-Za-z0-9 .\u2013-]{0,39}$/.test(text) && !/www\.|\bgh-\d|\b[0-9a-f]{7,}\b/i.test(text)
}

export function hasNotableLabChangeEffects(effects: readonly LabEffect[]): boolean {
  return effects.some(({ severity }) => severity !== 'info')
}

export function hasManualTask({ byHand = [] }: Rollout): boolean {
  return byHand.some(({ automatic }) => automatic !== true)
}

/** `effects` must be sorted worst first. */
export function formatLabChangeHeadline(effects: readonly LabEffect[], rollout: Rollout): string {
  const groups = [...groupByKey(effects, ({ action }) => action).values()]
  const more = groups.slice(maxSentences).flat().length
  const steps = rollout.waves.flat()
  const margins = steps.flatMap((step) => step.groups)
  const setups = (rollout.byHand ?? []).filter(({ automatic }) => automatic === true)
  const sentences = [
    ...setups.map(({ service }) => `Reconfigures ${isSafeText(service) ? service : 'a service'} first.`),
    ...groups.slice(0, maxSentences).map(describeGroup),
    ...(more === 0 ? [] : [`Has ${pluralize(more, 'more effect')}.`]),
    ...(effects.length === 0 && (steps.length > 0 || setups.length === 0) ? [describeFiles(rollout)] : []),
  ]
  if (margins.some(({ margin }) => margin < 0)) return ['NOT safe (outage accepted).', ...sentences].join(' ')
  return [...sentences, ...(margins.some(({ kind }) => kind === 'quorum') ? ['Quorum is maintained.'] : [])].join(' ')
}

function describeGroup(group: readonly LabEffect[]): string {
  const { action, noun, severity } = group[0] as LabEffect
  if (!isSafeText(action) || !isSafeText(noun)) return `Has ${pluralize(group.length, 'other effect')}.`
  const subjects = [...new Set(group.map(({ subject }) => subject.replace(/ via .*/, '')))]
  const seconds = group.reduce((longest, effect) => Math.max(longest, effect.seconds ?? 0), 0)
  const each = subjects.length > 1 ? ' each' : ''
  const time = severity === 'outage' ? ` (about ${Math.ceil(seconds / 60)} min${each})` : ` (up to ${seconds} s)`
  const isNamed = subjects.length <= maxNames && subjects.every(isSafeText)
  // "Adds the node pve4", but "Adds 5 nodes".
  const verb =
    isNamed && subjects.length === 1 ? action : action.replace(` the ${noun}`, isNamed ? ` the ${noun}s` : '')
  return `${verb} ${isNamed ? subjects.join(', ') : pluralize(subjects.length, noun)}${seconds > 0 ? time : ''}.`
}

function describeFiles({ waves }: Rollout): string {
  const steps = waves.flat()
  if (steps.length === 0) return 'Nothing changes on the hosts.'
  const services = [...new Set(steps.map(({ service }) => service))]
  const what =
    services.length <= maxNames && services.every(isSafeText)
      ? services.join(', ')
      : pluralize(services.length, 'service')
  const hosts = new Set(steps.flatMap(({ writes }) => writes.map(({ host }) => host)))
  return `Configures ${what} on ${pluralize(hosts.size, 'host')}.`
}

/** Formats one item in a list of effects. */
export function describeLabChangeEffect({ detail, undoable, severity }: LabEffect): string {
  return undoable || severity === 'info' ? detail : `${detail} A rollback does not undo this.`
}
