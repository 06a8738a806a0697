/** Says which users and devices can reach which hosts, and what a change adds or takes away. */
import { defineEffect, selectHosts, serviceDefinition, setDifference, type Lab, type LabEffect } from '../renderer.ts'
import { sortedEntries, unique } from '../shared/collections.ts'
import { parsePortLists } from '../shared/network/ports.ts'
import { inflect } from '../shared/words.ts'
import type { ZerotierService } from './schema.ts'

/** One device of a user. */
export type Visitor = {
  readonly user: string
  readonly device: string
  /** By host or virtual IP, the ports that the device can reach, such as "tcp 8006". */
  readonly reach: Readonly<Record<string, readonly string[]>>
}

export function listVisitors(lab: Lab): readonly Visitor[] {
  const { users = {}, access = {} } = serviceDefinition<ZerotierService>(lab, 'zerotier') ?? {}
  return sortedEntries(users).flatMap(([user, devices]) => {
    const reach = new Map<string, readonly string[]>()
    for (const [, rule] of sortedEntries(access)) {
      if (!rule.users.includes(user)) continue
      const ports = parsePortLists(rule).flatMap((traffic) =>
        traffic.ports.map((port) => `${traffic.protocol} ${[port].flat().join('–')}`),
      )
      const targets = selectHosts(lab, rule.hosts ?? []).map(({ name }) => name)
      if (rule.address !== undefined) targets.push(`the virtual IP ${rule.address} of ${rule.network}`)
      for (const target of targets) reach.set(target, unique([...(reach.get(target) ?? []), ...ports]))
    }
    return devices.map((device) => ({ user, device, reach: Object.fromEntries(reach) }))
  })
}

const granted = defineEffect('access-granted', 'notice', 'Grants ZeroTier access to', 'user')
const revoked = defineEffect('access-revoked', 'notice', 'Revokes ZeroTier access of', 'user')

export function describeVisitorChanges(before: Lab, after: Lab): readonly LabEffect[] {
  const [old, next] = [listVisitors(before), listVisitors(after)]
  return [
    ...compareVisitors(next, old).map(({ user, what }) => granted(user, `${user} can reach ${what}.`)),
    ...compareVisitors(old, next).map(({ user, what }) => revoked(user, `${user} can no longer reach ${what}.`)),
  ]
}

/** Returns the access that `one` allows and `other` does not. A user's devices with the same access share an entry. */
export function compareVisitors(
  one: readonly Visitor[],
  other: readonly Visitor[],
): readonly { readonly user: string; readonly what: string }[] {
  const differences = one.flatMap(({ user, device, reach }) => {
    // A device keeps its access if it only moves to another user.
    const same = other.filter((visitor) => visitor.device === device)
    const targets = describeTargets(reach, same)
    return targets === '' ? [] : [{ user, device, targets }]
  })

  return [...Map.groupBy(differences, ({ user, targets }) => `${user} ${targets}`).values()].map((group) => {
    const { user, targets } = group[0]!
    const devices = group.map(({ device }) => device)
    return { user, what: `${targets} over ZeroTier, with the ${inflect(devices, 'device')} ${devices.join(', ')}` }
  })
}

/** For example "pve1, pve2 (tcp 8006) and wiki (tcp 80, tcp 443)". Leaves out what `except` can reach. */
function describeTargets(reach: Visitor['reach'], except: readonly Visitor[]): string {
  const known = except.flatMap((visitor) => Object.entries(visitor.reach))
  const targets = sortedEntries(reach).map(([target, ports]) => {
    const knownPorts = known.flatMap(([name, each]) => (name === target ? each : []))
    return { target, ports: setDifference(ports, knownPorts).join(', ') }
  })

  return [...Map.groupBy(targets, ({ ports }) => ports)]
    .filter(([ports]) => ports !== '')
    .map(([ports, group]) => `${group.map(({ target }) => target).join(', ')} (${ports})`)
    .join(' and ')
}
