/** Keeps guests from migrating to an older major version of Proxmox VE, which Proxmox does not support. Pure. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import type { HostDowntimeRequest } from './request.ts'

export function listDebianReleases(facts: ReadonlyMap<string, Pick<HostFacts, 'debian'>>): PerHost<number> {
  const releases = [...facts].map(([host, { debian }]) => [host, Number.parseInt(debian, 10)] as const)
  return Object.fromEntries(releases.filter(([, release]) => Number.isInteger(release)))
}

/** Null unless `to` is known to run an older major version than `from`. */
export function describeOlderTarget(
  { releases = {} }: Pick<HostDowntimeRequest, 'releases'>,
  from: string,
  to: string,
): string | null {
  const isOlder = (releases[to] ?? Infinity) < (releases[from] ?? 0)
  return isOlder ? `${to} runs an older major version of Proxmox VE than ${from}` : null
}
