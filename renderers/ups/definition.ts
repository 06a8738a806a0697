/** Reads services/ups.yaml, and applies the defaults that several files need. */
import { selectHosts, serviceDefinition, type Host, type Lab } from '../renderer.ts'
import type { UpsService } from './schema.ts'

export const nutPort = 3493

export function upsDefinition(lab: Lab): UpsService | null {
  return serviceDefinition<UpsService>(lab, 'ups')
}

/** Guests in a group are left out, because their node shuts them down. */
export function listFedNodes(lab: Lab): readonly Host[] {
  return selectHosts(lab, upsDefinition(lab)?.feeds ?? []).filter(({ kind }) => kind === 'node')
}

/** Returns the nodes that connect to `host` over the network. */
export function listUpsClients(lab: Lab, { host }: UpsService): readonly Host[] {
  return listFedNodes(lab).filter(({ name }) => name !== host)
}

export function upsNetwork(lab: Lab, { network }: UpsService): string {
  return network ?? lab.management.network
}
