/**
 * Renders Markdown roughly as GitHub does in a comment, using prettier's parser. Only for trusted text, because
 * embedded HTML is kept.
 */
import { parsers } from 'prettier/plugins/markdown'

/** A node of the parser's syntax tree (mdast). */
interface Node {
  readonly type: string
  readonly value?: string
  readonly depth?: number
  readonly lang?: string | null
  readonly url?: string
  readonly ordered?: boolean
  readonly children?: readonly Node[]
}

export function githubMarkdownToHtml(markdown: string): string {
  const options = { originalText: markdown } as Parameters<typeof parsers.markdown.parse>[1]
  return renderNode(parsers.markdown.parse(markdown, options) as Node)
}

function renderNode(node: Node): string {
  const inside = () => (node.children ?? []).map(renderNode).join('')
  const text = escapeHtmlText(node.value ?? '')
  switch (node.type) {
    case 'root':
      return inside()
    case 'html':
      return node.value ?? ''
    case 'text':
      return text
    case 'inlineCode':
      return `<code>${text}</code>`
    case 'code':
      return `<pre>${node.lang === 'diff' ? text.replaceAll(/^([+-]).*$/gm, colourDiffLine) : text}</pre>`
    case 'heading':
      return `<h${node.depth}>${inside()}</h${node.depth}>`
    case 'link':
      return `<a href="${escapeHtmlText(node.url ?? '')}">${inside()}</a>`
    case 'list':
      return node.ordered === true ? `<ol>${inside()}</ol>` : `<ul>${inside()}</ul>`
    case 'table':
      return `<table>${inside()}</table>`
    default:
      return wrapInTag(node.type, inside())
  }
}

const tags: Readonly<Record<string, string>> = {
  paragraph: 'p',
  strong: 'strong',
  emphasis: 'em',
  blockquote: 'blockquote',
  listItem: 'li',
  tableRow: 'tr',
  tableCell: 'td',
}

function wrapInTag(type: string, inside: string): string {
  const tag = tags[type]
  if (tag === undefined) throw new Error(`no picture can show "${type}" in Markdown: add it here`)
  return `<${tag}>${inside}</${tag}>`
}

function colourDiffLine(line: string, sign: string): string {
  return `<span class="${sign === '+' ? 'added' : 'removed'}">${line}</span>`
}

export function escapeHtmlText(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;')
}
