/**
 * The kinds of guest keys that hold data. The lab names a disk by its place: a container's mount point, or else its
 * slot.
 */
import { normalizePath } from '../formats/normalize-path.ts'
import { parseGuestVolume, type GuestConfigVolume } from '../formats/parse-guest-config.ts'
import { isPveTrue } from '../formats/parse-property-string.ts'
import type { VmDisk } from '../model/guest-create-options.ts'
import {
  describeUnsupportedVolume,
  omitEmptyValues,
  readGuestVolume,
  type GuestConfigReader,
  type SettingFilter,
  type ConfiguredVolume,
} from './config-reader.ts'
import {
  canHotplug,
  escapePath,
  formatItem,
  formatItems,
  type GuestKeyKind,
  type GuestLine,
  type GuestLines,
  type LabGuest,
  type RunningGuest,
} from './kind.ts'
import { findOption } from './option-table.ts'
import { formatProperties, readProperties, viewProperties } from './properties.ts'
import { backupOptionRefusal, readSubOptions, viewSubOptions } from './sub-options.ts'

/** In the order in which an import looks for the first disk. */
const buses = ['scsi', 'virtio', 'sata', 'ide']
export const driveKeys = buses.map((bus) => `${bus}#`)
export const driveKeyPattern = new RegExp(`^(?:${buses.join('|')})\\d+$`)

const defaultBootDisk = 'scsi0'
export const tpmSlot = 'tpmstate0'

/** The slot of a VM's first disk. */
export function bootDiskSlot({ bootDisk = defaultBootDisk }: LabGuest): string {
  return bootDisk
}

/** In GiB. The line of a disk starts with a size, such as "8G" or "2T". */
export function parseDiskSize(line = '0G'): number {
  return Number.parseInt(line) * (/^\d+T/.test(line) ? 1024 : 1)
}

/** The size of the first disk. Unlike the line of another disk, it never creates one. */
export const firstDiskKind: GuestKeyKind = {
  labKeys: ['create.disk', 'create.diskOptions'],
  proxmoxKeys: ['rootfs', defaultBootDisk],
  lines: ['disk', 'disk/NAME'],
  type: 'size',
  label: (slot) => (slot === '' ? 'disk' : `the disk ${slot}`),
  holdsData: true,
  format({ diskGiB, bootDisk = defaultBootDisk }) {
    const key = bootDisk === defaultBootDisk ? 'disk' : `disk/${bootDisk}`
    return diskGiB === undefined ? [] : formatItem(key, formatDiskSize(diskGiB))
  },
  view(_key, value) {
    const size = parseGuestVolume(value).properties.get('size')
    return size === undefined ? [] : [['disk', size]]
  },
}

const optionsPath = ['create', 'diskOptions']

/** A container's first disk, as the owner of `diskOptions`. */
export const rootDiskKind: GuestKeyKind = {
  labKeys: [],
  proxmoxKeys: ['rootfs'],
  lines: ['rootfs'],
  only: 'lxc',
  label: () => 'the root disk',
  properties: { size: { labKey: 'disk' } },
  refusedOptions: [
    backupOptionRefusal,
    [
      /^idmap$/,
      "would change the owners of the container's files",
      'remove it, or use create.idmap for a new container',
    ],
  ],
  format: ({ type, diskOptions }) => (type === 'lxc' ? [{ key: 'rootfs', options: diskOptions, optionsPath }] : []),
  view: viewSubOptions,
  read(config) {
    const value = config.take('rootfs') ?? ''
    const volume = readGuestVolume(config, value)
    const { storage, diskGiB } = volume
    if (diskGiB === undefined) config.markUnmanaged(describeUnsupportedVolume('rootfs', volume))
    return omitEmptyValues({ storage, diskGiB, diskOptions: readSubOptions(config, rootDiskKind, 'rootfs', value) })
  },
}

