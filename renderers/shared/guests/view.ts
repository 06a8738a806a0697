/** Derives a guest's view from its configuration, as the host script does (guest-config.sh). */
import { parseGuestConfig } from '../formats/parse-guest-config.ts'
import { firstDiskKind, mountKind } from './disks.ts'
import { guestKeyKinds, isProxmoxKeyOfKind } from './keys.ts'
import { nicKind } from './nics.ts'
import { viewDescription } from './options.ts'
import { viewUnpinnedMachine } from './settings.ts'

const namingKinds = [nicKind, firstDiskKind, mountKind]
const passes = [namingKinds, guestKeyKinds.filter((kind) => kind.view !== undefined && !namingKinds.includes(kind))]

/**
 * Everything from the first snapshot on is dropped. The lines that the kinds derive are appended in the host script's
 * order, because numbered keys such as net0 do not say which device they describe. Of two with one key, the first counts.
 */
export function normalizeGuestConfig(text: string): string {
  const { current, comments } = parseGuestConfig(text)
  const settings = current.filter(({ line }) => /^[a-z][a-z_-]*\d*:/.test(line))
  const config = new Map(settings.map(({ key, value }) => [key, value]))
  const derived = new Map<string, string>()
  for (const kinds of passes)
    for (const [key, value] of config)
      for (const kind of kinds.filter((each) => isProxmoxKeyOfKind(each, key)))
        for (const line of kind.view?.(key, value, config) ?? []) if (!derived.has(line[0])) derived.set(...line)
  const lines = [...derived, ...viewUnpinnedMachine(config), ...viewDescription(comments)].map((line) =>
    line.join(': '),
  )
  return [...settings.map(({ line }) => line), ...lines].map((line) => `${line}\n`).join('')
}

/** The view of the settings that a guest has from its next start, which is what a deployment compares. */
export function normalizePendingGuestConfig(text: string): string {
  const { comments, values } = parseGuestConfig(text)
  return normalizeGuestConfig([...comments, ...[...values].map(([key, value]) => `${key}: ${value}`)].join('\n'))
}
