/** `quorate upkeep`: what updates and restarts are pending; with --apply, brings them. */
import { atWork, type WorkOptions } from './cli/at-work.ts'
import { refuseUnknownHosts } from './lib/bundle/unknown-hosts.ts'
import { healthBy } from './lib/deployment/upkeep/gate.ts'
import type { UpkeepRequest } from './lib/deployment/upkeep/request.ts'
import { upkeep, type UpkeepOutcome } from './lib/deployment/upkeep/upkeep.ts'
import { isInWindow } from './lib/deployment/upkeep/window.ts'
import { FailureError, type Exit } from './lib/failure.ts'
import { upkeepText } from './lib/review/text/upkeep-text.ts'
import { hostsBeneath, overSsh } from './cli/reach.ts'
import type { Terminal } from './cli/terminal.ts'

type Choices =
  | 'only'
  | 'without'
  | 'acceptOutage'
  | 'fresh'
  | 'unattended'
  | 'postponeRestarts'
  | 'powerSwitchTried'
  | 'backupFirst'
  | 'retryKernel'
export type UpkeepOptions = WorkOptions & Pick<UpkeepRequest, Choices>

export async function keepUp(options: UpkeepOptions, terminal: Terminal, reach = overSsh): Promise<Exit> {
  const { lab, target, renderers, tell, onHosts } = await atWork(options, terminal, reach)
  refuseUnknownHosts(target, options.only, '--only')
  refuseUnknownHosts(target, options.without, '--without')
  const window = lab.upkeep?.window
  if (options.unattended && window === undefined) {
    const next = 'add  upkeep: { window: Sun 03:00-05:00 }'
    throw new FailureError(
      {
        code: 'usage',
        what: 'the lab names no time for --unattended',
        where: 'lab.yaml',
        now: 'no host was asked',
        next,
      },
      2,
    )
  }
  if (options.unattended && !isInWindow(window, reach.clock.now())) {
    terminal.note(`it is not ${window} UTC: no host was asked\n`)
    if (options.json)
      terminal.out(`${JSON.stringify({ format: 1, lab: lab.name, hosts: [], failure: null, exit: 0 })}\n`)
    return 0
  }
  const programs = renderers.flatMap((renderer) => renderer.program?.(lab) ?? [])
  const request = { ...options, lab, target, programs, tell, own: hostsBeneath(target) }
  const outcome = await onHosts((place, session) =>
    upkeep({ ...request, ...place, unhealthy: healthBy(session, place.clock) }),
  ).catch((error: unknown): UpkeepOutcome => {
    // The workflow reports the document, also of a run that met the lock.
    if (!(error instanceof FailureError)) throw error
    return { format: 1, lab: lab.name, hosts: [], failure: error.failure, exit: error.exit }
  })
  terminal.out(options.json ? `${JSON.stringify(outcome, null, 2)}\n` : upkeepText(outcome))
  if (outcome.failure !== null) throw new FailureError(outcome.failure, outcome.exit)
  return 0
}
