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

/** Omits properties whose value is null. */
export function createPveConfigSection(
  type: string,
  id: string,
  properties: Readonly<Record<string, string | number | null>>,
): PveConfigSection {
  const lines = Object.entries(properties).flatMap(([key, value]) => (value === null ? [] : [`${key} ${value}`]))
  return { type, id, properties: lines }
}

/**
 * Converts a boolean to 0 or 1. A flag that the lab does not set is not written, so it keeps its value on the nodes.
 */
export function booleanToPveFlag(value: boolean | undefined): number | null {
  return value === undefined ? null : Number(value)
}
