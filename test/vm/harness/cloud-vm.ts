/** An emulated VM from the cloud image, with the cloud-init settings that Proxmox VE generates for `ciuser: root`. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { execute } from './execute.ts'
import { raisePriority } from './machine.ts'
import type { Network } from './network.ts'

export interface CloudVmSite {
  /** Gets a subfolder for each VM. */
  readonly folder: string
  readonly network: Network
  /** A raw image, which is not changed. */
  readonly image: string
  /** The private key that logs in as root. */
  readonly identity: string
  /** The address of this machine, in a /24. It is also the VMs' DNS server. */
  readonly gateway: string
}

export interface CloudVm {
  /** Runs a script as root through a new SSH connection. Returns its trimmed output, and throws if it fails. */
  readonly sh: (script: string) => Promise<string>
  readonly cutPower: () => Promise<void>
}

const bridge = 'lan'

/** Moves this machine's address to a bridge, which several VMs can join. */
export async function createVmBridge({ network, gateway }: CloudVmSite): Promise<void> {
  const commands = `link del ${network.tap}
link add ${bridge} address ${network.mac} up type bridge
address add ${gateway}/24 dev ${bridge}
`
  await execute(network.inside(['ip', '-batch', '-']), commands)
}

/** Resolves when the VM has power, long before it has booted. */
export async function startCloudVm(site: CloudVmSite, name: string, address: string): Promise<CloudVm> {
  const { network, identity } = site
  const folder = join(site.folder, name)
  const mac = `02:00:00:00:01:${Number(address.split('.')[3]).toString(16).padStart(2, '0')}`
  await mkdir(folder)
  await execute(['cp', '--sparse=always', site.image, join(folder, 'disk.img')])
  await writeSeed(site, name, address, mac)

  const plug = `tuntap add ${name} mode tap\nlink set ${name} master ${bridge} up\n`
  await execute(network.inside(['ip', '-batch', '-']), plug)
  const [program, ...args] = network.inside(qemuCommand(name, mac))
  const qemu = spawn(program, args, { cwd: folder, stdio: ['ignore', 'inherit', 'inherit'], detached: true })
  const closed = once(qemu, 'close')
  if (qemu.pid !== undefined) raisePriority(qemu.pid)

  const options = ['BatchMode=yes', 'IdentitiesOnly=yes', 'IdentityAgent=none', 'ConnectTimeout=120']
  options.push('ServerAliveInterval=30', 'StrictHostKeyChecking=accept-new', `UserKnownHostsFile=${folder}/known_hosts`)
  const ssh = ['ssh', '-F', 'none', '-i', identity, ...options.map((option) => `-o${option}`), `root@${address}`]
  return {
    sh: async (script) => (await execute(network.inside([...ssh, `set -e; ${script}`]))).trim(),
    cutPower: async () => {
      qemu.kill('SIGKILL')
      await closed
    },
  }
}

async function writeSeed(site: CloudVmSite, name: string, address: string, mac: string): Promise<void> {
  const key = (await readFile(`${site.identity}.pub`, 'utf8')).trim()
  const login = { user: 'root', disable_root: false, ssh_authorized_keys: [key], users: ['default'] }
  const subnets = [{ type: 'static', address, netmask: '255.255.255.0', gateway: site.gateway }]
  const config = [
    { type: 'physical', name: 'eth0', mac_address: mac, subnets },
    { type: 'nameserver', address: [site.gateway] },
  ]
  const files = {
    'meta-data': `instance-id: ${name}\n`,
    'user-data': `#cloud-config\n${JSON.stringify({ hostname: name, manage_etc_hosts: true, ...login })}\n`,
    'network-config': JSON.stringify({ version: 1, config }),
  }

  const folder = join(site.folder, name)
  for (const [file, text] of Object.entries(files)) await writeFile(join(folder, file), text)
  const pack = ['genisoimage', '-quiet', '-R', '-V', 'cidata', '-o', 'seed.iso', ...Object.keys(files)]
  await execute(['env', `--chdir=${folder}`, ...pack])
}

function qemuCommand(tap: string, mac: string): readonly string[] {
  return [
    ['qemu-system-x86_64', '-nodefaults', '-display', 'none', '-accel', 'tcg', '-smp', '1', '-m', '1536'],
    ['-device', 'virtio-scsi-pci', '-device', 'virtio-rng-pci', '-serial', 'file:boot.log'],
    ['-drive', 'file=disk.img,format=raw,if=none,id=disk,cache=unsafe', '-device', 'scsi-hd,drive=disk,bootindex=0'],
    ['-drive', 'file=seed.iso,format=raw,if=none,id=seed,media=cdrom', '-device', 'scsi-cd,drive=seed'],
    ['-netdev', `tap,id=lan,ifname=${tap},script=no,downscript=no`],
    ['-device', `virtio-net-pci,netdev=lan,mac=${mac},romfile=`],
  ].flat()
}
