/** What a step remembers about a co-managed file, to verify its entries and to roll them back. */
import type { EntryOwnership } from '../../../../../renderers/renderer.ts'
import type { DeployedConfigEntryVersions } from '../../../bundle/entries/merge-file.ts'

/** A step's write to a file that others also write. */
export interface CoManagedFileWrite {
  readonly host: string
  readonly path: string
  readonly ownership: EntryOwnership
  /** The names of the entries that the step sets or removes. */
  readonly names: readonly string[]
  readonly entryVersions: DeployedConfigEntryVersions
  /** The whole file before the step. */
  readonly before: string
  /** The whole file as the step writes it. */
  readonly text: string
  /** By path, the earlier text of each file from which the step removes a user's password or second factors. */
  readonly logins?: Readonly<Record<string, string>>
}
