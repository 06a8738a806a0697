/** Lists and plurals in messages. */

/** Joins words as in "a, b and c". */
export function joinWithAnd(words: readonly string[]): string {
  return joinWords(words, 'and')
}

/** Joins words as in "a, b or c", each only once. */
export function joinWithOr(words: readonly string[]): string {
  return joinWords([...new Set(words)], 'or')
}

function joinWords(words: readonly string[], conjunction: string): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} ${conjunction} ${words.at(-1)!}`
}

/** Chooses the form that agrees with a count, or with the length of a list: `inflect(hosts, 'is', 'are')`. */
export function inflect(count: number | readonly unknown[], singular: string, plural = `${singular}s`): string {
  return (typeof count === 'number' ? count : count.length) === 1 ? singular : plural
}

/** Formats a count with its noun: "1 file", "2 files". */
export function pluralize(count: number, singular: string, plural?: string): string {
  return `${count} ${inflect(count, singular, plural)}`
}

/** Joins names and appends the matching verb: "pve1 has", "pve1, pve2 have". */
export function formatNamesWithHasOrHave(names: readonly string[]): string {
  return `${names.join(', ')} ${inflect(names, 'has', 'have')}`
}

/** Returns, for example, "a, b and 3 more". */
export function formatTruncatedList(items: readonly string[], maximum: number): string {
  const more = items.length > maximum ? ` and ${items.length - maximum} more` : ''
  return `${items.slice(0, maximum).join(', ')}${more}`
}
