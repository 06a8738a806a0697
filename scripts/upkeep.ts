/** `quorate upkeep`: shows pending updates and reboots, and performs them with --apply. */
import { prepareMaintenance, type MaintenanceOptions } from './cli/maintenance-context.ts'
import { refuseUnknownHosts } from './lib/bundle/unknown-hosts.ts'
import { createGroupHealthCheck } from './lib/deployment/upkeep/health-gates.ts'
import type { UpkeepRequest } from './lib/deployment/upkeep/request.ts'
import { runUpkeep, type UpkeepOutcome } from './lib/deployment/upkeep/rolling-update.ts'
import { isInMaintenanceWindow } from './lib/deployment/upkeep/maintenance-window.ts'
import { FailureError, type ExitCode } from './lib/failure.ts'
import { formatUpkeepOutcome } from './lib/review/text/upkeep-text.ts'
import { hostsUsedByDeployer, sshTransport } from './cli/host-transport.ts'
import type { Terminal } from './cli/terminal.ts'

type UpkeepOptionNames =
  | 'only'
  | 'without'
  | 'acceptOutage'
  | 'fresh'
  | 'unattended'
  | 'postponeRestarts'
  | 'powerSwitchTried'
  | 'backupFirst'
  | 'retryKernel'
export type UpkeepOptions = MaintenanceOptions & Pick<UpkeepRequest, UpkeepOptionNames>

export async function keepUp(options: UpkeepOptions, terminal: Terminal, transport = sshTransport): Promise<ExitCode> {
  const { lab, target, renderers, reportProgress, onHosts } = await prepareMaintenance(options, terminal, transport)
  refuseUnknownHosts(target, options.only, '--only')
  refuseUnknownHosts(target, options.without, '--without')
  const window = lab.upkeep?.window
  if (options.unattended && window === undefined) {
    const next = 'add a window to lab.yaml, for example upkeep: { window: Sun 03:00-05:00 }'
    throw new FailureError(
      {
        code: 'usage',
        what: '--unattended needs a maintenance window, but the lab has none',
        where: 'lab.yaml',
        now: 'no host was contacted',
        next,
      },
      2,
    )
  }
  if (options.unattended && !isInMaintenanceWindow(window, transport.clock.now())) {
    terminal.note(`no host was contacted, because it is outside the maintenance window (${window} UTC)\n`)
    if (options.json)
      terminal.out(`${JSON.stringify({ format: 1, lab: lab.name, hosts: [], failure: null, exit: 0 })}\n`)
    return 0
  }
  const programs = renderers.flatMap((renderer) => renderer.program?.(lab) ?? [])
  const request = { ...options, lab, target, programs, reportProgress, own: hostsUsedByDeployer(target) }
  const outcome = await onHosts((context, session) =>
    runUpkeep({ ...request, ...context, checkGroupHealth: createGroupHealthCheck(session, context.clock) }),
  ).catch((error: unknown): UpkeepOutcome => {
    // Return an outcome even if the lock is taken, because the workflow reports this document.
    if (!(error instanceof FailureError)) throw error
    return { format: 1, lab: lab.name, hosts: [], failure: error.failure, exit: error.exit }
  })
  terminal.out(options.json ? `${JSON.stringify(outcome, null, 2)}\n` : formatUpkeepOutcome(outcome))
  if (outcome.failure !== null) throw new FailureError(outcome.failure, outcome.exit)
  return 0
}
