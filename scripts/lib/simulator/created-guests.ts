/** Powers the guests created by the simulated pct and qm on and off, following the state on their node. */
import { basename, join } from 'node:path'
import type { GuestCreationPlan, PerHost } from '../../../renderers/renderer.ts'
import type { SimulatedHost } from './host.ts'
import { readIfExists, writeWithFolders } from './host-folder.ts'

/**
 * Returns a function to call after every change. `uncreated` has the guests that do not exist yet, by name. `nodes` are
 * the folders of their nodes.
 */
export function createSimulatedGuestPowerSync(
  uncreated: PerHost<GuestCreationPlan>,
  nodes: readonly string[],
  findGuest: (name: string) => SimulatedHost | undefined,
): () => void {
  /** By guest name, the marker that its node wrote for the current start. */
  const startMarkers = new Map<string, string>()
  /** Serializes power changes per guest, so that a guest is off before it boots again. */
  const queues = new Map<string, Promise<void>>()
  return () => {
    for (const [name, { vmid }] of Object.entries(uncreated)) {
      const files = nodes.map((folder) => join(folder, 'run/guests', String(vmid)))
      const start = readFirst(files)
      const guest = findGuest(name)
      if (guest === undefined || start === startMarkers.get(name)) continue
      const wasOn = startMarkers.has(name)
      if (start === undefined) startMarkers.delete(name)
      else startMarkers.set(name, start)
      const switchPower = async () => {
        if (wasOn) await guest.kill()
        if (start !== undefined) await guest.boot()
      }
      queues.set(name, (queues.get(name) ?? Promise.resolve()).then(switchPower))
    }
  }
}

/**
 * Returns the addresses on which a guest currently responds, based on its configuration on one of `nodes`. A VM's
 * current addresses stay in the [special:cloudinit] section until its next start. `planned` are the guest's addresses
 * from when the lab started.
 */
export function currentSimulatedGuestIps(
  guest: GuestCreationPlan,
  nodes: readonly string[],
  planned: readonly string[],
): readonly string[] {
  const file = join(guest.tool === 'pct' ? 'lxc' : 'qemu-server', `${guest.vmid}.conf`)
  const config = readFirst(nodes.map((folder) => join(folder, 'etc/pve/nodes', basename(folder), file)))
  if (config === undefined) return planned
  const sections = config.split(/^(?=\[)/m)
  const booted = sections.filter((section, index) => index === 0 || section.startsWith('[special:cloudinit]')).join('')
  const nics = new Map([...booted.matchAll(/^((?:net|ipconfig)\d+): (.*)/gm)].map(([, key, value]) => [key, value]))
  for (const key of /^added: (.*)/m.exec(booted)?.[1]?.split(',') ?? []) nics.delete(key)
  const parseAddresses = (text: string): readonly string[] => text.match(/(?<=\bip6?=)[^/,]+/g) ?? []
  const created = parseAddresses((guest.substitute ?? guest).commands.flat().join())
  const configured = parseAddresses([...nics.values()].join())
  const leases = configured.includes('dhcp') ? nodes.map((folder) => join(folder, `run/sim/lease-${guest.vmid}`)) : []
  const leased = readFirst(leases)?.match(/\S+/g)
  return [...configured, ...(leased ?? planned.filter((address) => !created.includes(address)))]
}

/** Reads the first file that exists. Looks twice, because a migration may just have moved it to an earlier node. */
function readFirst(files: readonly string[]): string | undefined {
  for (const file of [...files, ...files]) {
    const text = readIfExists(file)
    if (text !== null) return text
  }
  return undefined
}

/** Options that are not stored in a guest's configuration file. */
const omittedOptions = ['ssh-public-keys', 'sshkeys']

/** Writes the configuration file that the guest's create commands would leave in the node's /etc/pve. */
export function writeSimulatedGuestConfig(folder: string, guest: GuestCreationPlan): void {
  const { node, tool, vmid } = guest
  const { commands } = guest.substitute ?? guest
  const [args = [], [, , , disk = '', size = ''] = []] = commands
  const first = args.findIndex((arg) => arg.startsWith('--'))
  const options = args.slice(first)
  const lines: string[] = []
  for (const [index, arg] of options.entries()) {
    const key = arg.slice(2)
    if (index % 2 === 1 || omittedOptions.includes(key)) continue
    lines.push(`${key}: ${storedOptionValue(key, options[index + 1] ?? '', vmid, key === disk ? size : null)}\n`)
  }
  const path = join(folder, 'etc/pve/nodes', node, tool === 'pct' ? 'lxc' : 'qemu-server', `${vmid}.conf`)
  writeWithFolders(path, lines.toSorted().join(''))
}

/** Expands a request for a new volume, such as "STORE:8,mp=/srv", to the allocated volume. */
function storedOptionValue(key: string, value: string, vmid: number, size: string | null): string {
  const [, storage = '', gibibytes = '', rest = ''] = /^([^:,]+):(\d+)((?:,.*)?)$/.exec(value) ?? []
  if (!/^(?:rootfs|mp\d+|scsi0)$/.test(key)) return value
  const number = /\d+$/.exec(key)?.[0] ?? ''
  const options = rest.replace(/,import-from=[^,]*/, '')
  return `${storage}:vm-${vmid}-disk-${key === 'rootfs' ? 0 : Number(number) + 1}${options},size=${size ?? `${gibibytes}G`}`
}
