/** A section of Proxmox VE's section files. */
export type Section = {
  /** "nfs". */
  readonly type: string
  readonly id: string
  /** "server 10.0.2.5", or a flag. */
  readonly properties: readonly string[]
}

/** Without the properties that have no value. */
export function section(
  type: string,
  id: string,
  properties: Readonly<Record<string, string | number | null>>,
): Section {
  const given = Object.entries(properties).flatMap(([key, value]) => (value === null ? [] : [`${key} ${value}`]))
  return { type, id, properties: given }
}

/** A flag that the lab does not name is not written, so it keeps the value that it has on the nodes. */
export function flag(value: boolean | undefined): number | null {
  return value === undefined ? null : Number(value)
}
