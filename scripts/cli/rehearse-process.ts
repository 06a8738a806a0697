/**
 * The child processes of a rehearsal: the main process inside its namespaces, the deployer, and the clients that use
 * the lab's services.
 */
import { text } from 'node:stream/consumers'
import { FailureError, type ExitCode, type Failure } from '../lib/failure.ts'
import { runRehearsalDeployFromStdin } from '../lib/rehearsal/deployer-process.ts'
import { runRehearsal } from '../lib/rehearsal/rehearsal.ts'
import type { RehearsalRequest, RehearsalProgressListener } from '../lib/rehearsal/request.ts'
import { runTestClientRequestLoop } from '../lib/rehearsal/sampling/test-client.ts'
import type { RehearsalReport } from '../lib/rehearsal/report.ts'
import type { TerminalOutput } from './terminal.ts'
import { locateLab } from './lab-folder.ts'

/** One line of output from the child process that runs inside the rehearsal's namespaces. */
export type RehearsalSubprocessMessage =
  | Parameters<RehearsalProgressListener>[0]
  | { readonly kind: 'report'; readonly report: RehearsalReport }
  | { readonly kind: 'failure'; readonly failure: Failure; readonly exit: ExitCode }

/** Reads its instructions from standard input and writes results to standard output, one JSON document per line. */
export async function runRehearsalSubprocess(part: string, lab: string, terminal: TerminalOutput): Promise<ExitCode> {
  const print = (line: string) => terminal.out(line)
  if (part === 'visitor') await runTestClientRequestLoop(process.stdin, print)
  else if (part === 'deployer')
    await runRehearsalDeployFromStdin(process.stdin, print, (await locateLab(lab)).renderers)
  else await runInsideNamespaces(print).finally(() => process.stdout.write('', () => process.exit()))
  return 0
}

/**
 * The caller exits explicitly afterwards, because running machines would keep the process alive. Exiting stops
 * everything in the namespaces.
 */
async function runInsideNamespaces(print: (line: string) => void): Promise<void> {
  const send = (message: RehearsalSubprocessMessage) => print(`${JSON.stringify(message)}\n`)
  try {
    const request = JSON.parse(await text(process.stdin)) as RehearsalRequest
    send({ kind: 'report', report: await runRehearsal(request, send) })
    // Wait until the parent process kills this one, and with it everything in the namespaces.
    if (request.keep) await new Promise(() => setInterval(() => {}, 60_000))
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    send({ kind: 'failure', failure: error.failure, exit: error.exit })
  }
}
