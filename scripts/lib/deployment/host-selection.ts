/** Implements --only, which limits a run to some hosts and leaves all others unchanged. */
import type { Rendering } from '../bundle/rendering.ts'
import { refuseUnknownHosts } from '../bundle/unknown-hosts.ts'
import type { DeployRequest } from './request.ts'

export function isSelectedByOnly({ only }: Pick<DeployRequest, 'only'>, host: string): boolean {
  return only.length === 0 || only.includes(host)
}

/**
 * Returns the target with unselected hosts reset to their deployed state. Throws a FailureError (exit 2) for a host
 * name that is not in the lab.
 */
export function limitToSelectedHosts(
  { only, target }: DeployRequest,
  before: Rendering,
  hosts: Iterable<string>,
): Rendering {
  refuseUnknownHosts(target, only, '--only', 'nothing was changed')
  if (only.length === 0) return target
  const others = [...hosts].filter((host) => !only.includes(host))
  const unchanged = others.flatMap((host) =>
    before.hosts[host] === undefined ? [] : [[host, before.hosts[host]] as const],
  )
  const wanted = Object.entries(target.hosts).filter(([host]) => !others.includes(host))
  return { ...target, hosts: Object.fromEntries([...unchanged, ...wanted].toSorted(([a], [b]) => (a < b ? -1 : 1))) }
}
