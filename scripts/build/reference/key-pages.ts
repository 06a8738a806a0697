/** The reference of the lab's keys: an index, and one page for each file or service. */
import type { SchemaKeyDoc } from '../../lib/definition/schema/key-docs.ts'
import { markdownTable } from '../../lib/review/markdown/markdown.ts'
import { formatSchemaKeyDefaultOrRequired } from '../../lib/review/text/explanation-text.ts'
import { escapeMarkdown } from './escape-markdown.ts'

const intro =
  'Each of these pages lists the keys of one file of a lab. `quorate explain haproxy` prints the same information in the terminal, and [your editor](../../start/first-lab.md#completion) shows it as you type.\n\nA single value stands for a list of one entry. Write several entries as `[images, rootdir]`, or each on a line that starts with a dash.\n\nQuote text that looks like a number, has a space before a `#`, or has a comma inside braces or brackets. Write `true` and `false` for a switch. [`cloudInit`](../../guides/guest-recipes.md) has the rules of cloud-init, so `no` is false there too.'

const legend =
  'NAME is a name that you choose. A required key must be set if its parent key is used, and all other keys are optional. The [index](README.md) lists the other files.'

export function formatKeyIndex(topics: readonly SchemaKeyDoc[]): string {
  const rows = topics.map(({ key, file, description }) => [
    `[${key}](${key}.md)`,
    `\`lab/${file}\``,
    escapeMarkdown(firstSentence(description)),
  ])
  return ['# Files and keys', intro, markdownTable(['name', 'file', 'description'], rows)].join('\n\n')
}

export function formatKeyPage(topic: SchemaKeyDoc): string {
  const { key, file, description, example } = topic
  const rows = flattenKeys(topic).map((entry) => [
    `\`${entry.key.slice(key.length + 1)}\``,
    entry.type,
    escapeMarkdown(formatSchemaKeyDefaultOrRequired(entry)),
    escapeMarkdown(entry.description === '' ? entry.title : entry.description),
  ])
  const shown = example === null ? [] : [`\`\`\`yaml\n# lab/${file}\n${example}\`\`\``]
  const table = markdownTable(['key', 'type', 'default', 'description'], rows)
  return [`# ${key}`, escapeMarkdown(description), ...shown, table, legend].join('\n\n')
}

function flattenKeys({ keys }: SchemaKeyDoc): readonly SchemaKeyDoc[] {
  return keys.flatMap((key) => [key, ...flattenKeys(key)])
}

function firstSentence(text: string): string {
  return /^.*?[^.]\.(?= |$)/.exec(text)?.[0] ?? text
}
