/** Resolves the hardware, the source and the cloud-init data of a guest with `create`, and fills in the defaults. */
import { defaultDebianRelease, type GuestCreateOptions, type Lab, type Host } from '../../renderer.ts'
import { defaultDiskGiB, type FileDownload } from '../../shared/model/guest-create-options.ts'
import type { GuestNic, LabGuest } from '../../shared/guests/kind.ts'
import type { GuestFileDownload, GuestVendorData } from '../../shared/model/guest-source-plan.ts'
import { proxmoxNodeNames, proxmoxService, type VmOrContainerHost } from '../definition.ts'
import { acceptsContent, findStorageForContent, resolveGuestStorage } from '../../shared/guests/storage-servers.ts'
import { buildGuestNics } from './nics.ts'

export type GuestWithCreateOptions = VmOrContainerHost & { readonly guest: { readonly create: GuestCreateOptions } }

export interface GuestHardwareSpec {
  readonly storage: string
  readonly diskGiB: number
  readonly memoryMiB: number
  readonly nics: readonly GuestNic[]
}

/**
 * Enough for Debian with a service or two. A VM with a recent Debian does not boot with the Proxmox VE default of 512
 * MiB.
 */
const defaultMemoryMiB = { lxc: 512, vm: 2048 } as const

export function hasCreateOptions(host: Host): host is GuestWithCreateOptions {
  return host.guest?.create !== undefined
}

export function isCreatedOnProxmox(lab: Lab, host: Host): host is GuestWithCreateOptions {
  return hasCreateOptions(host) && lab.hosts[host.guest.node]?.platform === 'proxmox'
}

/** Returns the guests that have `create` and are on a Proxmox VE node. */
export function listGuestsWithCreateOptions(lab: Lab): readonly GuestWithCreateOptions[] {
  return Object.values(lab.hosts).filter((host) => isCreatedOnProxmox(lab, host))
}

export function resolveGuestHardwareSpec(lab: Lab, host: GuestWithCreateOptions): GuestHardwareSpec {
  return {
    storage: resolveGuestStorage(lab, host),
    diskGiB: host.guest.create.diskGiB ?? defaultDiskGiB,
    memoryMiB: host.memoryMiB ?? defaultMemoryMiB[host.guest.type],
    nics: buildGuestNics(lab, host),
  }
}

/** The storage of the first disk. */
/** The guest as the description of guest keys reads it. */
export function toLabGuest(lab: Lab, host: VmOrContainerHost): LabGuest {
  const { guest, memoryMiB, tags, addresses } = host
  const nics = buildGuestNics(lab, host).map((nic) => ({ ...nic, options: addresses[nic.network]?.options }))
  return { ...guest.create, type: guest.type, memoryMiB, tags, nics }
}

/** The storage for files in a default Proxmox VE installation. */
export const defaultFileStorage = 'local'
const defaultUbuntuTemplate = 'ubuntu-24.04-standard'

/** What a new guest's first disk comes from. */
export type GuestSource =
  | { readonly kind: 'existing' }
  | { readonly kind: 'clone'; readonly vmid: number }
  | { readonly kind: 'template'; readonly name: string; readonly storage: string }
  /** `volume` is "{download}" for a file that the node downloads. */
  | { readonly kind: 'image' | 'iso'; readonly volume: string; readonly download?: GuestFileDownload }

export function resolveGuestSource(lab: Lab, host: GuestWithCreateOptions): GuestSource {
  const { type, node, create } = host.guest
  if (create.existing === true) return { kind: 'existing' }
  if (create.clone !== undefined) return { kind: 'clone', vmid: create.clone }
  if (type === 'lxc') return resolveContainerTemplate(lab, host)
  if (create.iso !== undefined) return { kind: 'iso', volume: create.iso }
  if (create.isoDownload !== undefined)
    return { kind: 'iso', volume: '{download}', download: resolveDownload(lab, node, 'iso', create.isoDownload) }
  if (create.imageDownload === undefined) return { kind: 'image', volume: create.image ?? '' }
  return { kind: 'image', volume: '{download}', download: resolveDownload(lab, node, 'import', create.imageDownload) }
}

