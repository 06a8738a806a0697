/** Finds what a custom item interrupts when it restarts, stops or reloads the unit of another part, such as corosync's. */
import type { HostEffect } from '../../../../renderers/renderer.ts'
import { listSystemctlCalls } from '../../../../renderers/shared/boot/systemctl-calls.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import { findHostBundle, type PlannerModel } from '../planner-model.ts'
import type { PartChange } from './host-changes.ts'

/** The other part's own effects say what is down meanwhile, and for how long. */
export function addInterruptionsOfSharedUnits(model: PlannerModel, part: string, change: PartChange): PartChange {
  if (!isCustomPart(part)) return change

  const declared = [model.before, model.after]
    .flatMap(({ rendering }) => findHostBundle(rendering, change.host)?.parts ?? [])
    .filter(({ id }) => id !== part)
    .flatMap(({ files, onRemove }) => [onRemove, ...files.map(({ onChange }) => onChange)])
    .filter(({ interrupts }) => interrupts.length > 0)

  const effects = change.effects.map((effect) => {
    const own = listDisruptions(effect)
    const alike = own.size === 0 ? [] : declared.filter((other) => !own.isDisjointFrom(listDisruptions(other)))
    if (alike.length === 0) return effect

    const all = [effect, ...alike]
    const interrupts = unique(all.flatMap((each) => each.interrupts))
    return { ...effect, interrupts, maxSeconds: Math.max(...all.map(({ maxSeconds }) => maxSeconds)) }
  })
  return { ...change, effects }
}

/** Each has the form "stop UNIT" or "reload UNIT". A restart counts as a stop. */
function listDisruptions({ acts }: HostEffect): ReadonlySet<string> {
  const disruptions = listSystemctlCalls(acts).flatMap(({ verb, unit }) => {
    if (/^(?:stop|kill)$|restart$/.test(verb)) return [`stop ${unit}`]
    return verb === 'reload' ? [`reload ${unit}`] : []
  })
  return new Set(disruptions)
}
