/** How user.cfg stores text and times (pve-common 9, ParseUtils.pm encode_text). */

/** Percent-encodes ":", "%" and everything except printable ASCII, as UTF-8. */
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