export function resolveContainerTemplate(lab: Lab, { guest, debian }: GuestWithCreateOptions): GuestSource {
  const standard = guest.os === 'ubuntu' ? defaultUbuntuTemplate : `debian-${debian ?? defaultDebianRelease}-standard`
  const storage = findStorageForContent(lab, guest.node, 'vztmpl') ?? defaultFileStorage
  return { kind: 'template', name: guest.create.template ?? standard, storage }
}

export function resolveDownload(
  lab: Lab,
  node: string,
  content: GuestFileDownload['content'],
  { url, sha256, sha512 = '', storage }: FileDownload,
): GuestFileDownload {
  return {
    url,
    algorithm: sha256 === undefined ? 'sha512' : 'sha256',
    checksum: (sha256 ?? sha512).toLowerCase(),
    storage: storage ?? findStorageForContent(lab, node, content) ?? defaultFileStorage,
    content,
  }
}

/**
 * Whether a VM is created with a cloud-init drive, from which it reads its addresses. Null if only its node can tell.
 * Most installers ignore the drive, but Talos's "nocloud" ISO reads it.
 */
export function getsCloudInitDrive({ guest }: GuestWithCreateOptions, source: GuestSource): boolean | null {
  if (source.kind === 'existing') return null
  if (source.kind === 'image' || guest.create.cloudInit !== undefined) return true
  if (source.kind === 'iso') return /nocloud/i.test(source.download?.url ?? source.volume)
  return guest.os === 'other' ? null : true
}

/** Completes the sentence "The guest is created …". */
export function describeGuestSource(source: GuestSource): string {
  if (source.kind === 'existing') return 'outside quorate'
  if (source.kind === 'clone') return `as a full clone of template ${source.vmid}`
  if (source.kind === 'template') return `from ${source.name}`
  const file = source.download?.url ?? source.volume
  return source.kind === 'iso' ? `with an empty disk and the installer ${file}` : `from ${file}`
}

/**
 * Turns `create.cloudInit` into a vendor file. Custom user data would replace the keys and host name that Proxmox VE
 * generates, whereas vendor data is added to them (qemu-server 9.2.6, QemuServer/Cloudinit.pm). Any node may start the
 * VM, because `upkeep` and administrators migrate guests that HA does not manage.
 */
export function planVendorData(lab: Lab, { guest }: GuestWithCreateOptions): GuestVendorData | null {
  const text = formatVendorData(lab, guest.create)
  if (text === null) return null
  const volume = `${findSnippetStorage(lab) ?? defaultFileStorage}:snippets/quorate-${guest.vmid}-vendor.yaml`
  return { volume, text, nodes: proxmoxNodeNames(lab) }
}

/** Null without `cloudInit`, or if its file is missing. A map is written as JSON, which is valid YAML. */
export function formatVendorData({ files }: Lab, create: GuestCreateOptions): string | null {
  const { cloudInit } = create
  if (cloudInit === undefined) return null
  if (typeof cloudInit !== 'string') return `#cloud-config\n${JSON.stringify(cloudInit, null, 2)}\n`
  if (findVendorDataFile(create) === null) return cloudInit
  return Object.hasOwn(files, cloudInit) ? (files[cloudInit] ?? null) : null
}

/** The path below lab/files/ that `cloudInit` names. Null if it holds the data itself. */
export function findVendorDataFile({ cloudInit }: GuestCreateOptions): string | null {
  return typeof cloudInit === 'string' && !cloudInit.includes('\n') ? cloudInit : null
}

/** Returns the first storage in the lab that accepts snippets on every node. */
export function findSnippetStorage(lab: Lab): string | undefined {
  const nodes = proxmoxNodeNames(lab)
  const storages = Object.entries(proxmoxService(lab)?.storage ?? {})
  return storages.find(([, storage]) => nodes.every((node) => acceptsContent(storage, node, 'snippets')))?.[0]
}
