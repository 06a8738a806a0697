/** Defines the faults that a rehearsal can inject, and when they occur. */
import type { RolloutStepPhase } from '../hosts/event.ts'
import { failed } from '../failure.ts'

/**
 * line-cut drops packets silently, line-refused makes a router reject them, and line-flapping drops them
 * intermittently.
 */
const networkLinkFaultNames = ['line-cut', 'line-flapping', 'line-refused'] as const

export type NetworkLinkFaultName = (typeof networkLinkFaultNames)[number]

export type SystemdUnitFaultName = 'config-refused' | 'unit-dies'

export const rehearsalFaultNames = [
  'config-refused',
  'deployer-killed',
  'disk-full',
  ...networkLinkFaultNames,
  'node-frozen',
  'node-killed',
  'node-rebooted',
  'unit-dies',
  'wan-cut',
] as const

const phases = ['staged', 'validated', 'gated', 'armed', 'activated', 'probed', 'confirmed'] as const

/**
 * The step phases in which a systemd unit fault can still be set up. Any later phase is too late, because units are
 * reloaded or restarted directly after the rollback timer is armed.
 */
const phasesBeforeArming: readonly RolloutStepPhase[] = ['staged', 'validated', 'gated']

export interface RehearsalFault {
  readonly name: (typeof rehearsalFaultNames)[number]
  /** Null means the first host that the step writes to. For a link fault, names both ends, as in "pve1-pve2". */
  readonly host: string | null
  /** The nodes at the two ends of the link. Absent for other faults. */
  readonly ends?: readonly [string, string]
  /** 0 means after the rollout, while nothing else is running. */
  readonly step: number
  readonly phase: RolloutStepPhase
}

/**
 * Parses "NAME", "NAME:HOST", "NAME@STEP" or "NAME:HOST@STEP.PHASE". The default is the first step, or after the
 * rollout for link faults. The default phase is "armed", or "gated" for unit faults.
 */
export function parseFaultOption(text: string, nodes: readonly string[]): RehearsalFault {
  const invalid = (reason: string, choices: readonly string[], advice = 'use one of') => {
    const next = `${advice}: ${choices.join(', ')}`
    return failed('usage', '--fault', { what: `${reason} (${text})`, now: 'nothing was built', next, exit: 2 })
  }
  const [, word, host, step, when] = /^([a-z-]+)(?::([^@]+))?(?:@(\d+)(?:\.([a-z]+))?)?$/.exec(text) ?? []
  const name = rehearsalFaultNames.find((candidate) => candidate === word)
  if (name === undefined) throw invalid(`unknown fault "${word ?? text}"`, rehearsalFaultNames)
  const phase = phases.find((candidate) => candidate === (when ?? (isSystemdUnitFault(name) ? 'gated' : 'armed')))
  if (phase === undefined) throw invalid(`unknown phase "${when}"`, phases)
  if (isSystemdUnitFault(name) && !phasesBeforeArming.includes(phase)) {
    const reason = `phase "${phase}" is too late for ${name}, which must be injected before the step is armed`
    throw invalid(reason, phasesBeforeArming)
  }
  if (isNetworkLinkFault(name)) {
    const advice = `write ${name}:NODE-NODE with two of`
    if (host === undefined) throw invalid(`${name} needs the nodes at both ends of the link`, nodes, advice)
    const ends = parseHyphenatedNodePair(host, nodes)
    if (ends === null) throw invalid(`"${host}" does not name two nodes`, nodes, advice)
    return { name, host, ends, step: Number(step ?? 0), phase }
  }
  if (host !== undefined && !nodes.includes(host)) throw invalid(`"${host}" is not a node`, nodes)
  return { name, host: host ?? null, step: Number(step ?? 1), phase }
}

/**
 * Parses "pve1-pve2" into two node names. Returns null if the text does not name two nodes, or is ambiguous because
 * node names contain hyphens.
 */
function parseHyphenatedNodePair(text: string, nodes: readonly string[]): readonly [string, string] | null {
  const pairs = nodes.map((first) => [first, text.slice(first.length + 1)] as const)
  const found = pairs.filter(([one, other]) => text === `${one}-${other}` && other !== one && nodes.includes(other))
  return found.length === 1 ? found[0]! : null
}

export function isNetworkLinkFault(name: string): name is NetworkLinkFaultName {
  return networkLinkFaultNames.some((fault) => fault === name)
}

/** Whether the fault targets the unit that a step starts, reloads or restarts. */
export function isSystemdUnitFault(name: RehearsalFault['name']): name is SystemdUnitFaultName {
  return name === 'config-refused' || name === 'unit-dies'
}

/** Returns text such as "node-killed on pve1 at step 1, phase armed". */
export function describeRehearsalFault(fault: RehearsalFault): string {
  return `${fault.name}${fault.host === null ? '' : ` on ${fault.host}`} ${describeFaultTiming(fault)}`
}

/** Returns text such as "at step 1, phase armed". */
export function describeFaultTiming({ step, phase }: Pick<RehearsalFault, 'step' | 'phase'>): string {
  return step === 0 ? 'after the rollout' : `at step ${step}, phase ${phase}`
}
