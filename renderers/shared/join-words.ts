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
