/**
 * Summarizes the effects of a change in a few sentences: "Reboots docker (about 1 min). Creates wiki. Quorum is maintained."
 */
import type { LabEdit, LabEffect } from '../../../renderers/renderer.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import type { Rollout, Step } from '../rollout/rollout.ts'
import { isAccessEffect, isRefusalEffect, updateEffectKind } from '../../../renderers/shared/model/lab-effect.ts'
import { isCreation, selectActualEffects } from './actual-effects.ts'
import { compareRoles, joinSentences, maxHeadlineChars, type VerdictSentence } from './fit-headline.ts'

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

/** All sentences in one text. */
export function formatLabChangeHeadline(
  effects: readonly LabEffect[],
  rollout: Rollout,
  edits: readonly LabEdit[] = [],
): string {
  return joinSentences(listChangeSentences(effects, rollout, edits))
}

/**
 * Risks come first, then what the user changed, then the interruptions and ports that follow from it. `all` must be
 * sorted worst first.
 */
export function listChangeSentences(
  all: readonly LabEffect[],
  rollout: Rollout,
  edits: readonly LabEdit[] = [],
): readonly VerdictSentence[] {
  if (all.some(isRefusalEffect)) return describeRefusals(all.filter(isRefusalEffect))

  const steps = rollout.waves.flat()
  const effects = selectActualEffects(all, rollout).filter(({ secondary }) => secondary !== true || steps.length === 0)
  const groups = [...Map.groupBy(effects, ({ action }) => action).values()]
  const shown = selectGroups(groups)
  const more = effects.length - shown.flat().length
  const margins = steps.flatMap((step) => step.groups)
  const setups = (rollout.byHand ?? []).filter(({ automatic }) => automatic === true)
  const isConsequence = ([effect]: readonly LabEffect[]) =>
    effect?.severity === 'info' && /^(?:service-interrupted|port-|settings-recorded)/.test(effect.kind)
  const isUnnamed = edits.length === 0 && effects.every(({ kind }) => kind === 'service-interrupted')
  const updates = effects.filter(isUpdate)
  const isSpelledOut = ([effect, other]: readonly LabEffect[]) =>
    updates.length === 1 && effect === updates[0] && other === undefined && isSafeUpdate(effect!.detail)
  const describe = (group: readonly LabEffect[]): VerdictSentence => {
    const sentence = describeEffects(group)
    return isSpelledOut(group) ? { ...sentence, text: group[0]!.detail, short: sentence.text } : sentence
  }
  const [first, ...others] = [
    ...shown.filter((group) => !isConsequence(group)).map(describe),
    ...describeEdits(edits, steps),
    ...(isUnnamed && (steps.length > 0 || setups.length === 0) ? [describeSteps(steps)] : []),
    ...shown.filter(isConsequence).map(describeEffects),
  ]

  const sentences: VerdictSentence[] = []
  const isSafe = margins.every(({ margin }) => margin >= 0)
  if (!isSafe) sentences.push({ text: 'NOT safe (outage accepted).', role: 'alarm' })
  for (const { service } of setups)
    sentences.push({ text: `Reconfigures ${isSafeText(service) ? service : 'a service'} first.`, role: 'change' })
  if (first !== undefined) sentences.push({ ...first, role: 'main' }, ...others)
  if (more > 0) sentences.push({ text: `Has ${pluralize(more, 'more effect')}.`, role: 'detail', isRepeated: true })
  if (isSafe && margins.some(({ kind }) => kind === 'quorum'))
    sentences.push({ text: 'Quorum is maintained.', role: 'detail', isRepeated: true })
  return sentences
}

/** Keeps the worst group, new guests, and the most important of the others, in their order. */
function selectGroups(groups: readonly (readonly LabEffect[])[]): readonly (readonly LabEffect[])[] {
  const ranked = groups.slice(1).toSorted(([a], [b]) => compareRoles(findRole(a!), findRole(b!)))
  const omitted = new Set(ranked.slice(maxSentences - 1))
  return groups.filter((group) => !omitted.has(group) || isCreation(group[0]!))
}

