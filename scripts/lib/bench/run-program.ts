/** Runs the external programs that a benchmark needs. */
import { spawn, type ChildProcess } from 'node:child_process'

interface RunOptions {
  readonly cwd?: string
  readonly stdin?: string
  /** Added to the environment of this process. */
  readonly env?: Readonly<Record<string, string>>
}

/** These programs must not outlive a benchmark that is interrupted. */
const running = new Set<ChildProcess>()

export function stopExternalPrograms(): void {
  for (const child of running) child.kill()
}

/**
 * Waits for the program to exit and returns its standard output. If it fails, throws an error with the end of its
 * output.
 */
export async function runBenchProgram(
  program: string,
  args: readonly string[],
  { cwd, stdin = '', env = {} }: RunOptions = {},
): Promise<string> {
  const child = spawn(program, args, {
    stdio: ['pipe', 'pipe', 'pipe'],
    env: { ...process.env, ...env },
    ...(cwd === undefined ? {} : { cwd }),
  })
  const output = { out: '', err: '' }
  child.stdout.on('data', (chunk: Buffer) => (output.out += chunk.toString()))
  child.stderr.on('data', (chunk: Buffer) => (output.err += chunk.toString()))
  child.stdin.on('error', () => {})
  child.stdin.end(stdin)
  running.add(child)
  const exit = await new Promise<number | null>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', resolve)
  }).finally(() => running.delete(child))
  if (exit === 0) return output.out
  throw new Error(`${program} exited with ${exit}: ${(output.err || output.out).trim().slice(-600)}`)
}
