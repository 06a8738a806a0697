/** `quorate explain`: documents the lab's files, services and keys, using the same schema as the editor and `check`. */
import { resolve } from 'node:path'
import { buildSchemaDocs, type SchemaKeyDoc } from './lib/definition/schema/key-docs.ts'
import { loadServiceRenderers } from './lib/definition/load-renderers.ts'
import { assembleLabJsonSchema } from './lib/definition/schema/schema.ts'
import { searchKeys } from './lib/definition/schema/search-keys.ts'
import { FailureError, type ExitCode } from './lib/failure.ts'
import { formatSchemaKeyDocumentation, formatExplainCommandTopics } from './lib/review/text/explanation-text.ts'
import { formatKeyMatches } from './lib/review/text/key-search-text.ts'
import { findRepoRoot } from './lib/roots.ts'
import type { TerminalOutput } from './cli/terminal.ts'
import { closestNameByEditDistance } from '../renderers/shared/did-you-mean.ts'
import type { LabCommandOptions } from './cli/options.ts'

export interface ExplainCommandOptions extends LabCommandOptions {
  /** Positional arguments. Each is a path, such as "nodes" or "haproxy.backends.port", or a word to search for. */
  readonly words: readonly string[]
}

/**
 * Explains each argument, or lists all topics if there is none. The lab's folder need not exist, and only locates the
 * repository's custom services. Throws a FailureError (exit 2) if an argument matches nothing.
 */
export async function runExplainCommand(
  { lab, json, words }: ExplainCommandOptions,
  terminal: TerminalOutput,
): Promise<ExitCode> {
  const topics = buildSchemaDocs(assembleLabJsonSchema(await loadServiceRenderers(findRepoRoot(resolve(lab)))))
  const results = words.map((word) => lookUp(word, topics))
  const explanations = words.length === 0 ? topics : results.flatMap(({ keys }) => keys)
  if (json) terminal.out(`${JSON.stringify({ format: 1, explanations }, null, 2)}\n`)
  else if (words.length === 0) terminal.out(formatExplainCommandTopics(topics, terminal.columns))
  else terminal.out(results.map((result) => formatLookup(result, terminal.columns)).join('\n'))
  return 0
}

interface KeyLookup {
  /** True if the argument is the path of a key, which is then the only entry in `keys`. */
  readonly isExact: boolean
  readonly keys: readonly SchemaKeyDoc[]
}

function formatLookup({ isExact, keys }: KeyLookup, columns: number): string {
  return isExact ? formatSchemaKeyDocumentation(keys[0]!, columns) : formatKeyMatches(keys, columns)
}

function lookUp(name: string, topics: readonly SchemaKeyDoc[]): KeyLookup {
  const all = topics.flatMap(flattenKeys)
  const found = all.find(({ key }) => stripNamePlaceholders(key) === stripNamePlaceholders(name))
  if (found !== undefined) return { isExact: true, keys: [found] }
  // An argument with a dot is a mistyped path, for which a spelling suggestion helps more than a search.
  const matches = name.includes('.') ? [] : searchKeys(name, all)
  if (matches.length > 0) return { isExact: false, keys: matches }
  const suggestion = closestNameByEditDistance(
    name,
    all.map(({ key }) => stripNamePlaceholders(key)),
  )
  const next =
    suggestion === null
      ? 'run "quorate explain" to list all files and services'
      : `did you mean "quorate explain ${suggestion}"?`
  const what = `there is no lab file, service or key named ${JSON.stringify(name)}`
  throw new FailureError({ code: 'unknown-name', what, where: 'command line', now: 'nothing was printed', next }, 2)
}

/** NAME is the placeholder for a user-chosen name, and may be omitted from a key. */
function stripNamePlaceholders(key: string): string {
  return key
    .split('.')
    .filter((segment) => segment !== 'NAME')
    .join('.')
}

function flattenKeys(explanation: SchemaKeyDoc): readonly SchemaKeyDoc[] {
  return [explanation, ...explanation.keys.flatMap(flattenKeys)]
}
