/** `quorate maintenance start` and `end`: empty a node for planned downtime, and bring it back. */
import { listUpsDependants } from '../../renderers/shared/power/power-settings.ts'
import { findDeployerHosts, sshTransport } from '../cli/host-transport.ts'
import { openLab, type ProcedureOptions } from '../cli/open-lab.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { analyzeSecondFailures } from '../lib/analysis/second-failures.ts'
import type { LabRendering } from '../lib/bundle/rendering.ts'
import { refuseUnknownDowntimeOutages } from '../lib/rollout/outage-names.ts'
import { refuseUnknownHostNames } from '../lib/bundle/select-hosts.ts'
import {
  runMaintenance,
  waitUntilNodeAnswers,
  type MaintenanceAction,
  type MaintenanceOutcome,
} from '../lib/procedures/maintenance/run-maintenance.ts'
import { detectCephForUpdate } from '../lib/procedures/upkeep/ceph-waits.ts'
import { addLiveStorageUsers } from '../lib/proxmox/storage-users.ts'
import { inspectHaState } from '../lib/hosts/state/inspect.ts'
import { listDebianReleases } from '../lib/procedures/upkeep/migration-targets.ts'
import { asFailure, FailureError, usageError, type ExitCode } from '../lib/failure.ts'
import { formatMaintenanceReport, listMaintenanceWarnings } from '../lib/review/text/maintenance-text.ts'
import { createDryRunFilter, filterHealthChecks } from '../lib/hosts/state/undeployed-commands.ts'
import { createGroupHealthCheck } from '../lib/engine/step/soak.ts'
import { keepWarnings, printResult } from '../cli/print-result.ts'
import type { InspectedHosts } from '../lib/procedures/inspected-hosts.ts'
import { mapValues } from '../../renderers/shared/collections.ts'

export interface MaintenanceCommandOptions extends ProcedureOptions {
  /** Positional argument: the node. */
  readonly positionals: readonly string[]
  readonly without: readonly string[]
  readonly acceptOutage: readonly string[]
  readonly acceptCephCheck?: readonly string[]
  /** Hours, as the user wrote them. */
  readonly holdAlerts?: string
}

export async function runMaintenanceCommand(
  action: MaintenanceAction,
  options: MaintenanceCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const { apply, without, acceptOutage, interruption } = options
  const [node = ''] = options.positionals
  const hold = parseAlertHold(options)
  const { lab, target, renderers, onHosts } = await openLab(`maintenance ${action}`, options, terminal, transport)
  refuseUnknownHostNames(target, [node], `quorate maintenance ${action}`)
  refuseUnknownHostNames(target, without, '--without')
  refuseUnknownDowntimeOutages(acceptOutage, target)
  const refuse = (what: string, next: string) => usageError('usage', `quorate maintenance ${action}`, { what, next })
  if (target.hosts[node]?.kind !== 'node') throw refuse(`${node} is a guest`, 'name a node')
  if (without.includes(node)) throw refuse(`${node} is also listed in --without`, `omit ${node} from --without`)
  const deployerHosts = await findDeployerHosts(omitNodesOfGuests(target), transport)
  const given = { lab, target, node, apply, without, acceptOutage, deployerHosts, interruption, ...hold }
  const guests = Object.keys(target.hosts).filter((host) => target.hosts[host]?.kind === 'guest')
  const waitForNode = (hosts: InspectedHosts) => waitUntilNodeAnswers(hosts, target, node)
  let liveTarget = target
  const run = async (hosts: InspectedHosts) => {
    const { session, commands, clock, facts, stopped } = hosts
    liveTarget = await addLiveStorageUsers(commands, target, (host) => facts.get(host)?.pve?.isMounted === true)
    const request = {
      ...given,
      ...hosts,
      ...(await detectCephForUpdate(session, target, facts, options.acceptCephCheck)),
      target: apply ? liveTarget : await omitUndeployedProbes(hosts, liveTarget),
      queryHaState: async () => (await inspectHaState(node, session)).ha,
      without: [...without, ...stopped.keys()],
      command: `maintenance ${action} ${node}`,
      unattended: false,
      releases: listDebianReleases(facts),
      checkGroupHealth: createGroupHealthCheck(session, clock),
    }
    return await runMaintenance(request, action)
  }
  let outcome: MaintenanceOutcome
  try {
    if (action === 'end' && apply) await onHosts(waitForNode, { apply: false, without: [...without, ...guests] })
    outcome = await onHosts(run)
  } catch (error) {
    const { failure, exit } = asFailure(error)
    const nothingDone = { operations: [], state: null, down: [], guestNodes: {}, alertsHeldUntil: null, refusals: [] }
    outcome = { ...nothingDone, failure, exit }
  }
  const secondFailures = action === 'start' ? analyzeSecondFailures(lab, liveTarget, renderers, node, outcome) : []
  const withoutUps = action === 'start' ? listUpsDependants(lab, node) : []
  const report = { format: 1, lab: lab.name, node, action, apply, ...outcome, secondFailures, withoutUps } as const
  keepWarnings(terminal, listMaintenanceWarnings(report))
  printResult(terminal, options.json && report, () => formatMaintenanceReport(report))
  if (outcome.failure !== null) throw new FailureError(outcome.failure, outcome.exit)
  return 0
}

async function omitUndeployedProbes({ facts, report }: InspectedHosts, target: LabRendering): Promise<LabRendering> {
  const notes = new Set<string>()
  const mayRun = await createDryRunFilter(target, facts, (note) => notes.add(note))
  const filtered = filterHealthChecks(target, mayRun)

  for (const note of notes) report({ kind: 'warning', detail: `not checked yet: ${note}` })
  return filtered
}

function parseAlertHold({ holdAlerts }: MaintenanceCommandOptions): { readonly holdAlertsHours?: number } {
  if (holdAlerts === undefined) return {}
  if (/^\d{1,4}$/.test(holdAlerts)) return { holdAlertsHours: Number(holdAlerts) }
  const what = `${JSON.stringify(holdAlerts)} is not a number of hours`
  throw usageError('usage', '--hold-alerts', { what, next: 'use a whole number, for example --hold-alerts 72' })
}

/** A guest that runs quorate may have left its node in the lab, so only the cluster can tell which node it needs. */
function omitNodesOfGuests(target: LabRendering): LabRendering {
  const hosts = mapValues(target.hosts, (bundle) => ({ ...bundle, way: { ...bundle.way, via: [] } }))
  return { ...target, hosts }
}
