/** `quorate upkeep`: shows pending updates and reboots, and performs them with --apply. */
import { openLab, type ProcedureOptions } from '../cli/open-lab.ts'
import { refuseUnknownDowntimeOutages } from '../lib/rollout/outage-names.ts'
import { refuseUnknownHostNames } from '../lib/bundle/select-hosts.ts'
import { compareCephWithLab } from '../lib/proxmox/ceph/lab-file.ts'
import { detectCephForUpdate } from '../lib/procedures/upkeep/ceph-waits.ts'
import { listDebianReleases } from '../lib/procedures/upkeep/migration-targets.ts'
import type { UpkeepRequest } from '../lib/procedures/upkeep/request.ts'
import { updateWithoutStoppedGuests, type RollingUpdateOutcome } from '../lib/procedures/upkeep/rolling-update.ts'
import { createUnitObstacleCheck } from '../lib/procedures/upkeep/host-status.ts'
import { findJustEndedWindow, isInMaintenanceWindow } from '../lib/procedures/upkeep/maintenance-window.ts'
import { asFailure, FailureError, usageError, type ExitCode } from '../lib/failure.ts'
import { formatConfigSnippets } from '../lib/review/text/outcome-text.ts'
import { formatHostUpdateRunOutcome } from '../lib/review/text/upkeep-text.ts'
import { findDeployerHosts, sshTransport } from '../cli/host-transport.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { parseTimeLimit, type TimeLimitOptions } from '../cli/options.ts'
import type { Lab, Renderer, UpgradableProgram } from '../../renderers/renderer.ts'
import { listLabAuthoredServices } from '../lib/bundle/lab-authored-services.ts'
import { createGroupHealthCheck } from '../lib/engine/step/soak.ts'
import { printJsonLine, printResult } from '../cli/print-result.ts'
import { listUnusableHosts } from '../lib/proxmox/guests/hide-other-guests.ts'
import { describeReplacedGuest, findReplacedGuests } from '../lib/proxmox/guests/identity.ts'

type HostChoices = 'only' | 'without' | 'acceptOutage'
type Switches = 'fresh' | 'unattended' | 'postponeRestarts' | 'powerSwitchTried' | 'backupFirst' | 'retryKernel'

export type UpkeepCommandOptions = ProcedureOptions &
  TimeLimitOptions &
  Pick<UpkeepRequest, HostChoices | Switches> & { readonly acceptCephCheck?: readonly string[] }

export async function runUpkeepCommand(
  options: UpkeepCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const limit = parseTimeLimit(options, transport.clock)
  const { lab, target, renderers, onHosts } = await openLab('upkeep', options, terminal, transport)
  refuseUnknownHostNames(target, options.only, '--only')
  refuseUnknownHostNames(target, options.without, '--without')
  refuseUnknownDowntimeOutages(options.acceptOutage, target)
  const window = lab.upkeep?.window
  if (options.unattended && window === undefined) {
    const what = '--unattended needs a maintenance window, but the lab has none'
    const next = 'add a window to lab.yaml, for example upkeep: { window: Sun 03:00-05:00 }'
    throw usageError('usage', 'lab.yaml', { what, next })
  }
  if (options.unattended && window !== undefined && !isInMaintenanceWindow(window, transport.clock.now())) {
    terminal.note(`no host was contacted, because it is outside the maintenance window (${window} UTC)\n`)
    const missedWindow = findJustEndedWindow(window, transport.clock.now())
    if (options.json)
      printJsonLine(terminal, { format: 1, lab: lab.name, hosts: [], missedWindow, failure: null, exit: 0 })
    return 0
  }
  const programs = listPrograms(lab, renderers, options.apply ? [] : await listLabAuthoredServices(target), terminal)
  const deployerHosts = await findDeployerHosts(target, transport)
  const request = { ...options, ...limit, lab, target, programs, deployerHosts }
  const outcome = await onHosts(async (hosts) => {
    const { session, facts, stopped } = hosts
    const detected = await detectCephForUpdate(session, target, facts, options.acceptCephCheck)
    if (detected.ceph !== undefined) {
      const { warnings, snippets } = compareCephWithLab(detected.ceph.firstReading, target)
      for (const detail of warnings) hosts.report({ kind: 'warning', detail })
      terminal.note(formatConfigSnippets(snippets))
    }
    const checkGroupHealth = createGroupHealthCheck(session, hosts.clock)
    const findUnitObstacles = createUnitObstacleCheck(session, target)
    const releases = listDebianReleases(facts)
    const hostsBeingUpdated = [...facts.values()].flatMap(({ host, isUpkeepOpen }) => (isUpkeepOpen ? [host] : []))

    const replaced = findReplacedGuests(facts, target)
    for (const { what, next } of replaced.map(describeReplacedGuest))
      hosts.report({ kind: 'warning', detail: `${what}, which is not updated; ${next}` })
    const without = [...request.without, ...listUnusableHosts(facts, replaced)]

    const update = { ...request, ...hosts, ...detected, without, releases, checkGroupHealth, findUnitObstacles }
    return await updateWithoutStoppedGuests(update, stopped, hostsBeingUpdated)
  }).catch((error: unknown): RollingUpdateOutcome => {
    // Return an outcome even if another run holds the lock, because the GitHub workflow needs the JSON output for its
    // report.
    const { failure, exit } = asFailure(error)
    return { format: 1, lab: lab.name, hosts: [], failure, exit }
  })
  printResult(terminal, options.json && outcome, () => formatHostUpdateRunOutcome(outcome))
  if (outcome.failure !== null) throw new FailureError(outcome.failure, outcome.exit)
  return 0
}

/** No manifest records the command that asks for a program's version, so a dry run cannot tell if it is deployed. */
function listPrograms(lab: Lab, renderers: readonly Renderer[], skipped: readonly string[], terminal: TerminalOutput) {
  const programs: UpgradableProgram[] = []
  for (const renderer of renderers)
    for (const program of [renderer.program?.(lab) ?? []].flat())
      if (skipped.includes(renderer.service))
        terminal.note(`not checked yet: the version of ${program.name}, because a dry run skips your own commands\n`)
      else programs.push(program)
  return programs
}
