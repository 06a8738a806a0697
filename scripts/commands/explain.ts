/** `quorate explain`: documents the lab's files, services and keys, using the same schema as the editor and `check`. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { buildSchemaDocs, searchKeys, type SchemaKeyDoc } from '../lib/definition/schema/key-docs.ts'
import { assembleLabJsonSchema } from '../lib/definition/schema/schema.ts'
import { usageError, failed, type ExitCode } from '../lib/failure.ts'
import {
  formatSchemaKeyDocumentation,
  formatExplainCommandTopics,
  formatKeyMatches,
} from '../lib/review/text/explanation-text.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { findClosestName } from '../../renderers/shared/did-you-mean.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import {
  explainGuest,
  formatGuestExplanation,
  type GuestExplanation,
} from '../lib/definition/guest-defaults/explain-guest.ts'
import { guestDefaultsFile } from '../lib/definition/guest-defaults/defaults.ts'
import { parseLabFiles } from '../lib/definition/parse-lab-files.ts'
import { readLabSourceFiles } from '../lib/definition/read-sources.ts'
import { printJson } from '../cli/print-result.ts'
import { locateLab, type LabLocation } from '../cli/lab-folder.ts'

export interface ExplainCommandOptions extends LabCommandOptions {
  /** Positional arguments. Each is a path, such as "nodes" or "haproxy.backends.port", a guest, or a word to search for. */
  readonly positionals: readonly string[]
}

/**
 * Explains each argument, or lists all topics if there is none. The lab's folder need not exist, and only locates the
 * guests and custom services. Throws a FailureError (exit 2) if an argument matches nothing.
 */
export async function runExplainCommand(options: ExplainCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const { json, positionals } = options
  const location = await locateLab(options.lab)
  const topics = buildSchemaDocs(assembleLabJsonSchema(location.renderers))
  const results = positionals.map((word) => lookUp(word, topics, readGuest(location, word)))
  const explanations = positionals.length === 0 ? topics : results.flatMap(({ keys }) => keys)
  const guests = results.flatMap(({ guest }) => guest ?? [])
  if (json) printJson(terminal, { format: 1, explanations, ...(guests.length > 0 && { guests }) })
  else if (positionals.length === 0) terminal.out(formatExplainCommandTopics(topics, terminal.columns))
  else terminal.out(results.map((result) => formatLookup(result, terminal.columns)).join('\n'))
  return 0
}

/** "invalid" if its file or the defaults have an error. */
function readGuest({ folder, renderers }: LabLocation, name: string): GuestExplanation | 'invalid' | undefined {
  const guestPath = `guests/${name}.yaml`
  if (!existsSync(resolve(folder, guestPath))) return undefined
  const paths = [guestPath, guestDefaultsFile]
  const sources = readLabSourceFiles(folder).filter(({ path }) => paths.includes(path))
  const { byPath, findings } = parseLabFiles(sources, renderers)
  const file = byPath.get(guestPath)
  return findings.some(({ at }) => paths.includes(at.file)) ? 'invalid' : file && explainGuest(name, file)
}

interface KeyLookup {
  /** True if the argument is the path of a key, which is then the only entry in `keys`. */
  readonly isExact: boolean
  readonly keys: readonly SchemaKeyDoc[]
  readonly guest: GuestExplanation | undefined
}

function formatLookup({ isExact, keys, guest }: KeyLookup, columns: number): string {
  const parts: string[] = []
  if (guest !== undefined) parts.push(formatGuestExplanation(guest))
  if (isExact) parts.push(formatSchemaKeyDocumentation(keys[0]!, columns))
  return parts.length > 0 ? parts.join('\n') : formatKeyMatches(keys, columns)
}

function lookUp(name: string, topics: readonly SchemaKeyDoc[], file: ReturnType<typeof readGuest>): KeyLookup {
  const guest = file === 'invalid' ? undefined : file
  const all = topics.flatMap(flattenKeys)
  const found = all.find(({ key }) => stripNamePlaceholders(key) === stripNamePlaceholders(name))
  if (found !== undefined) return { isExact: true, keys: [found], guest }
  // An argument with a dot is a mistyped path, for which a spelling suggestion helps more than a search.
  const matches = name.includes('.') ? [] : searchKeys(name, all)
  if (matches.length > 0 || guest !== undefined) return { isExact: false, keys: matches, guest }
  if (file === 'invalid')
    throw usageError('unknown-name', `guests/${name}.yaml`, {
      what: `the settings of ${name} have errors`,
      next: 'run "quorate check" to see them',
    })
  const paths = all.map(({ key }) => stripNamePlaceholders(key))
  const suggestion = findClosestName(name, paths)
  const next =
    suggestion === null
      ? 'run "quorate explain" to list all files and services'
      : `did you mean "quorate explain ${suggestion}"?`
  const what = `there is no lab file, service or key named ${JSON.stringify(name)}`
  throw failed('unknown-name', 'command line', { what, now: 'nothing was printed', next, exit: 2 })
}

/** NAME is the placeholder for a user-chosen name, and may be omitted from a key. */
function stripNamePlaceholders(key: string): string {
  const segments = key.split('.')
  return segments.filter((segment) => segment !== 'NAME').join('.')
}

function flattenKeys(explanation: SchemaKeyDoc): readonly SchemaKeyDoc[] {
  return [explanation, ...explanation.keys.flatMap(flattenKeys)]
}