/** A VM's first disk, as the owner of `diskOptions`. It has the lines of `diskKind`, which also reads it. */
export const bootDiskKind: GuestKeyKind = {
  labKeys: ['create.bootDisk'],
  proxmoxKeys: ['bootdisk'],
  lines: [],
  type: 'text',
  only: 'vm',
  properties: { size: { labKey: 'disk' } },
  format: (guest) =>
    guest.type === 'vm' ? [{ key: `drive/${bootDiskSlot(guest)}`, options: guest.diskOptions, optionsPath }] : [],
}

/** Only SCSI and VirtIO drives can be added to a running VM, or removed from it. */
export const driveRestart = {
  when: (slot: string, guest: RunningGuest) => !/^(?:scsi|virtio)/.test(slot) || !canHotplug(guest, 'disk'),
  // SCSI disks have every option that needs a restart. See vmconfig_update_disk.
  forOption: (option: string) => findOption('scsi', option)?.isLive === false,
}

const diskProperties = { size: { labKey: 'disk' }, backup: { labKey: 'backup', default: true } }

export const diskKind: GuestKeyKind = {
  labKeys: ['create.disks'],
  proxmoxKeys: driveKeys,
  lines: ['drive/NAME'],
  type: 'map',
  only: 'vm',
  label: (slot) => `the disk ${slot}`,
  restart: { ...driveRestart, isLive: (old) => old !== undefined },
  holdsData: true,
  properties: diskProperties,
  format: ({ disks }) =>
    formatItems('disks', disks, (disk, slot) => ({
      key: `drive/${slot}`,
      value: formatProperties(formatDiskSize(disk.diskGiB), diskProperties, disk),
      options: disk.options,
      storage: disk.storage,
    })),
  // A slot that has anything else gets the line too, so that no disk is created in it.
  view(slot, value) {
    const { storage, properties } = parseGuestVolume(value)
    const size = properties.get('size')
    const options = classifyDrive(value) === 'disk' ? viewSubOptions(`drive/${slot}`, value) : []
    if (storage === undefined || size === undefined || properties.get('media') === 'cdrom')
      return [[`drive/${slot}`, 'other'], ...options]
    return [
      [`drive/${slot}`, viewProperties(size, diskProperties, properties)],
      [formatStorageKey(slot), storage],
      ...(slot === defaultBootDisk ? [] : [[`disk/${slot}`, size] as const]),
      ...options,
    ]
  },
  read: readVmDisks,
}

/** A cloud-init drive counts as a disk, because the lab does not manage it as a CD drive. */
export function classifyDrive(value: string): 'disk' | 'cdrom' | 'node-disk' {
  const { source, properties } = parseGuestVolume(value)
  if (properties.get('media') === 'cdrom') return hasCloudInitDrive(source) ? 'disk' : 'cdrom'
  return source.startsWith('/dev/') ? 'node-disk' : 'disk'
}

/** `text` is any part of a VM's configuration. */
export function hasCloudInitDrive(text: string): boolean {
  return /vm-\d+-cloudinit\b/.test(text)
}

/** Leaves ide2, because that drive has the installer, which is changed and ejected by hand. */
export function isImportedCdDrive(slot: string, value: string): boolean {
  return classifyDrive(value) === 'cdrom' && slot !== 'ide2' && /^none$|:iso\//.test(parseGuestVolume(value).source)
}

export function isImportedNodeDisk(_slot: string, value: string): boolean {
  return classifyDrive(value) === 'node-disk' && parseGuestVolume(value).source.startsWith('/dev/disk/by-id/')
}

/** Takes the drives of one bus after the other. */
export function takeDrives(config: GuestConfigReader, filter: SettingFilter): readonly GuestLine[] {
  return buses.flatMap((bus) => config.takeAll(new RegExp(`^${bus}\\d+$`), filter))
}

