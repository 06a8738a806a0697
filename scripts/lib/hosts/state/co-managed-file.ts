/** The current state of a co-managed file. */
import type { DeployedConfigEntryVersions } from '../../bundle/entries/merge-file.ts'

/** A file that other programs also write, as it currently is on a host. */
export interface LiveSharedFile {
  /** One character per byte. Empty if the file does not exist. */
  readonly text: string
  /** The names of the entries that were deployed to this file earlier. */
  readonly names: ReadonlySet<string>
  /** The text of each entry that was deployed to this file earlier. */
  readonly previous?: DeployedConfigEntryVersions
  /** The deployed entries that others created, and that quorate must not remove. */
  readonly keptNames?: ReadonlySet<string>
}
