import type { Id } from '../../renderer.ts'

/**
 * Returns the dependency ID of a unit on a host. For example, a virtual IP depends on the unit that serves it, and
 * moves away if that unit is down.
 */
export function systemdUnitDependencyId(unit: string, host: string): Id {
  return `unit:${unit}@${host}`
}
