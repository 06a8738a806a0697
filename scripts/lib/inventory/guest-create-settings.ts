/** Lists and removes single settings in the `create` section of an imported guest. */
import type { Host, Json } from '../../../renderers/renderer.ts'
import { findCreateKeyKind } from '../../../renderers/shared/guests/keys.ts'
import {
  resolveGuestCreateOptions,
  serializeGuestCreateOptions,
  type RawGuestCreateSection,
} from '../definition/resolve/resolve-creation.ts'
import { removeJsonPath } from './remove-json-path.ts'

/** A key below `create`, and for a list or map one of its entries. */
export type CreateSettingPath = readonly (string | number)[]

/** Omits "existing", which is not a setting of the guest. */
export function listCreateSettings({ guest }: Host): readonly CreateSettingPath[] {
  const { existing: _, ...section } = serializeGuestCreateOptions(guest?.create ?? {}) as Record<string, Json>
  return Object.entries(section).flatMap(([key, value]) =>
    typeof value === 'object' && findCreateKeyKind(key)?.type !== 'words'
      ? Object.keys(value ?? {}).map((entry) => [key, entry])
      : [[key]],
  )
}

export function removeCreateSetting(host: Host, path: CreateSettingPath): Host {
  if (host.guest?.create === undefined) return host
  const section = removeJsonPath(serializeGuestCreateOptions(host.guest.create), path) ?? {}
  return { ...host, guest: { ...host.guest, create: resolveGuestCreateOptions(section as RawGuestCreateSection) } }
}
