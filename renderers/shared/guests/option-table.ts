/**
 * The options that a lab passes to Proxmox VE under their own names: where each exists, its type, and whether a change
 * applies at once. Follows qemu-server 9.2.6 and pve-container 6.1.10; test/proxmox/option-table.test.ts compares it
 * with their schemas. An option that is missing here is passed on all the same.
 */

const scopeGroups = {
  guest: ['vm', 'lxc'],
  hardware: ['scsi', 'virtio', 'sata', 'ide', 'rootfs', 'mp', 'vm-net', 'lxc-net', 'hostpci'],
} as const

/** A type of guest for `create.options`, or else the hardware that has the option. */
export type OptionScope = (typeof scopeGroups)[keyof typeof scopeGroups][number]

export interface OptionType {
  /**
   * A "list" may be a single number, and "features" may be a switch. A "label" names hardware to the guest, and an "id"
   * is "0x" with a fixed number of hexadecimal `digits`.
   */
  readonly kind: 'boolean' | 'integer' | 'number' | 'enum' | 'text' | 'list' | 'features' | 'label' | 'id'
  readonly range?: readonly [minimum: number, maximum: number]
  readonly values?: readonly string[]
  readonly digits?: number
  /** Set for a property string. The type is that of this property, whose name may be left out. */
  readonly defaultKey?: string
}

export interface KnownOption extends OptionType {
  readonly scope: OptionScope
  /** "#" stands for any number. */
  readonly name: string
  /** Whether a change applies at once, or only matters at a later boot. */
  readonly isLive: boolean
}

const flag: OptionType = { kind: 'boolean' }
const text: OptionType = { kind: 'text' }
const integer = (min = -Infinity, max = Infinity): OptionType => ({ kind: 'integer', range: [min, max] })
const number = (min = -Infinity, max = Infinity): OptionType => ({ kind: 'number', range: [min, max] })
const oneOf = (values: string): OptionType => ({ kind: 'enum', values: values.split(' ') })

const drives = ['scsi', 'virtio', 'sata', 'ide'] as const
const vm = ['vm'] as const
const lxc = ['lxc'] as const
const guests = scopeGroups.guest
const mounts = ['rootfs', 'mp'] as const
const nics = ['vm-net', 'lxc-net'] as const
const live = true

