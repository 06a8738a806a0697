/** Resolves what a new guest's first disk comes from. */
import { defaultDebianRelease, type Lab } from '../../renderer.ts'
import type { FileDownload } from '../../shared/model/guest-create-options.ts'
import type { GuestFileDownload } from '../../shared/model/guest-source-plan.ts'
import { findNodeStorageForContentType, type GuestWithCreateOptions } from './guest-spec.ts'

/** The storage for files in a default Proxmox VE installation. */
export const defaultFileStorage = 'local'
const defaultUbuntuTemplate = 'ubuntu-24.04-standard'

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
  const storage = findNodeStorageForContentType(lab, guest.node, 'vztmpl') ?? defaultFileStorage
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
    storage: storage ?? findNodeStorageForContentType(lab, node, content) ?? defaultFileStorage,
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
