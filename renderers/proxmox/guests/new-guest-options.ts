/**
 * Builds the options of a new guest for pct and qm. They follow pve-container 6.1.10 (API2/LXC.pm) and qemu-server
 * 9.2.6 (API2/Qemu.pm, QemuServer/Cloudinit.pm).
 */
import type { GuestClonePlan } from '../../shared/model/guest-source-plan.ts'
import { bootDiskSlot } from '../../shared/guests/disks.ts'
import { formatGuestLines, listUsedSlots } from '../../shared/guests/keys.ts'
import type { GuestLine } from '../../shared/guests/kind.ts'
import { optionKind } from '../../shared/guests/options.ts'
import { formatNewEfiDisk } from '../../shared/guests/settings.ts'
import { getsCloudInitDrive, type GuestSource } from './guest-source.ts'
import type { GuestHardwareSpec, GuestWithCreateOptions } from './guest-spec.ts'
import { containerNicOptions, vmNicOptions } from './nics.ts'

/** Command line options by name. Options with a null value are omitted. */
type CommandOptions = Readonly<Record<string, string | number | null>>

export interface NewGuest {
  readonly host: GuestWithCreateOptions
  readonly spec: GuestHardwareSpec
  /** Whether the storage of the first disk can reclaim the space that a VM frees. */
  readonly isThin: boolean
  /** The volume of the VM's vendor file. */
  readonly vendorVolume: string | null
}

export function containerCommand({ host, spec }: NewGuest): readonly string[] {
  const { storage, diskGiB, mounts, nics, swapMiB, features } = spec
  const disks = mounts.map((mount, index) => {
    const backup = mount.backup ? ',backup=1' : ''
    return [`mp${index}`, `${mount.storage ?? storage}:${mount.diskGiB},mp=${mount.folder}${backup}`] as const
  })
  const options = {
    hostname: host.name,
    rootfs: `${storage}:${diskGiB}`,
    ...Object.fromEntries(disks),
    ...containerNicOptions(nics),
    swap: swapMiB,
    features: features === '' ? null : features,
    unprivileged: 1,
    'ssh-public-keys': host.guest.os === 'other' ? null : '{keys}',
    ...commonOptions(spec),
    ...hardwareCreateOptions(host, storage),
  }
  return ['pct', 'create', String(host.guest.vmid), '{template}', ...toArguments(options)]
}

/** An imported disk has the size of the image, so a second command grows it. */
export function vmCommands(
  guest: NewGuest,
  source: Extract<GuestSource, { kind: 'image' | 'iso' }>,
): readonly (readonly string[])[] {
  const { kind, volume } = source
  const { host, spec } = guest
  const { vmid, os, create } = host.guest
  const { storage, diskGiB } = spec
  const [id, disk, isImage] = [String(vmid), bootDiskSlot(create), kind === 'image']
  const [cdrom = 'ide2'] = listFreeSlots(host, ['ide2', 'ide0', 'sata5', 'sata4'])
  const [drive = 'scsi30'] = listCloudInitSlots(host).filter((slot) => isImage || slot !== cdrom)
  const hasDrive = getsCloudInitDrive(host, source) === true
  const discard = guest.isThin ? ',discard=on' : ''
  const options: CommandOptions = {
    name: host.name,
    ostype: 'l26',
    cpu: 'x86-64-v2-AES',
    agent: os === 'other' ? null : 1,
    scsihw: 'virtio-scsi-single',
    [disk]: isImage ? `${storage}:0${discard},import-from=${volume}` : `${storage}:${diskGiB}${discard}`,
    // The firmware skips the disk while it is empty, and boots the installed system afterwards.
    boot: isImage ? `order=${disk}` : `order=${disk};${cdrom}`,
    ...(isImage ? {} : { [cdrom]: `${volume},media=cdrom` }),
    ...(hasDrive ? { [drive]: `${storage}:cloudinit` } : {}),
    serial0: isImage ? 'socket' : null,
    vga: isImage && os !== 'other' ? 'serial0' : null,
    ...vmNicOptions(spec.nics),
    ...(hasDrive ? cloudInitOptions(guest) : {}),
    ...commonOptions(spec),
    ...hardwareCreateOptions(host, storage),
  }
  const resizeCommands = isImage ? [['qm', 'disk', 'resize', id, disk, `${diskGiB}G`]] : []
  return [['qm', 'create', id, ...toArguments(options)], ...resizeCommands]
}

