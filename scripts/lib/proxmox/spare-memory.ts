/** Decides how much memory a node can give to a guest that is migrated or restored there. */
import { mapConcurrently } from '../map-concurrently.ts'
import type { GuestSummary } from './guests.ts'
import { queryPveObject, type PveQueryRunner } from './pvesh.ts'

/** A migration that is planned, but has not run. Afterwards the target's own figure includes the guest. */
interface Arrival {
  readonly guest: Pick<GuestSummary, 'isRunning' | 'memoryBytes'>
  readonly to: string
}

const reserveBytes = 2 ** 30
const printArcStats = ['sh', '-c', 'cat "${QUORATE_ROOT-}/proc/spl/kstat/zfs/arcstats"']

/**
 * Returns the memory that a node can give to another guest after the `planned` ones while keeping 1 GiB free, or
 * -Infinity if the node does not report its memory.
 *
 * Proxmox VE 8 and 9 count ZFS's cache as used, because Linux does, and the status of a node does not have its size
 * (pve-common, read_meminfo; pve-manager, API2/Nodes.pm).
 */
export async function querySpareMemoryBytes(
  commands: PveQueryRunner,
  node: string,
  planned: readonly Arrival[] = [],
): Promise<number> {
  const { number } = (await queryPveObject(commands, node, `/nodes/${node}/status`)).object('memory')
  const { exit, stdout } = await commands.query(node, printArcStats)
  const arcBytes = exit === 0 ? parseReclaimableArcBytes(stdout) : 0
  const usedBytes = number('used') - (arcBytes <= number('used') ? arcBytes : 0)
  let spareBytes = number('total') - usedBytes - reserveBytes
  for (const { guest, to } of planned) if (to === node && guest.isRunning) spareBytes -= guest.memoryBytes
  return Number.isNaN(spareBytes) ? -Infinity : spareBytes
}

/** ZFS shrinks its cache down to c_min when programs need the memory. Returns 0 unless each figure appears once. */
export function parseReclaimableArcBytes(arcstats: string): number {
  const read = (name: string) => {
    const values = arcstats.match(new RegExp(String.raw`(?<=^${name}[ \t]+\d+[ \t]+)\d+$`, 'gm'))
    return values?.length === 1 ? Number(values[0]) : Number.NaN
  }
  return Math.max(0, read('size') - read('c_min')) || 0
}

/** The node with the most to spare comes first. */
export async function rankNodesBySpareMemory(
  commands: PveQueryRunner,
  nodes: readonly string[],
  planned: readonly Arrival[],
): Promise<readonly string[]> {
  const spareBytes = await mapConcurrently(nodes, (node) => querySpareMemoryBytes(commands, node, planned))
  return nodes.toSorted((a, b) => spareBytes[nodes.indexOf(b)]! - spareBytes[nodes.indexOf(a)]!)
}
