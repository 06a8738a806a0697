/** Joins names and appends the matching verb: "pve1 has", "pve1, pve2 have". */
export function formatNamesWithHasOrHave(names: readonly string[]): string {
  return `${names.join(', ')} ${names.length === 1 ? 'has' : 'have'}`
}
