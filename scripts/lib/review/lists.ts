/** Shortens, counts and aligns the lists that people read. */

/** Keeps `max` items, and adds one that says how many more there are. */
export function limitList(
  items: readonly string[],
  max: number,
  note = (more: number) => `and ${more} more`,
): string[] {
  return items.length > max ? [...items.slice(0, max), note(items.length - max)] : [...items]
}

/** For example "a, b and 3 more". */
export function abbreviateNames(names: readonly string[], max = 12): string {
  return `${names.slice(0, max).join(', ')}${names.length > max ? ` and ${names.length - max} more` : ''}`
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
