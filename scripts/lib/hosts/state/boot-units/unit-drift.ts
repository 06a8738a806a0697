/** Finds the lab's units that would not start at the next boot, and how to repair them. Pure. */
import { isHostSelectedByOnlyOption, type HostSelection } from '../../host-selection.ts'
import type { HostConfigBundle } from '../../../bundle/rendering.ts'
import type { UnitRepair } from '../../client/packages.ts'
import type { HostFacts } from '../facts.ts'
import { listLabUnits, type LabUnits, type UnitIntent } from './lab-units.ts'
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
    return findProblem(graph, wanted, resolveUnitAlias(graph, name), intent) ?? []
  })
}

function findProblem(graph: UnitGraph, wanted: LabUnits, unit: string, intent: UnitIntent): UnitBootProblem | null {
  const blockers = findBootBlockers(graph, unit)
  // A blocker that a deployment cannot remove is named first, because the advice depends on it.
  const first = blockers.find(({ state }) => state !== 'disabled') ?? blockers[0]
  if (first === undefined) return null
  if (intent !== 'running' && blockers.some((each) => wanted.get(each.unit) === 'disabled')) return null
  if (first.state === 'missing' && (intent === 'started' || intent === 'needed')) return null
  const isLinked =
    blockers[0]?.unit !== unit && graph.parents.some((edge) => edge.unit === unit && edge.kind === 'link')
  const isHook = intent === 'enabled' && !blockers.every((each) => wanted.has(each.unit) || isUmbrellaOf(each, unit))
  const isDrift = !isHook && (intent !== 'started' || isLinked)
  const problem = { unit, cause: first.unit, kind: first.state, isDrift }
  // A mask is never removed, because only an administrator sets one.
  if (!isDrift || first.state !== 'disabled') return { ...problem, repairs: [] }
  const repairs = planRepairs(graph, wanted, unit, blockers)
  if (intent === 'enabled') return { ...problem, repairs }
  // If the unit is enabled itself, it is down only because the host has booted in this state.
  const command = isLinked && intent === 'running' ? 'start' : 'check'
  const trigger = repairs.find((each) => /\.(?:socket|timer|path)$/.test(each.unit))
  return { ...problem, repairs: [...repairs, { command, unit: trigger?.unit ?? unit }] }
}

/**
 * Enables the blockers. If that would start something that the lab does not name, such as another tinc network, the
 * unit is linked from multi-user.target instead.
 */
function planRepairs(
  { parents }: UnitGraph,
  wanted: LabUnits,
  unit: string,
  blockers: readonly BootBlocker[],
): readonly UnitRepair[] {
  const isWanted = (name: string) => name === unit || (wanted.get(name) ?? 'disabled') !== 'disabled'
  const isForeign = (name: string) =>
    !isWanted(name) && !parents.some((edge) => edge.unit === unit && edge.parent === name)
  const startsForeignUnits = (name: string) =>
    parents.some((edge) => edge.parent === name && edge.kind === 'link' && isForeign(edge.unit))
  const canEnable = (blocker: BootBlocker) =>
    isWanted(blocker.unit) ||
    (!wanted.has(blocker.unit) && isUmbrellaOf(blocker, unit) && !startsForeignUnits(blocker.unit))
  if (!blockers.every(canEnable)) return [{ command: 'add-wants', unit }]
  return blockers.map((blocker) => ({ command: 'enable', unit: blocker.unit }))
}

/** A target or a namesake, such as tinc.service for tinc@a.service. Any other unit may be a daemon in its own right. */
function isUmbrellaOf(blocker: BootBlocker, unit: string): boolean {
  const [own, other] = [blocker.unit, unit].map((name) => name.replace(/@.*|\.\w+$/, ''))
  return blocker.isDependent !== true && (blocker.unit.endsWith('.target') || own === other)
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

/** Empty for a host that --only excludes. */
export function findSelectedUnitBootProblems(request: HostSelection, facts: HostFacts): readonly UnitBootProblem[] {
  const { host } = facts
  return isHostSelectedByOnlyOption(request, host) ? findUnitBootProblems(facts, request.target.hosts[host]) : []
}
