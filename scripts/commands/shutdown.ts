/** `quorate shutdown`: switches the whole lab off. The nodes carry it out themselves. */
import { findDeployerHosts, sshTransport } from '../cli/host-transport.ts'
import { openLab } from '../cli/open-lab.ts'
import { runPowerCommand, type PowerCommand, type PowerCommandOptions } from '../cli/power-command.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { estimateShutdown, planShutdown } from '../lib/procedures/power/plan-power.ts'
import { judgeShutdown } from '../lib/procedures/power/follow-nodes.ts'
import { refused, usageError, type ExitCode } from '../lib/failure.ts'
import { keepWarnings } from '../cli/print-result.ts'
import { formatShutdownPlan, listShutdownWarnings } from '../lib/review/text/power-text.ts'

export async function runShutdownCommand(
  options: PowerCommandOptions & { readonly confirm?: string },
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const context = await openLab('shutdown', options, terminal, transport)
  const { lab, target } = context
  if (!Object.hasOwn(lab.services, 'power')) {
    const what = 'the lab does not say how its nodes are switched on from outside'
    const next = 'describe that in services/power.yaml ("quorate explain power"), and run "quorate deploy --apply"'
    throw refused('power-not-deployed', 'quorate shutdown', { what, next })
  }
  if (options.apply && options.confirm !== lab.name) {
    const what = "switching the lab off needs the lab's name as a confirmation"
    throw usageError('usage', '--confirm', { what, next: `read the dry run, and then add --confirm ${lab.name}` })
  }
  const own = await findDeployerHosts(target, transport)
  const isRouteStopped = own.length > 0 || target.guestOrder?.some(({ role }) => role === 'router') === true
  const routeNote =
    own.length === 0 ? '' : `\nThis run depends on ${own.join(', ')}. The nodes will finish without it.\n`
  const command: PowerCommand = {
    plan: planShutdown,
    describe(survey) {
      keepWarnings(terminal, listShutdownWarnings(survey))
      return `${formatShutdownPlan(survey)}${routeNote}`
    },
    estimate: estimateShutdown,
    evaluate: (nodes) => judgeShutdown(nodes, isRouteStopped),
    applyOptions: `--apply --confirm ${lab.name}`,
    afterFailedRequest:
      'the shutdown begins only when all nodes have joined it, and those that have joined give up after ten minutes',
  }
  return await runPowerCommand(command, context, options, terminal)
}
