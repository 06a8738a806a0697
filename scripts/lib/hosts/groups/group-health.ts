/** Checks whether a group is healthy by running probes on each member's host. */
import type {
  AgreementCheck,
  Group,
  Id,
  GroupMember,
  GuestEndpoint,
  PerHost,
  Probe,
} from '../../../../renderers/renderer.ts'
import { asFailure, FailureError, traitsOfHostOutput, type FailureTraits } from '../../failure.ts'
import { matchRegexWithTimeout } from '../regex-timeout.ts'
import { runBatchedCommands } from '../probe.ts'
import {
  describeProbeFailure,
  hasProbeGivenUp,
  isProbeFailureFinal,
  locateProbe,
  type CommandResult,
} from '../probe-failure.ts'
import type { Session } from '../session.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { probeGuestEndpoints } from './endpoint-probe.ts'

export interface HealthCheckSpec {
  readonly group: Group
  readonly members: readonly GroupMember[]
  /**
   * An agreement check requires all members to report the same value. These are the old checks, for each host that has
   * not changed yet. All other hosts run the group's checks.
   */
  readonly oldAgreementChecks?: PerHost<readonly AgreementCheck[]>
  /** By member, the deployed endpoints that the rollout changes. Either the old or the new one has to respond. */
  readonly oldEndpoints?: ReadonlyMap<Id, GuestEndpoint>
  /** By member, the new commit's probes, if that commit replaces some. Either the old or the new ones have to pass. */
  readonly newProbes?: ReadonlyMap<Id, readonly Probe[]>
  /** The members that may fail their probes. One that cannot be asked is still a fault. */
  readonly mayBeDown?: ReadonlySet<Id>
  /** Members that need not answer, because the step changes their address. Unless they fail a probe, they are healthy. */
  readonly readdressed?: readonly GroupMember[]
  /** Set if no member has to be the active one, because the group is being removed. Two active ones remain a fault. */
  readonly mayBeVacant?: true
  /** Probes whose failure is no fault. They run on every member. */
  readonly optionalProbes?: readonly Probe[]
  /**
   * Whether the values that the members report show that nothing is still running that could fail. The group then needs
   * no further monitoring.
   */
  isFinished?(common: GroupHealth['agreedValues'], passed?: ReadonlySet<string>): boolean
  /** The groups that need no soak either, once this check is finished. */
  readonly provenGroups?: readonly Id[]
  /** Called with each result as it arrives. */
  onResult?(health: GroupHealth): void
}

export interface GroupHealth {
  /** Unhealthy members, with the reason. */
  readonly down: ReadonlyMap<Id, string>
  /** What the reasons in `down` are about. Absent if that is not known of any. */
  readonly traits?: ReadonlyMap<Id, FailureTraits>
  /** The members of `mayBeDown` that are down, with the reason. They are not in `down`. Absent if there are none. */
  readonly excused?: ReadonlyMap<Id, string>
  /** The probed guests in `down` whose node is known to be down. Absent if there are none. */
  readonly onLostNodes?: ReadonlySet<Id>
  /** Unreachable hosts of members, with the reason. */
  readonly unreachable: ReadonlyMap<string, string>
  /** The agreement checks that failed, as messages. */
  readonly disagreements: readonly string[]
  /**
   * The values that all members report identically, by check title. The values must not change while the group is
   * monitored after a step.
   */
  readonly agreedValues: ReadonlyMap<string, string>
  /** The titles of the optional probes that passed on every member. Absent if there are none. */
  readonly passedOptionalProbes?: ReadonlySet<string>
  /** How long the current failures may be tolerated while the group is monitored. Absent if they are not tolerated. */
  readonly toleratedSeconds?: number
  /** Set if a probe has failed in a way that more time would not change. */
  readonly hasFinalFailure?: true
  /** Set if a probe's command has said that waiting will not help. */
  readonly hasGivenUp?: true
  /** Why the probes with a `subject` fail. Absent if none does. */
  readonly awaited?: readonly string[]
}

/**
 * Runs the probes and agreement checks of every member. Members on an unreachable host count as down, and hosts in
 * `lost` are not contacted. A member on an unmanaged host is covered by the other members' probes.
 */
export async function probeGroupHealth(
  spec: HealthCheckSpec,
  session: Session,
  lost: ReadonlySet<string>,
): Promise<GroupHealth> {
  // A proxy must be deployable while all servers of one of its backends have yet to be restored.
  const isLostServer = (peer: string) => lost.has(peer) && spec.group.members.every(({ host }) => host !== peer)
  const canPass = ({ peers = [] }: Probe) => peers.length === 0 || !peers.every(isLostServer)
  const members = spec.members
    .filter(({ host }) => host !== '')
    .map((member) => ({ ...member, up: member.up.filter(canPass) }))
  const probing = members.map(async (member) => {
    const result = await probeMember(spec, session, lost, member)
    const up = result.isDown === true ? spec.newProbes?.get(member.id)?.filter(canPass) : undefined
    return up === undefined ? result : await probeMember(spec, session, lost, { ...member, up })
  })
  const health = summarizeWithExcuses(spec, await Promise.all(probing))
  spec.onResult?.(health)
  return health
}

