/** Finds the lab's units that would not start at the next boot, and how to repair them. Pure. */
import type { HostAction } from '../../../../renderers/renderer.ts'
import { listSystemctlCalls } from '../../../../renderers/shared/boot/systemctl-calls.ts'
import type { HostConfigBundle, PartManifest } from '../../bundle/rendering.ts'
import { isSelectedByOnly, type HostSelection } from '../host-selection.ts'
import type { UnitRepair } from '../client/units.ts'
import type { HostFacts, UnitGraph } from './facts.ts'

/**
 * What the lab says about a unit, weakest first:
 * - `started`: it is started or reloaded, which leaves open whether it should start at boot
 * - `needed`: the same, but a probe requires it to be active, or it comes with the part's packages
 * - `enabled`: it is enabled but never started, and so may be a hook for another unit
 * - `running`: it is enabled and started
 * - `disabled`: it is disabled or masked
 */
const intents = ['started', 'needed', 'enabled', 'running', 'disabled'] as const
export type UnitIntent = (typeof intents)[number]

export type LabUnits = ReadonlyMap<string, UnitIntent>

interface UnitCommand {
  readonly unit: string
  readonly command: string
}

const startCommands = new Set(['start', 'restart', 'reload', 'reload-or-restart'])
const shellCondition = /\|\||(?:^|[\s;&(])(?:if|case|test|grep|is-\w+|\[+)\s/
const unitsByBundle = new WeakMap<HostConfigBundle, LabUnits>()

/** Derives the units that a host runs from the actions of its parts, which every release has recorded. */
export function listLabUnits(bundle: HostConfigBundle | null | undefined): LabUnits {
  if (bundle === null || bundle === undefined) return new Map()
  const units = unitsByBundle.get(bundle) ?? collectUnits(bundle)
  unitsByBundle.set(bundle, units)
  return units
}

function collectUnits({ parts }: HostConfigBundle): LabUnits {
  const units = parts.flatMap((part) => [...listPartUnits(part)])
  // The strongest intent comes last, and so wins.
  return new Map(units.toSorted(([, a], [, b]) => intents.indexOf(a) - intents.indexOf(b)))
}

function listPartUnits(part: PartManifest): LabUnits {
  const started = new Set<string>()
  const isEnabled = new Map<string, boolean>()
  const effects = new Set(part.files.map(({ onChange }) => onChange))
  for (const { unit, command } of [...effects].flatMap(({ acts }) => acts.flatMap(parseUnitCommands))) {
    if (['enable', 'disable', 'mask'].includes(command)) isEnabled.set(unit, command === 'enable')
    else if (command === 'stop') started.delete(unit)
    else if (startCommands.has(command)) started.add(unit)
  }
  const findIntent = (unit: string): UnitIntent => {
    if (!isEnabled.has(unit)) return isDaemonOfPart(part, unit) ? 'needed' : 'started'
    if (isEnabled.get(unit) === false) return 'disabled'
    return started.has(unit) ? 'running' : 'enabled'
  }
  return new Map([...started, ...isEnabled.keys()].map((unit) => [unit, findIntent(unit)]))
}

function isDaemonOfPart({ probe, needs, files }: PartManifest, unit: string): boolean {
  const probed = listSystemctlCalls(probe.filter(({ exit }) => exit.every((code) => code === 0)))
  if (probed.some((call) => call.verb === 'is-active' && call.unit === unit)) return true
  return Object.keys(needs.packages).length > 0 && !files.some(({ path }) => isFileOfUnit(path, unit))
}

/** Whether this is the unit's own file, or its template. */
export function isFileOfUnit(path: string, unit: string): boolean {
  return path.endsWith(`/${unit}`) || path.endsWith(`/${unit.replace(/@.*\./, '@.')}`)
}

/**
 * Also understands ifreload, whose work networking.service does at boot. A script with a condition is left out, because
 * its calls may not be meant for this host.
 */
export function parseUnitCommands(action: HostAction): readonly UnitCommand[] {
  if ('run' in action && /(?:^|\/)ifreload$/.test(action.run[0] ?? ''))
    return [{ unit: 'networking.service', command: 'reload' }]
  if ('run' in action && action.run.some((word) => shellCondition.test(word))) return []
  return listSystemctlCalls([action]).map(({ unit, verb }) => ({ unit, command: verb }))
}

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

/** Empty for a host that --only excludes. */
export function findSelectedUnitBootProblems(request: HostSelection, facts: HostFacts): readonly UnitBootProblem[] {
  const { host } = facts
  return isSelectedByOnly(request, host) ? findUnitBootProblems(facts, request.target.hosts[host]) : []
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
    const alias = graph.parents.find((edge) => edge.unit === name && edge.kind === 'alias')
    return findProblem(graph, wanted, alias?.parent ?? name, intent) ?? []
  })
}

