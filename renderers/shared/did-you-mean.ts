/** Suggests corrections for misspelled names. A name of the opposite meaning is never a correction. */
import { joinWithOr } from './words.ts'
import { unique } from './collections.ts'
import { flattenName, listOpposites } from './opposite-names.ts'

/** Returns the closest candidate within `limit` edits, or null. Ties go to the first candidate in code-unit order. */
export function findClosestName(
  word: string,
  candidates: readonly string[],
  limit = defaultEditLimit(word),
): string | null {
  return closestMatches(word, candidates, limit)[0] ?? null
}

/**
 * Returns a help text for an unknown name, with the closest matches or else the valid names. `kind` is the expected
 * kind of name, such as "network". The word itself has been refused, so it is never offered.
 */
export function formatDidYouMean(word: string, names: readonly string[], kind: string): string {
  const candidates = names.filter((name) => name !== word)
  const matches = closestMatches(word, candidates, defaultEditLimit(word))
  if (matches.length > 0 && matches.length <= 3)
    return `did you mean ${joinWithOr(matches.map((name) => `"${name}"`))}?`
  if (candidates.length === 0) return `there is no ${kind} yet: add it, or remove "${truncate(word)}" here`
  const listed = unique(candidates).toSorted()
  if (listed.length === 1) return `the only valid value is "${listed.join('')}"`
  return `choose one of ${listed.slice(0, 12).join(', ')}${listed.length > 12 ? ', …' : ''}`
}

/** Whether a negation or an antonym explains some of the difference between two similar names. */
export function hasOppositeMeaning(word: string, name: string): boolean {
  const distance = editDistance(flattenName(word), flattenName(name))
  const isCloser = (one: string, other: string) =>
    listOpposites(one).some((opposite) => editDistance(opposite, flattenName(other)) < distance)
  return isCloser(word, name) || isCloser(name, word)
}

/** Returns the candidate that `word` negates, or null. Only a long name may have a typo as well. */
export function findOppositeName(word: string, candidates: readonly string[]): string | null {
  const opposites = listOpposites(truncate(word))
  const isNegated = (name: string) =>
    opposites.some((opposite) => editDistance(opposite, flattenName(name)) <= (name.length < 7 ? 0 : 1))
  return candidates.find((name) => isNegated(name) && hasOppositeMeaning(truncate(word), name)) ?? null
}

/** `value` was written for the opposite of the switch `name`. `parent` is the map that takes the switch. */
export function formatOppositeHelp(name: string, value: string, parent?: string): string {
  const place = parent === undefined ? 'instead' : `under ${parent} instead`
  const isOff = /^(?:0|false|no|off)$/i.test(value)
  if (!isOff && !/^(?:1|true|yes|on)$/i.test(value)) return `use "${name}" ${place}, which has the opposite meaning`
  return `write  ${name}: ${isOff}  ${place}, because that key has the opposite meaning`
}

function truncate(word: string): string {
  return word.length > 60 ? `${word.slice(0, 59)}…` : word
}

/** The result is sorted and has no duplicates. */
function closestMatches(word: string, candidates: readonly string[], limit: number): readonly string[] {
  // The edit distance is at least the difference in length.
  const possible = unique(candidates).filter(({ length }) => Math.abs(length - word.length) <= limit)
  const scored = possible
    .map((name) => ({ name, distance: editDistance(word.toLowerCase(), name.toLowerCase()) }))
    .filter(({ name, distance }) => distance <= limit && !hasOppositeMeaning(word, name))
  const best = Math.min(limit, ...scored.map(({ distance }) => distance))
  const closest = scored.filter(({ distance }) => distance === best)
  return closest.map(({ name }) => name).toSorted()
}

function defaultEditLimit(word: string): number {
  return Math.max(1, Math.floor(Math.min(word.length, 60) / 3))
}

/** The Levenshtein distance, with a swap of adjacent characters counted as one edit. */
function editDistance(a: string, b: string): number {
  let rowBeforePrevious: number[] = []
  let row = Array.from({ length: b.length + 1 }, (_, index) => index)
  for (let i = 1; i <= a.length; i++) {
    const next = [i]
    for (let j = 1; j <= b.length; j++) {
      const same = a[i - 1] === b[j - 1]
      let cost = Math.min(row[j]! + 1, next[j - 1]! + 1, row[j - 1]! + (same ? 0 : 1))
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1])
        cost = Math.min(cost, rowBeforePrevious[j - 2]! + 1)
      next.push(cost)
    }
    rowBeforePrevious = row
    row = next
  }
  return row[b.length]!
}
