/** What becomes of guests with "create" when the nodes run the real Proxmox VE. Pure. */
import type { NewGuest } from '../../../../renderers/renderer.ts'
import { fileId } from '../../bundle/guest-file.ts'
import type { Bundle, Rendering } from '../../bundle/rendering.ts'
import { sharedFolder } from './real-node.ts'

/** A directory that all nodes share. It replaces the storages that a rehearsal cannot have: LVM, NFS, Ceph, and disks that are not there. */
const rehearsalStorage = 'rehearsal'

export const rehearsalStorageConfig = `dir: ${rehearsalStorage}\n\tpath ${sharedFolder}\n\tcontent rootdir,vztmpl\n\tshared 1\n`

/** Where the nodes find the template of a container. */
export function templatePath(host: string): string {
  return `${sharedFolder}/template/cache/${host}.tar.gz`
}

/** The datasets of the lab's ZFS storages, by storage ID. */
export function zfsStorages({ hosts }: Rendering): ReadonlyMap<string, string> {
  const files = Object.values(hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const entries = files
    .filter(({ path }) => path === '/etc/pve/storage.cfg')
    .flatMap(({ entries: own = {} }) => Object.values(own))
  return new Map(
    entries.flatMap((entry) => {
      const [, id, dataset] = /^zfspool: (\S+)[^]*?^\s+pool (\S+)/m.exec(entry) ?? []
      return id === undefined || dataset === undefined ? [] : [[id, dataset] as const]
    }),
  )
}

/**
 * Containers are created from a template that has their packages. VMs need a cloud image and KVM, so they become guests that quorate does not create.
 * `missing`: the programs that are test doubles; their guests stay as they are.
 */
export function withRealGuests(rendering: Rendering, missing: readonly string[]): Rendering {
  if (rendering.guests === undefined) return rendering
  const all = Object.entries(rendering.guests)
  const vms = new Map(all.filter(([, { tool }]) => tool === 'qm' && !missing.includes(tool)))
  const zfs = zfsStorages(rendering)
  const guests = all
    .filter(([host]) => !vms.has(host))
    .map(([host, guest]) => [host, missing.includes(guest.tool) ? guest : fromTemplate(host, guest, zfs)] as const)
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => [host, withoutVms(bundle, vms)] as const)
  return { ...rendering, guests: Object.fromEntries(guests), hosts: Object.fromEntries(hosts) }
}

function fromTemplate(host: string, guest: NewGuest, zfs: ReadonlyMap<string, string>): NewGuest {
  const template = { name: `${rehearsalStorage}:vztmpl/${host}.tar.gz`, storage: rehearsalStorage }
  if (zfs.has(guest.storage ?? '')) return { ...guest, template }
  const commands = guest.commands.map((words) =>
    words.map((word, index) =>
      /^--(rootfs|mp\d+)$/.test(words[index - 1] ?? '') ? word.replace(/^[^:]+/, rehearsalStorage) : word,
    ),
  )
  return { ...guest, template, commands, storage: rehearsalStorage }
}

function withoutVms(bundle: Bundle, vms: ReadonlyMap<string, NewGuest>): Bundle {
  const { guest: _, ...way } = bundle.way
  if (vms.has(bundle.host)) return { ...bundle, way }
  const configs = new Set([...vms.values()].map(({ vmid }) => `/etc/pve/nodes/*/qemu-server/${vmid}.conf`))
  return { ...bundle, parts: bundle.parts.filter(({ files }) => !files.some(({ path }) => configs.has(fileId(path)))) }
}
