/** The CLI entry point. Runs one command and turns its result or error into a message and an exit code. */
import { createCliRunner, type CliProcessEnvironment } from './cli/command-line.ts'
import { listenForSignals } from './cli/interruption.ts'
import {
  createRedactingTerminal,
  startRecordingProcessOutput,
  type RedactingTerminal,
} from './cli/redacting-terminal.ts'
import { findSecretLeak, readFilesToScanForSecrets } from './lib/secrets/leaks.ts'
import { FailureError, type ExitCode, type Failure } from './lib/failure.ts'
import { createTerminalOutput, type TerminalOutput } from './cli/terminal.ts'
import { githubStepOutputFilePaths, setSecretLeakStepOutput } from './cli/workflow-step.ts'
import { formatFailureWithCause } from './lib/review/text/error-text.ts'

/** Runs the command given in process.argv and sets the exit code. Never throws. */
export async function main(): Promise<void> {
  const streams = startRecordingProcessOutput({ 'standard output': process.stdout, 'standard error': process.stderr })
  const terminal = createRedactingTerminal(createTerminalOutput(process.stdout, process.stderr, process.env))
  const args = process.argv.slice(2)
  // An error outside the command's promise is a bug (exit 4). Node's default exit code, 1, would be mistaken for a
  // problem in the lab definition.
  process.exitCode = 4
  process.once('uncaughtException', (error) => {
    terminal.note(formatCliError(error, args.includes('--debug')).text)
    process.exit(4)
  })
  const isWorkflow = process.env['GITHUB_ACTIONS'] === 'true'
  const stepFiles = githubStepOutputFilePaths(process.env)
  const readOutput = async () => [...streams(), ...(await readFilesToScanForSecrets(stepFiles))]
  const onLeak = () => setSecretLeakStepOutput(process.env)
  process.exitCode = await runCli(args, terminal, { onInterrupt: listenForSignals, isWorkflow, readOutput, onLeak })
}

/** Runs a command and returns its exit code. `args` are the arguments after "quorate". */
export async function runCli(
  args: readonly string[],
  terminal: TerminalOutput,
  context: CliProcessEnvironment,
): Promise<ExitCode> {
  const command = async (redacted: RedactingTerminal) => await createCliRunner(redacted, context)(args)
  return await runCliCommandWithErrorHandling(command, terminal, context, args.includes('--debug'))
}

/** Prints errors as messages. Returns 4 if the output or a scanned file contains a secret. */
export async function runCliCommandWithErrorHandling(
  command: (redacted: RedactingTerminal) => Promise<ExitCode>,
  terminal: TerminalOutput,
  context: Pick<CliProcessEnvironment, 'readOutput' | 'onLeak'>,
  debug: boolean,
): Promise<ExitCode> {
  const redacted = createRedactingTerminal(terminal)
  const attempt = async (action: () => Promise<ExitCode>): Promise<ExitCode> => {
    try {
      return await action()
    } catch (error) {
      const { exit, text } = formatCliError(error, debug)
      redacted.note(text)
      return exit
    }
  }
  const exit = await attempt(() => command(redacted))
  if (redacted.maskedSecrets.length === 0) return exit
  return await attempt(async () => {
    const outputs = [...(await context.readOutput()), ...(await readFilesToScanForSecrets(redacted.pathsToScan))]
    const leak = findSecretLeak(outputs, redacted.maskedSecrets)
    if (leak === null) return exit
    context.onLeak()
    throw leak
  })
}

/** Returns the user-facing message and the exit code for an error. Includes the stack trace if `debug` is set. */
export function formatCliError(error: unknown, debug: boolean): { readonly exit: ExitCode; readonly text: string } {
  const trace = debug && error instanceof Error ? formatStackTrace(error) : ''
  const { failure, exit } = error instanceof FailureError ? error : { failure: describeCrash(error), exit: 4 as const }
  return { exit, text: `${formatFailureWithCause('error: ', failure).join('\n')}\n${trace}` }
}

/**
 * A library can turn out to be missing mid-run, because libraries are loaded lazily. This case is deliberately not a
 * FailureError, because callers would mistake that for an unreachable host.
 */
function describeCrash(error: unknown): Pick<Failure, 'what' | 'now' | 'next'> {
  const now = 'nothing was done beyond what is printed above'
  if (error instanceof Error && 'code' in error && /^(?:ERR_)?MODULE_NOT_FOUND$/.test(String(error.code))) {
    const what = `a library that quorate needs is not installed: ${error.message.split('\n')[0]}`
    return { what, now, next: 'run "npm ci", then try again' }
  }
  const what = `this is a bug in quorate: ${error instanceof Error ? error.message : String(error)}`
  return { what, now, next: 'run the command again with --debug and report the output' }
}

function formatStackTrace(error: Error): string {
  const stack = `${error.stack ?? error.message}\n`
  return error.cause instanceof Error ? `${stack}caused by ${formatStackTrace(error.cause)}` : stack
}
