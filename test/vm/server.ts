/** A freshly installed Debian server in a VM, with its serial console, its power switch and an SSH key that logs in as root. */
import { readFile, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { runProcess } from '../../scripts/lib/rehearsal/run-process.ts'
import { createDisk, listRootFiles, type DiskContents } from './harness/disk.ts'
import { execute } from './harness/execute.ts'
import { lateMount } from './harness/late-mount.ts'
import { nics, startMachine, type Hardware, type Machine } from './harness/machine.ts'
import type { Network } from './harness/network.ts'

export const serverName = 'n1'
export const serverAddress = '192.0.2.11'
export const gatewayAddress = '192.0.2.1'

const interfaces = `auto lo
iface lo inet loopback

auto ${nics.connected}
iface ${nics.connected} inet static
  address ${serverAddress}/24
  gateway ${gatewayAddress}
`

export type Preinstalled = Pick<DiskContents, 'system' | 'files' | 'folders' | 'units'>

export class Server {
  readonly network: Network
  /** The private key that logs in as root. */
  readonly identity: string
  readonly bootLog: string
  readonly #folder: string
  readonly #disk: string
  readonly #spareDisks: string[] = []
  #machine: Machine | null = null

  /** `folder` stores the server's disk, keys and log. */
  constructor(folder: string, network: Network) {
    this.network = network
    this.identity = join(folder, 'id_ed25519')
    this.bootLog = join(folder, 'boot.log')
    this.#folder = folder
    this.#disk = join(folder, 'disk.img')
  }

  /** `latePath` is the folder that is a separate file system and is mounted late. */
  async install(latePath: string, preinstalled: Preinstalled): Promise<void> {
    const hostKey = join(this.#folder, 'host_key')
    for (const key of [this.identity, hostKey]) {
      await execute(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-C', 'test', '-f', key])
    }
    const { files, dataMount } = lateMount(latePath)
    await createDisk(this.#disk, {
      ...preinstalled,
      dataMount,
      units: ['networking.service', 'nftables.service', ...preinstalled.units],
      files: {
        ...files,
        ...preinstalled.files,
        '/etc/hostname': `${serverName}\n`,
        '/etc/hosts': `127.0.0.1 localhost\n${serverAddress} ${serverName}\n`,
        '/etc/network/interfaces': interfaces,
        '/etc/ssh/ssh_host_ed25519_key': await readFile(hostKey, 'utf8'),
        '/etc/ssh/ssh_host_ed25519_key.pub': await readFile(`${hostKey}.pub`, 'utf8'),
        '/root/.ssh/authorized_keys': await readFile(`${this.identity}.pub`, 'utf8'),
      },
    })
  }

  /** Adds an empty disk, which the next boot finds. */
  async addDisk(mebibytes: number): Promise<void> {
    const path = join(this.#folder, `spare${this.#spareDisks.length}.img`)
    await writeFile(path, '')
    await truncate(path, mebibytes * 2 ** 20)
    this.#spareDisks.push(path)
  }

  /** Resolves when systemd has finished the boot, with or without failed units. */
  async boot(hardware: Pick<Hardware, 'nicSlot'> = {}): Promise<void> {
    await this.powerOn(hardware)
    const isFinished = 'systemctl is-system-running | grep -qxE "running|degraded"'
    const explainEmergency = 'journalctl --boot --priority warning --no-pager | tail -n 30; exit 1'
    const check = `if systemctl is-active --quiet emergency.target; then ${explainEmergency}; fi`
    await this.console(`until ${isFinished}; do ${check}; sleep 5; done`, 600)
  }

  /** Resolves early in the boot, when the serial console answers. */
  async powerOn(hardware: Pick<Hardware, 'nicSlot'> = {}): Promise<void> {
    const disks = { disk: this.#disk, spareDisks: this.#spareDisks }
    this.#machine = await startMachine({ ...hardware, ...disks, network: this.network, bootLog: this.bootLog })
  }

  /** How often the kernel has started, reboots included. */
  async countBoots(): Promise<number> {
    return (await readFile(this.bootLog, 'utf8')).split('] Linux version ').length - 1
  }

  async cutPower(): Promise<void> {
    await this.#machine?.cutPower()
    this.#machine = null
  }

  /** What the next boot will find in a folder of the root file system, and in its subfolders. The server must be off. */
  listFilesOnDisk(folder: string): Promise<string[]> {
    return listRootFiles(this.#disk, folder)
  }

  /** Writes everything to the disk, powers off, and keeps a copy of the disk. */
  async saveDisk(): Promise<void> {
    await this.console('sync')
    await this.cutPower()
    await execute(['cp', '--sparse=always', this.#disk, `${this.#disk}.saved`])
  }

  /** Powers off and returns to the saved disk. */
  async restoreDisk(): Promise<void> {
    await this.cutPower()
    await execute(['cp', '--sparse=always', `${this.#disk}.saved`, this.#disk])
  }

  /** Runs a script as root on the serial console. */
  async console(script: string, seconds?: number): Promise<string> {
    if (this.#machine === null) throw new Error('the server is powered off')
    return await this.#machine.console.run(script, seconds)
  }

  /** The kernel completes the TCP handshake, so a slow sshd is not mistaken for a lockout. */
  async isSshPortOpen(): Promise<boolean> {
    const connect = ['timeout', '2', 'bash', '--norc', '-c', `: </dev/tcp/${serverAddress}/22`]
    return (await runProcess(this.network.inside(connect))).exit === 0
  }

  /** Runs a command through a new SSH connection. */
  async ssh(command: string, input = ''): Promise<string> {
    const options = [
      'BatchMode=yes',
      'IdentitiesOnly=yes',
      'IdentityAgent=none',
      'ConnectTimeout=60',
      'StrictHostKeyChecking=accept-new',
      `UserKnownHostsFile=${join(this.#folder, 'known_hosts')}`,
    ].map((option) => `-o${option}`)
    const ssh = ['ssh', '-F', 'none', '-i', this.identity, ...options, `root@${serverAddress}`, command]
    return (await execute(this.network.inside(ssh), input)).trim()
  }
}
