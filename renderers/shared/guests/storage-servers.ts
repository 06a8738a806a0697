/** Which storages the lab's guests use, and which of its hosts serve them. */
import { unique } from '../collections.ts'
import type { GuestCreateOptions } from '../model/guest-create-options.ts'
import { serviceDefinition, type Guest, type Host, type Lab } from '../model/lab.ts'
import { listGuestItems } from './keys.ts'

/** An entry under "storage" in services/proxmox.yaml. */
interface StorageSettings extends Readonly<Partial<Record<'nfs' | 'cifs' | 'pbs', { readonly server: string }>>> {
  readonly content: readonly string[]
  readonly nodes?: readonly string[]
}

type GuestWithDisks = Pick<Guest, 'type' | 'node'> & { readonly create: GuestCreateOptions }

/** The disk storage that the Proxmox VE installer creates with its default LVM layout. */
const defaultStorage = 'local-lvm'

function listStorages(lab: Lab): readonly (readonly [id: string, settings: StorageSettings])[] {
  const service = serviceDefinition<{ readonly storage?: Readonly<Record<string, StorageSettings>> }>(lab, 'proxmox')
  return Object.entries(service?.storage ?? {})
}

/** Returns the first storage in the lab that is available on the node and accepts this content type. */
export function findStorageForContent(lab: Lab, node: string, content: string): string | undefined {
  return listStorages(lab).find(([, storage]) => acceptsContent(storage, node, content))?.[0]
}

export function acceptsContent(storage: StorageSettings, node: string, content: string): boolean {
  return storage.content.includes(content) && (storage.nodes === undefined || storage.nodes.includes(node))
}

export function resolveGuestStorage(lab: Lab, { guest }: { readonly guest: GuestWithDisks }): string {
  const content = guest.type === 'vm' ? 'images' : 'rootdir'
  return guest.create.storage ?? findStorageForContent(lab, guest.node, content) ?? defaultStorage
}

/** Empty for a node, and for a guest without `create`. */
export function listUsedStorages(lab: Lab, { guest }: Host): readonly string[] {
  const create = guest?.create
  if (guest === null || create === undefined) return []

  const first = create.existing === true ? create.storage : resolveGuestStorage(lab, { guest: { ...guest, create } })
  return unique([first, ...listGuestItems(create).map(({ storage }) => storage)]).filter((id) => id !== undefined)
}

export function listHostIps({ addresses }: Host): readonly string[] {
  return Object.values(addresses).flatMap((attachment) => attachment.addresses.map(({ ip }) => ip))
}

const serversByLab = new WeakMap<Lab, ReadonlyMap<string, string>>()

/** The guest or node that serves each storage, by storage ID. */
export function findStorageServers(lab: Lab): ReadonlyMap<string, string> {
  return serversByLab.getOrInsertComputed(lab, () => {
    const servers = new Map<string, string>()
    for (const [id, { nfs, cifs, pbs }] of listStorages(lab)) {
      const server = (nfs ?? cifs ?? pbs)?.server.toLowerCase()
      if (server === undefined) continue
      const isServer = (host: Host) =>
        [host.name, `${host.name}.${lab.domain}`, ...listHostIps(host)].some((name) => name.toLowerCase() === server)
      const found = Object.values(lab.hosts).find(isServer)
      if (found !== undefined) servers.set(id, found.name)
    }
    return servers
  })
}

/** The hosts without which a storage cannot be read: its server, followed by the servers of the storages that one uses. */
export function listHostsBehindStorage(lab: Lab, id: string): readonly string[] {
  const servers = findStorageServers(lab)
  const storages = new Set([id])
  const hosts = new Set<string>()
  for (const storage of storages) {
    const server = servers.get(storage)
    if (server === undefined) continue
    hosts.add(server)
    for (const used of listUsedStorages(lab, lab.hosts[server]!)) storages.add(used)
  }
  return [...hosts]
}
