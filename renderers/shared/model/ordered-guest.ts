/** A guest on Proxmox VE, with or without `create`, in the order in which guests are created and restored. */
export interface OrderedGuest {
  readonly name: string
  readonly vmid: number
  readonly tool: 'pct' | 'qm'
  readonly node: string
  /** Its static addresses, without prefix length. */
  readonly addresses: readonly string[]
  /** The guests that it needs, directly or indirectly. They all come earlier. Absent if there are none. */
  readonly after?: readonly string[]
  /** The IDs of the storages that it serves. Absent if there are none. */
  readonly serves?: readonly string[]
  /**
   * By storage ID, the guest or node that serves a storage of its disks, CD-ROMs or bind mounts. Absent if no other host
   * of the lab does.
   */
  readonly uses?: Readonly<Record<string, string>>
  /** Set if hosts of the lab use it as their gateway or name server. */
  readonly role?: 'router' | 'dns'
  /** Set if it has `backup: false`. */
  readonly isBackupOff?: true
  /** Absent if no job of the lab backs it up. A backup older than `maxAgeHours` is overdue. */
  readonly backup?: {
    readonly storage: string
    readonly maxAgeHours: number
    /** Set if only the default backs it up, and the lab cannot tell whether it serves that storage. */
    readonly isUnlessServer?: true
  }
}
