import { join } from 'node:path'

/** The words after `node` that run a file of TypeScript, or `--eval` and a text. */
export const typescript = (...words: readonly string[]) => [join(import.meta.dirname, '../ts.js'), ...words]
