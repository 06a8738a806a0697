/** Patterns that somebody typed: one that backtracks without end would hold up the process, which renews the lease. */
import { createContext, Script } from 'node:vm'

/** What a match may take. Milliseconds. */
const limit = 1000

/** What `does` says of the text, with `pattern` as a regular expression with these flags; null where that takes longer than a second. */
export function matched<R>(
  pattern: string,
  flags: string,
  text: string,
  does: (expression: RegExp, text: string) => R,
): R | null {
  const expression = new RegExp(pattern, flags)
  if (isQuick(pattern, text)) return does(expression, text)
  context ??= createContext({}) as Record<string, unknown>
  context['run'] = () => does(expression, text)
  try {
    return script.runInContext(context, { timeout: limit }) as R
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return null
    throw error
  }
}

// The only way that Node.js has to end what a thread is at; its clock costs a millisecond, and the context two.
let context: Record<string, unknown> | undefined
const script = new Script('run()')

/**
 * Most patterns repeat little, and most answers are short: then there is not much to try. With nothing to choose from there never is, and the clock would only
 * find that the machine is busy.
 */
function isQuick(pattern: string, text: string): boolean {
  const bare = pattern.replaceAll(/\\.|\[(?:\\.|[^\]\\])*\]/g, 'x').replaceAll('(?', '(')
  if (!/[*+?{|]/.test(bare)) return true
  return text.length <= 300 && !/\)[*+?{]/.test(bare) && (bare.match(/[*+?{]/g) ?? []).length <= 2
}
