/** Builds what a new guest gets for its hardware and its `create.options`. */
import type { GuestCreateOptions } from '../../renderer.ts'
import type { GuestWithCreateOptions } from './guest-spec.ts'
import { listOptionEntries, type GuestConfigEntry } from './hardware-lines.ts'

/** The slot of a VM's first disk. */
export function bootDiskSlot({ bootDisk = 'scsi0' }: GuestCreateOptions): string {
  return bootDisk
}

/** The key of the first disk's size among the "key: value" lines of guest-config.sh. */
export function bootDiskKey(create: GuestCreateOptions): string {
  return bootDiskSlot(create) === 'scsi0' ? 'disk' : `disk/${bootDiskSlot(create)}`
}

/**
 * Options for `qm create` and `pct create`, or for `set` after cloning. They override quorate's defaults, so spread
 * them last. None of them replaces a disk of a clone. `storage` is the storage of the first disk.
 */
export function hardwareCreateOptions(
  { guest: { type, create } }: GuestWithCreateOptions,
  storage: string,
): Readonly<Record<string, string>> {
  const { cpu, machine, firmware, secureBoot, privileged, clone } = create
  const efiDisk = `${storage}:1,efitype=4m,pre-enrolled-keys=${secureBoot === true ? 1 : 0}`
  return {
    ...(cpu === undefined ? {} : { cpu }),
    ...(machine === undefined ? {} : { machine }),
    ...(firmware === 'uefi' && clone === undefined ? { bios: 'ovmf', efidisk0: efiDisk } : {}),
    ...(type === 'lxc' && privileged === true && clone === undefined ? { unprivileged: '0' } : {}),
    ...Object.fromEntries(listOptionEntries(create).filter(isSafeArgument)),
  }
}

/**
 * The other options are left to `GuestCreationPlan.settings`. Their values could be taken for an option or a placeholder,
 * or are encoded. The boot order needs all disks, and a protected container cannot get mount points.
 */
function isSafeArgument([key, value]: GuestConfigEntry): boolean {
  return !['boot', 'description', 'protection'].includes(key) && /^[\w/][^{]*$/.test(value)
}
