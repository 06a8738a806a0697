import { join } from 'node:path'

/** The arguments for `node` that run a TypeScript file, or `--eval` and some code. */
export const nodeTypeScriptArgs = (...args: readonly string[]) => [join(import.meta.dirname, '../ts.js'), ...args]
