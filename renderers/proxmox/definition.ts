/** The parts of services/proxmox.yaml, and the nodes and guests that it applies to. */
import { listNodes, serviceDefinition, type Lab, type Host } from '../renderer.ts'
import type { ProxmoxService } from './schema.ts'

export type PveDatacenterOptions = NonNullable<ProxmoxService['datacenter']>

export type PveStorageDefinition = NonNullable<ProxmoxService['storage']>[string]

export type PveRealmDefinition = NonNullable<ProxmoxService['realms']>[string]

export type PveAclEntry = NonNullable<ProxmoxService['access']>[number]

export type PveHaDefinition = NonNullable<ProxmoxService['ha']>

export type PveHaResource = PveHaDefinition['resources'][string]

export type HaNodePlacementRule = NonNullable<PveHaDefinition['placement']>[string]

export type PveGuestOptionsDefinition = NonNullable<ProxmoxService['guests']>[string]

export type PveBackupsDefinition = NonNullable<ProxmoxService['backups']>

export function proxmoxService(lab: Lab): ProxmoxService | null {
  return serviceDefinition<ProxmoxService>(lab, 'proxmox')
}

export function findStorageDefinition(lab: Lab, id: string): PveStorageDefinition | undefined {
  const storages = proxmoxService(lab)?.storage ?? {}
  return Object.hasOwn(storages, id) ? storages[id] : undefined
}

export function proxmoxNodes(lab: Lab): readonly Host[] {
  return listNodes(lab).filter(({ platform }) => platform === 'proxmox')
}

export function proxmoxNodeNames(lab: Lab): readonly string[] {
  return proxmoxNodes(lab).map(({ name }) => name)
}

export type VmOrContainerHost = Host & { readonly guest: NonNullable<Host['guest']> }

export function listLabGuests(lab: Lab): readonly VmOrContainerHost[] {
  return Object.values(lab.hosts).filter((host): host is VmOrContainerHost => host.guest !== null)
}

export function listGuestNamesAndTags(lab: Lab): readonly string[] {
  return listLabGuests(lab).flatMap(({ name, tags }) => [name, ...tags])
}

/** Returns the guests that match any of these names or tags. */
export function selectGuestsByNameOrTag(lab: Lab, names: readonly string[]): readonly VmOrContainerHost[] {
  const selectors = new Set(names)
  return listLabGuests(lab).filter(({ name, tags }) => selectors.has(name) || tags.some((tag) => selectors.has(tag)))
}

/** Returns null if the lab has no guest with this VMID. */
export function findGuestNameByVmid(lab: Lab, vmid: string): string | null {
  return Object.values(lab.hosts).find(({ guest }) => String(guest?.vmid) === vmid)?.name ?? null
}
