/**
 * Validators that the build precompiles (prepare-checks.js), because compiling quorate's schema with ajv takes longer
 * than everything else that `check` does.
 */
import type { Renderer } from '../../../../renderers/renderer.ts'

export interface PrecompiledSchemaValidators {
  /** The renderers whose schema was compiled. A custom service changes the schema, which is then compiled on demand. */
  readonly renderers: readonly Renderer[]
  /** For each entry of $defs, a function that returns whether a value is valid. */
  readonly checks: Readonly<Record<string, (value: unknown) => boolean>>
}

/** Null when quorate runs from source. */
export const preparedChecks: PrecompiledSchemaValidators | null = null
