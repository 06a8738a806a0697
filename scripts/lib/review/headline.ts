/** The effects of a change in a few sentences: "Reboots docker (about 1 min). Creates wiki. Quorum holds." */
import type { LabEffect } from '../../../renderers/renderer.ts'
import { plural } from '../plural.ts'
import { grouped } from '../rollout/grouped.ts'
import type { Rollout } from '../rollout/rollout.ts'

const maxSentences = 4
const maxNames = 3

/** A pull request chooses these texts, and the headline is also a workflow's output. */
function isPlain(text: string): boolean {
  return /^[A-Za-z][A-Za-z0-9 .–-]{0,39}$/.test(text) && !/www\.|\bgh-\d|\b[0-9a-f]{7,}\b/i.test(text)
}

export function needsAttention(effects: readonly LabEffect[]): boolean {
  return effects.some(({ severity }) => severity !== 'info')
}

/** `effects`: the worst first. */
export function formatHeadline(effects: readonly LabEffect[], rollout: Rollout): string {
  const groups = [...grouped(effects, ({ action }) => action).values()]
  const more = groups.slice(maxSentences).flat().length
  const steps = rollout.waves.flat()
  const margins = steps.flatMap((step) => step.groups)
  const sentences = [
    ...groups.slice(0, maxSentences).map(describeGroup),
    ...(more === 0 ? [] : [`Has ${plural(more, 'more effect')}.`]),
    ...(effects.length === 0 ? [describeFiles(rollout)] : []),
  ]
  if (margins.some(({ margin }) => margin < 0)) return ['NOT safe, and accepted.', ...sentences].join(' ')
  return [...sentences, ...(margins.some(({ kind }) => kind === 'quorum') ? ['Quorum holds.'] : [])].join(' ')
}

function describeGroup(same: readonly LabEffect[]): string {
  const { action, noun, severity } = same[0] as LabEffect
  if (!isPlain(action) || !isPlain(noun)) return `Has ${plural(same.length, 'other effect')}.`
  const subjects = [...new Set(same.map(({ subject }) => subject))]
  const seconds = same.reduce((longest, each) => Math.max(longest, each.seconds ?? 0), 0)
  const time = severity === 'outage' ? ` (about ${Math.ceil(seconds / 60)} min)` : ` (up to ${seconds} s)`
  const isNamed = subjects.length <= maxNames && subjects.every(isPlain)
  // "Adds the node pve4", but "Adds 5 nodes".
  const verb =
    isNamed && subjects.length === 1 ? action : action.replace(` the ${noun}`, isNamed ? ` the ${noun}s` : '')
  return `${verb} ${isNamed ? subjects.join(', ') : plural(subjects.length, noun)}${seconds > 0 ? time : ''}.`
}

function describeFiles({ waves }: Rollout): string {
  const steps = waves.flat()
  if (steps.length === 0) return 'Nothing changes on the hosts.'
  const services = [...new Set(steps.map(({ service }) => service))]
  const what =
    services.length <= maxNames && services.every(isPlain) ? services.join(', ') : plural(services.length, 'service')
  const hosts = new Set(steps.flatMap(({ writes }) => writes.map(({ host }) => host)))
  return `Configures ${what} on ${plural(hosts.size, 'host')}.`
}

/** The sentence for a list of effects. */
export function describeEffect({ detail, undoable, severity }: LabEffect): string {
  return undoable || severity === 'info' ? detail : `${detail} A rollback does not undo this.`
}
