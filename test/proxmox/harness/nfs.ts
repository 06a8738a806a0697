/**
 * NFS servers for Proxmox VE's real storage plugin. The nodes share this machine's kernel, which need not have NFS, so
 * nfs.sh replaces the client programs. Unlike with NFS, a guest that is already running keeps its disks while the
 * server is down, and /proc/mounts shows ext4.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import client from './nfs.sh'
import type { ProxmoxNodes } from './nodes.ts'
import { readTestBedSettings } from './settings.ts'

export interface NfsServerOptions {
  /** As in the storage's "server". */
  readonly server: string
  readonly exports: readonly string[]
  /** The container or VM that is the server. Without it, the server is outside the lab. */
  readonly vmid?: number
  /** How long after the start of that guest the server answers. */
  readonly bootSeconds?: number
}

export interface NfsServer {
  /** Takes the server off the network, or puts it back. */
  setReachable(isReachable: boolean): void
}

/** Call it again after a node was reinstalled. The exported files are kept. */
export async function startNfsServer(nodes: ProxmoxNodes, options: NfsServerOptions): Promise<NfsServer> {
  const { server, exports, vmid, bootSeconds = 0 } = options
  const install = 'cat >/usr/sbin/mount.nfs; chmod 755 /usr/sbin/mount.nfs; ln -sf mount.nfs /usr/sbin/showmount'
  for (const node of nodes.names) await nodes.run(node, install, client.text)
  const folder = join(readTestBedSettings().folder, '.shared/nfs', server)
  for (const path of exports) mkdirSync(join(folder, 'files', path), { recursive: true })
  writeFileSync(join(folder, 'exports'), exports.map((path) => `${path} *\n`).join(''))

  let isReachable = true
  let lastDownAt = -Infinity
  const update = () => {
    const isRunning = vmid === undefined || hasGuestNic(nodes, vmid)
    if (!isRunning) lastDownAt = performance.now()
    const isOnline = isReachable && isRunning && performance.now() - lastDownAt >= bootSeconds * 1000
    if (isOnline) writeFileSync(join(folder, 'online'), '')
    else rmSync(join(folder, 'online'), { force: true })
  }
  update()
  if (vmid !== undefined) setInterval(update, 200).unref()
  return {
    setReachable(value) {
      isReachable = value
      update()
    },
  }
}

/** A guest's NIC exists on its node while the guest runs. */
function hasGuestNic({ names, twin }: ProxmoxNodes, vmid: number): boolean {
  return names.some((node) =>
    ['tap', 'veth'].some((kind) => existsSync(`/proc/${twin.machine(node).pid}/root/sys/class/net/${kind}${vmid}i0`)),
  )
}
