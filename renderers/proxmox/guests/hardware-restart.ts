/**
 * Decides which changes to hardware and `create.options` need a restart. Based on vmconfig_hotplug_pending in
 * qemu-server 9.2.6 (QemuServer.pm) and pve-container 6.1.10 (LXC/Config.pm).
 */
import type { ManagedPveGuestConfig } from './guest-settings.ts'
import { isDeviceKey } from './hardware-lines.ts'
import { parseSubOptionKey } from '../../shared/formats/guest-sub-options.ts'

type GuestConfig = ReadonlyMap<string, string>

/** Options that apply at once, or that only matter at a later boot. */
const liveOptions =
  /^(?:ci(?:type|upgrade|user)|cpu(?:limit|units)|description|migrate_.*|protection|shares|vmstatestorage)$/

/** The options of a VM's disk that stay pending (vmconfig_update_disk). */
const pendingDiskOptions = /^(?:aio|cache|discard|iothread|product|queues|ro|ssd|vendor)$/

/** Whether some change of this key needs a restart. */
export function canHardwareKeyNeedRestart({ lines, options = [] }: ManagedPveGuestConfig, key: string): boolean {
  const value = (name: string) => lines.find((line) => line.startsWith(`${name}: `))?.slice(name.length + 2)
  const canHotplug = (kind: string) => {
    const hotplug = value('hotplug') ?? '1'
    return hotplug === '1' || hotplug.includes(kind)
  }
  const option = parseSubOptionKey(key)
  if (option?.owner.startsWith('card/') === true)
    return ['model', 'queues'].includes(option.name) && !canHotplug('network')
  if (option !== null) return !/^(?:drive|nodedisk)\//.test(option.owner) || pendingDiskOptions.test(option.name)
  if (key === 'tablet') return !canHotplug('usb')
  if (options.includes(key)) return !liveOptions.test(key)
  if (key.startsWith('usb/')) return !canHotplug('usb') || !/^(?:l26|win8|win1\d)$/.test(value('ostype') ?? 'l26')
  if (/^(?:cdrom|drive|nodedisk)\/(?:scsi|virtio)/.test(key)) return !canHotplug('disk')
  return isDeviceKey(key) || /^(?:cpu$|machine|drive\/)/.test(key)
}

/** Whether this change applies at once, although other changes of the key need a restart. */
export function isLiveHardwareChange(key: string, old: GuestConfig, next: GuestConfig): boolean {
  if (key.startsWith('bind/') || key.startsWith('device/')) return !old.has(key)
  const owner = parseSubOptionKey(key)?.owner
  // The options of hardware that is added or removed need no restart of their own.
  if (owner !== undefined) return old.has(owner) !== next.has(owner)
  if (key.startsWith('cdrom/')) return old.has(key) && next.has(key)
  if (key.startsWith('drive/')) return old.has(key)
  return key === 'balloon' && (old.get(key) === '0') === (next.get(key) === '0')
}