/** The first disk is the first one in the boot order. */
function readVmDisks(config: GuestConfigReader): LabGuest {
  const disks = takeOwnDisks(config)
  const bootOrder = /order=([^,]*)/.exec(config.values.get('boot') ?? '')?.[1]?.split(';') ?? []
  const order = [...bootOrder, config.take('bootdisk')]
  const first = order.flatMap((name) => disks.find(({ slot }) => slot === name) ?? [])[0] ?? disks[0]
  if (first === undefined) return {}
  const others: Record<string, VmDisk> = {}
  for (const { slot, value, storage, diskGiB, properties } of disks) {
    if (slot === first.slot || diskGiB === undefined) continue
    const own = omitEmptyValues({
      storage: storage === first.storage ? undefined : storage,
      ...readProperties(diskProperties, properties),
      options: readSubOptions(config, diskKind, slot, value),
    })
    others[slot] = { diskGiB, ...own }
  }
  return omitEmptyValues({
    storage: first.storage,
    diskGiB: first.diskGiB,
    diskOptions: readSubOptions(config, bootDiskKind, first.slot, first.value),
    bootDisk: first.slot === defaultBootDisk ? undefined : first.slot,
    disks: others,
  })
}

function takeOwnDisks(config: GuestConfigReader): readonly (ConfiguredVolume & { slot: string; value: string })[] {
  const isDisk: SettingFilter = (slot, value) => !isImportedCdDrive(slot, value) && !isImportedNodeDisk(slot, value)
  const disks = []
  for (const [slot, value] of takeDrives(config, isDisk)) {
    const volume = readGuestVolume(config, value)
    if (/[:/]vm-\d+-cloudinit(?:\.\w+)?$/.test(volume.source)) continue
    if (volume.properties.get('media') === 'cdrom') {
      config.markUnmanaged(`${slot} (a CD drive)`)
      continue
    }
    if (volume.diskGiB === undefined) config.markUnmanaged(describeUnsupportedVolume(slot, volume))
    if (volume.storage !== undefined && volume.otherOwner === undefined) disks.push({ slot, value, ...volume })
  }
  return disks
}

/** Its line has the TPM's version instead of a size. */
export const tpmKind: GuestKeyKind = {
  labKeys: ['create.tpm'],
  proxmoxKeys: ['tpmstate#'],
  lines: [`drive/${tpmSlot}`],
  type: 'boolean',
  only: 'vm',
  label: () => 'the TPM',
  restart: { when: 'always', isLive: (old) => old !== undefined },
  holdsData: true,
  format: ({ tpm }) => (tpm === true ? formatItem(`drive/${tpmSlot}`, 'v2.0') : []),
  view: (slot, value) => [[`drive/${slot}`, parseGuestVolume(value).properties.get('version') ?? 'v1.2']],
  read(config) {
    if (!config.values.has(tpmSlot)) return {}
    const volume = readGuestVolume(config, config.take(tpmSlot) ?? '')
    if (volume.otherOwner !== undefined) config.markUnmanaged(describeUnsupportedVolume(tpmSlot, volume))
    else if (volume.properties.get('version') === 'v2.0') return { tpm: true }
    else config.markUnmanaged(`${tpmSlot} (a TPM 1.2)`)
    return {}
  },
}

const hasBackup = (line: string | undefined) => line?.endsWith(',backup=1')

