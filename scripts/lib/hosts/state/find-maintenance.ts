/** Finds in the hosts' facts which node is in maintenance, and which hosts are down with it. Pure. */
import type { LabRendering } from '../../bundle/rendering.ts'
import { createRunRefusedError } from '../../failure.ts'
import type { HostFacts } from './facts.ts'
import type { MaintenanceRecord } from './maintenance-record.ts'

type MaintenanceFacts = ReadonlyMap<string, Pick<HostFacts, 'maintenance'>>

/** The node's own copy comes first. */
export function listMaintenanceCopies(facts: MaintenanceFacts, node: string): readonly MaintenanceRecord[] {
  return [facts.get(node), ...facts.values()].flatMap((fact) =>
    fact?.maintenance?.node === node ? [fact.maintenance] : [],
  )
}

/**
 * Returns the record of the node among `hosts` that is in maintenance. A node's own copy is written first and removed
 * last, so the other copies count only while that node does not answer.
 */
export function findMaintenance(facts: MaintenanceFacts, hosts: object): MaintenanceRecord | undefined {
  const copies = [...facts].flatMap(([host, { maintenance }]) =>
    maintenance !== undefined && Object.hasOwn(hosts, maintenance.node) ? [{ host, maintenance }] : [],
  )
  const own = copies.find(({ host, maintenance }) => maintenance.node === host)
  return (own ?? copies.find(({ maintenance }) => !facts.has(maintenance.node)))?.maintenance
}

/** Returns the node, and the lab's guests that were stopped with it, are on it, or have yet to be created on it. */
export function listHostsDownForMaintenance(
  { node, down }: MaintenanceRecord,
  facts: ReadonlyMap<string, Pick<HostFacts, 'guests'>>,
  { hosts, guests = {} }: LabRendering,
): readonly string[] {
  const reported = [...facts.values()].flatMap((fact) => fact.guests ?? [])
  const currentNodes = new Map(reported.flatMap((guest) => (guest.node === null ? [] : [[guest.vmid, guest.node]])))
  const guestsOnNode = Object.keys(guests).filter(
    (name) => (currentNodes.get(guests[name]!.vmid) ?? guests[name]!.node) === node,
  )
  return [...new Set([node, ...down, ...guestsOnNode])].filter((host) => Object.hasOwn(hosts, host))
}

/** The node may be powered off at any moment. */
export function refuseStartInMaintenance(nodeInMaintenance: string | undefined, guest: string, node: string): void {
  if (node !== nodeInMaintenance) return
  const next = `run "quorate maintenance end ${node} --apply" first`
  throw createRunRefusedError(
    'node-in-maintenance',
    `${guest} would start on ${node}, which is in maintenance`,
    node,
    next,
  )
}
