/** Reads JSON from a server without trusting its shape. */

export type UntrustedJsonObject = Readonly<Record<string, unknown>>

/** Returns undefined if the text is missing or is not JSON. */
export function parseUntrustedJson(text: string | undefined): unknown {
  try {
    return JSON.parse(text ?? '')
  } catch {
    return undefined
  }
}

/** Returns an empty object for any other value. */
export function asJsonObject(value: unknown): UntrustedJsonObject {
  return typeof value === 'object' && value !== null ? (value as UntrustedJsonObject) : {}
}

/** Returns an empty list for any other value. */
export function asJsonObjects(value: unknown): readonly UntrustedJsonObject[] {
  return Array.isArray(value) ? value.map(asJsonObject) : []
}

/** Returns an empty string for any other value. */
export function asJsonString(value: unknown): string {
  return typeof value === 'string' ? value : ''
}