function findProblem(graph: UnitGraph, wanted: LabUnits, unit: string, intent: UnitIntent): UnitBootProblem | null {
  const blockers = judgeUnit(graph, unit, [])
  if (blockers === 'starts' || blockers === 'on-demand') return null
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

/** A unit that keeps itself or another unit from starting at boot. */
export interface BootBlocker {
  readonly unit: string
  readonly state: 'disabled' | 'masked' | 'missing'
  /** Set if it only depends on the other unit, and so has a job of its own. */
  readonly isDependent?: true
}

/**
 * "on-demand" is for a unit that is not meant to start at boot, such as a hook for a device or for the shutdown. The
 * blockers form a chain, the nearest first, and all of them must go.
 */
type BootVerdict = 'starts' | 'on-demand' | readonly BootBlocker[]

/** Follows a unit back to the targets of a boot, through what the host has reported. */
function judgeUnit(graph: UnitGraph, unit: string, path: readonly string[]): BootVerdict {
  const state = graph.states[unit]
  if (state === undefined) return 'on-demand'
  if (state === 'starts') return state
  if (state === 'masked' || state === 'missing') return [{ unit, state }]
  const visited = [...path, unit]
  const judgeParents = (...kinds: readonly UnitGraph['parents'][number]['kind'][]) => {
    const edges = graph.parents.filter((edge) => edge.unit === unit && kinds.includes(edge.kind))
    const parents = new Set(edges.map(({ parent }) => parent).filter((parent) => !visited.includes(parent)))
    return [...parents].map((parent) => judgeUnit(graph, parent, visited))
  }
  const links = judgeParents('link', 'alias')
  const others = [...judgeParents('trigger'), ...judgeParents('dependency').map(markAsDependent)]
  if ([...links, ...others].includes('starts')) return 'starts'
  if (state === 'static') return chooseBestVerdict([...links, ...others])
  const onceEnabled = chooseBestVerdict(judgeParents('install'))
  const linked = chooseBestVerdict(links)
  // A link that starts the unit on demand does not replace the one that would start it at boot.
  if (links.length > 0 && (linked !== 'on-demand' || onceEnabled !== 'starts')) return linked
  return [{ unit, state: 'disabled' }, ...(typeof onceEnabled === 'string' ? [] : onceEnabled)]
}

function markAsDependent(verdict: BootVerdict): BootVerdict {
  return typeof verdict === 'string' ? verdict : verdict.map((blocker) => ({ ...blocker, isDependent: true }))
}

function chooseBestVerdict(verdicts: readonly BootVerdict[]): BootVerdict {
  if (verdicts.includes('starts')) return 'starts'
  if (verdicts.includes('on-demand')) return 'on-demand'
  const chains = verdicts.filter((verdict) => typeof verdict !== 'string')
  return chains.find((chain) => chain.every(({ state }) => state === 'disabled')) ?? chains[0] ?? 'on-demand'
}

/**
 * Enables the blockers. If that would start something that the lab does not name, such as another tinc network, the
 * unit is linked from multi-user.target instead.
 */
function planRepairs(graph: UnitGraph, wanted: LabUnits, unit: string, blockers: readonly BootBlocker[]): UnitRepair[] {
  const { parents } = graph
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
