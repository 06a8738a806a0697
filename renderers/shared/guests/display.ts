/** Shows a guest's lines to people. Keys such as "card/vmbr0/30" exist neither in the lab nor in Proxmox VE. */
import { parseGuestKey, type GuestKey } from './keys.ts'
import { macKind, nicKind } from './nics.ts'
import { decodeDescription } from './options.ts'
import { replicationKind } from './settings.ts'

/**
 * For example "NIC on vmbr0 (VLAN 30): ip=dhcp" for "card/vmbr0/30: ip=dhcp". Proxmox VE's own lines and any other text
 * stay as they are. A key's length is limited, because a review's lines are untrusted and keys can be nested.
 */
export function displayGuestLine(line: string): string {
  const [, key, value = ''] = /^([^:\s]{1,1000}):(?: (.*))?$/s.exec(line) ?? []
  if (key === undefined) return line
  if (key === 'description') return `${key}: ${decodeDescription(value).replaceAll('\n', String.raw`\n`)}`

  const { kind } = parseGuestKey(key)
  const details = kind.isNamedAfterSource === true ? value.split(',').slice(1).join(',') : value
  const name = displayGuestKey(key)
  return name === key ? line : details === '' ? name : `${name}: ${details}`
}

/** For example "cache of the disk scsi1". A key of Proxmox VE stays as it is. */
export function displayGuestKey(key: string): string {
  const parsed = parseGuestKey(key)
  return key.includes('/') || parsed.kind === replicationKind ? labelKey(parsed).replace(/^the /, '') : key
}

/** Unlike the labels that manifests store, these spell out the VLAN. */
function labelKey({ key, kind, name, owner }: GuestKey): string {
  if (owner !== undefined) return `${name} of ${labelKey(owner)}`
  const place = kind === nicKind || kind === macKind ? name.replace(/\/(\d+)$/, ' (VLAN $1)') : name
  return kind.label?.(place) ?? key
}
