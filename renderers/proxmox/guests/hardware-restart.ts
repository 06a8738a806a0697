/**
 * Decides which changes to hardware and `create.options` need a restart. Based on vmconfig_hotplug_pending in
 * qemu-server 9.2.6 (QemuServer.pm) and pve-container 6.1.10 (LXC/Config.pm).
 */
import type { ManagedPveGuestConfig } from './guest-settings.ts'
import { isDeviceKey } from './hardware-lines.ts'

type GuestConfig = ReadonlyMap<string, string>

/** Options that apply at once, or that only matter at a later boot. */
const liveOptions =
  /^(?:ci(?:type|upgrade|user)|cpu(?:limit|units)|description|migrate_.*|protection|shares|vmstatestorage)$/

/** Whether some change of this key needs a restart. */
export function canHardwareKeyNeedRestart({ lines, options = [] }: ManagedPveGuestConfig, key: string): boolean {
  const value = (name: string) => lines.find((line) => line.startsWith(`${name}: `))?.slice(name.length + 2)
  const canHotplug = (kind: string) => {
    const hotplug = value('hotplug') ?? '1'
    return hotplug === '1' || hotplug.includes(kind)
  }
  if (key === 'tablet') return !canHotplug('usb')
  if (options.includes(key)) return !liveOptions.test(key)
  if (key.startsWith('usb/')) return !canHotplug('usb') || !/^(?:l26|win8|win1\d)$/.test(value('ostype') ?? 'l26')
  if (/^drive\/(?:scsi|virtio)/.test(key)) return !canHotplug('disk')
  return isDeviceKey(key) || /^(?:cpu$|machine|drive\/)/.test(key)
}

/** Whether this change applies at once, although other changes of the key need a restart. */
export function isLiveHardwareChange(key: string, old: GuestConfig, next: GuestConfig): boolean {
  if (key.startsWith('bind/') || key.startsWith('device/')) return !old.has(key)
  if (key.startsWith('drive/')) return old.has(key)
  return key === 'balloon' && (old.get(key) === '0') === (next.get(key) === '0')
}
