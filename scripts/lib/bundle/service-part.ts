/** A part as its renderer returned it, with the name of its service. */
import type { ManagedFile, Part } from '../../../renderers/renderer.ts'

export interface ServicePart extends Omit<Part, 'files'> {
  readonly service: string
  readonly files: readonly RenderedServiceFile[]
}

export interface RenderedServiceFile extends ManagedFile {
  /** The text comes from as-found/ instead of from the service. */
  readonly asFound?: true
}
