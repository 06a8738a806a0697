/** Derives the settings of an existing guest with each kind's `read`, and lists what the lab cannot hold. */
import type { ParsedGuestConfig } from '../formats/parse-guest-config.ts'
import type { GuestImportFact } from '../model/import-reader.ts'
import { omitUndefined } from '../collections.ts'
import { createGuestConfigReader, omitEmptyValues, type GuestConfigReader } from './config-reader.ts'
import { hasCloudInitDrive } from './disks.ts'
import { guestKeyKinds } from './keys.ts'
import type { GuestType, LabGuest } from './kind.ts'
import { isPassThroughOption } from './option-checks.ts'
import { decodeDescription, formatOptionValue } from './options.ts'

/**
 * The keys that are not part of `create`, and those that Proxmox VE generates for each guest. Notes stay on the guest,
 * because people and scripts edit them there, which would be drift.
 */
const ignoredKeys = /^(?:hostname|name|net\d+|ipconfig\d+|tags|description|digest|meta|parent|smbios1|vmgenid)$/

type ImportedGuestSettings = Pick<GuestImportFact, 'create' | 'memoryMiB' | 'unmanaged' | 'pendingKeys' | 'whyNoCreate'>

export function importGuestSettings(type: GuestType, vmid: number, parsed: ParsedGuestConfig): ImportedGuestSettings {
  const { values, pendingKeys, snapshots } = parsed
  if (type === 'lxc' && !values.has('rootfs')) return { whyNoCreate: 'its root disk is not on a storage' }
  const config = createGuestConfigReader(type, vmid, parsed)
  config.takeAll(ignoredKeys)
  const guest: LabGuest = {}
  for (const { only = type, read } of guestKeyKinds)
    if (only === type && read !== undefined) Object.assign(guest, omitUndefined(read(config)))
  const { memoryMiB, ...own } = guest
  const create = { ...own, ...omitEmptyValues({ options: importOptions(config) }) }
  const unmanaged = [...config.unmanaged, ...[...snapshots.keys()].map((name) => `the snapshot "${name}"`)]
  return { create, ...omitEmptyValues({ memoryMiB, unmanaged, pendingKeys }) }
}

/** Takes all remaining keys, so it runs last. */
function importOptions(config: GuestConfigReader): Readonly<Record<string, string | number>> {
  const options: Record<string, string | number> = {}
  for (const [key, text] of config.takeAll(/./)) {
    const value = readOptionValue(key, text)
    if (isPassThroughOption(config.type, key, value) && formatOptionValue(key, value) === text) options[key] = value
    else config.markUnmanaged(key.startsWith('unused') ? `${key} (an unused disk)` : key)
  }
  return options
}

/** The inverse of `formatOptionValue`. */
export function readOptionValue(key: string, text: string): string | number {
  if (key === 'description') return decodeDescription(text)
  return String(Number(text)) === text && Number.isFinite(Number(text)) ? Number(text) : text
}

/** The parts of lines that the other readers take, and that the lab does not say. */
export function listOtherLeftovers(name: string, { values, comments }: ParsedGuestConfig): readonly string[] {
  const isContainer = values.has('rootfs')
  const isUnmanaged = (key: string, value: string) =>
    (['hostname', 'name'].includes(key) && value !== name) ||
    (key.startsWith('ipconfig') && !values.has(key.replace('ipconfig', 'net'))) ||
    (key === 'smbios1' && !/^uuid=[^,]*$/.test(value)) ||
    (key === 'efidisk0' && (values.get('bios') !== 'ovmf' || !value.includes('efitype=4m'))) ||
    (isContainer && key === 'arch' && value !== 'amd64') ||
    (isContainer && key === 'ostype' && !['debian', 'ubuntu'].includes(value))
  const keys: string[] = []
  for (const [key, value] of values) {
    if (hasCloudInitDrive(value)) keys.push(`${key} (the cloud-init drive)`)
    else if (isUnmanaged(key, value)) keys.push(key)
  }
  return comments.length > 0 || values.has('description') ? [...keys, 'description'] : keys
}
