/** "--only": the hosts that a run is about. All others stay as they are. */
import type { Rendering } from '../bundle/rendering.ts'
import { refuseUnknownHosts } from '../bundle/unknown-hosts.ts'
import type { DeployRequest } from './request.ts'

/** Whether the run is about this host. */
export function isAsked({ only }: Pick<DeployRequest, 'only'>, host: string): boolean {
  return only.length === 0 || only.includes(host)
}

/** The target, in which the other hosts hold what they hold. Throws a FailureError (exit 2) for a name that the lab does not know. */
export function onlyAsked({ only, target }: DeployRequest, before: Rendering, hosts: Iterable<string>): Rendering {
  refuseUnknownHosts(target, only, '--only', 'nothing was changed')
  if (only.length === 0) return target
  const others = [...hosts].filter((host) => !only.includes(host))
  const held = others.flatMap((host) => (before.hosts[host] === undefined ? [] : [[host, before.hosts[host]] as const]))
  const wanted = Object.entries(target.hosts).filter(([host]) => !others.includes(host))
  return { ...target, hosts: Object.fromEntries([...held, ...wanted].toSorted(([a], [b]) => (a < b ? -1 : 1))) }
}
