/** What a guest that the lab says how to make has, with everything that its file leaves to us. */
import { serviceOf, type Creation, type Lab } from '../../renderer.ts'
import type { Storage } from '../definition.ts'
import { cardsOf, type Card } from './network-cards.ts'
import type { Guest } from './guests-of.ts'
import type { ProxmoxService } from '../schema.ts'

export type MadeGuest = Guest & { readonly guest: { readonly create: Creation } }

export interface Shape {
  readonly storage: string
  readonly diskGiB: number
  readonly memoryMiB: number
  /** Null: as many as its node has. */
  readonly cores: number | null
  readonly swapMiB: number | null
  /** "nesting=1"; empty for none, and for a VM. */
  readonly features: string
  readonly mounts: readonly { readonly folder: string; readonly diskGiB: number; readonly backup: boolean }[]
  readonly feet: readonly Card[]
  readonly onboot: 0 | 1
  /** "order=2"; null for none. */
  readonly startup: string | null
  /** "front;web", those of the lab; empty for none. */
  readonly tags: string
}

/** What an installed Proxmox VE has for disks, on LVM, as its installer proposes. */
const usualStorage = 'local-lvm'
const usualDiskGiB = 8
/** Enough for Debian with a service or two; a VM with a new Debian does not start with Proxmox VE's own 512 MiB. */
const usualMemoryMiB = { lxc: 512, vm: 2048 } as const

/** Guests that say how they are made, on nodes that can. */
export function madeGuests(lab: Lab): readonly MadeGuest[] {
  return Object.values(lab.hosts).filter(
    (host): host is MadeGuest => host.guest?.create !== undefined && lab.hosts[host.guest.node]?.platform === 'proxmox',
  )
}

export function shapeOf(lab: Lab, host: MadeGuest): Shape {
  const { type, node, create } = host.guest
  const { features = ['nesting'], mounts = {}, order } = create
  return {
    storage: create.storage ?? storageWith(lab, node, type === 'vm' ? 'images' : 'rootdir') ?? usualStorage,
    diskGiB: create.diskGiB ?? usualDiskGiB,
    memoryMiB: host.memoryMiB ?? usualMemoryMiB[type],
    cores: create.cores ?? (type === 'vm' ? 1 : null),
    swapMiB: create.swapMiB ?? null,
    features: type === 'vm' ? '' : features.map((feature) => `${feature}=1`).join(','),
    mounts: Object.entries(mounts).map(([folder, { diskGiB, backup = true }]) => ({ folder, diskGiB, backup })),
    feet: cardsOf(lab, host),
    onboot: create.boot === false ? 0 : 1,
    startup: order === undefined ? null : `order=${order}`,
    tags: host.tags.join(';'),
  }
}

/** What a storage may be for. */
type Content = Storage['content'][number]

/** The first storage of the lab that the node has for such content. */
export function storageWith(lab: Lab, node: string, content: Content): string | undefined {
  const all = Object.entries(serviceOf<ProxmoxService>(lab, 'proxmox')?.storage ?? {})
  return all.find(([, storage]) => holds(storage, node, content))?.[0]
}

export function holds({ content, nodes }: Storage, node: string, wanted: Content): boolean {
  return content.includes(wanted) && (nodes === undefined || nodes.includes(node))
}
