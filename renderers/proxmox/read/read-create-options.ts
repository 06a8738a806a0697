/** Derives the `create` section of an existing guest, and lists what the lab cannot hold. */
import type { GuestImportFact } from '../../renderer.ts'
import type { ParsedGuestConfig } from '../../shared/formats/parse-guest-config.ts'
import { formatOptionValue, isPassThroughOption } from '../guests/pass-through-options.ts'
import {
  createGuestConfigReader,
  omitEmptyValues,
  parseWholeNumber,
  type GuestConfigReader,
} from './guest-config-reader.ts'
import { parsePvePropertyString, isPveTrue } from '../../shared/formats/parse-property-string.ts'
import { importContainerKeys } from './read-container.ts'
import { importVmKeys } from './read-vm.ts'
import { omitDefaultIdRanges } from '../guests/id-map.ts'

type GuestType = GuestImportFact['type']

/** The keys that read-guests.ts handles, and those that Proxmox VE generates for each guest. */
const ignoredKeys = /^(?:hostname|name|net\d+|ipconfig\d+|tags|description|digest|meta|parent|smbios1|vmgenid)$/

export function importGuestSettings(
  type: GuestType,
  vmid: number,
  { current, values, pendingKeys, snapshots }: ParsedGuestConfig,
): Pick<GuestImportFact, 'create' | 'memoryMiB' | 'unmanaged' | 'pendingKeys' | 'whyNoCreate'> {
  if (type === 'lxc' && !values.has('rootfs')) return { whyNoCreate: 'its root disk is not on a storage' }
  const config = createGuestConfigReader(vmid, values)
  config.takeAll(ignoredKeys)
  const memoryMiB = parseWholeNumber(parsePvePropertyString(config.take('memory') ?? '', 'current').get('current'))
  const onboot = config.take('onboot')
  const startup = parsePvePropertyString(config.take('startup') ?? '', 'order')
  const idMap = config.take('lxc.idmap') === undefined ? [] : current.filter(({ key }) => key === 'lxc.idmap')
  const ofType = type === 'lxc' ? importContainerKeys(config) : importVmKeys(config, values.get('boot') ?? '')
  const common = omitEmptyValues({
    idmap: omitDefaultIdRanges(idMap.map(({ value }) => value.replaceAll(/\s+/g, ' '))),
    cores: parseWholeNumber(config.take('cores')),
    boot: onboot === undefined ? undefined : isPveTrue(onboot),
    order: parseWholeNumber(startup.get('order')),
    startDelay: parseWholeNumber(startup.get('up')),
    shutdownTimeout: parseWholeNumber(startup.get('down')),
    options: importOptions(type, config),
  })
  const unmanaged = [...config.unmanaged, ...[...snapshots.keys()].map((name) => `the snapshot "${name}"`)]
  return { create: { ...ofType, ...common }, ...omitEmptyValues({ memoryMiB, unmanaged, pendingKeys }) }
}

/** Takes all remaining keys, so it runs last. */
function importOptions(type: GuestType, config: GuestConfigReader): Readonly<Record<string, string | number>> {
  const options = config.takeAll(/./).flatMap(([key, text]) => {
    const value = String(Number(text)) === text && Number.isFinite(Number(text)) ? Number(text) : text
    if (isPassThroughOption(type, key, value) && formatOptionValue(key, value) === text) return [[key, value] as const]
    config.markUnmanaged(key.startsWith('unused') ? `${key} (an unused disk)` : key)
    return []
  })
  return Object.fromEntries(options)
}
