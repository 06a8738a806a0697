/** A Debian server with LVM, empty disks and by default OpenZFS, but without Proxmox VE. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { nics } from './harness/machine.ts'
import { createNetwork } from './harness/network.ts'
import { gatewayAddress, Server, serverAddress, type Preinstalled } from './server.ts'

export interface StorageServer {
  readonly server: Server
  close(): Promise<void>
}

/** The paths of the empty disks in the VM. Each has 512 MiB. */
export const spareDisks = [0, 1, 2, 3].map((index) => `/dev/disk/by-id/virtio-spare${index}`)

/** These units only make the boot longer. An empty file masks a unit. */
const maskedUnits = [
  ['blk-availability', 'e2scrub_reap', 'grub-common', 'getty@', 'serial-getty@', 'zfs-share'].map(
    (name) => `${name}.service`,
  ),
  ['apt-daily', 'apt-daily-upgrade', 'dpkg-db-backup', 'e2scrub_all', 'fstrim'].map((name) => `${name}.timer`),
].flat()

const storageFiles = {
  ...Object.fromEntries(maskedUnits.map((unit) => [`/etc/systemd/system/${unit}`, ''])),
  // udev can fail to open a zvol while a pool is being imported ("Unknown error 512"), and the unit then waits ten minutes for its link.
  '/etc/systemd/system/zfs-volume-wait.service': '',
  // No test of storage needs a late mount.
  '/usr/local/sbin/wait-for-other-jobs': '#!/bin/sh\n',
  // ifupdown2 needs 18 seconds of the emulated processor.
  '/etc/systemd/system/networking.service.d/plain.conf': `[Service]
ExecStart=
ExecStart=/bin/sh -c 'until ip address add ${serverAddress}/24 dev ${nics.connected}; do sleep 3; done; ip link set ${nics.connected} up'
ExecStop=
`,
}

export async function startStorageServer(preinstalled: Preinstalled): Promise<StorageServer> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-vm-'))
  const server = new Server(folder, await createNetwork(`${gatewayAddress}/24`))
  const close = async () => {
    await server.cutPower()
    server.network.close()
    await rm(folder, { recursive: true, force: true })
  }
  try {
    const { system = 'storage' } = preinstalled
    const modules = system === 'storage' ? 'zfs\ndm-thin-pool\n' : 'dm-thin-pool\n'
    const files = { ...storageFiles, '/etc/modules-load.d/storage.conf': modules, ...preinstalled.files }
    await server.install('/srv', { ...preinstalled, system, files })
    for (let count = 0; count < spareDisks.length; count += 1) await server.addDisk(512)
    await server.boot()
    return { server, close }
  } catch (error) {
    await close()
    throw error
  }
}
