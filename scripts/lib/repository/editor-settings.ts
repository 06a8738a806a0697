/** The settings of VS Code that give each file of a lab its schema, even without a comment that names one. */
import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { isRecord } from '../../../renderers/shared/collections.ts'
import { listExplainCommandTopics, resolveExplainCommandTopic } from '../definition/schema/explain-topics.ts'
import type { LabJsonSchema } from '../definition/schema/schema.ts'
import { quoratePackageRoot } from '../roots.ts'

export const editorSettingsPath = '.vscode/settings.json'

/**
 * The package's folder with one schema for each kind of lab file. In its settings, yaml-language-server 1.25 does not
 * resolve a relative path that has a fragment, such as "lab.schema.json#/$defs/guest".
 */
export const fileSchemasFolder = 'scripts/schemas'

const schemasKey = 'yaml.schemas'

/** The schemas are installed locally, so the online schema store is not needed. */
export function formatEditorSettings(): string {
  const settings = { 'yaml.schemaStore.enable': false, [schemasKey]: Object.fromEntries(listSchemaMappings('lab')) }
  return `${JSON.stringify(settings, null, 2)}\n`
}

/**
 * Inserts the missing mappings, and keeps every character of the text, which may have comments. A schema or a pattern
 * that the settings already name is left to the user. Text that is not a JSON object is returned unchanged. `labPath` is
 * relative to the repository.
 */
export function addSchemaMappings(text: string, labPath: string): string {
  const tokens = listTokens(text)
  const settings = parseSettings(tokens)
  if (settings === null) return text
  const { [schemasKey]: own = {} } = settings
  if (!isRecord(own)) return text

  const taken = new Set([...Object.keys(own), ...Object.values(own).flat()])
  const lines = listSchemaMappings(labPath)
    .filter((mapping) => !mapping.some((each) => taken.has(each)))
    .map((mapping) => mapping.map((each) => JSON.stringify(each)).join(': '))
  if (lines.length === 0) return text

  const lineEnd = text.includes('\r\n') ? '\r\n' : '\n'
  const indent = /^[ \t]+(?=")/m.exec(text)?.[0] ?? '  '
  const entries = lines.map((line) => `${lineEnd}${indent}${indent}${line}`).join(',')
  const key = tokens.findLastIndex(
    (token, index) => token.depth === 1 && token.text === `"${schemasKey}"` && tokens[index + 1]?.text === ':',
  )
  const brace = key === -1 ? 0 : key + 2
  const inserted = key === -1 ? `${lineEnd}${indent}"${schemasKey}": {${entries}${lineEnd}${indent}}` : entries
  const separator = tokens[brace + 1]?.text === '}' ? lineEnd : ','
  const { end } = tokens[brace]!
  return `${text.slice(0, end)}${inserted}${separator}${text.slice(end)}`
}

function listSchemaMappings(labPath: string): readonly (readonly [schema: string, pattern: string])[] {
  const schema = JSON.parse(readFileSync(join(quoratePackageRoot, 'lab.schema.json'), 'utf8')) as LabJsonSchema
  return listExplainCommandTopics(schema)
    .map(resolveExplainCommandTopic)
    .map(({ def, file }) => [
      `./node_modules/quorate/${fileSchemasFolder}/${def}.json`,
      posix.join(labPath, file.replace('NAME', '*')),
    ])
}

interface JsonToken {
  readonly text: string
  /** The offset after the token. */
  readonly end: number
  /** The number of objects and lists that are open after the token. */
  readonly depth: number
}

/** Omits comments and white space. */
function listTokens(text: string): readonly JsonToken[] {
  const tokens: JsonToken[] = []
  let depth = 0
  for (const { 0: token, index } of text.matchAll(/\/\/.*|\/\*[^]*?\*\/|"(?:[^"\\]|\\.)*"|[\w.+-]+|\S/g)) {
    if (/^\/[/*]/.test(token)) continue
    if (token === '{' || token === '[') depth += 1
    if (token === '}' || token === ']') depth -= 1
    tokens.push({ text: token, end: index + token.length, depth })
  }
  return tokens
}

/** Accepts trailing commas, as VS Code does. Returns null unless the tokens form an object. */
function parseSettings(tokens: readonly JsonToken[]): Readonly<Record<string, unknown>> | null {
  const json = tokens.filter(({ text }, index) => text !== ',' || !/^[}\]]$/.test(tokens[index + 1]?.text ?? ''))
  try {
    const value: unknown = JSON.parse(json.map(({ text }) => text).join(' '))
    return isRecord(value) ? value : null
  } catch {
    return null
  }
}
