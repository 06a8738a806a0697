/** Safe HTML and SVG, which can be built only from this program's literals and from escaped values. */

/** Text that is safe to insert between tags. Code outside this file cannot create one from a raw value. */
class Markup {
  readonly #text: string

  constructor(literals: readonly string[], values: readonly HtmlValue[]) {
    this.#text = literals.map((literal, index) => literal + renderValue(values[index] ?? null)).join('')
  }

  toString(): string {
    return this.#text
  }
}

export type { Markup }

/** A value to interpolate into markup. Text is escaped, null is omitted, and lists are joined. */
export type HtmlValue = string | number | null | Markup | readonly HtmlValue[]

/** A template tag that escapes its values: html`<a href="${path}">${name}</a>`. Attribute values must be quoted. */
export function html(literals: TemplateStringsArray, ...values: readonly HtmlValue[]): Markup {
  return new Markup(literals, values)
}

/** Replaces placeholders such as <!-- title --> in one of this program's own files with the value of that name. */
export function fillHtmlTemplate(file: { readonly text: string }, values: Readonly<Record<string, HtmlValue>>): Markup {
  const [first = '', ...rest] = file.text.split('<!-- ')
  const ends = rest.map((piece) => piece.indexOf(' -->'))
  const names = rest.map((piece, index) => piece.slice(0, ends[index]))
  const missing = names.find((name) => !Object.hasOwn(values, name))
  if (missing !== undefined) throw new Error(`no value was given for <!-- ${missing} -->`)
  const literals = [first, ...rest.map((piece, index) => piece.slice((ends[index] ?? 0) + ' -->'.length))]
  return new Markup(
    literals,
    names.map((name) => values[name] ?? null),
  )
}

function renderValue(value: HtmlValue): string {
  if (value === null) return ''
  if (value instanceof Markup) return value.toString()
  if (typeof value === 'object') return value.map(renderValue).join('')
  return escapeHtml(String(value))
}

const entities: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
}
/**
 * Characters that change the text direction, are invisible or mean nothing to a browser. Newlines, tabs and the joiners
 * within an emoji are kept.
 */
const invisibleCharacters = /(?!\u200D\p{Extended_Pictographic})[\p{Cf}\p{Cs}\p{Co}\p{Zl}\p{Zp}]|[^\P{Cc}\n\t]/gu

function escapeHtml(text: string): string {
  return text.replaceAll(invisibleCharacters, '\uFFFD').replaceAll(/[&<>"']/g, (character) => entities[character] ?? '')
}
