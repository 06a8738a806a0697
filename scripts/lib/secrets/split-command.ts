/** Splits a command into arguments as SOPS does (github.com/google/shlex), to run it without a shell. */

/** One part of an argument: an escaped character, a quoted string or a plain character. */
const argumentPart = /\\([^])|"((?:[^"\\]|\\[^])*)"|'([^']*)'|([^\s\\"'])/y
const separator = /(?:\s+|#[^\n]*(?:\n|$))*/y

/** Returns null for an unclosed quote or a trailing backslash. A "#" at the start of an argument starts a comment. */
export function splitCommandLine(command: string): readonly string[] | null {
  const args: string[] = []
  let at = skipMatch(separator, command, 0)
  while (at < command.length) {
    let arg = ''
    while (at < command.length && !/\s/.test(command[at]!)) {
      argumentPart.lastIndex = at
      const found = argumentPart.exec(command)
      if (found === null) return null
      const [, escaped, inDouble, inSingle, plain] = found
      arg += escaped ?? inDouble?.replaceAll(/\\([^])/g, '$1') ?? inSingle ?? plain ?? ''
      at = argumentPart.lastIndex
    }
    args.push(arg)
    at = skipMatch(separator, command, at)
  }
  return args
}

function skipMatch(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at
  pattern.exec(text)
  return Math.max(at, pattern.lastIndex)
}