/** Names no other effect, because a refused deployment has none. */
function describeRefusals(refusals: readonly LabEffect[]): readonly VerdictSentence[] {
  const groups = [...Map.groupBy(refusals, ({ action }) => action).values()].slice(0, maxEditSentences)
  const reasons = groups.map((group) => ({ ...describeGroup(group), role: 'risk' as const, isRepeated: true }))
  return [{ text: 'The deployment will be refused.', role: 'alarm' }, ...reasons]
}

function describeEffects(group: readonly LabEffect[]): VerdictSentence {
  const first = group[0] as LabEffect
  const seconds = group.reduce((longest, effect) => Math.max(longest, effect.seconds ?? 0), 0)
  const each = listSubjects(group).length > 1 ? ' each' : ''
  const time = first.severity === 'outage' ? ` (about ${Math.ceil(seconds / 60)} min${each})` : ` (up to ${seconds} s)`
  return { ...describeGroup(group, seconds > 0 ? time : ''), role: findRole(first), isRepeated: true }
}

function findRole(effect: LabEffect): VerdictSentence['role'] {
  if (effect.severity !== 'info' && effect.severity !== 'notice') return 'risk'
  if (isAccessEffect(effect)) return 'access'
  if (effect.severity === 'notice') return 'remark'
  if (isCreation(effect)) return 'creation'
  return isUpdate(effect) || effect.kind === 'node-joins' ? 'change' : 'detail'
}

/** One sentence for effects that are not part of the plan. It names only the first kind. */
export function describeFirstEffects(effects: readonly LabEdit[]): string {
  return describeGroup(effects.filter(({ action }) => action === effects[0]?.action)).text
}

function describeEdits(edits: readonly LabEdit[], steps: readonly Step[]): readonly VerdictSentence[] {
  const groups = [...Map.groupBy(edits, ({ action, noun }) => `${action} ${noun}`).values()]
  const more = groups.slice(maxEditSentences).flat().length
  const sentences = groups.slice(0, maxEditSentences).map((group): VerdictSentence => {
    const names = new Set(group.map(({ part, subject }) => part ?? subject))
    const own =
      group[0]?.noun === 'service' ? steps.filter(({ service, part }) => names.has(service) || names.has(part)) : []
    const hosts = new Set(own.flatMap(({ writes }) => writes.map(({ host }) => host))).size
    const where = ` ${group[0]?.action === 'Removes' ? 'from' : 'on'} ${pluralize(hosts, 'host')}`
    return { ...describeGroup(group, hosts === 0 ? '' : where), role: 'change' }
  })
  return more === 0 ? sentences : [...sentences, { text: `Makes ${pluralize(more, 'more change')}.`, role: 'detail' }]
}

/** For a change that the lab's files do not explain, such as an upgrade of quorate. */
function describeSteps(steps: readonly Step[]): VerdictSentence {
  const edits = steps.map((step) => ({ action: 'Configures', subject: step.service, noun: 'service' }))
  return describeEdits(edits, steps)[0] ?? { text: noChangeHeadline, role: 'main' }
}

function describeGroup(group: readonly LabEdit[], suffix = ''): Pick<VerdictSentence, 'text' | 'short'> {
  const { action, noun } = group[0] as LabEdit
  if (!isSafeText(action) || !isSafeText(noun)) return { text: `Has ${pluralize(group.length, 'other effect')}.` }
  const subjects = listSubjects(group)
  // "Adds the node pve4", but "Adds 5 nodes".
  const counted = `${action.replace(` the ${noun}`, '')} ${pluralize(subjects.length, noun)}`
  if (subjects.length > maxNames || !subjects.every(isSafeText))
    return { text: `${counted}${suffix}.`, short: `${counted}.` }

  const named = `${subjects.length === 1 ? action : action.replace(` the ${noun}`, ` the ${noun}s`)} ${subjects.join(', ')}`
  const canBeCounted = subjects.length > 1 || named.length >= maxHeadlineChars
  return { text: `${named}${suffix}.`, short: `${canBeCounted && counted.length < named.length ? counted : named}.` }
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
