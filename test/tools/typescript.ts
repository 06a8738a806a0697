import { join } from 'node:path'

/** Beside other runs no processor is free for threads that collect garbage, and code that was thrown away is soon compiled again. */
const thrifty = ['--single-threaded-gc', '--no-flush-bytecode', '--min-semi-space-size=16']

/** The words after `node` that run a file of TypeScript, or `--eval` and a text. */
export const typescript = (...words: readonly string[]) => [...thrifty, join(import.meta.dirname, '../ts.js'), ...words]
