/** Shortens, counts and aligns the lists that people read. */

/** Keeps `max` items, and adds one that says how many more there are, unless those are shorter than that note. */
export function limitList(
  items: readonly string[],
  max: number,
  note = (more: number) => `and ${more} more`,
): string[] {
  const rest = items.slice(max)
  const text = note(rest.length)
  return rest.join(', ').length > text.length ? [...items.slice(0, max), text] : [...items]
}

/** For example "a, b and 3 more", if that is shorter than all names. */
export function abbreviateNames(names: readonly string[], max = 12): string {
  const all = names.join(', ')
  const abbreviated = `${names.slice(0, max).join(', ')} and ${names.length - max} more`
  return abbreviated.length < all.length ? abbreviated : all
}

/** For example "3 applied, 1 unchanged", in the order of `labels`. */
export function formatLabelCounts(labels: readonly string[], items: readonly string[]): string {
  const used = labels.filter((label) => items.includes(label))
  return used.map((label) => `${items.filter((item) => item === label).length} ${label}`).join(', ')
}

/** Joins each name with its text, so that the texts start in the same column. */
export function alignPairs(pairs: readonly (readonly [name: string, text: string])[]): string[] {
  const width = pairs.reduce((longest, [name]) => Math.max(longest, name.length), 0)
  return pairs.map(([name, text]) => `${name.padEnd(width)}  ${text}`)
}

/** Returns a blank line, the heading and the indented lines. Empty if there are no lines. */
export function textSection(heading: string, lines: readonly string[]): string {
  return lines.length === 0 ? '' : `\n${heading}\n${lines.map((line) => `  ${line}\n`).join('')}`
}
