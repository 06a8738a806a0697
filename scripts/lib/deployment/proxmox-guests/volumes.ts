/**
 * Queries the contents of a node's storages. Both functions throw a FailureError with Proxmox VE's message if a storage
 * cannot be read.
 */
import pLimit from 'p-limit'
import { mapConcurrently } from '../map-concurrently.ts'
import type { HostCommandRunner } from '../host/command-runner.ts'
import { queryPveApi, pveApiValueToString } from '../proxmox-cluster/pvesh-api.ts'

/**
 * Returns the volume IDs of a VMID's disks and backups on all online storages, for example
 * "local:backup/vzdump-lxc-110-2026_12_24-01_00_02.tar.zst".
 */
export async function listVmidVolumes(
  commands: HostCommandRunner,
  node: string,
  vmid: number,
): Promise<readonly string[]> {
  const storages = await queryPveApi(commands, node, `/nodes/${node}/storage`, '--enabled', '1')
  const online = storages.filter(({ active }) => pveApiValueToString(active) !== '0')
  // Limit concurrency, because each call starts a Perl process that uses 130 MiB.
  const limit = pLimit(4)
  const contents = await mapConcurrently(online, ({ storage }) =>
    limit(() =>
      queryPveApi(
        commands,
        node,
        `/nodes/${node}/storage/${pveApiValueToString(storage)}/content`,
        '--vmid',
        String(vmid),
      ),
    ),
  )
  // Proxmox VE lists the content types "import" and "snippets" for every VMID (pve-storage 9.1.7).
  const matching = contents.flat().filter((row) => pveApiValueToString(row['vmid']) === String(vmid))
  return matching.map(({ volid }) => pveApiValueToString(volid))
}

/** Returns the virtual size of a disk image, or 0 if the storage does not report it. */
export async function queryImageSizeBytes(commands: HostCommandRunner, node: string, volume: string): Promise<number> {
  const [image] = await queryPveApi(commands, node, `/nodes/${node}/storage/${volume.split(':')[0]}/content/${volume}`)
  return Number(image?.['size']) || 0
}
