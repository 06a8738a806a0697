/** `quorate deploy`: applies the lab definition to the hosts, or shows what it would do. */
import { deployLab, type DeployCommandOptions } from '../cli/deploy-lab.ts'
import type { HostTransport } from '../cli/host-transport.ts'
import { createRedactingTerminal } from '../cli/redacting-terminal.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { DeployOutcome } from '../lib/engine/outcome.ts'
import { FailureError, type ExitCode } from '../lib/failure.ts'
import { printJson } from '../cli/print-result.ts'

/**
 * In a workflow, --json also prints an outcome for an error before any host is contacted, such as a missing secret.
 * `announce` has no other way to learn the cause.
 */
export async function runDeployCommand(
  options: DeployCommandOptions,
  output: TerminalOutput,
  transport?: HostTransport,
): Promise<ExitCode> {
  const terminal = createRedactingTerminal(output)
  try {
    return await deployLab(options, terminal, transport)
  } catch (error) {
    if (options.json && process.env['GITHUB_ACTIONS'] === 'true' && error instanceof FailureError && error.exit <= 2) {
      const { failure, exit } = error
      const outcome = { lab: '', rollout: null, commit: null, exit, hosts: {}, steps: [], failure }
      printJson(terminal, { format: 1, ...outcome } satisfies DeployOutcome)
    }
    throw error
  }
}
