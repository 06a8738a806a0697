/** Why a host is not part of a run. The run does not contact such a host, and its groups count it as down. */
import { pluralize } from '../../../renderers/shared/words.ts'
import type { LabInspection } from '../hosts/state/survey.ts'
import type { StoppedGuestWithChanges } from '../proxmox/guests/pending-changes.ts'
import type { HostDeployOutcome } from './outcome.ts'
import type { DeployRequest } from './request.ts'

interface ReasonDetails {
  /** It is `node`, or a guest that is down with it. */
  readonly maintenance: { readonly node: string }
  /** It is a guest that is stopped on purpose. */
  readonly stopped: { readonly guest: StoppedGuestWithChanges }
  /** Another guest has its VMID. */
  readonly replaced: unknown
  /** The run has created it, and has shut it down again because it got no files. */
  readonly 'shut-down': unknown
  /** The run has made it unreachable, and first rolls back the steps on the other hosts. */
  readonly 'cut-off': unknown
  /** It is named by --without, or by the command that runs the deployment. */
  readonly requested: { readonly why: string }
}

type Kind = keyof ReasonDetails
export type LeftOutReason<Of extends Kind = Kind> = { [Each in Of]: { readonly kind: Each } & ReasonDetails[Each] }[Of]

/**
 * The host's row in the outcome, or null if its operations say enough. If several reasons apply to a host, the first one
 * in this table counts.
 */
const outcomes: { readonly [Of in Kind]: (reason: LeftOutReason<Of>) => HostDeployOutcome | null } = {
  maintenance: () => ({ outcome: 'unknown', detail: 'skipped (maintenance)', inMaintenance: true }),
  stopped({ guest }) {
    const pending = guest.status.pendingChanges.length
    if (pending === 0) return { outcome: 'unchanged', detail: 'stopped; nothing is pending' }
    return { outcome: 'unchanged', detail: `stopped; ${pluralize(pending, 'change')} pending`, behind: true }
  },
  replaced: () => ({ outcome: 'unknown', detail: 'skipped (another guest has its VMID)' }),
  'shut-down': () => null,
  'cut-off': () => null,
  requested: ({ why }) => ({ outcome: 'unknown', detail: `skipped (${why})` }),
}

const precedence = Object.keys(outcomes)

export interface LeftOutProgress {
  /** The reasons that the run has found, as opposed to those of its request. */
  leftOut?: ReadonlyMap<string, LeftOutReason>
}

export interface LeftOutInput extends Pick<DeployRequest, 'without' | 'skipReasons'> {
  /** Absent if another command shares the code of a deployment. */
  readonly progress?: LeftOutProgress
}

export function mapLeftOutHosts(run: LeftOutInput): ReadonlyMap<string, LeftOutReason> {
  const whys = new Map(Object.entries(run.skipReasons ?? {}))
  const hosts = new Map<string, LeftOutReason>()
  for (const host of run.without) hosts.set(host, { kind: 'requested', why: whys.get(host) ?? '--without' })
  for (const [host, reason] of run.progress?.leftOut ?? []) hosts.set(host, reason)
  return hosts
}

export function listLeftOutHosts(run: LeftOutInput): readonly string[] {
  return [...mapLeftOutHosts(run).keys()]
}

export function isLeftOut(run: LeftOutInput, host: string): boolean {
  return isLeftOutByRequest(run, host) || run.progress?.leftOut?.has(host) === true
}

/** Also true if another reason takes precedence. */
export function isLeftOutByRequest({ without }: LeftOutInput, host: string): boolean {
  return without.includes(host)
}

export function describeLeftOutHost<Of extends Kind>(reason: LeftOutReason<Of>): HostDeployOutcome | null {
  return outcomes[reason.kind](reason)
}

export function mapStoppedGuests({ leftOut }: LeftOutProgress): ReadonlyMap<string, StoppedGuestWithChanges> {
  const guests = new Map<string, StoppedGuestWithChanges>()
  for (const [name, reason] of leftOut ?? []) if (reason.kind === 'stopped') guests.set(name, reason.guest)
  return guests
}

export function findNodeInMaintenance({ leftOut }: LeftOutProgress = {}): string | undefined {
  return leftOut?.values().find((reason) => reason.kind === 'maintenance')?.node
}

export function leaveOutHosts(progress: LeftOutProgress, hosts: readonly string[], reason: LeftOutReason): void {
  const all = [...(progress.leftOut ?? []), ...hosts.map((host) => [host, reason] as const)]
  const ranked = all.toSorted(([, a], [, b]) => precedence.indexOf(a.kind) - precedence.indexOf(b.kind))

  const leftOut = new Map<string, LeftOutReason>()
  for (const [host, each] of ranked) leftOut.getOrInsert(host, each)
  progress.leftOut = leftOut
}

/** For an inspection that looks for this reason again. */
export function forgetReason(progress: LeftOutProgress, kind: Kind): void {
  progress.leftOut = new Map(progress.leftOut?.entries().filter(([, reason]) => reason.kind !== kind))
}

export function omitHosts(inspection: LabInspection, hosts: readonly string[]): LabInspection {
  const omit = <Value>(map: ReadonlyMap<string, Value>) => new Map([...map].filter(([host]) => !hosts.includes(host)))
  const { facts, unreachable, reachableErrors } = inspection
  return { facts: omit(facts), unreachable: omit(unreachable), reachableErrors: omit(reachableErrors) }
}
