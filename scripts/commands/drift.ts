/** `quorate drift`: compares the hosts with what was last deployed to them, and checks that it works. Needs no secrets. */
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { hasStuckRollback, type LabDriftStatus } from '../lib/procedures/status/drift.ts'
import { haveAllHostsAnswered } from '../lib/procedures/status/unanswered-hosts.ts'
import type { ExitCode } from '../lib/failure.ts'
import { formatDriftReport, listLeftOutApplications } from '../lib/review/text/lab-state-text.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import { sshTransport } from '../cli/host-transport.ts'
import { queryLabStatus, type StatusCommandOptions } from '../cli/query-status.ts'
import { mapValues, omitUndefined, unlessEmpty } from '../../renderers/shared/collections.ts'

/**
 * Returns 0 if everything is as deployed and works, 1 if there is drift or a fault, and 4 if a host should answer and
 * does not, or its rollback is stuck.
 */
export async function runDriftCommand(
  options: StatusCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const state = await queryLabStatus(options, terminal, false, transport, true)
  const document = options.json && sortKeysDeep(buildDriftJsonOutput(state))
  return printResult(terminal, document, () => formatDriftReport(state), toDriftExitCode(state))
}

function toDriftExitCode(state: LabDriftStatus): ExitCode {
  if (hasStuckRollback(state)) return 4
  if ((state.faults ?? state.missingGuests ?? state.replacedGuests ?? state.disks ?? state.unapplied) !== undefined)
    return 1
  if (listLeftOutApplications(state).length > 0) return 1
  for (const { drift, units, behind } of Object.values(state.hosts))
    if (drift.length > 0 || units !== undefined || behind !== undefined) return 1
  return haveAllHostsAnswered(state) ? 0 : 4
}

export function buildDriftJsonOutput(state: LabDriftStatus) {
  const { format, lab, faults, settings, disks, missingGuests, replacedGuests, pausedPruning, stoppedGuests } = state
  const hosts = mapValues(state.hosts, (host): unknown => {
    const { reachable, why, commit, drift, units, behind, stuckRollback } = host
    return { reachable, why, commit, drift, ...omitUndefined({ units, behind, stuckRollback }) }
  })
  const details = { faults, settings, disks, missingGuests, replacedGuests, pausedPruning, stoppedGuests }
  const leftOut = unlessEmpty(listLeftOutApplications(state))
  return { format, lab, hosts, ...omitUndefined({ ...details, unapplied: state.unapplied, leftOut }) }
}
