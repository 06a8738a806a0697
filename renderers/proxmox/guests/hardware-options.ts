/** Builds what a new guest gets for its hardware and its `create.options`. */
import type { GuestCreateOptions, Lab } from '../../renderer.ts'
import type { GuestWithCreateOptions } from './guest-spec.ts'
import { formatOptionValue } from './pass-through-options.ts'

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
    ...Object.fromEntries(listOptions(create).filter(isSafeArgument)),
  }
}

/**
 * Lines for `GuestCreationPlan.settings`, which the node applies before the first start: more disks, the TPM, bind
 * mounts and devices. The node chooses free slots for them, so a clone keeps what its template has.
 */
export function hardwareCreateSettings(_lab: Lab, { guest: { create } }: GuestWithCreateOptions): readonly string[] {
  return listOptions(create).flatMap((option) => (isSafeArgument(option) ? [] : [option.join(': ')]))
}

function listOptions({ options = {} }: GuestCreateOptions): readonly (readonly [string, string])[] {
  return Object.entries(options).map(([key, value]) => [key, formatOptionValue(key, value)])
}

/** Other values could be taken for an option or a placeholder, or are encoded. The boot order needs all disks. */
function isSafeArgument([key, value]: readonly [string, string]): boolean {
  return key !== 'description' && key !== 'boot' && /^[\w/][^{]*$/.test(value)
}
