/** Finds the lab's units that would not start at the next boot, and how to repair them. Pure. */
import type { HostConfigBundle } from '../../../bundle/rendering.ts'
import type { UnitRepair } from '../../host/client/units.ts'
import type { HostFacts } from '../facts.ts'
import { listLabUnits, type LabUnits } from './lab-units.ts'
import { findBootBlockers, resolveUnitAlias, type BootBlocker, type UnitGraph } from './unit-graph.ts'

export interface UnitDrift {
  readonly unit: string
  /** The unit itself, or one that should pull it in. */
  readonly cause: string
  /** The state of `cause`. */
  readonly kind: BootBlocker['state']
}

export interface UnitBootProblem extends UnitDrift {
  /** False if the lab leaves open whether the unit should start at boot. That is only worth a warning. */
  readonly isDrift: boolean
  /** Empty if the problem is left to the administrator. */
  readonly repairs: readonly UnitRepair[]
}

/** Covers the units that are both deployed and still in the lab. */
export function findUnitBootProblems(
  { units: graph, manifest }: Pick<HostFacts, 'units' | 'manifest'>,
  target: HostConfigBundle | undefined,
): readonly UnitBootProblem[] {
  if (graph === undefined) return []
  const wanted = listLabUnits(target)
  return [...listLabUnits(manifest)].flatMap(([name, intent]) => {
    if (intent === 'disabled' || (wanted.get(name) ?? 'disabled') === 'disabled') return []
    const unit = resolveUnitAlias(graph, name)
    const blockers = findBootBlockers(graph, unit)
    // A blocker that a deployment cannot remove is named first, because the advice depends on it.
    const first = blockers.find(({ state }) => state !== 'disabled') ?? blockers[0]
    if (first === undefined) return []
    const isIntended = first.state === 'missing' || blockers.some((each) => wanted.get(each.unit) === 'disabled')
    if (intent !== 'enabled' && isIntended) return []
    const isLinked = first.unit !== unit && graph.parents.some((edge) => edge.unit === unit && edge.kind === 'link')
    const isDrift = intent !== 'started' || isLinked
    const repairs = isDrift ? planRepairs(graph, wanted, unit, blockers) : []
    // A host that has booted in this state lacks a daemon that nobody has stopped or disabled.
    const last: UnitRepair = { command: isLinked && intent === 'enabled' ? 'start' : 'check', unit }
    return [
      { unit, cause: first.unit, kind: first.state, isDrift, repairs: repairs.length > 0 ? [...repairs, last] : [] },
    ]
  })
}

/**
 * Enables the blockers. If that would start something that the lab does not name, such as another tinc network, the
 * unit is linked from multi-user.target instead. A mask is never removed, because only an administrator sets one.
 */
function planRepairs(
  graph: UnitGraph,
  wanted: LabUnits,
  unit: string,
  blockers: readonly BootBlocker[],
): readonly UnitRepair[] {
  if (blockers.some(({ state }) => state !== 'disabled')) return []
  const isWanted = (name: string) => name === unit || (wanted.get(name) ?? 'disabled') !== 'disabled'
  const startsOthers = (blocker: BootBlocker) =>
    blocker.isDependent === true ||
    graph.parents.some(
      (edge) =>
        edge.parent === blocker.unit &&
        edge.kind === 'link' &&
        !isWanted(edge.unit) &&
        !leadsToUnit(graph, edge.unit, unit),
    )
  const canEnable = (blocker: BootBlocker) =>
    isWanted(blocker.unit) || (!wanted.has(blocker.unit) && !startsOthers(blocker))
  if (!blockers.every(canEnable)) return [{ command: 'add-wants', unit }]
  return blockers.map((blocker) => ({ command: 'enable', unit: blocker.unit }))
}

function leadsToUnit({ parents }: UnitGraph, parent: string, unit: string): boolean {
  return parents.some((edge) => edge.unit === unit && edge.parent === parent)
}

export function describeUnitDrift({ unit, cause, kind }: UnitDrift): string {
  const subject = cause === unit ? 'it' : `${cause}, which should start it,`
  return `would not start at boot, because ${subject} ${kind === 'missing' ? 'does not exist' : `is ${kind}`}`
}

export function adviseOnUnitDrift({ cause, kind }: UnitDrift): string {
  if (kind === 'masked') return `run "systemctl unmask ${cause}" on the host, then "quorate deploy --apply"`
  if (kind === 'missing') return `install ${cause} or correct its name, then run "quorate deploy --apply"`
  return 'run "quorate deploy --apply", which restarts nothing for this'
}

/** One sentence with the cause and the next step. */
export function describeUnitBootProblem(problem: UnitBootProblem): string {
  const advice =
    problem.isDrift || problem.kind !== 'disabled'
      ? adviseOnUnitDrift(problem)
      : `add { unit: ${problem.cause}, do: enable } to the item's onChange in services/custom.yaml, or "do: disable" if that is intended`
  return `${problem.unit} ${describeUnitDrift(problem)}; ${advice}`
}
