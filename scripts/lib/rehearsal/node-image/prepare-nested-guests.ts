/** Prepares the disk size, mounts and identity reset for all nodes that boot from a node image. */
import { mkdir } from 'node:fs/promises'
import { runProcessOrThrow } from '../run-process.ts'
import type { HypervisorSettings } from '../machines/nested-guests.ts'
import { rehearsalSharedStoragePath, type NodeImageSetup } from './node-files.ts'

/** Large enough for guests and their backups. Memory is taken only as the disk fills. */
const diskMib = 6144

/** Files that identify a node, which an image has if it was ever booted. A name that ends in * matches by prefix. */
const identityPaths: readonly string[] = [
  '/etc/corosync/authkey',
  '/etc/corosync/corosync.conf',
  '/etc/network/interfaces.new',
  '/etc/ssh/ssh_host_*',
  '/etc/ssh/ssh_known_hosts',
  '/root/.ssh',
  '/var/lib/corosync/ringid_*',
  '/var/lib/pve-cluster/config.db*',
  '/var/lib/quorate',
]

/** `shared` is the mount point on this machine for the directory that all nodes share. */
export async function prepareHypervisorSettings(
  { files }: NodeImageSetup,
  shared: string,
): Promise<HypervisorSettings> {
  await mkdir(shared)
  await runProcessOrThrow(['mount', '-t', 'tmpfs', '-o', `size=${diskMib}m,mode=755`, 'twin-shared', shared])
  return { diskMib, removed: identityPaths, writable: { [rehearsalSharedStoragePath]: shared }, readOnly: files }
}
