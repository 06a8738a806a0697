/**
 * Analyzes the configuration of a guest that is restored next to its original: the resources that it needs, and the
 * options to remove before it starts. Pure.
 */

/** The key and value of each line before the first snapshot. A key may appear more than once. */
export type GuestConfigEntries = readonly (readonly [key: string, value: string])[]

const diskKey = /^(rootfs|(mp|scsi|sata|ide|virtio|efidisk|tpmstate|unused)\d+)$/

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

export function parseGuestConfigEntries(text: string): GuestConfigEntries {
  const [currentConfig = ''] = text.split(/^\[/m)
  return [...currentConfig.matchAll(/^[ \t]*([\w.-]+)[ \t]*[:=][ \t]*(.*)$/gm)].map(([, key = '', value = '']) => [
    key,
    value,
  ])
}

/**
 * Returns the keys that could give access outside the guest: NICs, bind mounts, raw LXC options, hook scripts, devices,
 * `args`, disks of other guests, and all unknown options. `vmid` is the VMID of the restored guest.
 */
export function findGuestOptionsBreakingIsolation(config: GuestConfigEntries, vmid: number): readonly string[] {
  const ownDisk = new RegExp(String.raw`^[\w.-]+:(${vmid}/)?(vm|subvol)-${vmid}-disk-`)
  const isIsolated = ([key, value]: GuestConfigEntries[number]) =>
    diskKey.test(key) ? ownDisk.test(value) : isolatedOptions.has(key) || (/^serial\d$/.test(key) && value === 'socket')
  return [...new Set(config.filter((line) => !isIsolated(line)).map(([key]) => key))]
}

/**
 * Returns the full size of all disks, the memory size, and the storage of the first disk. `diskBytes` is NaN if a disk
 * has no size.
 */
export function resourcesNeededToRestoreGuest(config: GuestConfigEntries): {
  readonly diskBytes: number
  readonly memoryBytes: number
  readonly storage: string
} {
  const isBindMount = (key: string, value: string) => key.startsWith('mp') && value.startsWith('/')
  const disks = config
    .filter(
      ([key, value]) =>
        diskKey.test(key) &&
        !key.startsWith('unused') &&
        !isBindMount(key, value) &&
        !/media=cdrom|backup=0/.test(value),
    )
    .toSorted(([a], [b]) => Number(b === 'rootfs') - Number(a === 'rootfs'))
    .map(([, value]) => value)
  const memory = /\d+/.exec(config.find(([key]) => key === 'memory')?.[1] ?? '512')?.[0]
  return {
    diskBytes: disks.reduce((sum, value) => sum + parseDiskBytes(value), 0) || Number.NaN,
    memoryBytes: Number(memory) * 2 ** 20,
    storage: disks.find((value) => !value.startsWith('/'))?.split(':')[0] ?? '',
  }
}

function parseDiskBytes(value: string): number {
  const [, count, unit = ''] = /,size=([\d.]+)([KMGT]?)/.exec(value) ?? []
  return Number(count) * 1024 ** ['', 'K', 'M', 'G', 'T'].indexOf(unit)
}
