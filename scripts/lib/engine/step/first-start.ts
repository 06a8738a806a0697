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
  actions: readonly HostAction[],
  heldBack: readonly string[],
): readonly HostAction[] {
  return heldBack.reduce(enableAndStartUnit, actions)
}

function enableAndStartUnit(actions: readonly HostAction[], unit: string): readonly HostAction[] {
  const isUnitAction = (action: HostAction, ...verbs: readonly string[]) =>
    'unit' in action && action.unit === unit && verbs.includes(action.do)
  const index = actions.findIndex((action) => isUnitAction(action, 'start', 'restart', 'reload'))
  const first = actions[index]
  if (first === undefined) return actions
  const enable = actions.slice(0, index).some((action) => isUnitAction(action, 'enable'))
    ? []
    : [{ unit, do: 'enable' } as const]
  const start = isUnitAction(first, 'reload') ? ({ unit, do: 'start' } as const) : first
  return [...actions.slice(0, index), ...enable, start, ...actions.slice(index + 1)]
}
