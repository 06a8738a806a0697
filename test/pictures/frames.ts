/** HTML pages that show quorate's output as a GitHub comment or in a terminal. */
import { stripVTControlCharacters } from 'node:util'
import { escapeHtmlText, githubMarkdownToHtml } from './markdown-html.ts'

const font = `-apple-system, 'Segoe UI', 'Liberation Sans', sans-serif, 'Noto Color Emoji'`

/** `markdown` is the body of the comment. */
export function commentPage(markdown: string): string {
  return htmlPage(
    `<article><header><b>github-actions</b> bot commented</header><section>${githubMarkdownToHtml(markdown)}</section></article>`,
    `body { font: 14px/1.5 ${font}; color: #1f2328 }
    article { border: 1px solid #d1d9e0; border-radius: 6px }
    header { background: #f6f8fa; border-bottom: 1px solid #d1d9e0; padding: 8px 16px; border-radius: 6px 6px 0 0; color: #59636e }
    section { padding: 16px }
    h3 { font-size: 17.5px; margin: 0 0 16px } h4 { font-size: 14px; margin: 20px 0 12px }
    p, ul, table, pre, details { margin: 0 0 12px } ul { padding-left: 28px }
    table { border-collapse: collapse } td { border: 1px solid #d1d9e0; padding: 6px 13px }
    tr:first-child td { font-weight: 600; text-align: center } tr:nth-child(odd):not(:first-child) td { background: #f6f8fa }
    code { font: 12px 'Liberation Mono', monospace; background: #818b981f; padding: 2px 5px; border-radius: 6px }
    pre { font: 12px/1.45 'Liberation Mono', monospace; background: #f6f8fa; padding: 12px; border-radius: 6px }
    .added { background: #dafbe1; color: #116329 } .removed { background: #ffebe9; color: #82071e }
    a { color: #0969da } li p { margin: 0 }`,
  )
}

/** `command` is the typed command. `output` may have colours. Lines longer than `columns` are wrapped. */
export function terminalPage(command: string, output: string, columns: number): string {
  const lines = output.trimEnd().split('\n').map(terminalLine)
  return htmlPage(
    `<main><b>$ ${escapeHtmlText(command)}</b>${lines.join('')}</main>`,
    // One column wider than the text, because browsers round the character width.
    `main { width: ${columns + 1}ch; white-space: pre-wrap; overflow-wrap: anywhere; font: 13px/1.45 'DejaVu Sans Mono', monospace;
      color: #d1d7e0; background: #151b23; padding: 18px 22px; border-radius: 8px }
    div { min-height: 1.45em } b { color: #fff }`,
  )
}

/** A wrapped line continues with a hanging indent, aligned with the line's last column of text. */
function terminalLine(text: string): string {
  const column = /^(?:.{0,20} {2,})?/.exec(stripVTControlCharacters(text))?.[0].length ?? 0
  return `<div style="padding-left: ${column}ch; text-indent: -${column}ch">${colourToHtml(escapeHtmlText(text))}</div>`
}

/** By SGR code. The other codes that quorate prints end a style. */
const terminalStyles: Readonly<Record<string, string>> = {
  1: 'font-weight: bold; color: #fff',
  2: 'opacity: 0.6',
  31: 'color: #ff7b72',
  32: 'color: #3fb950',
  33: 'color: #d29922',
  36: 'color: #39c5cf',
}

function colourToHtml(line: string): string {
  return line.replaceAll(/\u001b\[(\d+)m/g, (_, code: string) =>
    code in terminalStyles ? `<span style="${terminalStyles[code]}">` : '</span>',
  )
}

function htmlPage(body: string, style: string): string {
  return `<!doctype html><meta charset="utf-8"><style>body { margin: 0; padding: 12px; background: #fff } ${style}</style><body>${body}`
}
