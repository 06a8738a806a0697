/** Chooses a node for a guest whose disks are on Ceph. Such a guest migrates without a replica. */
import { querySpareMemoryBytes, type PveClusterGuestSummary } from '../proxmox-cluster/pvesh-api.ts'
import type { RollingUpdateRequest } from './request.ts'
import { createMigrationCheck } from './unmovable-guests.ts'

/** Returns the suitable node with the most free memory, or null. */
export async function findCephMigrationTarget(
  request: RollingUpdateRequest,
  guest: PveClusterGuestSummary,
  nodes: readonly string[],
): Promise<string | null> {
  const { commands } = request
  const check = await createMigrationCheck(request, guest.node, [guest])
  const candidates: { readonly to: string; readonly spareBytes: number }[] = []
  for (const to of nodes.filter((node) => check.hasCephDisksSharedWith(guest, node)))
    candidates.push({ to, spareBytes: await querySpareMemoryBytes(commands, to) })
  for (const { to, spareBytes } of candidates.toSorted((a, b) => b.spareBytes - a.spareBytes)) {
    let obstacle =
      guest.memoryBytes > spareBytes ? 'it has too little free memory' : await check.findObstacle(guest, to)
    for (const bridge of check.listBridges(guest))
      if (obstacle === null && (await commands.query(to, ['ip', 'link', 'show', 'dev', bridge])).exit !== 0)
        obstacle = `it has no bridge ${bridge}`
    if (obstacle === null) return to
    request.reportProgress(guest.node, `${guest.vmid} cannot migrate to ${to}: ${obstacle}`)
  }
  return null
}
