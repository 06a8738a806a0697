/** Derives the `create` keys that only VMs have. */
import type { GuestCreateOptions } from '../../renderer.ts'
import type { PciDevice, UsbDevice, NodeDisk } from '../../shared/model/guest-create-options.ts'
import {
  describeUnsupportedVolume,
  omitEmptyValues,
  readGuestVolume,
  trueIfSet,
  type GuestConfigReader,
} from './guest-config-reader.ts'
import { parsePvePropertyString, isPveTrue } from '../../shared/formats/parse-property-string.ts'
import { importSubOptions } from './read-sub-options.ts'

/** `bootOrder` is the value of "boot", which is also imported as an option. */
export function importVmKeys(config: GuestConfigReader, bootOrder: string): GuestCreateOptions {
  const isUefi = config.take('bios') === 'ovmf'
  const efiDisk = readGuestVolume(config, config.take('efidisk0') ?? '')
  if (efiDisk.otherOwner !== undefined) config.markUnmanaged(describeUnsupportedVolume('efidisk0', efiDisk))
  return omitEmptyValues({
    // The image or installer that the VM came from is unknown.
    existing: true as const,
    ...importDisks(config, bootOrder),
    cpu: config.take('cpu')?.replace(/^cputype=/, ''),
    machine: config.take('machine')?.replace(/^type=/, ''),
    firmware: isUefi ? ('uefi' as const) : undefined,
    secureBoot: isUefi ? trueIfSet(efiDisk.properties.get('pre-enrolled-keys')) : undefined,
    tpm: importTpm(config),
    pci: importPciDevices(config),
    usb: importUsbDevices(config),
  })
}

function importDisks(config: GuestConfigReader, bootOrder: string): GuestCreateOptions {
  const drives = ['scsi', 'virtio', 'sata', 'ide'].flatMap((bus) => config.takeAll(new RegExp(`^${bus}\\d+$`)))
  const attached = importAttachedDrives(config, drives)
  const disks = drives.flatMap(([slot, value]) => {
    if ((attached.cdroms?.[slot] ?? attached.nodeDisks?.[slot]) !== undefined) return []
    const volume = readGuestVolume(config, value)
    if (/[:/]vm-\d+-cloudinit(?:\.\w+)?$/.test(volume.source)) return []
    const isCdDrive = volume.properties.get('media') === 'cdrom'
    if (isCdDrive) config.markUnmanaged(`${slot} (a CD drive)`)
    else if (volume.diskGiB === undefined) config.markUnmanaged(describeUnsupportedVolume(slot, volume))
    const isOwnDisk = !isCdDrive && volume.storage !== undefined && volume.otherOwner === undefined
    return isOwnDisk ? [{ slot, value, ...volume }] : []
  })
  const order = [...(/order=([^,]*)/.exec(bootOrder)?.[1]?.split(';') ?? []), config.take('bootdisk')]
  const first = order.flatMap((name) => disks.find(({ slot }) => slot === name) ?? [])[0] ?? disks[0]
  if (first === undefined) return attached
  const others = disks.flatMap(({ slot, value, storage, diskGiB, properties }) => {
    if (slot === first.slot || diskGiB === undefined) return []
    const backup = isPveTrue(properties.get('backup') ?? '1') ? undefined : false
    const own = omitEmptyValues({
      storage: storage === first.storage ? undefined : storage,
      backup,
      options: importSubOptions(config, 'disks', slot, value),
    })
    return [[slot, { diskGiB, ...own }] as const]
  })
  return omitEmptyValues({
    storage: first.storage,
    diskGiB: first.diskGiB,
    diskOptions: importSubOptions(config, 'bootDisk', first.slot, first.value),
    bootDisk: first.slot === 'scsi0' ? undefined : first.slot,
    disks: Object.fromEntries(others),
    ...attached,
  })
}

/** Leaves ide2, because that drive has the installer, which is changed and ejected by hand. */
function importAttachedDrives(
  config: GuestConfigReader,
  drives: ReturnType<GuestConfigReader['takeAll']>,
): GuestCreateOptions {
  const cdroms: Record<string, string> = {}
  const nodeDisks: Record<string, NodeDisk> = {}
  for (const [slot, value] of drives) {
    const { source, properties } = readGuestVolume(config, value)
    if (properties.get('media') === 'cdrom') {
      if (slot !== 'ide2' && /^none$|:iso\//.test(source)) cdroms[slot] = source
    } else if (source.startsWith('/dev/disk/by-id/')) {
      const { replicate = 1, ...rest } = importSubOptions(config, 'nodeDisks', slot, value)
      const options = replicate === 0 ? rest : { ...rest, replicate }
      nodeDisks[slot] = {
        device: source,
        ...omitEmptyValues({ backup: trueIfSet(properties.get('backup') ?? '1'), options }),
      }
    }
  }
  return omitEmptyValues({ cdroms, nodeDisks })
}

function importTpm(config: GuestConfigReader): true | undefined {
  const state = config.take('tpmstate0')
  if (state === undefined) return undefined
  const volume = readGuestVolume(config, state)
  if (volume.otherOwner !== undefined) config.markUnmanaged(describeUnsupportedVolume('tpmstate0', volume))
  else if (volume.properties.get('version') === 'v2.0') return true
  else config.markUnmanaged('tpmstate0 (a TPM 1.2)')
  return undefined
}

function importPciDevices(config: GuestConfigReader): readonly PciDevice[] {
  return config.takeAll(/^hostpci\d+$/).flatMap(([key, value]) => {
    const properties = parsePvePropertyString(value, 'host')
    const address = properties.get('host')
    if (address?.includes(';') === true) {
      config.markUnmanaged(`${key} (a list of PCI functions)`)
      return []
    }
    return omitEmptyValues({
      address,
      mapping: properties.get('mapping'),
      pcie: trueIfSet(properties.get('pcie')),
      primaryGpu: trueIfSet(properties.get('x-vga')),
      romBar: isPveTrue(properties.get('rombar') ?? '1') ? undefined : false,
      mdev: properties.get('mdev'),
      options: importSubOptions(config, 'pci', key, value),
    })
  })
}

function importUsbDevices(config: GuestConfigReader): readonly UsbDevice[] {
  return config.takeAll(/^usb\d+$/).flatMap(([key, value]) => {
    const properties = parsePvePropertyString(value, 'host')
    const host = properties.get('host')
    if (host?.toLowerCase() === 'spice') {
      config.markUnmanaged(`${key} (a SPICE port)`)
      return []
    }
    return omitEmptyValues({
      ...(host?.includes(':') === true ? { id: host } : { port: host }),
      mapping: properties.get('mapping'),
      usb3: trueIfSet(properties.get('usb3')),
    })
  })
}
