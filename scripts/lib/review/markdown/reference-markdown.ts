/** docs/services.md: the reference of the lab's files and services, from the schema. */
import type { Explanation } from '../../definition/schema/explanation.ts'
import { presence } from '../text/explanation-text.ts'
import { table } from './markdown.ts'

const intro = `# Files and services of a lab

\`quorate explain haproxy\` prints the same on the terminal, and an editor with a YAML language server shows it while you type. This page is
written by \`npm run schema\` from the schemas in \`renderers/\`: change the texts there.

In the tables, NAME is a name that you choose. \`required\` means: wherever the key above it is used. A key with neither is optional.`

/** The whole page. `topics`: what there is, with all keys. */
export function referenceMarkdown(topics: readonly Explanation[]): string {
  const contents = topics.map(({ key, file, description }) => [
    `[${key}](#${key})`,
    `\`lab/${file}\``,
    first(description),
  ])
  return `${[intro, table(['name', 'file', 'what it is'], contents), ...topics.map(section)].join('\n\n')}\n`
}

function section(topic: Explanation): string {
  const { key, file, description, example } = topic
  const rows = rowsOf(topic).map((each) => [
    `\`${each.key.slice(key.length + 1)}\``,
    each.type,
    inCell(presence(each)),
    inCell(each.description === '' ? each.title : each.description),
  ])
  const shown = example === null ? [] : [`\`\`\`yaml\n# lab/${file}\n${example}\`\`\``]
  return [`## ${key}`, inText(description), ...shown, table(['key', 'type', 'default', 'what it means'], rows)].join(
    '\n\n',
  )
}

function rowsOf({ keys }: Explanation): readonly Explanation[] {
  return keys.flatMap((key) => [key, ...rowsOf(key)])
}

function first(text: string): string {
  return inCell(/^.*?[^.]\.(?= |$)/.exec(text)?.[0] ?? text)
}

function inCell(text: string): string {
  return inText(text).replaceAll('|', String.raw`\|`)
}

/** What Markdown would take for HTML or emphasis; it takes no "_" inside of a word for that. */
function inText(text: string): string {
  return text.replaceAll(/[\\<*]/g, String.raw`\$&`)
}
