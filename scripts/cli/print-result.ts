/**
 * Prints what a command returns, as text or as a JSON document. These are functions over `out` and `note`, and not
 * methods of the terminal, so that no document can bypass a terminal that wraps another, for example to mask secrets.
 */
import type { ExitCode } from '../lib/failure.ts'
import type { DeployEvent } from '../lib/hosts/event.ts'
import type { DeployProgressFormatter } from '../lib/review/text/deployment-text.ts'
import type { TerminalOutput } from './terminal.ts'
import { hideSecretsInCommand } from '../../renderers/shared/plaintext-secrets/hide-secrets.ts'

/**
 * Prints a command's result, and returns `exit`. `document` is false if none was asked for. A document often goes to a
 * file, so a command that fails also prints its text on standard error, where a log shows it.
 */
export function printResult(
  terminal: TerminalOutput,
  document: object | false,
  formatText: () => string,
  exit: ExitCode = 0,
): ExitCode {
  terminal.out(document ? formatJson(addWarnings(terminal, document)) : formatText())
  if (document && exit !== 0) terminal.note(formatText())
  return exit
}

/** For a command that prints its text as it goes, or elsewhere. */
export function printJson(terminal: TerminalOutput, document: object): void {
  terminal.out(formatJson(addWarnings(terminal, document)))
}

/** For the documents that have always been printed on one line. */
export function printJsonLine(terminal: TerminalOutput, document: object): void {
  terminal.out(formatJsonLine(terminal, document))
}

/** For a document that another version of quorate acts on, and that must therefore keep the secrets in its commands. */
export function printExactJsonLine(terminal: TerminalOutput, document: object): void {
  terminal.out(`${JSON.stringify(document)}\n`)
}

/** Prints a warning, and keeps it for the command's JSON document. */
export function printWarning(terminal: Pick<TerminalOutput, 'note' | 'printedWarnings'>, warning: string): void {
  terminal.printedWarnings?.add(warning)
  terminal.note(`warning: ${warning}\n`)
}

/** Keeps the warnings for the JSON document of a command whose text has them in place. */
export function keepWarnings(terminal: TerminalOutput, warnings: readonly string[]): void {
  for (const warning of warnings) terminal.printedWarnings?.add(warning)
}

/** Prints what happens on the hosts. A warning is kept as by `printWarning`. */
export function printEvent(terminal: TerminalOutput, progress: DeployProgressFormatter, event: DeployEvent): void {
  if (event.kind === 'warning') terminal.printedWarnings?.add(event.detail)
  terminal.note(progress.lines(event))
}

/** The key `warnings` is absent if there are none. */
export function addWarnings({ printedWarnings: warnings = new Set() }: TerminalOutput, document: object): object {
  return warnings.size === 0 ? document : { ...document, warnings: [...warnings] }
}

/** For a deployment within another command, whose standard output is reserved for its own result. */
export function redirectToStderr(terminal: TerminalOutput): TerminalOutput {
  return { ...terminal, out: (text) => terminal.note(text) }
}

export function formatJson(document: object): string {
  return `${JSON.stringify(document, hideCommandSecrets, 2)}\n`
}

/** Includes the warnings that the terminal has printed. */
export function formatJsonLine(terminal: TerminalOutput, document: object): string {
  return `${JSON.stringify(addWarnings(terminal, document), hideCommandSecrets)}\n`
}

/** In every document, a command is a list under the key "run". */
function hideCommandSecrets(key: string, value: unknown): unknown {
  const isCommand = key === 'run' && Array.isArray(value) && value.every((word) => typeof word === 'string')
  return isCommand ? hideSecretsInCommand(value) : value
}