interface MemberResult {
  readonly member: GroupMember
  /** Null if the member is up. */
  readonly fault: string | null
  readonly traits?: FailureTraits | undefined
  /** The member was asked, and failed a probe. With any other fault, its state is unknown. */
  readonly isDown?: boolean
  readonly isUnreachable?: true
  readonly isOnLostNode?: boolean
  readonly isFinal?: boolean
  readonly hasGivenUp?: boolean
  readonly awaited?: readonly string[]
  /** By the title of the agreement check. */
  readonly values?: ReadonlyMap<string, string>
  /** For each failed probe, the seconds for which it may fail. */
  readonly pauses?: readonly number[]
  /** The optional probes that passed. */
  readonly passed?: readonly Probe[]
}

async function probeMember(
  spec: HealthCheckSpec,
  session: Session,
  lost: ReadonlySet<string>,
  member: GroupMember,
): Promise<MemberResult> {
  const { host, endpoint, up } = member
  if (lost.has(host)) return { member, fault: 'assumed to be down' }
  if (endpoint !== undefined) {
    const old = spec.oldEndpoints?.get(member.id)
    const { node, wasAsked, ...found } = await probeGuestEndpoints(
      session,
      old === undefined ? [endpoint] : [endpoint, old],
      lost,
    )
    const isDown = wasAsked === true && found.fault !== null
    return { member, ...found, isDown, isOnLostNode: node !== null && lost.has(node) }
  }
  const { optionalProbes = [] } = spec
  const agreements = agreementChecks(spec, member)
  const checks = [...up, ...agreements, ...optionalProbes]
  const commands = checks.map(({ run }) => run)
  const outputs = await runBatchedCommands(host, session, commands).catch(asFailure)
  if (outputs instanceof FailureError)
    return { member, fault: outputs.failure.what, traits: outputs.traits, isUnreachable: true }
  const outputOf = (check: Probe | AgreementCheck) => outputs[checks.indexOf(check)] as CommandResult
  const all = up.flatMap((probe) => {
    const reason = describeProbeFailure(locateProbe(probe, host), outputOf(probe))
    return reason === null ? [] : { probe, reason }
  })
  // The other probes are expected to fail until then.
  const awaited = all.filter(({ probe }) => probe.subject !== undefined)
  const failures = awaited.length > 0 ? awaited : all
  const fault = failures.length > 0 ? failures.map(({ reason }) => reason).join('; ') : null
  return {
    member,
    fault,
    traits: fault === null ? undefined : traitsOfHostOutput(fault),
    isDown: failures.length > 0,
    isFinal: failures.some(({ probe }) => isProbeFailureFinal(probe, outputOf(probe))),
    hasGivenUp: failures.some(({ probe }) => hasProbeGivenUp(probe, outputOf(probe))),
    awaited: awaited.map(({ reason }) => reason),
    values: new Map(agreements.map((check) => [check.title, extractAgreedValue(check, outputOf(check))])),
    pauses: failures.map(({ probe }) => probe.pausesSeconds ?? 0),
    passed: optionalProbes.filter((probe) => describeProbeFailure(probe, outputOf(probe)) === null),
  }
}

function agreementChecks(spec: HealthCheckSpec, { host }: GroupMember): readonly AgreementCheck[] {
  return spec.oldAgreementChecks?.[host] ?? spec.group.agree
}

function summarizeWithExcuses(spec: HealthCheckSpec, results: readonly MemberResult[]): GroupHealth {
  const { mayBeDown } = spec
  if (mayBeDown === undefined) return summarizeHealth(spec, results)

  // If no member is active, the service is down on all of them, whatever their probes say.
  const asked = results.filter(({ values }) => values !== undefined)
  const isVacant = ({ across, title }: AgreementCheck) =>
    across === 'one' && asked.every(({ values }) => values?.get(title) === '')
  const checks = results.some(({ isUnreachable }) => isUnreachable)
    ? []
    : asked.map(({ member }) => agreementChecks(spec, member))
  const vacant = checks.flat().find(isVacant)

  const excused = new Map<Id, string>()
  for (const { member, fault, isDown, values } of results) {
    if (!mayBeDown.has(member.id)) continue
    if (isDown === true && fault !== null) excused.set(member.id, fault)
    else if (vacant !== undefined && values !== undefined) excused.set(member.id, `no host is ${vacant.title}`)
  }
  if (excused.size === 0) return summarizeHealth(spec, results)

  const others = results.filter(({ member }) => !excused.has(member.id))
  const canAgree = others.some(({ values }) => values !== undefined)
  return { ...summarizeHealth(spec, others), ...(!canAgree && { disagreements: [] }), excused }
}

