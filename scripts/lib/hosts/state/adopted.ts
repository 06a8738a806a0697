/** Files that existed before quorate managed them and are adopted unchanged. */
import { isCoManagedFile } from './shared-entries.ts'
import type { PendingFileChangeAssessment } from './assess.ts'
import type { LabFacts } from './facts.ts'

export interface AdoptedExistingFile {
  readonly host: string
  readonly path: string
  /** bytes: identical to the rendered file. meaning: different text with the same meaning. */
  readonly equal: 'bytes' | 'meaning'
}

/** Returns the existing files that quorate never wrote and does not need to write. */
export function findExistingFilesToAdopt(
  facts: LabFacts,
  { upToDateFiles }: Pick<PendingFileChangeAssessment, 'upToDateFiles'>,
): readonly AdoptedExistingFile[] {
  return Object.entries(upToDateFiles).flatMap(([host, files]) => {
    const managedPaths = new Set(facts.get(host)?.managed.map(({ path }) => path))
    return files
      .filter(({ file }) => !managedPaths.has(file.path))
      .map(({ file, isHandWritten }) => {
        const isOnlyEquivalent = isHandWritten === true || isCoManagedFile(file)
        return { host, path: file.path, equal: isOnlyEquivalent ? 'meaning' : 'bytes' }
      })
  })
}
