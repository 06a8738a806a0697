/** `quorate explain`: documents the lab's files, services and keys, using the same schema as the editor and `check`. */
import { existsSync } from 'node:fs'
import { relative, resolve, sep } from 'node:path'
import type { Finding } from '../../renderers/renderer.ts'
import { parseAndValidateLab } from '../lib/definition/definition.ts'
import type { Problem } from '../lib/definition/problem.ts'
import { buildSchemaDocs, searchKeys, type SchemaKeyDoc } from '../lib/definition/schema/key-docs.ts'
import { assembleLabJsonSchema } from '../lib/definition/schema/schema.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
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
import { printJson, printWarning } from '../cli/print-result.ts'
import { locateLab, type LabLocation } from '../cli/lab-folder.ts'

export interface ExplainCommandOptions extends LabCommandOptions {
  /** Positional arguments. Each is a path, such as "nodes" or "haproxy.backends.port", a guest, or a word to search for. */
  readonly positionals: readonly string[]
}

/**
 * Explains each argument, or lists all topics if there is none. The lab's folder need not exist, and only locates the
 * guests and custom services. Throws a FailureError (exit 2) if an argument matches nothing, or only a guest
 * whose file cannot be read.
 */
export async function runExplainCommand(options: ExplainCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const { json, positionals } = options
  const location = await locateLab(options.lab)
  const topics = buildSchemaDocs(assembleLabJsonSchema(location.renderers))
  const results = positionals.map((word) => lookUp(word, topics, readGuest(location, word)))
  for (const { error } of results)
    if (error !== undefined) printWarning(terminal, `${describeError(error)}; run "quorate check" for details`)
  const explanations = positionals.length === 0 ? topics : results.flatMap(({ keys }) => keys)
  const guests = results.flatMap(({ guest }) => guest ?? [])
  if (json) printJson(terminal, { format: 1, explanations, ...(guests.length > 0 && { guests }) })
  else if (positionals.length === 0) terminal.out(formatExplainCommandTopics(topics, terminal.columns))
  else terminal.out(results.map((result) => formatLookup(result, terminal.columns)).join('\n'))
  return 0
}

interface GuestFile {
  /** Undefined if an error leaves its settings unknown. */
  readonly guest: GuestExplanation | undefined
  /** The first error in its file, or in its defaults. */
  readonly error: Problem | undefined
}

function readGuest({ folder, repoRoot, renderers }: LabLocation, name: string): GuestFile {
  const guestPath = `guests/${name}.yaml`
  if (!existsSync(resolve(folder, guestPath))) return { guest: undefined, error: undefined }
  const sources = readLabSourceFiles(folder)
  const { errors, locate } = parseAndValidateLab(sources, relative(repoRoot, folder).split(sep).join('/'), renderers)
  const isOwn = ({ at }: Finding) => [guestPath, guestDefaultsFile].includes(at.file)
  const { byPath, findings } = parseLabFiles(sources, renderers)
  const file = findings.some(isOwn) ? undefined : byPath.get(guestPath)
  const error = errors.find(isOwn)
  return { guest: file && explainGuest(name, file), error: error && locate(error) }
}

function describeError({ file, line, message }: Problem): string {
  return `${file}:${line} has an error: ${message}`
}

interface KeyLookup extends GuestFile {
  /** True if the argument is the path of a key, which is then the only entry in `keys`. */
  readonly isExact: boolean
  readonly keys: readonly SchemaKeyDoc[]
}

function formatLookup({ isExact, keys, guest }: KeyLookup, columns: number): string {
  const parts: string[] = []
  if (guest !== undefined) parts.push(formatGuestExplanation(guest))
  if (isExact) parts.push(formatSchemaKeyDocumentation(keys[0]!, columns))
  return parts.length > 0 ? parts.join('\n') : formatKeyMatches(keys, columns)
}

function lookUp(name: string, topics: readonly SchemaKeyDoc[], file: GuestFile): KeyLookup {
  const { guest, error } = file
  const all = topics.flatMap(flattenKeys)
  const found = all.find(({ key }) => stripNamePlaceholders(key) === stripNamePlaceholders(name))
  if (found !== undefined) return { isExact: true, keys: [found], ...file }
  if (guest === undefined && error !== undefined) {
    const what = `the settings of ${name} cannot be shown, because ${describeError(error)}`
    const next = 'run "quorate check", which says how to correct it'
    throw failed('unknown-name', `guests/${name}.yaml`, { what, now: 'nothing was printed', next, exit: 2 })
  }
  // An argument with a dot is a mistyped path, for which a spelling suggestion helps more than a search.
  const matches = name.includes('.') ? [] : searchKeys(name, all)
  if (matches.length > 0 || guest !== undefined) return { isExact: false, keys: matches, ...file }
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
