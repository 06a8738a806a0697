/**
 * Finds a piece of source code by its shape, regardless of line breaks and of the names of variables, functions and
 * keys.
 */

interface Token {
  readonly text: string
  readonly at: number
}

const token = /\/\*[^]*?\*\/|\/\/.*|'[^'\n]*'|"[^"\n]*"|\.{3}|\.?[\w$]+|\S/g
const keywords = new Set('const else false for if new null of return true undefined void'.split(' '))

const isName = (text: string) => /^\.?[a-z_$]/i.test(text) && !keywords.has(text)

/** Skips comments. */
function tokenize(source: string): readonly Token[] {
  return [...source.matchAll(token)]
    .map(({ 0: text, index: at }) => ({ text: text.replaceAll('"', "'"), at }))
    .filter(({ text }) => !/^\/[*/]/.test(text))
}

/**
 * Returns one copy of the source for each match of `pattern`, with the part between « and » replaced by `replacement`.
 * Names from the pattern that appear in `replacement` are translated to their names in the source.
 */
export function replaceByShape(source: string, pattern: string, replacement: string): readonly string[] {
  const marked = tokenize(pattern).map(({ text }) => text)
  const [from, to] = [marked.indexOf('«'), marked.indexOf('»') - 2]
  const patternTokens = marked.filter((text) => text !== '«' && text !== '»')
  const tokens = tokenize(source)
  return tokens.flatMap((_, start) => {
    const names = new Map<string, string>()
    const isSame = patternTokens.every((text, index) => {
      const found = tokens[start + index]?.text ?? ''
      if (!isName(text) || !isName(found)) return text === found
      if (!names.has(text)) names.set(text, found)
      return names.get(text) === found
    })
    const [first, last] = [tokens[start + from], tokens[start + to]]
    if (!isSame || first === undefined || last === undefined) return []
    const renamed = replacement.replaceAll(token, (text) => names.get(text) ?? text)
    return [source.slice(0, first.at) + renamed + source.slice(last.at + last.text.length)]
  })
}
