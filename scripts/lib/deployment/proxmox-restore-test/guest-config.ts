/**
 * Analyzes the configuration of a guest that is restored next to its original: the resources that it needs, and the
 * options to remove before it starts. Pure.
 */
import {
  findVolumeOwner,
  isGuestVolumeKey,
  listConfiguredVolumes,
  parseGuestVolume,
  type GuestConfigSetting,
} from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { bindMountKind } from '../../../../renderers/shared/guests/devices.ts'
import { isProxmoxKeyOfKind } from '../../../../renderers/shared/guests/keys.ts'

/**
 * The options that give no access to anything outside the guest (pct.conf(5), qm.conf(5)). Options added by later
 * versions are not trusted.
 */
const isolatedOptions = new Set(
  `acpi agent arch balloon bios boot bootdisk cmode console cores cpu cpulimit cpuunits entrypoint env features hostname keyboard kvm localtime
  lxc.idmap machine memory meta name numa onboot ostype protection scsihw smbios1 sockets swap tablet tags timezone tty unprivileged vcpus vga vmgenid`.split(
    /\s+/,
  ),
)

/**
 * Returns the keys that could give access outside the guest: NICs, bind mounts, raw LXC options, hook scripts, devices,
 * `args`, disks of other guests, and all unknown options. `vmid` is the VMID of the restored guest.
 */
export function findGuestOptionsBreakingIsolation(
  config: readonly GuestConfigSetting[],
  vmid: number,
): readonly string[] {
  const isIsolated = ({ key, value }: GuestConfigSetting) =>
    isGuestVolumeKey(key)
      ? findVolumeOwner(parseGuestVolume(value)) === vmid
      : isolatedOptions.has(key) || (/^serial\d$/.test(key) && value === 'socket')
  return [...new Set(config.filter((line) => !isIsolated(line)).map(({ key }) => key))]
}

/**
 * Returns the full size of all disks, the memory size, and the storage of the first disk. `diskBytes` is NaN if a disk
 * has no size.
 */
export function resourcesNeededToRestoreGuest(config: readonly GuestConfigSetting[]): {
  readonly diskBytes: number
  readonly memoryBytes: number
  readonly storage: string
} {
  const disks = listConfiguredVolumes(config)
    .filter(
      ({ key, source, properties }) =>
        !key.startsWith('unused') &&
        !(isProxmoxKeyOfKind(bindMountKind, key) && source.startsWith('/')) &&
        properties.get('media') !== 'cdrom' &&
        properties.get('backup') !== '0',
    )
    .toSorted((a, b) => Number(b.key === 'rootfs') - Number(a.key === 'rootfs'))
  const memory = /\d+/.exec(config.find(({ key }) => key === 'memory')?.value ?? '512')?.[0]
  return {
    diskBytes: disks.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) || Number.NaN,
    memoryBytes: Number(memory) * 2 ** 20,
    storage: disks.find(({ storage }) => storage !== undefined)?.storage ?? '',
  }
}
