/**
 * Units of packages that quorate installed stay off until their files are deployed. The step that deploys those files
 * enables and starts them. Pure.
 */
import type { HostAction } from '../../../../renderers/renderer.ts'

/**
 * Adjusts the actions for the `heldBack` units. These units are newly installed and not enabled yet, so they cannot be
 * reloaded.
 */
export function addFirstStartUnitActions(
  acts: readonly HostAction[],
  heldBack: readonly string[],
): readonly HostAction[] {
  return heldBack.reduce(enableAndStartUnit, acts)
}

function enableAndStartUnit(acts: readonly HostAction[], unit: string): readonly HostAction[] {
  const isUnitAction = (act: HostAction, ...actions: readonly string[]) =>
    'unit' in act && act.unit === unit && actions.includes(act.do)
  const index = acts.findIndex((act) => isUnitAction(act, 'start', 'restart', 'reload'))
  const first = acts[index]
  if (first === undefined) return acts
  const enable = acts.slice(0, index).some((act) => isUnitAction(act, 'enable'))
    ? []
    : [{ unit, do: 'enable' } as const]
  const start = isUnitAction(first, 'reload') ? ({ unit, do: 'start' } as const) : first
  return [...acts.slice(0, index), ...enable, start, ...acts.slice(index + 1)]
}
