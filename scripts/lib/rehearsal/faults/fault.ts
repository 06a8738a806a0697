/** Defines the faults that a rehearsal can inject, and when they occur. */
import type { RolloutStepPhase } from '../../hosts/event.ts'
import { failed, type FailureError } from '../../failure.ts'
import type { SystemdUnitFaultName } from './unit-fault.ts'

/**
 * line-cut drops packets silently, line-refused makes a router reject them, and line-flapping drops them
 * intermittently.
 */
export const networkLinkFaultNames = ['line-cut', 'line-flapping', 'line-refused'] as const

export type NetworkLinkFaultName = (typeof networkLinkFaultNames)[number]

export function isNetworkLinkFault(name: string): name is NetworkLinkFaultName {
  return networkLinkFaultNames.some((fault) => fault === name)
}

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

const phases = [
  'staged',
  'validated',
  'gated',
  'armed',
  'activated',
  'probed',
  'confirmed',
] as const satisfies readonly RolloutStepPhase[]

/**
 * The step phases in which a systemd unit fault can still be set up. Any later phase is too late, because units are
 * reloaded or restarted directly after the rollback timer is armed.
 */
const phasesBeforeArming = ['staged', 'validated', 'gated'] as const satisfies readonly RolloutStepPhase[]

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
  const [, name = '', host, step, phase] = /^([a-z-]+)(?::([^@]+))?(?:@(\d+)(?:\.([a-z]+))?)?$/.exec(text) ?? []
  const faultName = rehearsalFaultNames.find((candidate) => candidate === name)
  if (faultName === undefined)
    throw invalidFaultFailure(text, `unknown fault "${name || text}"`, `use one of: ${rehearsalFaultNames.join(', ')}`)
  const when = phases.find((candidate) => candidate === (phase ?? (isSystemdUnitFault(faultName) ? 'gated' : 'armed')))
  if (when === undefined)
    throw invalidFaultFailure(text, `unknown phase "${phase}"`, `use one of: ${phases.join(', ')}`)
  if (isSystemdUnitFault(faultName) && !phasesBeforeArming.some((candidate) => candidate === when)) {
    const reason = `phase "${when}" is too late for ${faultName}, which must be injected before the step is armed`
    throw invalidFaultFailure(text, reason, `use one of: ${phasesBeforeArming.join(', ')}`)
  }
  if (isNetworkLinkFault(faultName)) {
    const ends = parseHyphenatedNodePair(host ?? '', nodes)
    if (ends === null) {
      const reason =
        host === undefined
          ? `${faultName} needs the nodes at both ends of the link`
          : `"${host}" does not name two nodes`
      throw invalidFaultFailure(text, reason, `write ${faultName}:NODE-NODE with two of: ${nodes.join(', ')}`)
    }
    return { name: faultName, host: ends.join('-'), ends, step: Number(step ?? 0), phase: when }
  }
  if (host !== undefined && !nodes.includes(host))
    throw invalidFaultFailure(text, `"${host}" is not a node`, `use one of: ${nodes.join(', ')}`)
  return { name: faultName, host: host ?? null, step: Number(step ?? 1), phase: when }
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

function invalidFaultFailure(text: string, reason: string, next: string): FailureError {
  return failed('usage', '--fault', { what: `${reason} (${text})`, now: 'nothing was built', next, exit: 2 })
}

/**
 * Parses "pve1-pve2" into two node names. Returns null if the text does not name two nodes, or is ambiguous because
 * node names contain hyphens.
 */
function parseHyphenatedNodePair(text: string, nodes: readonly string[]): readonly [string, string] | null {
  const found = nodes.flatMap((first): readonly (readonly [string, string])[] => {
    const other = text.slice(first.length + 1)
    return text.startsWith(`${first}-`) && other !== first && nodes.includes(other) ? [[first, other]] : []
  })
  return found.length === 1 ? (found[0] ?? null) : null
}
