/** Formats an untrusted value for a message: short, on one line, and without control or bidirectional characters. */
export function showValue(value: unknown): string {
  if (Array.isArray(value)) return value.length === 0 ? 'an empty list' : 'a list'
  if (value !== null && typeof value === 'object') return Object.keys(value).length === 0 ? 'an empty map' : 'a map'
  if (typeof value === 'string') return `"${sanitizeForDisplay(truncate(value))}"`
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : 'nothing'
}

/**
 * Replaces every character that could move the cursor, end the line or change the text direction. Tabs become spaces.
 */
export function sanitizeForDisplay(text: string): string {
  return text.replaceAll('\t', ' ').replaceAll(/[\p{Cc}\p{Cf}\p{Cs}\p{Co}\p{Zl}\p{Zp}]/gu, '\uFFFD')
}

function truncate(text: string): string {
  const characters = Array.from(text)
  return characters.length <= 80 ? text : `${characters.slice(0, 79).join('')}…`
}
