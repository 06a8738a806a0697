/** Implements --only, which limits a run to some hosts and leaves all others unchanged. */
import type { LabRendering } from '../bundle/rendering.ts'
import { refuseUnknownHostNames } from '../bundle/select-hosts.ts'
import { filterValues, sortedEntries } from '../../../renderers/shared/collections.ts'

export interface HostSelection {
  /** The desired state of the hosts. */
  readonly target: LabRendering
  /** Limits the run to these hosts. Empty means all hosts. */
  readonly only: readonly string[]
}

export function isSelectedByOnly({ only }: Pick<HostSelection, 'only'>, host: string): boolean {
  return only.length === 0 || only.includes(host)
}

/**
 * Returns the target with unselected hosts reset to their deployed state. Throws a FailureError (exit 2) for a host
 * name that is not in the lab.
 */
export function limitTargetToSelectedHosts(
  { only, target }: HostSelection,
  before: LabRendering,
  hosts: Iterable<string>,
): LabRendering {
  refuseUnknownHostNames(target, only, '--only', 'nothing was changed')
  if (only.length === 0) return target
  const others = [...hosts].filter((host) => !only.includes(host))
  const unchanged = filterValues(before.hosts, (_, host) => others.includes(host))
  const wanted = filterValues(target.hosts, (_, host) => !others.includes(host))
  return { ...target, hosts: Object.fromEntries(sortedEntries({ ...unchanged, ...wanted })) }
}

/** Shortens a long list, for example to "n1, n2, n3, n4 and 8 more". */
export function abbreviateHostList(hosts: readonly string[]): string {
  return hosts.length > 5 ? `${hosts.slice(0, 4).join(', ')} and ${hosts.length - 4} more` : hosts.join(', ')
}
