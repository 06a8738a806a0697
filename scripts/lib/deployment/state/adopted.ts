/** Files that existed before quorate managed them and are adopted unchanged. */
import { isSharedFile } from './shared-entries.ts'
import type { ChangeAssessment } from './assess.ts'
import type { HostFacts } from './facts.ts'

export interface AdoptedFile {
  readonly host: string
  readonly path: string
  /** bytes: identical to the rendered file. meaning: different text with the same meaning. */
  readonly equal: 'bytes' | 'meaning'
}

/** Returns the existing files that quorate never wrote and does not need to write. */
export function findAdoptedFiles(
  facts: ReadonlyMap<string, HostFacts>,
  { kept }: Pick<ChangeAssessment, 'kept'>,
): readonly AdoptedFile[] {
  return Object.entries(kept).flatMap(([host, files]) => {
    const managedPaths = new Set(facts.get(host)?.managed.map(({ path }) => path))
    return files
      .filter(({ file }) => !managedPaths.has(file.path))
      .map(({ file, theirs }) => {
        const isOnlyEquivalent = theirs === true || isSharedFile(file)
        return { host, path: file.path, equal: isOnlyEquivalent ? 'meaning' : 'bytes' }
      })
  })
}
