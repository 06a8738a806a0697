/**
 * Most settings keep their value when they leave the lab, as in a revert. The guest's volume record remembers that
 * value, because the manifests cannot tell it from one that an administrator has set. It is reported until the lab has
 * the setting again, or the guest has another value.
 */
import type { GuestCreationPlan } from '../../../../../renderers/renderer.ts'
import { findOtherOwner } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { firstDiskKind, storageKind } from '../../../../../renderers/shared/guests/disks.ts'
import {
  describeGuestKeyWithoutArticle,
  listRemovedKeyPrefixes,
  parseGuestKey,
} from '../../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../../renderers/shared/guests/kind.ts'
import { macKind } from '../../../../../renderers/shared/guests/nics.ts'
import { machineKind, unpinnedMachineKey } from '../../../../../renderers/shared/guests/settings.ts'
import { isPermanentSubOption } from '../../../../../renderers/shared/guests/sub-options.ts'
import { defaultDiskGiB } from '../../../../../renderers/shared/model/guest-create-options.ts'
import { quoteShellWord } from '../../../../../renderers/shared/quote-shell-word.ts'
import { isSameFieldValue } from '../../../bundle/entries/merge.ts'
import { selectEntryFormat } from '../../../bundle/entries/pve-formats.ts'
import { describeDiskPlace, listAttachedDisks, listLabDiskKeys } from '../../../bundle/guests/guest-disks.ts'
import { computeShortDigest } from '../../../hosts/client/guest-files.ts'
import type { GuestHardwareState } from '../hardware-state.ts'
import { adviseOnDifference, allowDespiteProtection, type GuestDifference } from './difference.ts'

/** By key, the digest of the value, because people keep passwords in notes. Includes what is about to leave the lab. */
export function findLeftoverSettings({ actual, deployed, wanted, record }: GuestHardwareState): Record<string, string> {
  const leftovers: Record<string, string> = {}
  // The guest leaves the lab as a whole.
  if (wanted.size === 0) return leftovers

  for (const key of new Set([...deployed.keys(), ...Object.keys(record.leftovers ?? {})])) {
    const value = actual.get(key)
    if (value === undefined || wanted.has(key) || !staysOnGuest(key, wanted)) continue

    const digest = computeShortDigest([value])
    const old = deployed.get(key)
    if (old === undefined ? record.leftovers?.[key] === digest : isSameValue(key, old, value)) leftovers[key] = digest
  }
  return leftovers
}

function staysOnGuest(key: string, wanted: GuestLines): boolean {
  const { kind, owner } = parseGuestKey(key)
  if (isPermanentSubOption(key)) return wanted.has(owner!.key)
  // Without these, the lab accepts any MAC address and any storage.
  if (kind === macKind || kind === storageKind) return false
  // These have lines of two forms, of which one may replace the other.
  if (kind === firstDiskKind || kind === machineKind)
    return !wanted.keys().some((each) => parseGuestKey(each).kind === kind)
  return !listRemovedKeyPrefixes([key]).some((prefix) => key.startsWith(prefix))
}

function isSameValue(key: string, ours: string, actual: string): boolean {
  return isSameFieldValue(selectEntryFormat({ by: 'keys', waits: true }).layout(key), ours, ours, actual)
}

/** Leaves out a value that a new guest would get too. */
export function describeLeftoverSettings(
  guest: GuestHardwareState,
  plan: GuestCreationPlan,
): readonly GuestDifference[] {
  return Object.keys(findLeftoverSettings(guest)).flatMap((key) => {
    const describe = parseGuestKey(key).kind.holdsData === true ? describeDisk : describeSetting
    return describe(guest, plan, key) ?? []
  })
}

/** What Proxmox VE assumes without the key, if that is not 0 (qemu-server 9.2.6, pve-container 6.1.10). */
const proxmoxDefaults = new Map([
  ...['acpi', 'allow-ksm', 'console', 'kvm', 'reboot', 'sockets', 'tablet'].map((key) => [key, '1'] as const),
  ['cpuunits', '100'],
  [unpinnedMachineKey, 'pc'],
  ['swap', '512'],
  ['tty', '2'],
  ['vga', 'std'],
])

/** For these, 0 is not the same as no key. */
const switchedOffByZero = ['balloon', 'hotplug', 'shares']

function describeSetting(guest: GuestHardwareState, plan: GuestCreationPlan, key: string): GuestDifference | null {
  const { name, node, tool, vmid, actual } = guest
  const value = actual.get(key) ?? ''
  const label = describeGuestKeyWithoutArticle(key)
  const what = `${name} still has the setting "${label}", which the lab no longer has`
  if (isPermanentSubOption(key)) {
    const next = adviseOnDifference(guest, 'write it again', 'otherwise, change it in Proxmox VE')
    return /^(?:virtio|eth\d+)$/.test(value) ? null : { what, next }
  }

  const initial = readCreationOption(plan, key)
  const usual = initial ?? proxmoxDefaults.get(key) ?? (switchedOffByZero.includes(key) ? undefined : '0')
  if (usual !== undefined && isSameValue(key, value, usual) && isSameValue(key, usual, value)) return null

  const option = parseGuestKey(key).kind.proxmoxKeys[0] ?? key
  const reset = initial === undefined ? `--delete ${option}` : `--${option} ${quoteShellWord(initial)}`
  const change = `for the default, run on ${node}: ${tool} set ${vmid} ${reset}`
  return { what, next: adviseOnDifference(guest, 'write it again', change) }
}

/** The value with which quorate would create the guest from its present file. */
function readCreationOption({ commands, substitute }: GuestCreationPlan, key: string): string | undefined {
  const command = commands[0] ?? substitute?.commands[0] ?? []
  const index = command.indexOf(`--${key}`)
  return index === -1 ? undefined : command[index + 1]
}

function describeDisk(guest: GuestHardwareState, plan: GuestCreationPlan, key: string): GuestDifference | null {
  const { name, node, tool, vmid, actual } = guest
  const value = actual.get(key) ?? ''
  if (parseGuestKey(key).kind === firstDiskKind) {
    if (plan.commands.length === 0 || value === `${defaultDiskGiB}G`) return null
    const what = `the first disk of ${name} still has ${value}iB, but the lab no longer says so, and a disk cannot shrink`
    return { what, next: adviseOnDifference(guest, `write "disk: ${value}iB" under "create"`) }
  }

  const [place = ''] = listLabDiskKeys(new Map([[key, value]]), tool).keys()
  const disk = listAttachedDisks(actual).find((each) => each.place === place)
  // The lab cannot manage the volume of another guest.
  if (disk === undefined || findOtherOwner(disk, vmid) !== undefined) return null

  const detach = allowDespiteProtection(guest, `${tool} set ${vmid} --delete ${disk.slot}`)
  const change = `to detach it, which keeps its data but ends its backups, run on ${node}: ${detach}`
  return {
    what: `${name} still has ${describeDiskPlace(place)}, which the lab no longer has`,
    next: adviseOnDifference(guest, 'write it again', change),
  }
}
