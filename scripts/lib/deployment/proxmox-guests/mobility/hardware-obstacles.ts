/** Finds what ties a guest to its node, in the guest's configuration on that node. Pure. */
import { isSharedStorageSection, parsePveStorageCfg } from '../../proxmox-cluster/config/storages.ts'
import type { PveClusterGuestSummary } from '../../proxmox-cluster/pvesh-api.ts'

export interface GuestConfigSetting {
  readonly key: string
  readonly value: string
}

export const guestDiskKeyPattern = /^(?:rootfs|(?:mp|scsi|sata|ide|virtio|efidisk|tpmstate|unused)\d+)$/

/** Ignores snapshots and pending changes. */
export function parseGuestConfigSettings(text: string): readonly GuestConfigSetting[] {
  const lines = (text.split(/^\[/m)[0] ?? '').matchAll(/^([a-z_.]+\d*): *(.*)$/gm)
  return [...lines].map(([, key = '', value = '']) => ({ key, value }))
}

/** Returns why the guest cannot migrate to any node in its current state. */
export function findHardwareObstacles(
  { node, isRunning }: Pick<PveClusterGuestSummary, 'node' | 'isRunning'>,
  settings: readonly GuestConfigSetting[],
  storageCfg: string,
): readonly string[] {
  const list = (matches: (setting: GuestConfigSetting) => boolean) =>
    [...new Set(settings.filter(matches).map(({ key }) => key))].join(', ')
  const storages = parsePveStorageCfg(storageCfg)
  const local = list((setting) => isNodeResource(setting) && !isMapped(setting))
  const mapped = isRunning ? list(isMapped) : ''
  const isos = list(({ key, value }) => {
    const storage = storages.get(/^([\w.-]+):iso\//.exec(value)?.[1] ?? '')
    return guestDiskKeyPattern.test(key) && storage !== undefined && !isSharedStorageSection(storage)
  })
  return [
    ...(local === '' ? [] : [`it uses devices or directories of ${node} (${local})`]),
    ...(mapped === '' ? [] : [`it has mapped devices (${mapped}), so it can migrate only while it is shut down`]),
    ...(isos === '' ? [] : [`it has an ISO from a local storage in its drive (${isos})`]),
  ]
}

function isMapped({ key, value }: GuestConfigSetting): boolean {
  return /^virtiofs\d/.test(key) || (/^(?:hostpci|usb)\d/.test(key) && /(?:^|,)mapping=/.test(value))
}

function isNodeResource({ key, value }: GuestConfigSetting): boolean {
  if (guestDiskKeyPattern.test(key)) return /^(?:\/|cdrom\b)/.test(value) && !value.includes('shared=1')
  // Every node has these two devices, and the kernel's own file systems have no path as their source.
  if (key === 'lxc.mount.entry') return /^\/(?!dev\/(?:net|net\/tun|fuse) )/.test(value)
  return /^(?:hostpci|dev|parallel)\d/.test(key) || (/^(?:usb|serial)\d/.test(key) && !/spice|socket/.test(value))
}
