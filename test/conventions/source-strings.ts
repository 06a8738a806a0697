/** Extracts the string literals of TypeScript, shell and Python sources. */
import type { ParserOptions } from 'prettier'
import { parsers } from 'prettier/plugins/babel'
import type { SourceFile } from './source-tree.ts'

/** Each interpolated value is replaced with "…". */
export function extractStrings({ path, text }: SourceFile): readonly string[] {
  if (!path.endsWith('.ts')) return path.endsWith('.py') ? extractPythonStrings(text) : extractShellStrings(text)
  const strings: string[] = []
  collectStrings(parsers['babel-ts'].parse(text, { filepath: path } as ParserOptions), strings)
  return strings
}

interface SyntaxNode {
  readonly type?: string
  readonly value: string
  readonly quasis: readonly { readonly value: { readonly cooked: string | null } }[]
}

function collectStrings(node: unknown, strings: string[]): void {
  if (typeof node !== 'object' || node === null) return
  const { type, value, quasis } = node as SyntaxNode
  if (type === undefined && !Array.isArray(node)) return
  if (type === 'StringLiteral') strings.push(value)
  if (type === 'TemplateLiteral') strings.push(quasis.map((part) => part.value.cooked).join('…'))
  for (const child of Object.values(node)) collectStrings(child, strings)
}

/** Skips comments and docstrings. */
function extractPythonStrings(text: string): readonly string[] {
  return [...text.matchAll(/#.*|^ *"""[^]*?"""|(f?)("""|["'])((?:\\[^]|[^\\])*?)\2/gm)].flatMap(([, prefix, , body]) =>
    body === undefined ? [] : [unescapeQuotes(prefix === 'f' ? body.replace(/\{[^{}]*\}/g, '…') : body)],
  )
}

/** A string must end on its line, so that a stray quote in a here-document does not hide the rest of the file. */
function extractShellStrings(text: string): readonly string[] {
  return [...text.matchAll(/(?<!\S)#.*|\\.|'(.*?)'|"((?:\\.|[^\\"\n])*)"/g)].flatMap(([, single, double]) =>
    double === undefined ? (single ?? []) : unescapeQuotes(double.replace(/\$(?:\w+|\{.*?\}|\(.*?\))/g, '…')),
  )
}

function unescapeQuotes(text: string): string {
  return text.replace(/\\(["'`])/g, '$1')
}
