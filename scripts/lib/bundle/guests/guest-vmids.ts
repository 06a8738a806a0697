import type { LabRendering } from '../rendering.ts'

/** The VMIDs of the lab's guests on Proxmox VE, by name. */
export function listGuestVmids({ guestOrder, guestVmids = {} }: LabRendering): ReadonlyMap<string, number> {
  return new Map(guestOrder?.map(({ name, vmid }) => [name, vmid]) ?? Object.entries(guestVmids))
}
