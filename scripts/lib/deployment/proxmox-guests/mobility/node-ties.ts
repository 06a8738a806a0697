/** Finds the devices and folders of its node in a guest's configuration. Pure. */
import {
  isGuestVolumeKey,
  parseGuestVolume,
  type GuestConfigSetting,
} from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePvePropertyString } from '../../../../../renderers/shared/formats/parse-property-string.ts'
import { isDeviceOfEveryNode } from '../../../../../renderers/shared/model/node-ties.ts'

export interface ConfiguredNodeTie {
  readonly key: string
  readonly isMapped: boolean
}

export function listConfiguredNodeTies(settings: readonly GuestConfigSetting[]): readonly ConfiguredNodeTie[] {
  return settings
    .filter((setting) => isMapped(setting) || isNodeResource(setting))
    .map((setting) => ({ key: setting.key, isMapped: isMapped(setting) }))
}

function isMapped({ key, value }: GuestConfigSetting): boolean {
  return /^virtiofs\d/.test(key) || (/^(?:hostpci|usb)\d/.test(key) && /(?:^|,)mapping=/.test(value))
}

function isNodeResource({ key, value }: GuestConfigSetting): boolean {
  if (isGuestVolumeKey(key)) {
    const { source, properties } = parseGuestVolume(value)
    return (source.startsWith('/') || source === 'cdrom') && properties.get('shared') !== '1'
  }
  // Every node has these two devices, and the kernel's own file systems have no path as their source.
  if (key === 'lxc.mount.entry') return /^\/(?!dev\/(?:net|net\/tun|fuse) )/.test(value)
  if (/^dev\d/.test(key)) return !isDeviceOfEveryNode(parsePvePropertyString(value, 'path').get('path') ?? '')
  return /^(?:hostpci|parallel)\d/.test(key) || (/^(?:usb|serial)\d/.test(key) && !/spice|socket/.test(value))
}
