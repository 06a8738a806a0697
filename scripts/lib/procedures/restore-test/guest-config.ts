/** Finds the options to remove from a guest that is restored next to its original, before it starts. Pure. */
import {
  findVolumeOwner,
  isGuestVolumeKey,
  parseGuestVolume,
  type GuestConfigSetting,
} from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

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
export function findUnsafeOptions(config: readonly GuestConfigSetting[], vmid: number): readonly string[] {
  const isIsolated = ({ key, value }: GuestConfigSetting) =>
    isGuestVolumeKey(key)
      ? findVolumeOwner(parseGuestVolume(value)) === vmid
      : isolatedOptions.has(key) || (/^serial\d$/.test(key) && value === 'socket')
  return unique(config.filter((line) => !isIsolated(line)).map(({ key }) => key))
}
