/**
 * Summarizes the effects of a change in a few sentences: "Reboots docker (about 1 min). Creates wiki. Quorum is maintained."
 */
import type { LabEdit, LabEffect } from '../../../renderers/renderer.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import type { Rollout, Step } from '../rollout/rollout.ts'
import { limitList } from './lists.ts'
import {
  findGuestPlacement,
  isAccessEffect,
  isRefusalEffect,
  splitEffectCommand,
  updateEffectKind,
} from '../../../renderers/shared/model/lab-effect.ts'
import { selectActualEffects } from './actual-effects.ts'

const maxSentences = 4
const maxEditSentences = 3
const maxNames = 3

export const noChangeHeadline = 'Nothing changes on the hosts.'

/**
 * Whether a text may appear in the headline. The pull request's author controls the text, and the headline is also used
 * as a workflow output.
 */
export function isSafeText(text: string): boolean {
  return /^[A-Za-z][A-Za-z0-9 .\u2013-]{0,39}$/.test(text) && !linkPattern.test(text)
}

/** GitHub turns these into links. */
const linkPattern = /www\.|\bgh-\d|\b[0-9a-f]{7,}\b/i

function isSafeUpdate(detail: string): boolean {
  return /^Updates [a-z0-9-]+: [A-Za-z0-9 .,()/\u2192-]{1,100}$/.test(detail) && !linkPattern.test(detail)
}

export function isUpdate({ kind }: LabEffect): boolean {
  return kind === updateEffectKind
}

export function hasManualTask({ byHand = [] }: Rollout): boolean {
  return byHand.some(({ automatic }) => automatic !== true)
}

/**
 * Risks come first, then what the user changed, then the interruptions and ports that follow from it. `effects` must be
 * sorted worst first.
 */
export function formatLabChangeHeadline(
  all: readonly LabEffect[],
  rollout: Rollout,
  edits: readonly LabEdit[] = [],
): string {
  if (all.some(isRefusalEffect)) return describeRefusals(all.filter(isRefusalEffect))

  const steps = rollout.waves.flat()
  const effects = selectActualEffects(all, rollout).filter(({ secondary }) => secondary !== true || steps.length === 0)
  const groups = [...Map.groupBy(effects, ({ action }) => action).values()]
  const shown = groups.slice(0, maxSentences)
  const more = groups.slice(maxSentences).flat().length
  const margins = steps.flatMap((step) => step.groups)
  const setups = (rollout.byHand ?? []).filter(({ automatic }) => automatic === true)
  const isConsequence = ([effect]: readonly LabEffect[]) =>
    effect?.severity === 'info' && /^(?:service-interrupted|port-|settings-recorded)/.test(effect.kind)
  const isUnnamed = edits.length === 0 && effects.every(({ kind }) => kind === 'service-interrupted')
  const updates = effects.filter(isUpdate)
  const isSpelledOut = ([effect, other]: readonly LabEffect[]) =>
    updates.length === 1 && effect === updates[0] && other === undefined && isSafeUpdate(effect!.detail)
  const sentences = [
    ...setups.map(({ service }) => `Reconfigures ${isSafeText(service) ? service : 'a service'} first.`),
    ...shown
      .filter((group) => !isConsequence(group))
      .map((group) => (isSpelledOut(group) ? group[0]!.detail : describeEffects(group))),
    ...describeEdits(edits, steps),
    ...(isUnnamed && (steps.length > 0 || setups.length === 0) ? [describeSteps(steps)] : []),
    ...shown.filter(isConsequence).map(describeEffects),
    ...(more === 0 ? [] : [`Has ${pluralize(more, 'more effect')}.`]),
  ]
  if (margins.some(({ margin }) => margin < 0)) return ['NOT safe (outage accepted).', ...sentences].join(' ')
  return [...sentences, ...(margins.some(({ kind }) => kind === 'quorum') ? ['Quorum is maintained.'] : [])].join(' ')
}

/** Names no other effect, because a refused deployment has none. */
function describeRefusals(refusals: readonly LabEffect[]): string {
  const groups = [...Map.groupBy(refusals, ({ action }) => action).values()].slice(0, maxEditSentences)
  return ['The deployment will be refused.', ...groups.map((group) => describeGroup(group))].join(' ')
}

function describeEffects(group: readonly LabEffect[]): string {
  const seconds = group.reduce((longest, effect) => Math.max(longest, effect.seconds ?? 0), 0)
  const each = listSubjects(group).length > 1 ? ' each' : ''
  const time =
    group[0]?.severity === 'outage' ? ` (about ${Math.ceil(seconds / 60)} min${each})` : ` (up to ${seconds} s)`
  return describeGroup(group, seconds > 0 ? time : '')
}

