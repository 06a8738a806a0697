/** What ajv makes of quorate's own schema takes longer than everything else that `check` does, so a build brings it along (prepare-checks.js). */
import type { Renderer } from '../../../../renderers/renderer.ts'

export interface PreparedChecks {
  /** Those whose schema it is: with a service of somebody's own it is another one, and compiled when it is asked. */
  readonly renderers: readonly Renderer[]
  /** By entry of $defs: whether a value is sound. */
  readonly checks: Readonly<Record<string, (value: unknown) => boolean>>
}

/** Null where the sources run as they are. */
export const preparedChecks: PreparedChecks | null = null
