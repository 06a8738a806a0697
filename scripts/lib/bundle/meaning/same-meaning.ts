/** Whether two texts of a file say the same to whoever reads it: what somebody wrote by hand need not be written anew because of a comment. */
import { forms } from '../../../../renderers/shared/formats/forms.ts'
import { interfacesForm } from '../../../../renderers/shared/formats/interfaces-form.ts'
import type { Syntax } from '../../../../renderers/renderer.ts'
import { statementsIn, type Statement } from './statements.ts'

/**
 * `syntax`: that of the file; without one only equal texts say the same. Where it cannot be told they do not: a person can be asked, and a
 * configuration that was taken for another one would be lost. Texts are of one character per byte, or both of UTF-8.
 */
export function sameMeaning(syntax: Syntax | undefined, one: string, other: string): boolean {
  if (one === other) return true
  if (syntax === undefined) return false
  const form = normalForm(syntax, one)
  return form !== null && form === normalForm(syntax, other)
}

/** Equal for texts that say the same; null where a text cannot be told apart safely. */
function normalForm(syntax: Syntax, text: string): string | null {
  if (syntax.stanzas === true) {
    const form = interfacesForm(text)
    return form === null ? null : JSON.stringify([...form])
  }
  if (syntax.form !== undefined) return forms[syntax.form](text)
  const statements = statementsIn(syntax, text)
  if (statements === null) return null
  return syntax.blocks === true ? inBlocks(syntax, statements) : inOrder(syntax, statements)
}

/** Every block by itself, with the inner ones in it as one statement each. */
function inBlocks(syntax: Syntax, statements: readonly Statement[]): string | null {
  const { idle = [], naming = [] } = syntax
  const open: { readonly head: Statement; readonly inner: Statement[] }[] = [{ head: { key: '', text: '' }, inner: [] }]
  for (const statement of statements) {
    const { key, text } = statement
    if (text === '}') {
      const ended = open.pop()
      const outer = open.at(-1)
      if (ended === undefined || outer === undefined) return null
      const said = ended.inner.filter(({ key: inner }) => !idle.includes(inner))
      if (ended.inner.length > 0 && said.every(({ key: inner }) => naming.includes(inner))) continue
      outer.inner.push({ key: ended.head.key, text: `${ended.head.text} {\n${inOrder(syntax, said)}\n}` })
    } else if (/^[^{}]+\{$/.test(text)) {
      open.push({ head: { key: key.replace('{', ''), text: text.slice(0, -1).trimEnd() }, inner: [] })
    } else if (/[{}]/.test(text)) {
      return null
    } else {
      open.at(-1)?.inner.push(statement)
    }
  }
  return open.length === 1 ? inOrder(syntax, open[0]?.inner ?? []) : null
}

/** What has one key stays in its order, unless it is a set. */
function inOrder({ order, sets = [] }: Syntax, statements: readonly Statement[]): string {
  const texts = (some: readonly Statement[]) => some.map(({ text }) => text).join('\n')
  if (order === 'lines') return texts(statements)
  const rank = ({ key, text }: Statement) => (sets.includes(key) ? `${key}\n${text}` : key)
  return texts(statements.toSorted((a, b) => (rank(a) === rank(b) ? 0 : rank(a) < rank(b) ? -1 : 1)))
}
