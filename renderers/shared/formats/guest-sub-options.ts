/** The options within the value of a guest's disk, NIC or device. host-script/guest-options.sh explains their lines. */
import { parsePvePropertyString } from './parse-property-string.ts'

/** What identifies the hardware, or is part of another line. */
const ownProperties = /^(?:bridge|file|gw6?|host|hwaddr|ip6?|macaddr|mapping|media|mp|mtu|size|tag|type|volume)$/

/** `key` and `value` are from the guest's configuration. */
export function listSubOptions(key: string, value: string): readonly (readonly [name: string, value: string])[] {
  // A VM's NIC starts with "MODEL=MAC".
  const text = key.startsWith('net')
    ? value.replace(/^(?!hwaddr|macaddr)([a-z0-9_-]+)(?:=(?:..:){5}..)?(?=,|$)/, 'model=$1')
    : value
  return [...parsePvePropertyString(text, 'volume')].flatMap(([name, setting]) =>
    ownProperties.test(name) ? [] : [[name, formatSubOptionValue(name, setting)] as const],
  )
}

export function formatSubOptionValue(name: string, value: string | number | boolean): string {
  const text = String(value)
    .replace(/^(?:on|yes|true)$/i, '1')
    .replace(/^(?:off|no|false)$/i, '0')
  return name === 'discard' ? text.replace(/^1$/, 'on').replace(/^0$/, 'ignore') : text
}

/** `owner` is the key of the hardware's own line, such as "drive/scsi1". */
export function formatSubOptionKey(owner: string, name: string): string {
  return `option/${owner},${name}`
}

export function parseSubOptionKey(key: string): { readonly owner: string; readonly name: string } | null {
  if (!key.startsWith('option/')) return null
  const [owner = '', name = ''] = key.slice('option/'.length).split(',')
  return { owner, name }
}

/** A NIC cannot be without these, so they stay when they leave the lab. */
export function isPermanentSubOption(key: string): boolean {
  return /^option\/card\/.*,(?:model|name)$/.test(key)
}
