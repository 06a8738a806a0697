/** Finds a piece of source code by its shape: whatever its variables, functions and keys are called, and however its lines are broken. */

interface Token {
  readonly text: string
  readonly at: number
}

const token = /\/\*[^]*?\*\/|\/\/.*|'[^'\n]*'|"[^"\n]*"|\.{3}|\.?[\w$]+|\S/g
const keywords = new Set('const else false for if new null of return true undefined void'.split(' '))

const isName = (text: string) => /^\.?[a-z_$]/i.test(text) && !keywords.has(text)

/** Without comments. */
function tokensOf(source: string): readonly Token[] {
  return [...source.matchAll(token)]
    .map(({ 0: text, index: at }) => ({ text: text.replaceAll('"', "'"), at }))
    .filter(({ text }) => !/^\/[*/]/.test(text))
}

/**
 * The source once for every place that looks like `pattern`, with what stands between « and » there replaced by `instead`. In that, a name of the
 * pattern stands for what it is called in the source.
 */
export function replacedByShape(source: string, pattern: string, instead: string): readonly string[] {
  const marked = tokensOf(pattern).map(({ text }) => text)
  const [from, to] = [marked.indexOf('«'), marked.indexOf('»') - 2]
  const wanted = marked.filter((text) => text !== '«' && text !== '»')
  const tokens = tokensOf(source)
  return tokens.flatMap((_, start) => {
    const names = new Map<string, string>()
    const isSame = wanted.every((text, index) => {
      const found = tokens[start + index]?.text ?? ''
      if (!isName(text) || !isName(found)) return text === found
      if (!names.has(text)) names.set(text, found)
      return names.get(text) === found
    })
    const [first, last] = [tokens[start + from], tokens[start + to]]
    if (!isSame || first === undefined || last === undefined) return []
    const renamed = instead.replaceAll(token, (text) => names.get(text) ?? text)
    return [source.slice(0, first.at) + renamed + source.slice(last.at + last.text.length)]
  })
}
