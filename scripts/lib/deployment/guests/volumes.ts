/** What the storages of a node hold. Both functions throw a FailureError with Proxmox VE's message if a storage cannot be read. */
import pLimit from 'p-limit'
import { allOf } from '../all-of.ts'
import type { Commands } from '../host/commands.ts'
import { apiRows, textOf } from '../cluster/api.ts'

/** The disks and backups of a VMID on the storages that are online, as volume IDs: "local:backup/vzdump-lxc-110-2026_12_24-01_00_02.tar.zst". */
export async function volumesOf(commands: Commands, node: string, vmid: number): Promise<readonly string[]> {
  const stores = await apiRows(commands, node, `/nodes/${node}/storage`, '--enabled', '1')
  const online = stores.filter(({ active }) => textOf(active) !== '0')
  // Each call is a Perl process of 130 MiB.
  const limit = pLimit(4)
  const contents = await allOf(online, ({ storage }) =>
    limit(() => apiRows(commands, node, `/nodes/${node}/storage/${textOf(storage)}/content`, '--vmid', String(vmid))),
  )
  // Proxmox VE lists the content types "import" and "snippets" for every VMID (pve-storage 9.1.7).
  const own = contents.flat().filter((row) => textOf(row['vmid']) === String(vmid))
  return own.map(({ volid }) => textOf(volid))
}

/** The virtual size of a disk image in bytes; 0 if the storage does not say. */
export async function imageBytes(commands: Commands, node: string, volume: string): Promise<number> {
  const [image] = await apiRows(commands, node, `/nodes/${node}/storage/${volume.split(':')[0]}/content/${volume}`)
  return Number(image?.['size']) || 0
}
