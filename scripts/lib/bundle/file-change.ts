/** The difference in one file between two bundles of the same host. */
import type { Sha256 } from './rendering.ts'

export interface FileChange {
  readonly host: string
  readonly path: string
  readonly service: string
  readonly part: string
  readonly kind: 'new' | 'changed' | 'removed'
  /** Only set for a removed file. The file remains on the host, which may need it, but quorate no longer manages it. */
  readonly stays?: true
  /**
   * Only set for a user's essential file that is removed from a host that remains in the lab.
   * "certain": the file stays, and is still in effect.
   * "possible": the file is removed only if quorate created it, and the host was not asked.
   */
  readonly leftover?: 'certain' | 'possible'
  /** The file's renderHash before or after the change. Null if the file does not exist at that point. */
  readonly before: Sha256 | null
  readonly after: Sha256 | null
  /**
   * The content digest before or after the change. Null if the file does not exist at that point. Both digests are
   * equal if only the mode, the owner or a secret differs.
   */
  readonly contentBefore: Sha256 | null
  readonly contentAfter: Sha256 | null
}
