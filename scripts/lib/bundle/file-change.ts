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
