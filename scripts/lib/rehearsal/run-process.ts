/** Runs the programs that a rehearsal or a benchmark needs. */
import { createInterface, type Interface } from 'node:readline'
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { failed, type FailureError } from '../failure.ts'

export interface ProcessResult {
  readonly exit: number | null
  readonly stdout: string
  readonly stderr: string
}

export interface ProcessOptions {
  readonly cwd?: string
  /** Added to the environment of this process. */
  readonly env?: Readonly<Record<string, string>>
  /** Contains the process while it runs. */
  readonly running?: Set<ChildProcess>
}

/**
 * Runs a program without a shell and waits for it to exit. `input` is its standard input. Rejects if the program does
 * not exist.
 */
export async function runProcess(
  argv: readonly string[],
  input = '',
  { cwd, env, running }: ProcessOptions = {},
): Promise<ProcessResult> {
  const [program = '', ...args] = argv
  const child = spawn(program, args, { cwd, env: { ...process.env, ...env } })
  const output: Buffer[] = []
  const errors: Buffer[] = []
  child.stdout.on('data', (chunk: Buffer) => output.push(chunk))
  child.stderr.on('data', (chunk: Buffer) => errors.push(chunk))
  child.stdin.on('error', () => child.stdin.destroy())
  child.stdin.end(input)
  running?.add(child)
  await once(child, 'close').finally(() => running?.delete(child))
  return { exit: child.exitCode, stdout: Buffer.concat(output).toString(), stderr: Buffer.concat(errors).toString() }
}

/**
 * Like `runProcess`, but returns standard output. If the program fails, throws a FailureError (exit 4) with its error
 * output.
 */
export async function runProcessOrThrow(
  argv: readonly string[],
  input = '',
  explain: (stderr: string) => FailureError | null = () => null,
): Promise<string> {
  const { exit, stdout, stderr } = await runProcess(argv, input).catch((error: unknown) => {
    throw setupFailure(argv, error instanceof Error ? error.message : String(error), error)
  })
  if (exit === 0) return stdout

  // mmdebstrap ends with notes on its cleanup.
  const errors = stderr
    .trim()
    .split('\n')
    .filter((line) => !/^[IW]: /.test(line))
  const lastLines = errors.slice(-3).join(' ')
  throw explain(stderr) ?? setupFailure(argv, `exited with ${exit ?? 'a signal'}: ${lastLines}`)
}

function setupFailure(argv: readonly string[], reason: string, cause?: unknown): FailureError {
  const what = `the rehearsal hosts cannot be built: ${argv.slice(0, 6).join(' ')}: ${reason}`
  const next = 'fix the reported error and run the command again; --debug shows more details'
  return failed('rehearsal-setup-failed', argv[0] ?? '', { what, now: 'no real host was touched', next, cause })
}

interface LineProcess {
  readonly child: ChildProcess
  /** The lines of its standard output. */
  readonly lines: Interface
  /** After the last line, resolves to the exit code, or to null after a signal. Rejects if the program cannot start. */
  readonly ended: Promise<number | null>
}

/** Starts a program that reports its progress line by line. It shares the error output of this process. */
export function startLineProcess(argv: readonly string[], input: string, { detached = false } = {}): LineProcess {
  const [program = '', ...args] = argv
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'], detached })
  child.stdin.on('error', () => child.stdin.destroy())
  child.stdin.end(input)
  const lines = createInterface({ input: child.stdout })
  const ended = Promise.all([once(child, 'close'), once(lines, 'close')]).then(() => child.exitCode)
  return { child, lines, ended }
}

/** Collects the output of a program that runs until it is stopped. The returned function stops it with a signal. */
export function recordUntilStopped(child: ChildProcess): (signal: NodeJS.Signals) => Promise<string> {
  const output: Buffer[] = []
  child.stdout?.on('data', (chunk: Buffer) => output.push(chunk))
  const ended = once(child, 'close').catch(() => {})
  return async (signal) => {
    child.kill(signal)
    await ended
    return Buffer.concat(output).toString()
  }
}
