/** The owner of a file or a folder: "user:group", each by name or by number. */

/** A single number stands for the user and the group with that ID. */
export function normalizeOwner(owner: string | number): string {
  return String(owner).includes(':') ? String(owner) : `${owner}:${owner}`
}

/** The highest ID is one below that which chown(2) takes for "unchanged". */
export function isValidOwner(owner: string): boolean {
  const halves = owner.split(':')
  const isValid = (half: string) =>
    /^[a-z_][a-z0-9._-]{0,31}$/.test(half) || (/^(?:0|[1-9]\d*)$/.test(half) && Number(half) < 2 ** 32 - 1)
  return halves.length === 2 && halves.every(isValid)
}

/** `ownerIds` has the numbers of `owner`. It may be absent for root. */
export function hasOwner(file: { readonly owner: string; readonly ownerIds?: string }, wanted: string): boolean {
  const names = file.owner.split(':')
  const ids = file.ownerIds?.split(':') ?? names.map((name) => (name === 'root' ? '0' : name))
  return wanted.split(':').every((half, index) => half === names[index] || half === ids[index])
}
