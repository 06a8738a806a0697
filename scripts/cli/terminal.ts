import { fstatSync } from 'node:fs'
import type { Problem } from '../lib/definition/problem.ts'
import { readableColumns } from '../lib/wrap-lines.ts'

/** The output of a command. Its result goes to `out`, and everything else to `note`. */
export interface TerminalOutput {
  /** Writes to standard output. Adds no newline. */
  out(text: string): void
  /** Writes to standard error. Adds no newline. */
  note(text: string): void
  readonly colour: boolean
  /** The terminal's width. Defaults to 120 if unknown, because CI logs are wide. */
  readonly columns: number
  /** The width that prose is wrapped to. Absent if the width is unknown, so that a log keeps each message on one line. */
  readonly wrapColumns?: number | undefined
  /** True if standard error is an interactive terminal and not a CI log. */
  readonly live: boolean
  /** The command's warnings so far, which print-result.ts adds to its JSON document. */
  readonly printedWarnings?: Set<string>
  /** Hides these plaintext secrets of the lab in all further output. */
  readonly hideValues?: ((values: readonly string[]) => void) | undefined
  /** Hides the secrets that `out` would hide, in text that goes to a file. */
  readonly redact?: (text: string) => string
  /** Also shows problems as annotations on their source lines, if the environment supports that. */
  show?(problems: readonly Problem[]): void
}

/** The subset of process.stdout and process.stderr that a terminal needs. */
export interface TerminalOutputStream {
  readonly isTTY?: boolean
  readonly columns?: number
  readonly fd?: number
  write(text: string): unknown
  on(event: 'error', listener: (error: NodeJS.ErrnoException) => void): unknown
}

/**
 * Creates the terminal of a process. NO_COLOR (any value) disables colour and FORCE_COLOR (except 0) enables it.
 * Otherwise colour is used on a TTY. A closed pipe (`| head`) stops the output but not the command, because it must not
 * abort a deployment.
 */
export function createTerminalOutput(
  out: TerminalOutputStream,
  note: TerminalOutputStream,
  environment: NodeJS.ProcessEnv,
): TerminalOutput {
  const isWorkflow = environment['GITHUB_ACTIONS'] === 'true'
  const isInteractive = (stream: TerminalOutputStream) => stream.isTTY === true && environment['TERM'] !== 'dumb'
  const width = [out.columns, note.columns, Number(environment['COLUMNS'])].find((each = 0) => each > 0)
  const { NO_COLOR = '', FORCE_COLOR = '', CI = '' } = environment
  const wantsColour = FORCE_COLOR === '' ? isInteractive(out) && isInteractive(note) : FORCE_COLOR !== '0'
  return {
    out: createWriter(out, isWorkflow),
    note: createWriter(note, isWorkflow),
    colour: NO_COLOR === '' && wantsColour,
    columns: width ?? 120,
    ...(width !== undefined && { wrapColumns: readableColumns(width) }),
    live: isInteractive(note) && CI === '',
  }
}

/**
 * With `isWorkflow`, escapes workflow commands, because the Actions runner parses the stream unless it is redirected to
 * a file.
 */
function createWriter(stream: TerminalOutputStream, isWorkflow: boolean): (text: string) => void {
  const isParsed = isWorkflow && (stream.fd === undefined || !fstatSync(stream.fd).isFile())
  let isOpen = true
  stream.on('error', (error) => {
    if (error.code !== 'EPIPE') throw error
    isOpen = false
  })
  return (text) => {
    if (isOpen) stream.write(isParsed ? escapeWorkflowCommands(text) : text)
  }
}

/**
 * The runner parses a job's log for commands: "::name::" at the start of a line, and "##[name]" anywhere. Commit
 * subjects and file contents can contain arbitrary text, so all commands are escaped except group and endgroup, which
 * quorate prints itself. A JSON document still parses to the same value.
 */
function escapeWorkflowCommands(text: string): string {
  if (text.startsWith('{')) return text.replaceAll('##[', String.raw`##\u005b`)
  return text.replaceAll('##[', '## [').replaceAll(/^(\s*):(?=:(?!(?:end)?group::))/gm, '$1: ')
}
