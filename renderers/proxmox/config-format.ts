/** How the files of Proxmox VE store sections, text and times. */

/** One section of a Proxmox VE section config file, such as storage.cfg. */
export type PveConfigSection = {
  /** For example "nfs". */
  readonly type: string
  readonly id: string
  /** Lines such as "server 10.0.2.5", or a bare flag. */
  readonly properties: readonly string[]
  /** The IDs of the secrets that are the values of further properties, by key. Absent if there are none. */
  readonly secrets?: Readonly<Record<string, string>>
}

export type PveProperties = Readonly<Record<string, string | number | boolean | null | undefined>>

/** Omits properties whose value is null or undefined. */
export function createPveSection(type: string, id: string, properties: PveProperties): PveConfigSection {
  return { type, id, properties: listSetProperties(properties).map((property) => property.join(' ')) }
}

/** A boolean becomes 0 or 1. A property that the lab does not set is not written, so it keeps its value on the nodes. */
export function listSetProperties(properties: PveProperties): readonly (readonly [key: string, value: string])[] {
  const set = Object.entries(properties).filter(([, value]) => value !== null && value !== undefined)
  return set.map(([key, value]) => [key, String(typeof value === 'boolean' ? Number(value) : value)])
}

/** Percent-encodes ":", "%" and everything except printable ASCII, as UTF-8 (pve-common 9, ParseUtils.pm encode_text). */
export function encodePveText(text = ''): string {
  return text
    .replaceAll(/\p{Surrogate}/gu, '\uFFFD')
    .replaceAll(/[^ -$&-9;-~]/gu, (character) => encodeURIComponent(character))
}

/** Returns the field unchanged if it is not valid percent-encoded UTF-8. */
export function decodePveText(field: string): string {
  try {
    return decodeURIComponent(field)
  } catch {
    return field
  }
}

/** Returns seconds since 1970, or 0 for never. Returns NaN for a date that cannot be parsed. */
export function expiryToSeconds(expires: string | undefined): number {
  return expires === undefined || expires === 'never' ? 0 : Date.parse(expires) / 1000
}

/** Returns a date if the time is 00:00 UTC, and an empty string if it is out of range. */
export function secondsToExpiry(seconds: number): string {
  const isInRange = seconds >= 0 && seconds < 1e12
  return isInRange ? new Date(seconds * 1000).toISOString().replace(/(?:T00:00:00\.000Z|\.000(?=Z))/, '') : ''
}
