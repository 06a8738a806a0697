/** `create.options`: the settings that are passed to Proxmox VE under their own names. */
import type { GuestCreateOptions } from '../model/guest-create-options.ts'
import { canHotplug, formatItems, type GuestKeyKind, type GuestLine } from './kind.ts'
import { findOption, isQuantity, listOptionsNamed } from './option-table.ts'
import { formatFlag } from './properties.ts'

export type GuestOptionValue = NonNullable<GuestCreateOptions['options']>[string]

/** Every line of no other kind is of this one, and its name is its key. An import takes what the other kinds leave. */
export const optionKind: GuestKeyKind = {
  labKeys: ['create.options'],
  proxmoxKeys: [],
  lines: [],
  type: 'map',
  restart: {
    when(key, guest) {
      if (key === 'tablet') return !canHotplug(guest, 'usb')
      if (key === 'vcpus') return !canHotplug(guest, 'cpu')
      return guest.options.includes(key) && findOption(guest.type, key)?.isLive !== true
    },
    isLive: (old, next, key) => key === 'balloon' && (old === '0') === (next === '0'),
  },
  format: ({ options }) =>
    formatItems('options', options, (value, key) => ({ key, value: formatOptionValue(key, value) })),
}

/** Returns the value as it appears in the guest's configuration. */
export function formatOptionValue(key: string, value: GuestOptionValue): string {
  if (key === 'description' && typeof value === 'string') return encodeDescription(value)
  const text = String(typeof value === 'boolean' ? Number(value) : value).trim()
  if (key === 'nameserver' || key === 'searchdomain') return text.split(/[\s,;]+/).join(' ')
  const [option] = listOptionsNamed('guest', key)
  const isSwitch = option?.kind === 'features' || (option?.kind === 'boolean' && option.defaultKey === undefined)
  if (isSwitch && /^[01]$/.test(formatFlag(text))) return formatFlag(text)
  const isNumber = option !== undefined && /^\d{1,15}(?:\.\d+)?$/.test(text) && isQuantity(option, text)
  return isNumber ? String(Number(text)) : text
}

/**
 * The value of a description's line. It is percent-encoded as Proxmox VE does it (pve-common, encode_text). Blank lines
 * and spaces around the text, and the kind of line break, make no difference. guest-hardware.sh has the same rules.
 */
function encodeDescription(text: string): string {
  const lines = text.trimEnd().split(/\r*\n/)
  const kept = lines.slice(lines.findIndex((line) => line.trim() !== ''))
  const trimmed = kept.length === 1 ? kept.join('').trimStart() : kept.join('\n')
  return trimmed.replaceAll(/^ |[^ -$&-9;-~]/gu, encodeURIComponent)
}

/** Returns the text for the value of a description's line. Like Proxmox VE, it keeps a "%" that encodes nothing. */
export function decodeDescription(value: string): string {
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
  return value.replaceAll(/(?:%[\da-f]{2})+/gi, (codes) =>
    decoder.decode(Uint8Array.from(codes.split('%').slice(1), (code) => Number.parseInt(code, 16))),
  )
}

/** Proxmox VE writes the description as comment lines, which each start with "#". Scripts often omit the encoding. */
export function viewDescription(comments: readonly string[]): readonly GuestLine[] {
  const value = encodeDescription(comments.map((line) => decodeDescription(line.slice(1))).join('\n'))
  return value === '' ? [] : [['description', value]]
}
