/** The parts of a guest's creation plan that concern its source. */

export interface GuestSourcePlan {
  /** A file that the node downloads first. "{download}" in the commands is replaced with its volume. */
  readonly download?: GuestFileDownload
  /** Set instead of commands if the guest is a clone. */
  readonly clone?: GuestClonePlan
  /** Set if the guest must never be created. There are no commands then. */
  readonly existing?: true
  /** The ISO that a new VM boots from. Its disk is empty. */
  readonly installer?: string
  /** Set if quorate never logs in to the guest. */
  readonly unmanaged?: true
  /** Set for a VM that is created without a cloud-init drive, and so sets its own addresses. */
  readonly lacksCloudInit?: true
  readonly vendorData?: GuestVendorData
  /**
   * Creates a similar guest that needs no download, template or vendor file, for the demo and rehearsals. Absent if the
   * guest needs none of those.
   */
  readonly substitute?: {
    readonly template: { readonly name: string; readonly storage: string } | null
    readonly commands: readonly (readonly string[])[]
  }
}

export interface GuestFileDownload {
  readonly url: string
  readonly algorithm: 'sha256' | 'sha512'
  /** In lower case, of the file before it is unpacked. */
  readonly checksum: string
  readonly storage: string
  readonly content: 'import' | 'iso'
  /** For a disk image: the size of the disk that it must fit in. */
  readonly diskGiB?: number
}

export interface GuestClonePlan {
  /** The VMID of the template. */
  readonly source: number
  /** For a container. Cloning cannot change this, so the template must match. */
  readonly privileged?: boolean
  /** For a VM whose first disk the lab manages. The template must have a disk in this slot. */
  readonly bootDisk?: string
  /** Set on the clone. The template's other NICs are removed. */
  readonly options: Readonly<Record<string, string>>
  /** The slots to try for a cloud-init drive, if the VM needs one and its template has none. */
  readonly cloudInitSlots?: readonly string[]
}

/** A VM's cloud-init vendor file. */
export interface GuestVendorData {
  readonly volume: string
  readonly text: string
  /** The nodes on which the VM may start. */
  readonly nodes: readonly string[]
}
