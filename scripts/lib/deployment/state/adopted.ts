/** What was on the hosts before us, and is taken over as it is. */
import { isSharedFile } from './shared-entries.ts'
import type { Assessment } from './assess.ts'
import type { Facts } from './facts.ts'

export interface Adopted {
  readonly host: string
  readonly path: string
  /** bytes: they are those that would be written. meaning: they say the same in another way. */
  readonly equal: 'bytes' | 'meaning'
}

/** Files that hosts have, that we never wrote there, and that need not be written. */
export function adoptedOf(facts: ReadonlyMap<string, Facts>, { kept }: Pick<Assessment, 'kept'>): readonly Adopted[] {
  return Object.entries(kept).flatMap(([host, files]) => {
    const known = new Set(facts.get(host)?.managed.map(({ path }) => path))
    return files
      .filter(({ file }) => !known.has(file.path))
      .map(({ file, theirs }) => {
        const isOther = theirs === true || isSharedFile(file)
        return { host, path: file.path, equal: isOther ? 'meaning' : 'bytes' }
      })
  })
}
