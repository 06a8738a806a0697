/** Determines whether a deployment has brought every host of the lab to its commit. */
import { abbreviateHostList, isHostSelectedByOnlyOption } from '../hosts/host-selection.ts'
import type { DeployOutcome } from '../engine/outcome.ts'
import type { DeployRequest } from '../engine/request.ts'
import { inflect } from '../../../renderers/shared/words.ts'

/** The detail in a host's outcome. */
export const skippedForMaintenance = 'skipped (maintenance)'

export type AllHostsDeployedStatus =
  | { readonly kind: 'complete' }
  /**
   * `why` is a sentence that explains why not every host counts as being at the commit. Null if the run's outcome
   * already explains that.
   */
  | { readonly kind: 'partial'; readonly why: string | null }

/**
 * A host has reached the commit if it was inspected and is up to date. `hosts` are the hosts in the lab definition. So
 * a failed host that was removed from the lab and skipped by the run is not considered.
 */
export function checkAllHostsReachedCommit(
  outcome: DeployOutcome,
  request: Pick<DeployRequest, 'apply' | 'only' | 'without'>,
  hosts: readonly string[],
): AllHostsDeployedStatus {
  // A failed task leaves every file deployed, and must not hold back the commit that fixes it.
  const areFilesDeployed = outcome.exit === 0 || outcome.failure?.code === 'task-failed'
  if (!request.apply || !areFilesDeployed) return { kind: 'partial', why: null }
  const isSkipped = (host: string) =>
    request.without.includes(host) || outcome.hosts[host]?.detail === skippedForMaintenance
  const omitted = hosts.filter((host) => isSkipped(host) || !isHostSelectedByOnlyOption(request, host))
  const unknown = hosts.filter((host) => !omitted.includes(host) && !isUpToDate(outcome, host))
  const reasons = [
    ...(omitted.length === 0 ? [] : [`${abbreviateHostList(omitted)} ${inflect(omitted, 'was', 'were')} skipped`]),
    ...(unknown.length === 0 ? [] : [`the state of ${abbreviateHostList(unknown)} is unknown`]),
  ]
  return reasons.length === 0 ? { kind: 'complete' } : { kind: 'partial', why: reasons.join('; ') }
}

function isUpToDate({ hosts }: DeployOutcome, host: string): boolean {
  const result = hosts[host]?.outcome
  return result === 'applied' || result === 'unchanged'
}
