/** The disk, mounts and fresh identity that all real nodes of a rehearsal get. */
import { mkdir } from 'node:fs/promises'
import { command } from '../command.ts'
import type { Hypervisor } from '../machines/hypervisor.ts'
import { sharedFolder, type RealNodes } from './real-node.ts'

/** Room for guests and their backups. Memory is taken only as it is used. */
const diskMib = 6144

/** What an image has of the identity of a node, if it has ever been booted. A name that ends in * is a prefix. */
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

/** `shared`: where the directory that all nodes share is mounted on this machine. */
export async function hypervisorFor({ files }: RealNodes, shared: string): Promise<Hypervisor> {
  await mkdir(shared)
  await command(['mount', '-t', 'tmpfs', '-o', `size=${diskMib}m,mode=755`, 'twin-shared', shared])
  return { diskMib, removed: identityPaths, writable: { [sharedFolder]: shared }, readOnly: files }
}
