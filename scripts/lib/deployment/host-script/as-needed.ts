/**
 * The host script for a shell that goes on, function by function as its calls need them. Most connections need less than a third of it: the whole takes several round
 * trips to arrive on a new connection, and longer to read than a call takes.
 */
import { hostScript } from './host-script.ts'

/** From its name at the beginning of a line to the "}" at the end of that line, or else to the next one that stands by itself. */
const definition = /^([a-z_0-9]+)\(\) \{(?:.*\}|(?:\n.*)*?\n\}(?: 2>\S+)?)\n/gm
/** A word that is no variable's name and no part of a path, or the beginning of one that a variable ends: "cluster_$1". */
const word = /(?<![\w$/-])[a-z]\w*(?:(?<=_)\$)?/g
/** The verbs that dispatch chooses among, and the functions for them: which of them is needed the call says. */
const choices = /^ *[a-z |*-]+\)|verb_[a-z$]+/gm

/** By name: the text that defines each function. */
export const functions = new Map<string, string>()

/** All that stands between them: options and variables. */
export const settings = hostScript.replaceAll(definition, (text, name: string) => {
  functions.set(name, text)
  return ''
})

/** For one new shell: what it has to read before a call, besides what it has read before. `call`: as callText makes it. */
export function asNeeded(): (call: string) => string {
  const known = new Set<string>()
  return (call) => {
    const first = known.size === 0 ? settings : ''
    const verb = `verb_${/^main '([a-z]+)[ \n]/.exec(call)?.[1]}`
    const lacking = new Set(functions.has(verb) ? ['main', verb] : functions.keys())
    let text = ''
    // A set's loop comes to what is added meanwhile, too.
    for (const name of lacking) {
      if (known.has(name)) continue
      known.add(name)
      text += functions.get(name)
      for (const other of namedBy(name)) lacking.add(other)
    }
    return first + text
  }
}

const named = new Map<string, readonly string[]>()

/** The functions that one may call: all that it has a word for, wherever that stands. */
function namedBy(name: string): readonly string[] {
  const known = named.get(name)
  if (known !== undefined) return known
  const text = functions.get(name) ?? ''
  const words = [...new Set((name === 'dispatch' ? text.replaceAll(choices, '') : text).match(word))]
  const starts = words.filter((found) => found.endsWith('$')).map((found) => found.slice(0, -1))
  const others = [
    ...words.filter((found) => functions.has(found)),
    ...starts.flatMap((start) => [...functions.keys()].filter((other) => other.startsWith(start))),
  ]
  named.set(name, others)
  return others
}
