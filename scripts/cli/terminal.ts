import { fstatSync } from 'node:fs'
import type { Problem } from '../lib/definition/problem.ts'
import { escapeWorkflowCommands } from './escape-workflow-commands.ts'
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
  return {
    out: createWriter(out, isWorkflow),
    note: createWriter(note, isWorkflow),
    colour: wantsColour(environment) ?? (isInteractive(out) && isInteractive(note)),
    columns: width ?? 120,
    ...(width !== undefined && { wrapColumns: readableColumns(width) }),
    live: isInteractive(note) && !isSet(environment['CI']),
  }
}

function wantsColour(environment: NodeJS.ProcessEnv): boolean | undefined {
  if (isSet(environment['NO_COLOR'])) return false
  if (isSet(environment['FORCE_COLOR'])) return environment['FORCE_COLOR'] !== '0'
  return undefined
}

function isSet(value: string | undefined): boolean {
  return value !== undefined && value !== ''
}

/**
 * With `isWorkflow`, escapes workflow commands, because the Actions runner parses the stream unless it is redirected to
 * a file.
 */
function createWriter(stream: TerminalOutputStream, isWorkflow: boolean): (text: string) => void {
  const escape = isWorkflow && !isFile(stream) ? escapeWorkflowCommands : (text: string) => text
  let isOpen = true
  stream.on('error', (error) => {
    if (error.code !== 'EPIPE') throw error
    isOpen = false
  })
  return (text) => {
    if (isOpen) stream.write(escape(text))
  }
}

function isFile({ fd }: TerminalOutputStream): boolean {
  return fd !== undefined && fstatSync(fd).isFile()
}
