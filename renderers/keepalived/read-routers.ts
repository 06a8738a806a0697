/** Determines which VRRP instances on running hosts belong to the same router. */
import type { RunningHost } from '../renderer.ts'
import { readVrrpInstances, type ImportedVrrpInstance } from './parse-conf.ts'

/**
 * Instances that share a virtual IP form one router, whatever their names. Names are unreliable because every tutorial
 * uses "VI_1", so two pairs of hosts may each have one. Each router gets a unique name.
 */
export function matchVrrpInstancesToRouters(hosts: readonly RunningHost[]): readonly ImportedVrrpInstance[] {
  const groups: ImportedVrrpInstance[][] = []
  for (const instance of readVrrpInstances(hosts)) {
    const group = groups.find((members) => members.some((other) => isSameRouter(other, instance)))
    if (group === undefined) groups.push([instance])
    else group.push(instance)
  }
  const names = new Set<string>()
  return groups.flatMap((members) => {
    const name = unusedName(members[0]?.router ?? '', names)
    names.add(name)
    return members.map((instance) => ({ ...instance, router: name }))
  })
}

/** On a single host, the IPv4 and IPv6 instances of a router are matched by name. */
function isSameRouter(instance: ImportedVrrpInstance, other: ImportedVrrpInstance): boolean {
  if (instance.host === other.host) return instance.router === other.router
  return instance.addresses.some((address) => other.addresses.includes(address))
}

function unusedName(wanted: string, taken: ReadonlySet<string>): string {
  let name = wanted
  for (let number = 2; taken.has(name); number++) name = `${wanted.slice(0, 28)}-${number}`
  return name
}