/** Unlike the lab, Proxmox VE leaves a mount point out of backups by default. */
export const mountKind: GuestKeyKind = {
  labKeys: ['create.mounts'],
  proxmoxKeys: ['mp#'],
  lines: ['mount/PATH'],
  type: 'map',
  only: 'lxc',
  label: (folder) => `the disk at ${folder}`,
  restart: {
    when: 'lxc',
    isLive: (old, next) => hasBackup(old ?? next) === hasBackup(next),
    label: (folder) => `the backup of ${folder}`,
    isOptional: true,
  },
  holdsData: true,
  properties: diskProperties,
  format: ({ mounts }) =>
    formatItems('mounts', mounts, ({ diskGiB, backup = true, options, storage }, folder) => ({
      key: formatDiskKey(folder),
      value: `${formatDiskSize(diskGiB)}${backup ? ',backup=1' : ''}`,
      options,
      storage,
    })),
  view(slot, value, config) {
    const { storage, properties } = parseGuestVolume(value)
    if (storage === undefined) return []
    const key = `mount${escapePath(findDiskPlace(slot, { properties }, config))}`
    return [
      [key, `${properties.get('size')}${properties.get('backup') === '1' ? ',backup=1' : ''}`],
      [`storage/${key}`, storage],
      ...viewSubOptions(key, value),
    ]
  },
  read(config) {
    const rootStorage = parseGuestVolume(config.values.get('rootfs') ?? '').storage
    const mounts: Record<string, VmDisk> = {}
    for (const [slot, value] of config.takeAll(/^mp\d+$/, (_slot, text) => !isImportedBindMount(text))) {
      const volume = readGuestVolume(config, value)
      const { source, storage, diskGiB, properties } = volume
      const folder = findDiskPlace(slot, volume, config.values)
      if (source.startsWith('/dev/')) config.markUnmanaged(`${slot} (a block device of the node)`)
      else if (folder !== normalizePath(folder)) config.markUnmanaged(`${slot} (another disk has its mount point)`)
      else if (diskGiB === undefined) config.markUnmanaged(describeUnsupportedVolume(slot, volume))
      else {
        const options = readSubOptions(config, mountKind, slot, value)
        const own = omitEmptyValues({ storage: storage === rootStorage ? undefined : storage, options })
        mounts[folder] = { diskGiB, backup: isPveTrue(properties.get('backup')), ...own }
      }
    }
    return omitEmptyValues({ mounts })
  },
}

export function isImportedBindMount(value: string): boolean {
  return /^\/(?!dev\/)/.test(parseGuestVolume(value).source)
}

/**
 * A mount point keeps its own spelling if another disk in `config` has the normal one, as when an earlier release
 * created the lab's /data beside a hand-made /data/.
 */
export function findDiskPlace(
  slot: string,
  volume: Pick<GuestConfigVolume, 'properties'>,
  config: GuestLines = new Map(),
): string {
  const typed = volume.properties.get('mp')
  if (typed === undefined) return slot
  const folder = normalizePath(typed)
  const hasFolder = ([key, other]: GuestLine) => {
    const { storage, properties } = parseGuestVolume(other)
    return /^mp\d+$/.test(key) && storage !== undefined && properties.get('mp') === folder
  }
  return folder !== typed && [...config].some(hasFolder) ? typed : folder
}

/** The storage of a disk, by its place. The lab has no such line for the first disk. */
export const storageKind: GuestKeyKind = {
  labKeys: ['create.storage'],
  proxmoxKeys: [],
  lines: ['storage/mount/PATH', 'storage/NAME'],
  type: 'text',
  label: (place) => `the storage of ${place}`,
  format: ({ disks, mounts }) =>
    Object.entries({ ...disks, ...mounts }).flatMap(([place, { storage }]) =>
      formatItem(formatStorageKey(place), storage),
    ),
}

export function formatStorageKey(place: string): string {
  return `storage/${place.startsWith('/') ? 'mount' : ''}${escapePath(place)}`
}

/** The key under which the disk at this place has its sub-options and, unless it is the first disk, its size. */
export function formatDiskKey(place: string): string {
  if (place.startsWith('/')) return `mount${escapePath(place)}`
  return place === 'rootfs' ? place : `drive/${place}`
}

/** Only the view has these lines: a disk or device, by its key in the configuration, that goes at the next start. */
export const pendingRemovalKind: GuestKeyKind = { labKeys: [], proxmoxKeys: [], lines: ['deleted/NAME'] }

/** Uses the largest unit that gives a whole number, as pve-common does (JSONSchema.pm format_size). */
function formatDiskSize(gibibytes: number): string {
  return gibibytes % 1024 === 0 ? `${gibibytes / 1024}T` : `${gibibytes}G`
}
