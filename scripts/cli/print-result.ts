import type { ExitCode } from '../lib/failure.ts'
import type { TerminalOutput } from './terminal.ts'

/**
 * Prints a command's result, and returns `exit`. `json` is the document, or null if none was asked for. A document
 * often goes to a file, so a command that fails also prints its text on standard error, where a log shows it.
 */
export function printResult(
  terminal: TerminalOutput,
  exit: ExitCode,
  json: string | null,
  formatText: () => string,
): ExitCode {
  terminal.out(json ?? formatText())
  if (json !== null && exit !== 0) terminal.note(formatText())
  return exit
}
