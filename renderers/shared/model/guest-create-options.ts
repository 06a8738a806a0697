/** The resolved `create` section of a guest's file. */
import type { Json } from './json.ts'

/** The size of a new guest's first disk, unless the guest is a clone. */
export const defaultDiskGiB = 8

/**
 * The options for creating a guest, besides its addresses, memory and tags. The platform chooses defaults for absent
 * options.
 */
export interface GuestCreateOptions {
  readonly storage?: string
  readonly diskGiB?: number
  /** For the first disk. */
  readonly diskOptions?: SubOptions
  readonly cores?: number
  readonly swapMiB?: number
  /**
   * For a container: a template name such as "debian-13-standard", whose newest version is used, or a volume such as
   * "local:vztmpl/own.tar.zst".
   */
  readonly template?: string
  /** For a VM: the disk image, such as "local:import/debian-13-genericcloud-amd64.qcow2". */
  readonly image?: string
  /** For a VM, instead of `image`: the disk image to download. */
  readonly imageDownload?: FileDownload
  /** For a VM: the installer to boot from, such as "local:iso/installer.iso". */
  readonly iso?: string
  readonly isoDownload?: FileDownload
  /** The VMID of the template to clone. */
  readonly clone?: number
  /** Set if the guest was installed outside quorate and cannot be created. */
  readonly existing?: true
  /** For a VM: cloud-init vendor data as a map or as lines of text, or the path of a file in `Lab.files` that contains it. */
  readonly cloudInit?: string | Readonly<Record<string, Json>>
  readonly cpu?: string
  readonly machine?: string
  readonly firmware?: 'bios' | 'uefi'
  readonly secureBoot?: boolean
  readonly tpm?: boolean
  /** The slot of a VM's first disk, such as "sata0". */
  readonly bootDisk?: string
  /** A VM's additional disks, keyed by slot, such as "scsi1". */
  readonly disks?: Readonly<Record<string, VmDisk>>
  /** Keyed by slot. */
  readonly nodeDisks?: Readonly<Record<string, NodeDisk>>
  /** The volume of each CD drive, or "none", by slot. */
  readonly cdroms?: Readonly<Record<string, string>>
  readonly pci?: readonly PciDevice[]
  readonly usb?: readonly UsbDevice[]
  readonly privileged?: boolean
  /** Values of lxc.idmap, such as "u 1000 1000 1". Other IDs are mapped as usual. */
  readonly idmap?: readonly string[]
  /** Keyed by mount point. */
  readonly bindMounts?: Readonly<Record<string, BindMount>>
  /** Keyed by path, such as "/dev/dri/renderD128". */
  readonly devices?: Readonly<Record<string, ContainerDevice>>
  /** Other keys of the guest's configuration in Proxmox VE. */
  readonly options?: Readonly<Record<string, string | number | boolean>>
  readonly features?: readonly string[]
  /** Additional disks, keyed and sorted by mount point. */
  readonly mounts?: Readonly<Record<string, VmDisk>>
  /** Whether the guest starts when its node boots. */
  readonly boot?: boolean
  readonly order?: number
  /** In seconds. */
  readonly startDelay?: number
  /** In seconds. */
  readonly shutdownTimeout?: number
  /** Whether a deployment may restart the guest if a change requires it. Defaults to true. */
  readonly restart?: boolean
}

/** In a valid lab, exactly one checksum is set. */
export interface FileDownload {
  readonly url: string
  readonly sha256?: string
  readonly sha512?: string
  /** The storage that keeps the file. */
  readonly storage?: string
}

/** Proxmox VE's options for one disk, NIC or device, such as "discard". */
export type SubOptions = Readonly<Record<string, string | number | boolean>>

export interface NodeDisk {
  /** A path in /dev/disk/by-id/. */
  readonly device: string
  readonly backup?: boolean
  readonly options?: SubOptions
}

export interface VmDisk {
  readonly diskGiB: number
  readonly storage?: string
  readonly backup?: boolean
  readonly options?: SubOptions
}

/** In a valid lab, either `address` or `mapping` is set. */
export interface PciDevice {
  readonly address?: string
  readonly mapping?: string
  readonly pcie?: boolean
  readonly primaryGpu?: boolean
  readonly romBar?: boolean
  readonly mdev?: string
  readonly options?: SubOptions
}

/** In a valid lab, exactly one of `id`, `port` and `mapping` is set. */
export interface UsbDevice {
  readonly id?: string
  readonly port?: string
  readonly mapping?: string
  readonly usb3?: boolean
}

export interface BindMount {
  /** The folder on the node. */
  readonly source: string
  readonly readOnly?: boolean
  /** Set if every node has the folder with the same content. */
  readonly shared?: boolean
  readonly options?: SubOptions
}

export interface ContainerDevice {
  readonly uid?: number
  readonly gid?: number
  readonly mode?: string
  readonly readOnly?: boolean
}
