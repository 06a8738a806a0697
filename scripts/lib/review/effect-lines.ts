/** Turns the effects of a change into the lines that people read: similar ones share a line, and risks are never cut. */
import type { LabEffect } from '../../../renderers/renderer.ts'
import {
  findGuestPlacement,
  isAccessEffect,
  isRefusalEffect,
  splitEffectCommand,
} from '../../../renderers/shared/model/lab-effect.ts'
import { isUpdate } from './headline.ts'
import { abbreviateNames } from './lists.ts'

/** These have no warning, but they interrupt a service, end a way to log in, or put data at risk. */
const essentialKinds = new Set(['data-not-backed-up', 'passwords-ended', 'service-interrupted'])

/** Whether the effect is shown however long the list gets. */
export function isEssentialEffect(effect: LabEffect): boolean {
  return effect.severity !== 'info' || isAccessEffect(effect) || isUpdate(effect) || essentialKinds.has(effect.kind)
}

function isInterruption({ kind }: LabEffect): boolean {
  return kind === 'service-interrupted'
}

/** Keeps the essential effects, and the first `limit` of the others. */
export function limitEffects(effects: readonly LabEffect[], limit: number): readonly LabEffect[] {
  const omitted = new Set(effects.filter((effect) => !isEssentialEffect(effect)).slice(limit))
  return effects.filter((effect) => !omitted.has(effect))
}

/** More subjects of an essential effect continue on another line. */
const maxSubjectsPerLine = 100
const maxRoutineSubjects = 12

/** Each group of similar effects becomes one effect, in the place of its first. */
export function mergeSimilarEffects(effects: readonly LabEffect[]): readonly LabEffect[] {
  return [...Map.groupBy(effects, describeShape).values()].flatMap((group) => {
    if (!isEssentialEffect(group[0]!)) return mergeGroup(group, maxRoutineSubjects)
    const lines = Map.groupBy(group, (_, index) => Math.floor(index / maxSubjectsPerLine))
    return [...lines.values()].map((line) => mergeGroup(line, Infinity))
  })
}

/** Similar effects differ only in their subject or, if they are routine, also in numbers and addresses. */
function describeShape(effect: LabEffect): string {
  const { kind, severity, undoable, subject, detail, seconds } = effect
  if (isInterruption(effect)) return JSON.stringify([kind, seconds])

  const words = splitIntoWords(effect)
  const hasOwnLine = severity === 'loss' || isRefusalEffect(effect) || splitEffectCommand(detail).command !== null
  if (hasOwnLine || !words.includes(subjectMark)) return JSON.stringify([kind, severity, undoable, subject, detail])

  const shape = isEssentialEffect(effect) ? words : words.map((word) => (/\d/.test(word) ? null : word))
  return JSON.stringify([kind, severity, undoable, shape])
}

const subjectMark = '\0'

/** The subject is replaced with a mark, and a guest's VMID and node count as one word. */
function splitIntoWords(effect: LabEffect): readonly string[] {
  const marked = ` ${effect.detail}`.split(` ${effect.subject} `).join(` ${subjectMark} `).slice(1)
  const placement = findGuestPlacement(effect)
  if (placement === undefined) return marked.split(' ')
  const [start = '', ...rest] = marked.split(placement)
  const [punctuation = '', ...end] = rest.join(placement).split(' ')
  return [...start.trimEnd().split(' '), `${placement}${punctuation}`, ...end]
}

function mergeGroup(group: readonly LabEffect[], maxOthers: number): LabEffect {
  const [first, ...others] = group as readonly [LabEffect, ...LabEffect[]]
  if (others.length === 0) return first

  const subjects = group.map(({ subject }) => subject).join(', ')
  if (isInterruption(first))
    return { ...first, detail: `Interrupted for up to ${first.seconds} s per host: ${subjects}.` }

  // "Opens tcp 80, tcp 443 on web for anywhere."
  const start = `${first.action} ${first.subject} `
  if (isEssentialEffect(first) && first.noun === 'port' && first.detail.startsWith(start))
    return { ...first, detail: `${first.action} ${subjects} ${first.detail.slice(start.length)}` }

  const names = others.map((effect) => nameWithDifference(effect, first))
  return { ...first, detail: `${first.detail} The same applies to ${abbreviateNames(names, maxOthers)}.` }
}

const unitPattern = /^(?:[KMGT]i?B|s|min)\b/

/** For example "dns2 (102 on pve2)". */
function nameWithDifference(effect: LabEffect, first: LabEffect): string {
  const [words, firstWords] = [splitIntoWords(effect), splitIntoWords(first)]
  const isDifferent = (word: string, index: number) => word !== firstWords[index]
  const firstDifferent = words.findIndex(isDifferent)
  if (firstDifferent === -1) return effect.subject

  // A node's name alone would not say whether it is the source or the destination.
  const start = /^(?:from|to)$/.test(words[firstDifferent - 1] ?? '') ? firstDifferent - 1 : firstDifferent
  const last = words.findLastIndex(isDifferent)
  const end = unitPattern.test(words[last + 1] ?? '') ? last + 2 : last + 1
  const difference = words
    .slice(start, end)
    .join(' ')
    .replaceAll(subjectMark, () => effect.subject)
  return `${effect.subject} (${difference.replaceAll(/[()]|[,.;:]$/g, '')})`
}
