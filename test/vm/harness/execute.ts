import { runProcess } from '../../../scripts/lib/rehearsal/run-process.ts'

/**
 * Runs a program on this machine and returns its standard output. Throws with all its output unless it exits with 0.
 */
export async function execute(argv: readonly string[], input = ''): Promise<string> {
  const { exit, stdout, stderr } = await runProcess(argv, input)
  if (exit !== 0) throw new Error(`${argv.join(' ')} exited with ${exit ?? 'a signal'}:\n${stdout}${stderr}`)
  return stdout
}
