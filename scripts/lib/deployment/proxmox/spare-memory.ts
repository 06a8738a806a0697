/** Decides how much memory a node can give to a guest that is migrated or restored there. */
import { mapConcurrently } from '../map-concurrently.ts'
import type { PveClusterGuestSummary } from './guests.ts'
import { queryPveObject, type PveQueryRunner } from './pvesh.ts'

interface Arrival {
  readonly guest: Pick<PveClusterGuestSummary, 'isRunning' | 'memoryBytes'>
  readonly to: string
}

/** Keeps guests that go to the same node from being given the same memory. */
export interface MemoryLedger {
  querySpareBytes(node: string): Promise<number>
  /** The node with the most to spare comes first. */
  rankNodes(nodes: readonly string[]): Promise<readonly string[]>
  /** Records a planned or finished migration, after the query for its target. */
  reserve(arrival: Arrival): void
}

const reserveBytes = 2 ** 30
const printArcStats = ['sh', '-c', 'cat "${QUORATE_ROOT-}/proc/spl/kstat/zfs/arcstats"']

/**
 * Returns the memory that a node can give to another guest while keeping 1 GiB free, or -Infinity if the node does not
 * report its memory.
 *
 * Proxmox VE 8 and 9 count ZFS's cache as used, because Linux does, and the status of a node does not have its size
 * (pve-common, read_meminfo; pve-manager, API2/Nodes.pm).
 */
export async function querySpareMemoryBytes(commands: PveQueryRunner, node: string): Promise<number> {
  const { number } = (await queryPveObject(commands, node, `/nodes/${node}/status`)).object('memory')
  const { exit, stdout } = await commands.query(node, printArcStats)
  const arcBytes = exit === 0 ? parseReclaimableArcBytes(stdout) : 0
  const usedBytes = number('used') - (arcBytes <= number('used') ? arcBytes : 0)
  const spareBytes = number('total') - usedBytes - reserveBytes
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

/**
 * A guest that has just arrived uses only some of its memory, so the node's own figure would give the rest away again.
 * Its full size is therefore taken from the figure of before the first arrival, which does not count it twice.
 */
export function createMemoryLedger(commands: PveQueryRunner, planned: readonly Arrival[] = []): MemoryLedger {
  const arrivals = [...planned]
  const bytesBefore = new Map<string, number>()
  async function querySpareBytes(node: string): Promise<number> {
    const bytesNow = await querySpareMemoryBytes(commands, node)
    const reservedBytes = arrivals
      .filter(({ guest, to }) => to === node && guest.isRunning)
      .reduce((sum, { guest }) => sum + guest.memoryBytes, 0)
    if (reservedBytes === 0 || !bytesBefore.has(node)) bytesBefore.set(node, bytesNow)
    return Math.min(bytesNow, bytesBefore.get(node)! - reservedBytes)
  }
  return {
    querySpareBytes,
    reserve: (arrival) => void arrivals.push(arrival),
    async rankNodes(nodes) {
      const spareBytes = await mapConcurrently(nodes, querySpareBytes)
      return nodes.toSorted((a, b) => spareBytes[nodes.indexOf(b)]! - spareBytes[nodes.indexOf(a)]!)
    },
  }
}
