/** The configuration of a guest that is restored beside its original: what it takes, and what it must lose before it starts. Pure. */

/** Key and value of each line before the first snapshot. A key may be there more than once. */
export type Config = readonly (readonly [key: string, value: string])[]

const disk = /^(rootfs|(mp|scsi|sata|ide|virtio|efidisk|tpmstate|unused)\d+)$/

/** Options that reach nothing outside the guest (pct.conf(5), qm.conf(5)). What a later version adds is not trusted. */
const contained = new Set(
  `acpi agent arch balloon bios boot bootdisk cmode console cores cpu cpulimit cpuunits entrypoint env features hostname keyboard kvm localtime
  lxc.idmap machine memory meta name numa onboot ostype protection scsihw smbios1 sockets swap tablet tags timezone tty unprivileged vcpus vga vmgenid`.split(
    /\s+/,
  ),
)

export function configIn(text: string): Config {
  const [own = ''] = text.split(/^\[/m)
  return [...own.matchAll(/^[ \t]*([\w.-]+)[ \t]*[:=][ \t]*(.*)$/gm)].map(([, key = '', value = '']) => [key, value])
}

/** Network cards, bind mounts, raw lines of LXC, hook scripts, devices, `args`, disks of others, and all that is not known. `vmid`: the copy's. */
export function reachingOut(config: Config, vmid: number): readonly string[] {
  const own = new RegExp(String.raw`^[\w.-]+:(${vmid}/)?(vm|subvol)-${vmid}-disk-`)
  const stays = ([key, value]: Config[number]) =>
    disk.test(key) ? own.test(value) : contained.has(key) || (/^serial\d$/.test(key) && value === 'socket')
  return [...new Set(config.filter((line) => !stays(line)).map(([key]) => key))]
}

/** Bytes of all disks at their full size and of memory, and the storage of its first disk. `diskBytes` is NaN where a disk does not say its size. */
export function needsOf(config: Config): {
  readonly diskBytes: number
  readonly memoryBytes: number
  readonly storage: string
} {
  const isBindMount = (key: string, value: string) => key.startsWith('mp') && value.startsWith('/')
  const disks = config
    .filter(
      ([key, value]) =>
        disk.test(key) && !key.startsWith('unused') && !isBindMount(key, value) && !/media=cdrom|backup=0/.test(value),
    )
    .toSorted(([a], [b]) => Number(b === 'rootfs') - Number(a === 'rootfs'))
    .map(([, value]) => value)
  const memory = /\d+/.exec(config.find(([key]) => key === 'memory')?.[1] ?? '512')?.[0]
  return {
    diskBytes: disks.reduce((sum, value) => sum + sizeIn(value), 0) || Number.NaN,
    memoryBytes: Number(memory) * 2 ** 20,
    storage: disks.find((value) => !value.startsWith('/'))?.split(':')[0] ?? '',
  }
}

function sizeIn(value: string): number {
  const [, count, unit = ''] = /,size=([\d.]+)([KMGT]?)/.exec(value) ?? []
  return Number(count) * 1024 ** ['', 'K', 'M', 'G', 'T'].indexOf(unit)
}
