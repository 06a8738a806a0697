/** `quorate startup`: finishes the start of the lab by hand, or undoes a shutdown that has stopped halfway. */
import { sshTransport } from '../cli/host-transport.ts'
import { openLab } from '../cli/open-lab.ts'
import { runPowerCommand, type PowerCommand, type PowerCommandOptions } from '../cli/power-command.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { estimateStartup, planStartup } from '../lib/procedures/power/plan-power.ts'
import { judgeStartup } from '../lib/procedures/power/follow-nodes.ts'
import { usageError, type ExitCode } from '../lib/failure.ts'
import { formatStartupPlan } from '../lib/review/text/power-text.ts'

export async function runStartupCommand(
  options: PowerCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const context = await openLab('startup', options, terminal, transport)
  if (!['power', 'ups'].some((service) => Object.hasOwn(context.lab.services, service))) {
    const what = 'the lab has no services/power.yaml, so quorate has not shut it down'
    throw usageError('usage', 'quorate startup', { what, next: 'see the state of the lab with "quorate status"' })
  }
  const command: PowerCommand = {
    plan: planStartup,
    describe: (survey, { operations }) => (operations.length === 0 ? null : formatStartupPlan(survey)),
    estimate: estimateStartup,
    evaluate: (nodes) => judgeStartup(nodes, options.without),
    applyOptions: '--apply',
    afterFailedRequest: 'the startup may have begun on some of the nodes',
  }
  return await runPowerCommand(command, context, options, terminal)
}
