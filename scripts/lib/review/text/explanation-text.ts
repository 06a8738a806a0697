/** Formats the reference for the lab's files and services for a terminal. */
import type { SchemaKeyDoc } from '../../definition/schema/key-docs.ts'
import { formatTextTable } from './text-table.ts'

/** Lists all topics, one per line. `columns` is the available width in characters. */
export function formatExplainCommandTopics(topics: readonly SchemaKeyDoc[], columns: number): string {
  const rows = topics.map(({ key, file, description }) => [[key], [file], [firstSentence(description)]])
  return `${formatTextTable(['name', 'file in the lab', 'description'], rows, columns)}\nFor details, run for example:  quorate explain haproxy\n`
}

/** Shows one file, service or key with its description, an example and its direct sub-keys. */
export function formatSchemaKeyDocumentation(explanation: SchemaKeyDoc, columns: number): string {
  const { key, file, title, description, example, keys } = explanation
  const parts = [
    `${key}: ${title}, in ${file}\n`,
    wrapParagraph(`${description}${key.includes('.') ? ` (${formatTypeAndDefault(explanation)})` : ''}`, columns),
  ]
  if (example !== null) parts.push(`Example:\n${example.replaceAll(/^(?=.)/gm, '  ')}`)
  if (keys.length > 0) parts.push(formatKeys(explanation, columns))
  return parts.join('\n')
}

function formatKeys({ key, keys }: SchemaKeyDoc, columns: number): string {
  const rows = keys.map((entry) => [
    [entry.key.slice(key.length + 1)],
    [entry.type],
    [formatSchemaKeyDefaultOrRequired(entry)],
    [entry.description === '' ? entry.title : entry.description],
  ])
  const table = formatTextTable(['key', 'type', 'default', 'description'], rows, columns)
  const nested = keys.find((entry) => entry.keys.length > 0)
  if (nested === undefined) return table
  return `${table}\nFor details on a key, run for example:  quorate explain ${nested.key.replaceAll('.NAME', '')}\n`
}

/** Says what applies if the key is omitted. */
export function formatSchemaKeyDefaultOrRequired({ required, default: defaultValue }: SchemaKeyDoc): string {
  return required ? 'required' : (defaultValue ?? '–')
}

function formatTypeAndDefault({ type, required, default: defaultValue }: SchemaKeyDoc): string {
  if (required) return `${type}; required`
  return defaultValue === null ? type : `${type}; default: ${defaultValue}`
}

function firstSentence(text: string): string {
  return /^.*?[^.](?=\.(?: |$))/.exec(text)?.[0] ?? text
}

/** Wraps the text by formatting it as a table with a single cell. */
function wrapParagraph(text: string, columns: number): string {
  return formatTextTable([text], [], columns).replaceAll(/^ /gm, '')
}

const maxRows = 20

/** `matches` must not be empty. `columns` is the available width in characters. */
export function formatKeyMatches(matches: readonly SchemaKeyDoc[], columns: number): string {
  const rows = matches.slice(0, maxRows).map(({ key, title, description }) => [[key], [description || title]])
  const more = matches.length > maxRows ? `… and ${matches.length - maxRows} more; --json lists them all\n` : ''
  const table = formatTextTable(['matching key', 'description'], rows, columns)
  return `${table}${more}\nFor details, run:  quorate explain ${matches[0]?.key}\n`
}
