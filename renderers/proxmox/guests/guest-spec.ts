/** Resolves the hardware and options of a guest with `create`, and fills in the defaults. */
import { serviceDefinition, type GuestCreateOptions, type Lab } from '../../renderer.ts'
import { defaultDiskGiB } from '../../shared/model/guest-create-options.ts'
import { formatGuestLines } from '../../shared/guests/keys.ts'
import type { GuestNic, LabGuest } from '../../shared/guests/kind.ts'
import { featuresKind, startupKind } from '../../shared/guests/settings.ts'
import type { PveStorageDefinition } from '../definition-types.ts'
import { buildGuestNics } from './nics.ts'
import type { VmOrContainerHost } from './select-guests.ts'
import type { ProxmoxService } from '../schema.ts'

export type GuestWithCreateOptions = VmOrContainerHost & { readonly guest: { readonly create: GuestCreateOptions } }

export interface GuestHardwareSpec {
  readonly storage: string
  readonly diskGiB: number
  readonly memoryMiB: number
  /** Null uses all cores of the node. */
  readonly cores: number | null
  readonly swapMiB: number | null
  /** For example "nesting=1". Empty if there are no features, and always for a VM. */
  readonly features: string
  readonly mounts: readonly {
    readonly folder: string
    readonly diskGiB: number
    readonly backup: boolean
    readonly storage?: string
  }[]
  readonly nics: readonly GuestNic[]
  readonly onboot: 0 | 1
  /** For example "order=2,up=30". Null if nothing of it is set. */
  readonly startup: string | null
  /** The guest's lab tags, such as "front;web". Empty if there are none. */
  readonly tags: string
}

/** The disk storage that the Proxmox VE installer creates with its default LVM layout. */
const defaultStorage = 'local-lvm'
/**
 * Enough for Debian with a service or two. A VM with a recent Debian does not boot with the Proxmox VE default of 512
 * MiB.
 */
const defaultMemoryMiB = { lxc: 512, vm: 2048 } as const

/** Returns the guests that have `create` and are on a Proxmox VE node. */
export function listGuestsWithCreateOptions(lab: Lab): readonly GuestWithCreateOptions[] {
  return Object.values(lab.hosts).filter(
    (host): host is GuestWithCreateOptions =>
      host.guest?.create !== undefined && lab.hosts[host.guest.node]?.platform === 'proxmox',
  )
}

export function resolveGuestHardwareSpec(lab: Lab, host: GuestWithCreateOptions): GuestHardwareSpec {
  const { type, node, create } = host.guest
  const { features = ['nesting'], mounts = {} } = create
  const lines = formatGuestLines({ ...create, features }, [featuresKind, startupKind])
  return {
    storage:
      create.storage ??
      findNodeStorageForContentType(lab, node, type === 'vm' ? 'images' : 'rootdir') ??
      defaultStorage,
    diskGiB: create.diskGiB ?? defaultDiskGiB,
    memoryMiB: host.memoryMiB ?? defaultMemoryMiB[type],
    cores: create.cores ?? (type === 'vm' ? 1 : null),
    swapMiB: create.swapMiB ?? null,
    features: type === 'vm' ? '' : (lines.get('features') ?? ''),
    mounts: Object.entries(mounts).map(([folder, mount]) => ({ folder, backup: true, ...mount })),
    nics: buildGuestNics(lab, host),
    onboot: create.boot === false ? 0 : 1,
    startup: lines.get('startup') ?? null,
    tags: host.tags.join(';'),
  }
}

/** The guest as the description of guest keys reads it. */
export function toLabGuest(lab: Lab, host: VmOrContainerHost): LabGuest {
  const { guest, memoryMiB, tags, addresses } = host
  const nics = buildGuestNics(lab, host).map((nic) => ({ ...nic, options: addresses[nic.network]?.options }))
  return { ...guest.create, type: guest.type, memoryMiB, tags, nics }
}

type StorageContent = PveStorageDefinition['content'][number]

/** Returns the first storage in the lab that is available on the node and accepts this content type. */
export function findNodeStorageForContentType(lab: Lab, node: string, content: StorageContent): string | undefined {
  const all = Object.entries(serviceDefinition<ProxmoxService>(lab, 'proxmox')?.storage ?? {})
  return all.find(([, storage]) => storageAcceptsContentOnNode(storage, node, content))?.[0]
}

export function storageAcceptsContentOnNode(
  { content, nodes }: PveStorageDefinition,
  node: string,
  wanted: StorageContent,
): boolean {
  return content.includes(wanted) && (nodes === undefined || nodes.includes(node))
}
