/** Returns the name, or else the first of NAME-2, NAME-3 and so on that is not taken. */
export function chooseUnusedName(name: string, taken: readonly string[]): string {
  let candidate = name
  for (let number = 2; taken.includes(candidate); number += 1) candidate = `${name}-${number}`
  return candidate
}
