/**
 * Matches user-supplied regular expressions with a timeout, because catastrophic backtracking would block the process
 * that renews the lease.
 */
import { createContext, Script } from 'node:vm'

const matchTimeoutMs = 1000

/** Compiles `pattern` with `flags` and returns the result of `match`, or null if that takes longer than a second. */
export function matchRegexWithTimeout<R>(
  pattern: string,
  flags: string,
  text: string,
  match: (expression: RegExp, text: string) => R,
): R | null {
  const run = () => match(new RegExp(pattern, flags), text)
  if (isCheapToMatch(pattern, text)) return run()

  const before = process.cpuUsage()
  const result = runWithTimeout(run)
  // The timeout also expires while a busy machine does not run this process.
  const wasStalled = result === null && process.cpuUsage(before).user / 1000 < matchTimeoutMs / 2
  return wasStalled ? runWithTimeout(run) : result
}

function runWithTimeout<R>(run: () => R): R | null {
  context ??= createContext({}) as Record<string, unknown>
  context['run'] = run
  try {
    return script.runInContext(context, { timeout: matchTimeoutMs }) as R
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return null
    throw error
  }
}

// A vm timeout is the only way to interrupt running code in Node.js. The timeout costs 1 ms and creating the context 2
// ms.
let context: Record<string, unknown> | undefined
const script = new Script('run()')

/**
 * Whether the match is safe without a timeout, which could otherwise fire just because the machine is busy. A pattern
 * without quantifiers or alternatives cannot backtrack. A pattern with few quantifiers cannot backtrack much on a short
 * text.
 */
function isCheapToMatch(pattern: string, text: string): boolean {
  const simplified = pattern.replaceAll(/\\.|\[(?:\\.|[^\]\\])*\]/g, 'x').replaceAll('(?', '(')
  if (!/[*+?{|]/.test(simplified)) return true
  return text.length <= 300 && !/\)[*+?{]/.test(simplified) && (simplified.match(/[*+?{]/g) ?? []).length <= 2
}
