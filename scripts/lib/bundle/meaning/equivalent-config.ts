/**
 * Decides whether two versions of a configuration file are equivalent, so that a hand-written file is not rewritten
 * because of a comment.
 */
import { configNormalizers } from '../../../../renderers/shared/formats/normalizers.ts'
import { normalizeInterfaces } from '../../../../renderers/shared/formats/normalize-interfaces.ts'
import type { FileSyntax } from '../../../../renderers/renderer.ts'
import { parseConfigStatements, type ConfigStatement } from './statements.ts'

/**
 * Without a `syntax`, only identical texts are equivalent. Returns false if in doubt, because the user can be asked,
 * while a false match would lose a configuration. The texts must both have one character per byte, or both be UTF-8.
 */
export function isEquivalentConfig(syntax: FileSyntax | undefined, one: string, other: string): boolean {
  if (one === other) return true
  if (syntax === undefined) return false
  const form = normalForm(syntax, one)
  return form !== null && form === normalForm(syntax, other)
}

/** Returns a string that is equal for equivalent texts, or null if the text cannot be parsed safely. */
function normalForm(syntax: FileSyntax, text: string): string | null {
  if (syntax.stanzas === true) {
    const form = normalizeInterfaces(text)
    return form === null ? null : JSON.stringify([...form])
  }
  if (syntax.form !== undefined) return configNormalizers[syntax.form](text)
  const statements = parseConfigStatements(syntax, text)
  if (statements === null) return null
  return syntax.blocks === true ? normalizeBlocks(syntax, statements) : normalizeOrder(syntax, statements)
}

/** Normalizes each block separately. A nested block counts as one statement of its parent. */
function normalizeBlocks(syntax: FileSyntax, statements: readonly ConfigStatement[]): string | null {
  const { idle = [], naming = [] } = syntax
  const open: { readonly head: ConfigStatement; readonly inner: ConfigStatement[] }[] = [
    { head: { key: '', text: '' }, inner: [] },
  ]
  for (const statement of statements) {
    const { key, text } = statement
    if (text === '}') {
      const ended = open.pop()
      const outer = open.at(-1)
      if (ended === undefined || outer === undefined) return null
      const significant = ended.inner.filter(({ key: inner }) => !idle.includes(inner))
      if (ended.inner.length > 0 && significant.every(({ key: inner }) => naming.includes(inner))) continue
      outer.inner.push({ key: ended.head.key, text: `${ended.head.text} {\n${normalizeOrder(syntax, significant)}\n}` })
    } else if (/^[^{}]+\{$/.test(text)) {
      open.push({ head: { key: key.replace('{', ''), text: text.slice(0, -1).trimEnd() }, inner: [] })
    } else if (/[{}]/.test(text)) {
      return null
    } else {
      open.at(-1)?.inner.push(statement)
    }
  }
  return open.length === 1 ? normalizeOrder(syntax, open[0]?.inner ?? []) : null
}

/** Statements with the same key keep their order, unless the key is a set. */
function normalizeOrder({ order, sets = [] }: FileSyntax, statements: readonly ConfigStatement[]): string {
  const texts = (some: readonly ConfigStatement[]) => some.map(({ text }) => text).join('\n')
  if (order === 'lines') return texts(statements)
  const rank = ({ key, text }: ConfigStatement) => (sets.includes(key) ? `${key}\n${text}` : key)
  return texts(statements.toSorted((a, b) => (rank(a) === rank(b) ? 0 : rank(a) < rank(b) ? -1 : 1)))
}