/** A clone keeps its template's value wherever the guest's file has none, such as for memory and cores. */
export function planClone(guest: NewGuest, source: number): GuestClonePlan {
  const { host, spec } = guest
  const { type, os, create } = host.guest
  const isManaged = os !== 'other'
  // quorate reads a managed VM's host keys from the serial console or the agent.
  const vmOptions = { ...(isManaged ? { agent: 1, serial0: 'socket' } : {}), ...cloudInitOptions(guest) }
  const options = {
    ...(type === 'vm' ? { ...vmNicOptions(spec.nics), ...vmOptions } : containerNicOptions(spec.nics)),
    onboot: spec.onboot,
    ...hardwareCreateOptions(host, spec.storage),
  }
  const isStatic = Object.values(host.addresses).some(({ byDhcp }) => byDhcp !== true)
  const needsDrive = type === 'vm' && (isManaged || isStatic || guest.vendorVolume !== null)
  return {
    source,
    options: Object.fromEntries(listOptions(options)),
    ...(type === 'lxc' ? { privileged: create.privileged === true } : {}),
    ...(type === 'vm' && (create.diskGiB ?? create.diskOptions) !== undefined
      ? { bootDisk: bootDiskSlot(create) }
      : {}),
    // The template's machine type is not known, so SCSI comes first.
    ...(needsDrive ? { cloudInitSlots: listFreeSlots(host, ['scsi30', 'scsi29', 'ide2']) } : {}),
  }
}

function cloudInitOptions({ host, vendorVolume }: NewGuest): CommandOptions {
  const isManaged = host.guest.os !== 'other'
  return {
    // For root, Proxmox VE also turns off "disable_root", with which cloud images refuse root's keys.
    ciuser: isManaged ? 'root' : null,
    // cloud-init prints the host keys only after the upgrade, which can take longer than quorate waits.
    ciupgrade: 0,
    sshkeys: isManaged ? '{keys}' : null,
    cicustom: vendorVolume === null ? null : `vendor=${vendorVolume}`,
  }
}

/** q35 attaches IDE drives to a SATA controller, and with UEFI cloud kernels miss them at the first boot. */
function listCloudInitSlots(host: GuestWithCreateOptions): readonly string[] {
  const { machine = '', firmware } = host.guest.create
  const hasIde = !machine.includes('q35') && firmware !== 'uefi'
  return listFreeSlots(host, [...(hasIde ? ['ide2', 'ide0'] : []), 'scsi30', 'scsi29', 'scsi28'])
}

function listFreeSlots({ guest: { create } }: GuestWithCreateOptions, slots: readonly string[]): readonly string[] {
  const used = [bootDiskSlot(create), ...listUsedSlots(create).map(([slot]) => slot)]
  return slots.filter((slot) => !used.includes(slot))
}

/**
 * The hardware and `create.options`, also for `set` after cloning. They override quorate's defaults, so spread them last.
 * None of them replaces a disk of a clone. `storage` is the storage of the first disk.
 */
function hardwareCreateOptions({ guest: { type, create } }: GuestWithCreateOptions, storage: string): CommandOptions {
  const { cpu, machine, firmware, privileged, clone } = create
  return {
    ...(cpu === undefined ? {} : { cpu }),
    ...(machine === undefined ? {} : { machine }),
    ...(firmware === 'uefi' && clone === undefined
      ? { bios: 'ovmf', efidisk0: formatNewEfiDisk(create, storage) }
      : {}),
    ...(type === 'lxc' && privileged === true && clone === undefined ? { unprivileged: '0' } : {}),
    ...Object.fromEntries([...formatGuestLines(create, [optionKind])].filter(isSafeArgument)),
  }
}

/**
 * The other options are left to `GuestCreationPlan.settings`. Their values could be taken for an option or a placeholder,
 * or are encoded. The boot order needs all disks, and a protected container cannot get mount points.
 */
function isSafeArgument([key, value]: GuestLine): boolean {
  return !['boot', 'description', 'protection'].includes(key) && /^[\w/][^{]*$/.test(value)
}

function commonOptions({ memoryMiB, cores, onboot, startup, tags }: GuestHardwareSpec): CommandOptions {
  return { memory: memoryMiB, cores, onboot, startup, tags: tags === '' ? null : tags }
}

function listOptions(options: CommandOptions): readonly (readonly [string, string])[] {
  return Object.entries(options).flatMap(([name, value]) => (value === null ? [] : [[name, String(value)] as const]))
}

function toArguments(options: CommandOptions): readonly string[] {
  return listOptions(options).flatMap(([name, value]) => [`--${name}`, value])
}
