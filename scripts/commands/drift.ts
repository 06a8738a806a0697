/** `quorate drift`: compares the hosts with what was last deployed to them. Needs no secrets. */
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { hasStuckRollback, haveAllHostsAnswered, type LabDriftStatus } from '../lib/procedures/status/drift.ts'
import type { ExitCode } from '../lib/failure.ts'
import { formatDriftReport } from '../lib/review/text/lab-state-text.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import { sshConnectorAndClock } from '../cli/host-transport.ts'
import { queryHostsDeploymentStatus, type StatusCommandOptions } from '../cli/query-status.ts'

/**
 * Returns 0 if every file and unit is as deployed, 1 if there is drift, and 4 if a host should answer and does not, or
 * its rollback is stuck.
 */
export async function runDriftCommand(
  options: StatusCommandOptions,
  terminal: TerminalOutput,
  transport = sshConnectorAndClock,
): Promise<ExitCode> {
  const state = await queryHostsDeploymentStatus(options, terminal, false, transport)
  const document = options.json && sortKeysDeep(buildDriftJsonOutput(state))
  return printResult(terminal, document, () => formatDriftReport(state), toDriftExitCode(state))
}

function toDriftExitCode(state: LabDriftStatus): ExitCode {
  if (hasStuckRollback(state)) return 4
  if (state.missingGuests !== undefined || state.disks !== undefined) return 1
  const states = Object.values(state.hosts)
  if (states.some(({ drift: files, units, behind }) => files.length > 0 || units !== undefined || behind !== undefined))
    return 1
  return haveAllHostsAnswered(state) ? 0 : 4
}

export function buildDriftJsonOutput({
  format,
  lab,
  hosts,
  settings,
  disks,
  missingGuests,
  pausedPruning,
  stoppedGuests,
}: LabDriftStatus) {
  const entries = Object.entries(hosts).map(
    ([host, { reachable, why, commit, behind, drift: files, units, stuckRollback }]) => [
      host,
      {
        reachable,
        why,
        commit,
        drift: files,
        ...(units === undefined ? {} : { units }),
        ...(behind === undefined ? {} : { behind }),
        ...(stuckRollback === undefined ? {} : { stuckRollback }),
      },
    ],
  )
  return {
    format,
    lab,
    hosts: Object.fromEntries(entries) as Record<string, unknown>,
    ...(settings && { settings }),
    ...(disks && { disks }),
    ...(missingGuests && { missingGuests }),
    ...(pausedPruning && { pausedPruning }),
    ...(stoppedGuests && { stoppedGuests }),
  }
}