/** One sentence for effects that are not part of the plan. It names only the first kind. */
export function describeFirstEffects(effects: readonly LabEdit[]): string {
  return describeGroup(effects.filter(({ action }) => action === effects[0]?.action))
}

function describeEdits(edits: readonly LabEdit[], steps: readonly Step[]): readonly string[] {
  const groups = [...Map.groupBy(edits, ({ action, noun }) => `${action} ${noun}`).values()]
  const more = groups.slice(maxEditSentences).flat().length
  const describe = (group: readonly LabEdit[]) => {
    const names = new Set(group.map(({ part, subject }) => part ?? subject))
    const own =
      group[0]?.noun === 'service' ? steps.filter(({ service, part }) => names.has(service) || names.has(part)) : []
    const hosts = new Set(own.flatMap(({ writes }) => writes.map(({ host }) => host))).size
    const where = ` ${group[0]?.action === 'Removes' ? 'from' : 'on'} ${pluralize(hosts, 'host')}`
    return describeGroup(group, hosts === 0 ? '' : where)
  }
  return limitList(groups.map(describe), maxEditSentences, () => `Makes ${pluralize(more, 'more change')}.`)
}

/** For a change that the lab's files do not explain, such as an upgrade of quorate. */
function describeSteps(steps: readonly Step[]): string {
  const edits = steps.map((step) => ({ action: 'Configures', subject: step.service, noun: 'service' }))
  return describeEdits(edits, steps)[0] ?? noChangeHeadline
}

function describeGroup(group: readonly LabEdit[], suffix = ''): string {
  const { action, noun } = group[0] as LabEdit
  if (!isSafeText(action) || !isSafeText(noun)) return `Has ${pluralize(group.length, 'other effect')}.`
  const subjects = listSubjects(group)
  const isNamed = subjects.length <= maxNames && subjects.every(isSafeText)
  // "Adds the node pve4", but "Adds 5 nodes".
  const verb =
    isNamed && subjects.length === 1 ? action : action.replace(` the ${noun}`, isNamed ? ` the ${noun}s` : '')
  return `${verb} ${isNamed ? subjects.join(', ') : pluralize(subjects.length, noun)}${suffix}.`
}

function listSubjects(group: readonly LabEdit[]): readonly string[] {
  return unique(group.map(({ subject }) => subject.replace(/ via .*/, '')))
}

/** Formats one item in a list of effects. */
export function describeLabChangeEffect({ detail, undoable, severity }: LabEffect): string {
  return undoable || severity === 'info' ? detail : `${detail} A rollback does not undo this.`
}

/** Returns the effect as its item shows it below `headline`, which may have its first line already. */
export function omitHeadline(effect: LabEffect, headline: string): LabEffect {
  const { note, ...rest } = effect
  return note !== undefined && headline.includes(effect.detail) ? { ...rest, severity: 'info', detail: note } : effect
}

const maxSubjects = 12

/** Puts effects that differ only in their subject on one line. */
export function mergeSimilarEffects(effects: readonly LabEffect[]): readonly LabEffect[] {
  return [...Map.groupBy(effects, describeShape).values()].flatMap(([first, ...rest]) => {
    if (first === undefined || rest.length === 0) return first ?? []
    const limit = isAccessEffect(first) ? rest.length : maxSubjects
    const others = rest.slice(0, limit).map((effect) => {
      const placement = findGuestPlacement(effect)
      return placement === undefined ? effect.subject : `${effect.subject} (${placement})`
    })
    const more = rest.length > limit ? ` and ${rest.length - limit} more` : ''
    return { ...first, detail: `${first.detail} The same applies to ${others.join(', ')}${more}.` }
  })
}

/** A bot may group this many in one pull request. */
const maxUpdates = 40

/** Keeps all effects on access, the updates, and the first `limit` of the others. */
export function limitEffects(effects: readonly LabEffect[], limit: number): readonly LabEffect[] {
  const others = effects.filter((effect) => !isAccessEffect(effect) && !isUpdate(effect))
  const omitted = new Set([...others.slice(limit), ...effects.filter(isUpdate).slice(maxUpdates)])
  return effects.filter((effect) => !omitted.has(effect))
}

/** An effect that loses data or ends in a command keeps its own line. */
function describeShape(effect: LabEffect): string {
  const { kind, severity, undoable, subject, detail } = effect
  const parts = ` ${detail.replace(findGuestPlacement(effect) ?? '', '')}`.split(` ${subject} `)
  const isMergeable = severity !== 'loss' && parts.length === 2 && splitEffectCommand(detail).command === null
  return JSON.stringify([kind, severity, undoable, isMergeable ? parts : [subject, detail, null]])
}