// prettier-ignore
const rows: readonly (readonly [readonly OptionScope[], names: string, OptionType, isLive?: true])[] = [
  [vm, 'acpi allow-ksm autostart freeze keephugepages kvm localtime numa reboot tablet tdf', flag],
  [vm, 'ciupgrade', flag, live],
  [lxc, 'console debug', flag],
  [guests, 'protection', flag, live],
  [guests, 'description', text, live],
  [guests, 'nameserver searchdomain', text],
  [vm, 'amd-sev audio0 boot intel-tdx ivshmem numa# serial# smbios1 spice_enhancements startdate', text],
  [vm, 'ciuser vmstatestorage', text, live],
  [vm, 'affinity', { kind: 'list' }],
  [vm, 'agent', { ...flag, defaultKey: 'enabled' }],
  [vm, 'arch', oneOf('x86_64 aarch64')],
  [vm, 'balloon', integer(0)],
  [vm, 'citype', oneOf('configdrive2 nocloud opennebula'), live],
  [vm, 'cpulimit', number(0, 128), live],
  [vm, 'cpuunits', integer(1, 262_144), live],
  [vm, 'hotplug', { kind: 'features' }],
  [vm, 'hugepages', oneOf('any 2 1024')],
  [vm, 'keyboard', oneOf('de de-ch da en-gb en-us es fi fr fr-be fr-ca fr-ch hu is it ja lt mk nl no pl pt pt-br sv sl tr')],
  [vm, 'migrate_downtime', number(0), live],
  [vm, 'migrate_speed', integer(0), live],
  [vm, 'ostype', oneOf('other wxp w2k w2k3 w2k8 wvista win7 win8 win10 win11 l24 l26 solaris')],
  [vm, 'rng0', { ...oneOf('/dev/urandom /dev/random /dev/hwrng'), defaultKey: 'source' }],
  [vm, 'scsihw', oneOf('lsi lsi53c810 virtio-scsi-pci virtio-scsi-single megasas pvscsi')],
  [vm, 'shares', integer(0, 50_000), live],
  [vm, 'sockets vcpus', integer(1)],
  [vm, 'vga', { ...oneOf('cirrus qxl qxl2 qxl3 qxl4 none serial0 serial1 serial2 serial3 std virtio virtio-gl vmware'), defaultKey: 'type' }],
  [vm, 'watchdog', { ...oneOf('i6300esb ib700'), defaultKey: 'model' }],
  [lxc, 'arch', oneOf('amd64 i386 arm64 armhf riscv32 riscv64')],
  [lxc, 'cmode', oneOf('shell console tty')],
  [lxc, 'cpulimit', number(0, 8192), live],
  [lxc, 'cpuunits', integer(0, 500_000), live],
  [lxc, 'entrypoint timezone', text],
  [lxc, 'ostype', oneOf('debian devuan ubuntu centos fedora opensuse archlinux alpine gentoo nixos unmanaged')],
  [lxc, 'tty', integer(0, 6)],

  [drives, 'aio', oneOf('native threads io_uring')],
  [drives, 'cache', oneOf('none writethrough writeback unsafe directsync')],
  [drives, 'discard', oneOf('ignore on')],
  [drives, 'backup detect_zeroes replicate snapshot', flag, live],
  [drives, 'iops iops_max iops_rd iops_rd_max iops_wr iops_wr_max', integer(), live],
  [drives, 'mbps mbps_max mbps_rd mbps_rd_max mbps_wr mbps_wr_max', number(), live],
  [drives, 'bps_max_length bps_rd_max_length bps_wr_max_length', integer(1), live],
  [drives, 'iops_max_length iops_rd_max_length iops_wr_max_length', integer(1), live],
  [drives, 'rerror', oneOf('ignore report stop'), live],
  [drives, 'werror', oneOf('enospc ignore report stop'), live],
  [drives, 'serial', { kind: 'label' }, live],
  [['scsi', 'virtio'], 'iothread ro', flag],
  [['scsi', 'sata', 'ide'], 'ssd', flag],
  [['scsi', 'sata', 'ide'], 'wwn', { kind: 'id', digits: 16 }, live],
  [['scsi'], 'product vendor', { kind: 'label' }],
  [['scsi'], 'queues', integer(2)],
  [['scsi'], 'scsiblock', flag, live],
  [['ide'], 'model', { kind: 'label' }, live],

  [mounts, 'acl quota replicate ro', flag],
  [mounts, 'idmap mountoptions', text],
  [['mp'], 'keepattrs', flag],

  [nics, 'firewall link_down', flag, live],
  [nics, 'trunks', { kind: 'list' }, live],
  [['vm-net'], 'host-tunnel', flag, live],
  [['vm-net'], 'model', oneOf('e1000 e1000-82540em e1000-82544gc e1000-82545em e1000e i82551 i82557b i82559er ne2k_isa ne2k_pci pcnet rtl8139 virtio vmxnet3')],
  [['vm-net'], 'mtu', integer(1, 65_520), live],
  [['vm-net'], 'queues', integer(0, 64)],
  [['vm-net'], 'rate', number(0), live],
  [['lxc-net'], 'host-managed', flag, live],
  [['lxc-net'], 'mtu', integer(64, 65_535), live],
  [['lxc-net'], 'name', { kind: 'label' }, live],
  [['lxc-net'], 'rate', number(), live],

  [['hostpci'], 'device-id sub-device-id sub-vendor-id vendor-id', { kind: 'id', digits: 4 }],
  [['hostpci'], 'driver', oneOf('vfio keep')],
  [['hostpci'], 'legacy-igd', flag],
]

export const knownOptions: readonly KnownOption[] = rows.flatMap(([scopes, names, type, isLive = false]) =>
  scopes.flatMap((scope) => names.split(' ').map((name) => ({ ...type, scope, name, isLive }))),
)

const optionsByName = Map.groupBy(knownOptions, ({ name }) => name)

/** Has one entry for each type of guest, or for each kind of hardware, that has the option. */
export function listOptionsNamed(group: keyof typeof scopeGroups, name: string): readonly KnownOption[] {
  const found = optionsByName.get(name) ?? optionsByName.get(name.replace(/\d+$/, '#')) ?? []
  return found.filter(({ scope }) => isGuestScope(scope) === (group === 'guest'))
}

export function findOption(scope: OptionScope, name: string): KnownOption | undefined {
  return listOptionsNamed(isGuestScope(scope) ? 'guest' : 'hardware', name).find((each) => each.scope === scope)
}

export function isGuestScope(scope: OptionScope): boolean {
  return scope === 'vm' || scope === 'lxc'
}

/** Whether Proxmox VE reads this text as a number, which means the same in any spelling. */
export function isQuantity({ kind, values = [], defaultKey }: OptionType, value: string): boolean {
  if (kind === 'integer' || kind === 'number') return true
  const takesDigits = kind === 'list' || kind === 'features' || (kind === 'boolean' && defaultKey !== undefined)
  return /^\d+(?:\.0+)?$/.test(value) && (takesDigits || values.includes(String(Number(value))))
}
