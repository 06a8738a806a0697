/** Finds the names that a guest had in earlier commits. Pure. */

export interface GuestNameHistory {
  /** The names that a guest had in earlier commits. */
  readonly listEarlierNames?: (guest: {
    readonly name: string
    readonly vmid: number
  }) => readonly string[] | Promise<readonly string[]>
}

/**
 * `patches` add and delete the guests' files, newest first. As in a deployment, a rename is a commit that deletes one
 * file and adds another with the same VMID. A guest that had the VMID before this one was added does not count.
 */
export function listEarlierGuestNames(
  patches: readonly string[],
  { name, vmid }: { readonly name: string; readonly vmid: number },
): readonly string[] {
  const names = [name]
  const hasVmid = new RegExp(String.raw`\bvmid["']?\s*:\s*${vmid}\b`)
  for (const patch of patches) {
    const files = patch.split(/^diff --git /m).filter((file) => hasVmid.test(file))
    const findName = (header: RegExp) => /([^/]+)\.ya?ml"?\n/.exec(files.find((file) => header.test(file)) ?? '')?.[1]
    if (findName(/^new file/m) !== names.at(-1)) continue
    const earlier = findName(/^deleted file/m)
    if (earlier === undefined) break
    names.push(earlier)
  }
  return names.slice(1)
}
