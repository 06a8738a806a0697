/** A step that starts a unit also enables what the unit needs at boot, so that its rollback undoes both. Pure. */
import type { HostAction } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { isFileOfUnit, parseUnitCommands, findUnitBootProblems } from '../../hosts/state/boot-units.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** Units whose files the lab writes are left to the end of the run, because the facts may describe an older file. */
export function addBootUnitActions(
  actions: readonly HostAction[],
  facts: HostFacts | undefined,
  target: HostConfigBundle | undefined,
): readonly HostAction[] {
  if (facts?.units === undefined || target === undefined) return actions
  const commands = actions.flatMap(parseUnitCommands).filter(({ command }) => !['stop', 'disable'].includes(command))
  const isLabFile = (unit: string) => facts.managed.some(({ path }) => isFileOfUnit(path, unit))
  const units = findUnitBootProblems({ ...facts, manifest: target }, target)
    .filter(({ unit }) => commands.some((each) => each.unit === unit))
    .flatMap(({ repairs }) => (repairs.some(({ unit }) => isLabFile(unit)) ? [] : repairs))
    .flatMap(({ command, unit }) => (command === 'enable' ? [unit] : []))
    .filter((unit) => !commands.some((each) => each.unit === unit && each.command === 'enable'))
  return [...actions, ...unique(units).map((unit) => ({ unit, do: 'enable' }) as const)]
}
