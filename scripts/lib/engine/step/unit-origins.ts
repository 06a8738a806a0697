/** Decides what a host records about the units of custom items, when it records a new manifest. Pure. */
import type { HostAction } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import { namesUnit, usesDaemonOfUnit } from '../../bundle/item-units.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { UnitTracking } from '../../hosts/client/stage.ts'
import { listLabUnits, type UnitIntent } from '../../hosts/state/boot-units.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import type { HostWrite } from '../../rollout/rollout.ts'
import type { RolloutState } from './rollout-state.ts'

/** `facts` are from before the step, which records `manifest`. `write` is absent if no file changes. */
export function planUnitTracking(
  { rollout, target }: RolloutState,
  facts: HostFacts | undefined,
  manifest: HostConfigBundle | null,
  write?: HostWrite,
): UnitTracking {
  if (facts === undefined || manifest === null) return { track: [], untrack: [] }
  const { host, heldBack = [], unitOrigins = {} } = facts

  const deployed = listLabUnits(facts.manifest)
  const items = listLabUnits({ ...manifest, parts: manifest.parts.filter(({ id }) => isCustomPart(id)) })
  const track = [...items].flatMap(([unit, intent]) => {
    const awaitsFirstStart = heldBack.includes(unit) || unitOrigins[unit] === 'stopped'
    const isNew = getsEnabled(intent) && !getsEnabled(deployed.get(unit))
    return isNew || (awaitsFirstStart && intent !== 'disabled') ? unit : []
  })

  const listUnused = (each?: HostWrite) => (each?.host === host ? (each.unusedUnits ?? []).map(({ unit }) => unit) : [])
  const recorded = Object.keys(unitOrigins).filter((unit) => unitOrigins[unit] !== 'stopped')
  if (recorded.length === 0) return { track, untrack: [] }
  const leftToSteps = rollout.waves.flat().flatMap(({ writes }) => writes.flatMap(listUnused))
  const parts = [...manifest.parts, ...(target.hosts[host]?.parts ?? [])]
  const isUsed = (unit: string) =>
    parts.some((part) => namesUnit(part, unit, target.contents) || usesDaemonOfUnit(part, unit))
  const obsolete = recorded.filter((unit) => !leftToSteps.includes(unit) && !isUsed(unit))
  return { track, untrack: unique([...listUnused(write), ...obsolete]) }
}

function getsEnabled(intent: UnitIntent | undefined): boolean {
  return intent === 'needed' || intent === 'enabled' || intent === 'running'
}

/** An item that comes back may only reload its unit, which relied on the first start after the package's installation. */
export function resumeStoppedUnits(
  actions: readonly HostAction[],
  facts: HostFacts | undefined,
): readonly HostAction[] {
  const isAction = (action: HostAction, unit: string, ...verbs: readonly string[]) =>
    'unit' in action && action.unit === unit && verbs.includes(action.do)
  let completed = actions
  for (const [unit, origin] of Object.entries(facts?.unitOrigins ?? {})) {
    const index = completed.findIndex((action) => isAction(action, unit, 'start', 'restart', 'reload'))
    if (origin !== 'stopped' || index === -1) continue
    const missing: HostAction[] = []
    if (!completed.some((action) => isAction(action, unit, 'enable', 'disable'))) missing.push({ unit, do: 'enable' })
    if (isAction(completed[index]!, unit, 'reload')) missing.push({ unit, do: 'start' })
    completed = completed.toSpliced(index, 0, ...missing)
  }
  return completed
}
