/** The lab's `timeoutFactor`, by which time limits are multiplied. It is in no bundle, so changing it changes no host. */
import type { Lab, PerHost } from '../../../renderers/renderer.ts'

/** The limit for a job whose duration depends on the amount of data, such as a backup or an update. */
export const longJobHours = 12

export interface TimeoutFactors {
  /** Also applies to hosts outside the lab, such as a quorum device or a node that is leaving. */
  readonly lab: number
  /** The hosts whose factor differs. */
  readonly hosts: PerHost<number>
}

/** A guest without a factor has that of its node. Returns null if every factor is 1. */
export function collectTimeoutFactors({ hosts, timeoutFactor: lab = 1 }: Lab): TimeoutFactors | null {
  const differing = Object.values(hosts).flatMap((host) => {
    const factor = host.timeoutFactor ?? hosts[host.guest?.node ?? host.name]?.timeoutFactor ?? lab
    return factor === lab ? [] : [[host.name, factor] as const]
  })
  return lab === 1 && differing.length === 0 ? null : { lab, hosts: Object.fromEntries(differing) }
}

/** The highest factor of `hosts`. Without hosts, the highest of all, for waits that depend on the whole cluster. */
export function timeoutFactor(
  { timeoutFactors: factors }: { readonly timeoutFactors?: TimeoutFactors | undefined },
  ...hosts: readonly string[]
): number {
  if (factors === undefined) return 1
  if (hosts.length === 0) return Math.max(factors.lab, ...Object.values(factors.hosts))
  return Math.max(...hosts.map((host) => (Object.hasOwn(factors.hosts, host) ? factors.hosts[host]! : factors.lab)))
}
