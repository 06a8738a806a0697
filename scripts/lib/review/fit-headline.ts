/** Chooses the sentences of a verdict that fit on one line. */
import { sumBy } from '../../../renderers/shared/collections.ts'

/** The most important first. The last ones are left out rather than shortened. */
const roles = ['alarm', 'main', 'risk', 'creation', 'change', 'access', 'remark', 'count', 'detail'] as const

export interface VerdictSentence {
  readonly text: string
  readonly role: (typeof roles)[number]
  /** The same in other words, for example with a count instead of names. */
  readonly short?: string
  /** Set if the comment says the same further down. */
  readonly isRepeated?: boolean
}

/** What a heading on GitHub holds besides its emoji and the two commits. */
export const maxHeadlineChars = 65

/** Sorts the most important first. */
export function compareRoles(a: VerdictSentence['role'], b: VerdictSentence['role']): number {
  return roles.indexOf(a) - roles.indexOf(b)
}

export function joinSentences(sentences: readonly VerdictSentence[]): string {
  return sentences.map(({ text }) => text).join(' ')
}

/** Keeps the order. `rest` has the sentences that do not fit, unless the comment repeats them anyway. */
export function fitHeadline(sentences: readonly VerdictSentence[]): { line: string; rest: readonly string[] } {
  const chosen = new Map<VerdictSentence, string>()
  const choose = (sentence: VerdictSentence, text: string) => {
    // A headline that has room for a minor sentence would suggest that no access changes.
    const isMinor = compareRoles(sentence.role, 'count') >= 0 && sentence.isRepeated === true
    if (isMinor && sentences.some((each) => each.role === 'access' && !chosen.has(each))) return

    const others = [...chosen].filter(([other]) => other !== sentence)
    const length = text.length + sumBy(others, ([, each]) => each.length + 1)
    if (chosen.size === 0 || length <= maxHeadlineChars) chosen.set(sentence, text)
  }

  const ranked = sentences.toSorted((a, b) => compareRoles(a.role, b.role))
  for (const sentence of ranked.filter(({ role }) => role !== 'detail')) {
    const { text, short = text } = sentence
    choose(sentence, short.length < text.length ? short : text)
  }
  for (const sentence of ranked) choose(sentence, sentence.text)

  const rest = sentences.filter((sentence) => !chosen.has(sentence) && sentence.isRepeated !== true)
  return { line: sentences.flatMap((each) => chosen.get(each) ?? []).join(' '), rest: rest.map(({ text }) => text) }
}
