/** Resolves the rules that keep guests on different nodes. */
import { serviceDefinition, type Lab } from '../../renderer.ts'
import type { PveHaDefinition } from '../definition-types.ts'
import { selectGuestsByNameOrTag } from '../guests/select-guests.ts'
import type { ProxmoxService } from '../schema.ts'

export function antiAffinityVmids(lab: Lab): Readonly<Record<string, readonly number[]>> {
  const rules = Object.entries(serviceDefinition<ProxmoxService>(lab, 'proxmox')?.antiAffinity ?? {})
  return Object.fromEntries(
    rules.map(([name, names]) => [name, selectGuestsByNameOrTag(lab, names).map(({ guest }) => guest.vmid)]),
  )
}

/**
 * Returns the rules that HA enforces, with only their HA guests. Proxmox VE 8 has no such rules, and 9 rejects a rule
 * with fewer than two resources (pve-ha-manager 5.2.0, Rules/ResourceAffinity.pm).
 */
export function listHaAntiAffinityRules(
  lab: Lab,
  resources: PveHaDefinition['resources'],
): readonly { readonly name: string; readonly guests: readonly string[] }[] {
  const service = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  if (service === null || service.version === 8) return []
  return Object.entries(service.antiAffinity ?? {}).flatMap(([name, names]) => {
    const all = selectGuestsByNameOrTag(lab, names).map((host) => host.name)
    const guests = all.filter((guest) => Object.hasOwn(resources, guest))
    return guests.length < 2 ? [] : [{ name, guests }]
  })
}
