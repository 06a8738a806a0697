import type { HostAction } from '../../renderer.ts'

/** Returns the actions that stop and disable a unit, for a part that is removed from its host. */
export function stopAndDisableUnitActions(unit: string): readonly HostAction[] {
  return [
    { unit, do: 'stop' },
    { unit, do: 'disable' },
  ]
}
