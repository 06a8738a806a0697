import pLimit from 'p-limit'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { PveQueryRunner } from '../pvesh.ts'
import { listNodeStorages, listStorageVolumes } from '../storages.ts'

/**
 * Returns the volume IDs of a VMID's disks and backups on all online storages, for example
 * "local:backup/vzdump-lxc-110-2026_12_24-01_00_02.tar.zst". Throws a FailureError if a storage cannot be read.
 */
export async function listVmidVolumes(
  commands: PveQueryRunner,
  node: string,
  vmid: number,
  filter: { readonly vmid?: number } = { vmid },
): Promise<readonly string[]> {
  const online = (await listNodeStorages(commands, node)).filter(({ isActive }) => isActive)
  // Limit concurrency, because each call starts a Perl process that uses 130 MiB.
  const limit = pLimit(4)
  const contents = await mapConcurrently(online, ({ id }) =>
    limit(() => listStorageVolumes(commands, node, id, filter)),
  )
  return contents.flat().flatMap((volume) => (volume.vmid === vmid ? [volume.id] : []))
}
