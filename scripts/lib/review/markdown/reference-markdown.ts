/** Generates docs/services.md, the reference for the lab's files and services, from the schema. */
import type { SchemaKeyDoc } from '../../definition/schema/key-docs.ts'
import { formatDefaultOrRequired } from '../text/explanation-text.ts'
import { markdownTable } from './markdown.ts'

const intro = `# Files and services of a lab

\`quorate explain haproxy\` prints the same on the terminal, and an editor with a YAML language server shows it while you type. This page is
written by \`npm run schema\` from the schemas in \`renderers/\`: change the texts there.

In the tables, NAME is a name that you choose. \`required\` means: wherever the key above it is used. A key with neither is optional.`

/** Returns the whole page. `topics` are all files and services, with their keys. */
export function serviceReferenceMarkdown(topics: readonly SchemaKeyDoc[]): string {
  const contents = topics.map(({ key, file, description }) => [
    `[${key}](#${key})`,
    `\`lab/${file}\``,
    firstSentence(description),
  ])
  return `${[intro, markdownTable(['name', 'file', 'what it is'], contents), ...topics.map(section)].join('\n\n')}\n`
}

function section(topic: SchemaKeyDoc): string {
  const { key, file, description, example } = topic
  const rows = flattenKeys(topic).map((entry) => [
    `\`${entry.key.slice(key.length + 1)}\``,
    entry.type,
    escapeCell(formatDefaultOrRequired(entry)),
    escapeCell(entry.description === '' ? entry.title : entry.description),
  ])
  const shown = example === null ? [] : [`\`\`\`yaml\n# lab/${file}\n${example}\`\`\``]
  return [
    `## ${key}`,
    escapeText(description),
    ...shown,
    markdownTable(['key', 'type', 'default', 'what it means'], rows),
  ].join('\n\n')
}

function flattenKeys({ keys }: SchemaKeyDoc): readonly SchemaKeyDoc[] {
  return keys.flatMap((key) => [key, ...flattenKeys(key)])
}

function firstSentence(text: string): string {
  return escapeCell(/^.*?[^.]\.(?= |$)/.exec(text)?.[0] ?? text)
}

function escapeCell(text: string): string {
  return escapeText(text).replaceAll('|', String.raw`\|`)
}

/** Escapes what Markdown would read as HTML or emphasis. An "_" inside a word needs no escape. */
function escapeText(text: string): string {
  return text.replaceAll(/[\\<*]/g, String.raw`\$&`)
}
