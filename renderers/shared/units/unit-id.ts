import type { Id } from '../../renderer.ts'

/** The id by which a unit of a host is known to what cannot be there without it: an address that moves away from a host where nobody answers. */
export function unitId(unit: string, host: string): Id {
  return `unit:${unit}@${host}`
}
