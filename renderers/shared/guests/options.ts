/** `create.options`: the settings that are passed to Proxmox VE under their own names. */
import type { GuestCreateOptions } from '../model/guest-create-options.ts'
import { findScalarKind } from '../model/scalar-kind.ts'
import { canHotplug, formatItems, type GuestKeyKind, type GuestLine } from './kind.ts'
import { formatFlag } from './properties.ts'

export type GuestOptionValue = NonNullable<GuestCreateOptions['options']>[string]

/** Options that apply at once, or that only matter at a later boot. */
const liveOptions =
  /^(?:ci(?:type|upgrade|user)|cpu(?:limit|units)|description|migrate_.*|protection|shares|vmstatestorage)$/

export const booleanOptions: readonly string[] =
  'acpi allow-ksm autostart ciupgrade console debug freeze keephugepages kvm localtime numa protection reboot tablet tdf'.split(
    ' ',
  )

/** Every line of no other kind is of this one, and its name is its key. An import takes what the other kinds leave. */
export const optionKind: GuestKeyKind = {
  labKeys: ['create.options'],
  proxmoxKeys: [],
  lines: [],
  type: 'map',
  restart: {
    when: (key, guest) =>
      key === 'tablet' ? !canHotplug(guest, 'usb') : guest.options.includes(key) && !liveOptions.test(key),
    isLive: (old, next, key) => key === 'balloon' && (old === '0') === (next === '0'),
  },
  format: ({ options }) =>
    formatItems('options', options, (value, key) => ({ key, value: formatOptionValue(key, value) })),
}

/** Returns the value as it appears in the guest's configuration. */
export function formatOptionValue(key: string, value: GuestOptionValue): string {
  const text = String(typeof value === 'boolean' ? Number(value) : value).trim()
  if (key === 'description') return text.replaceAll(/[^ -$&-9;-~]/gu, encodeURIComponent)
  if (key === 'nameserver' || key === 'searchdomain') return text.split(/[\s,;]+/).join(' ')
  if (booleanOptions.includes(key)) return formatFlag(text)
  const isNumber =
    /^\d{1,15}(?:\.\d+)?$/.test(text) && findScalarKind('guest', ['create', 'options', key], text) === 'quantity'
  return isNumber ? String(Number(text)) : text
}

/** Proxmox VE writes the description as percent-encoded comment lines, which each start with "#". */
export function viewDescription(comments: readonly string[]): readonly GuestLine[] {
  const lines = comments.map((line) => line.slice(1).trimEnd())
  const text = lines
    .join('\n')
    .replaceAll(/[^ -9;-~]/gu, encodeURIComponent)
    .replaceAll(/^(?: |%0[9A])+|(?: |%0[9A])+$/g, '')
  return text === '' ? [] : [['description', text]]
}
