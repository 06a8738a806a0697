/** The reference of the lab's files and services, for a terminal. */
import type { Explanation } from '../../definition/schema/explanation.ts'
import { textTable } from './text-table.ts'

/** What there is, a line for each. `columns`: width to fit, in characters. */
export function topicsText(topics: readonly Explanation[], columns: number): string {
  const rows = topics.map(({ key, file, description }) => [[key], [file], [firstSentence(description)]])
  return `${textTable(['name', 'file in the lab', 'what it is'], rows, columns)}
More about one:  quorate explain haproxy
`
}

/** One file, service or key: what it is, an example, and the keys directly below it. */
export function explanationText(explanation: Explanation, columns: number): string {
  const { key, file, title, description, example, keys } = explanation
  const parts = [
    `${key}: ${title}, in ${file}\n`,
    paragraph(`${description}${key.includes('.') ? ` (${kind(explanation)})` : ''}`, columns),
    ...(example === null ? [] : [`Example:\n${indented(example)}`]),
    ...(keys.length === 0 ? [] : [keysText(explanation, columns)]),
  ]
  return parts.join('\n')
}

function keysText({ key, keys }: Explanation, columns: number): string {
  const rows = keys.map((each) => [
    [each.key.slice(key.length + 1)],
    [each.type],
    [presence(each)],
    [each.description === '' ? each.title : each.description],
  ])
  const deeper = keys.find((each) => each.keys.length > 0)
  const more =
    deeper === undefined ? '' : `\nMore about a key:  quorate explain ${deeper.key.replaceAll('.NAME', '')}\n`
  return `${textTable(['key', 'type', 'default', 'what it means'], rows, columns)}${more}`
}

/** What counts where the key is left out. */
export function presence({ required, default: usual }: Explanation): string {
  return required ? 'required' : (usual ?? '–')
}

function kind(explanation: Explanation): string {
  const { type, required, default: usual } = explanation
  if (required) return `${type}; required`
  return usual === null ? type : `${type}; default: ${usual}`
}

function firstSentence(text: string): string {
  return /^.*?[^.](?=\.(?: |$))/.exec(text)?.[0] ?? text
}

function indented(text: string): string {
  return text.replaceAll(/^(?=.)/gm, '  ')
}

/** Wrapped like a table's only cell. */
function paragraph(text: string, columns: number): string {
  return textTable([text], [], columns).replaceAll(/^ /gm, '')
}