function summarizeHealth(spec: HealthCheckSpec, results: readonly MemberResult[]): GroupHealth {
  const down = new Map<Id, string>()
  const unreachable = new Map<string, string>()
  const onLostNodes = new Set<Id>()
  let toleratedSeconds = Infinity
  for (const { member, fault, isUnreachable, isOnLostNode, pauses = [0] } of results) {
    if (isOnLostNode) onLostNodes.add(member.id)
    if (fault === null) continue
    down.set(member.id, fault)
    if (isUnreachable) unreachable.set(member.host, fault)
    toleratedSeconds = Math.min(toleratedSeconds, ...pauses)
  }
  const disagreements: string[] = []
  const agreedValues = new Map<string, string>()
  const checks = results.length > 0 ? results.flatMap(({ member }) => agreementChecks(spec, member)) : spec.group.agree
  for (const [title, check] of new Map(checks.map((each) => [each.title, each]))) {
    const reported = results.flatMap(({ member, values }) => {
      const value = values?.get(title)
      return value === undefined ? [] : { host: member.host, value }
    })
    const disagreement = describeDisagreement(check, reported)
    const isExcused = spec.mayBeVacant && check.across === 'one' && reported.every(({ value }) => value === '')
    if (disagreement !== null && !isExcused) disagreements.push(disagreement)
    if (check.across === 'same') agreedValues.set(title, reported[0]?.value ?? '')
  }
  const isOnlyPausing = unreachable.size === 0 && disagreements.length === 0 && down.size > 0
  const traits = new Map(results.flatMap((each) => (each.traits ? [[each.member.id, each.traits] as const] : [])))
  const passed = spec.optionalProbes?.filter((probe) => results.every((each) => each.passed?.includes(probe))) ?? []
  const awaited = results.flatMap((each) => each.awaited ?? [])
  return {
    down,
    unreachable,
    disagreements,
    agreedValues,
    ...(traits.size > 0 && { traits }),
    ...(passed.length > 0 && { passedOptionalProbes: new Set(passed.map(({ title }) => title)) }),
    ...(isOnlyPausing && toleratedSeconds > 0 && { toleratedSeconds }),
    ...(results.some((each) => each.isFinal === true || each.traits?.isDenied === true) && { hasFinalFailure: true }),
    ...(results.some((each) => each.hasGivenUp === true) && { hasGivenUp: true }),
    ...(awaited.length > 0 && { awaited }),
    ...(onLostNodes.size > 0 && { onLostNodes }),
  }
}

/** Returns why the group is unhealthy, or null if it is healthy. Members on lost hosts are ignored. */
export function describeUnhealthyGroup(
  spec: HealthCheckSpec,
  health: GroupHealth,
  lost: ReadonlySet<string>,
): string | null {
  const down = spec.members.filter(
    (member) => !lost.has(member.host) && health.down.has(member.id) && health.onLostNodes?.has(member.id) !== true,
  )
  const reasons = [...down.map((member) => `${member.id}: ${health.down.get(member.id)}`), ...health.disagreements]
  return reasons.length === 0 ? null : reasons.join('; ')
}

/** Returns a message if the group would fall below its minimum without the `interrupted` members, otherwise null. */
export function checkGroupMinimum(
  spec: HealthCheckSpec,
  health: GroupHealth,
  interrupted: readonly Id[],
): string | null {
  const remaining = spec.members.filter((member) => !health.down.has(member.id) && !interrupted.includes(member.id))
  const count = spec.group.kind === 'quorum' ? sumBy(remaining, (member) => member.votes) : remaining.length
  if (count >= spec.group.minimum) return null
  return `${spec.group.id} would drop to ${count}, below its minimum of ${spec.group.minimum}`
}

/** Returns an empty string if the pattern does not match or times out. */
export function extractAgreedValue(agreement: AgreementCheck, result: CommandResult): string {
  const found = (expression: RegExp, text: string) =>
    [...text.matchAll(expression)].map((match) => match[1] ?? match[0]).join(' ')
  return matchRegexWithTimeout(agreement.pick, 'gm', result.stdout, found) ?? ''
}

/** Null if the members agree. */
export function describeDisagreement(
  agreement: AgreementCheck,
  reportedValues: readonly { readonly host: string; readonly value: string }[],
): string | null {
  const list = reportedValues.map(({ host, value }) => `${host}: ${value === '' ? 'nothing' : value}`).join(', ')
  if (agreement.across === 'one') {
    if (reportedValues.filter(({ value }) => value !== '').length === 1) return null
    return `expected ${agreement.title} on exactly one host, but found ${list}`
  }
  if (reportedValues.every(({ value }) => value === reportedValues[0]?.value && value !== '')) return null
  return `expected ${agreement.title} to be the same on all hosts, but found ${list}`
}
