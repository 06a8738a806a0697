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
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { asFailure } from '../../failure.ts'
import { isGroupWithoutFiles, omitNewGuestsFromGroup } from '../../rollout/probed-guest-groups.ts'
import { buildMidRolloutGroupMember } from '../state/intermediate-member.ts'
import { matchRegexWithTimeout } from '../regex-timeout.ts'
import { runBatchedHostCommands } from '../probe.ts'
import { describeProbeFailure, isProbeFailureFinal, type CommandResult } from '../probe-failure.ts'
import type { Session } from '../session.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { probeGuestEndpoints } from './endpoint-probe.ts'
import { updatePeerAddressProbes } from './peer-address-probes.ts'
import type { RolloutProgressLookup } from './rollout-progress.ts'

export interface GroupHealthCheckSpec {
  readonly group: Group
  readonly members: readonly GroupMember[]
  /**
   * An agreement check requires all members to report the same value. These are the old checks, for each host that has
   * not changed yet. All other hosts run the group's checks.
   */
  readonly oldAgreementChecks?: PerHost<readonly AgreementCheck[]>
  /** By member, the deployed endpoints that the rollout changes. Either the old or the new one has to respond. */
  readonly oldEndpoints?: ReadonlyMap<Id, GuestEndpoint>
  /** Probes whose failure is no fault. They run on every member. */
  readonly optionalProbes?: readonly Probe[]
  /**
   * Whether the values that the members report show that nothing is still running that could fail. The group then needs
   * no further monitoring.
   */
  isFinished?(common: AvailabilityGroupHealth['agreedValues'], passed?: ReadonlySet<string>): boolean
  /** Called with each result as it arrives. */
  onResult?(health: AvailabilityGroupHealth): void
}

export interface AvailabilityGroupHealth {
  /** Unhealthy members, with the reason. */
  readonly down: ReadonlyMap<Id, string>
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
}

/**
 * Returns the group with the members to probe at this point of the rollout. Until all new members are present, only the
 * remaining old members are probed, because a new member cannot be up before its peers know it. After that, the members
 * of the new definition are probed.
 * A probe that only one host's manifest defines runs on that host alone, so that one host cannot make another run a
 * command.
 */
export function buildGroupHealthCheckSpec(id: Id, position: RolloutProgressLookup): GroupHealthCheckSpec | null {
  const next = findGroup(position.after, id)
  const old = findGroup(position.before, id)
  const group = next ?? old
  if (group === null) return null
  if (isGroupWithoutFiles(group))
    return buildProbedGuestGroupSpec(omitNewGuestsFromGroup(group, position.newGuests ?? []), old)
  const previousMember = ({ id: member, host }: GroupMember) => findMember(position.before[host], id, member)
  if (next !== null && position.isCompleted(id))
    return {
      group,
      members: next.members.map((member) => updatePeerAddressProbes(member, previousMember(member), member, position)),
    }
  const grows = next?.members.some((member) => !old?.members.some((each) => each.id === member.id)) ?? false
  const hosts = [...(next?.members ?? []), ...(old?.members ?? [])].map((member) => [member.id, member.host] as const)
  const members = [...new Map(hosts)].flatMap(([member, host]) => {
    const after = next?.members.find((each) => each.id === member)
    if (host === '') return after ?? old?.members.find((each) => each.id === member) ?? []
    const before = findMember(position.before[host], id, member)
    if (before === undefined) return []
    const current = currentMemberDefinition(before, after, grows, position)
    return current === null ? [] : updatePeerAddressProbes(current, before, after, position)
  })
  return { group, members, oldAgreementChecks: previousAgreementChecks(id, position, members) }
}

function buildProbedGuestGroupSpec(group: Group, old: Group | null): GroupHealthCheckSpec {
  const target = (endpoint?: GuestEndpoint) => `${endpoint?.address} ${endpoint?.port}`
  const changed = (old?.members ?? []).flatMap(({ id, endpoint }) => {
    const next = group.members.find((member) => member.id === id)?.endpoint
    return endpoint === undefined || target(endpoint) === target(next) ? [] : [[id, endpoint] as const]
  })
  return { group, members: group.members, oldEndpoints: new Map(changed) }
}

/**
 * The member's definition for the current state of its host, or null if it has left. `grows` is true if more members
 * are still to join.
 */
function currentMemberDefinition(
  before: GroupMember,
  after: GroupMember | undefined,
  grows: boolean,
  position: RolloutProgressLookup,
): GroupMember | null {
  if (!position.isUpdated(before.host))
    return position.hasChangeStarted(before) ? buildMidRolloutGroupMember(before, after) : before
  if (after === undefined) return null
  return grows ? withCommonProbes(after, before) : after
}

/**
 * Hosts that have not changed yet keep their old agreement checks. For example, they are checked for a router's old
 * address until the router has moved.
 */
function previousAgreementChecks(
  id: Id,
  position: RolloutProgressLookup,
  members: readonly GroupMember[],
): PerHost<readonly AgreementCheck[]> {
  const waiting = members.filter(
    (member) => member.host !== '' && !position.isUpdated(member.host) && !position.hasChangeStarted(member),
  )
  return Object.fromEntries(
    waiting.flatMap(({ host }) => {
      const previousGroup = position.before[host]?.groups.find((group) => group.id === id)
      return previousGroup === undefined ? [] : [[host, previousGroup.agree]]
    }),
  )
}

/**
 * While new members are still to join the group, keeps only the probes that the old and new definitions share, and
 * expects the old results.
 */
function withCommonProbes(after: GroupMember, before: GroupMember): GroupMember {
  const commands = new Set(after.up.map(({ run }) => JSON.stringify(run)))
  return { ...after, up: before.up.filter(({ run }) => commands.has(JSON.stringify(run))) }
}

function findGroup(bundles: PerHost<HostConfigBundle>, id: Id): Group | null {
  return Object.values(bundles).flatMap((bundle) => bundle.groups.filter((group) => group.id === id))[0] ?? null
}

function findMember(bundle: HostConfigBundle | undefined, group: Id, member: Id): GroupMember | undefined {
  return bundle?.groups.find((each) => each.id === group)?.members.find((each) => each.id === member)
}

/**
 * Runs the probes and agreement checks of every member. Members on an unreachable host count as down, and hosts in
 * `lost` are not contacted. A member on an unmanaged host is covered by the other members' probes.
 */
export async function probeAvailabilityGroupHealth(
  spec: GroupHealthCheckSpec,
  session: Session,
  lost: ReadonlySet<string>,
): Promise<AvailabilityGroupHealth> {
  const agreementChecks = ({ host }: GroupMember) => spec.oldAgreementChecks?.[host] ?? spec.group.agree
  // A proxy must be deployable while all servers of one of its backends have yet to be restored.
  const isLostServer = (peer: string) => lost.has(peer) && spec.group.members.every(({ host }) => host !== peer)
  const canPass = ({ peers = [] }: GroupMember['up'][number]) => peers.length === 0 || !peers.every(isLostServer)
  const members = spec.members
    .filter(({ host }) => host !== '')
    .map((member) => ({ ...member, up: member.up.filter(canPass) }))
  const { optionalProbes = [] } = spec
  const results = await Promise.all(
    members.map(async (member) => {
      const agreements = agreementChecks(member)
      if (lost.has(member.host)) return { member, fault: 'assumed to be down', reportedValues: null }
      if (member.endpoint !== undefined) {
        const old = spec.oldEndpoints?.get(member.id)
        const { node, fault } = await probeGuestEndpoints(
          session,
          [member.endpoint, ...(old === undefined ? [] : [old])],
          lost,
        )
        return { member, fault, reportedValues: null, isOnLostNode: node !== null && lost.has(node) }
      }
      try {
        const outputs = await runBatchedHostCommands(
          member.host,
          session,
          [...member.up, ...agreements, ...optionalProbes].map((each) => each.run),
        )
        const failed = member.up.flatMap((probe, index) => {
          const output = outputs[index] as CommandResult
          const reason = describeProbeFailure(probe, output)
          return reason === null
            ? []
            : [{ why: reason, pauses: probe.pausesSeconds ?? 0, isFinal: isProbeFailureFinal(probe, output) }]
        })
        const faults = failed.map(({ why: reason }) => reason)
        const pauses = failed.map((each) => each.pauses)
        const reportedValues = new Map(
          agreements.map((agreement, index) => [
            agreement.title,
            extractValueMembersMustAgreeOn(agreement, outputs[member.up.length + index] as CommandResult),
          ]),
        )
        const optionalOutputs = outputs.slice(member.up.length + agreements.length)
        const passed = optionalProbes.filter(
          (probe, index) => describeProbeFailure(probe, optionalOutputs[index] as CommandResult) === null,
        )
        const isFinal = failed.some((each) => each.isFinal)
        return { member, fault: faults.length > 0 ? faults.join('; ') : null, reportedValues, pauses, passed, isFinal }
      } catch (error) {
        const { what } = asFailure(error).failure
        return { member, fault: what, reportedValues: null, unreachable: what }
      }
    }),
  )
  const unreachable = new Map(
    results.flatMap(({ member, unreachable: reason }) =>
      reason === undefined ? [] : [[member.host, reason] as const],
    ),
  )
  const down = new Map(
    results.flatMap(({ member, fault: reason }) => (reason === null ? [] : [[member.id, reason] as const])),
  )
  const responses = results.flatMap(({ member, reportedValues }) =>
    reportedValues === null ? [] : [{ member, reportedValues }],
  )
  const picked = (title: string) =>
    responses.flatMap(({ member, reportedValues }) => {
      const found = reportedValues.get(title)
      return found === undefined ? [] : [{ host: member.host, value: found }]
    })
  const agreements = [
    ...new Map(
      (members.length > 0 ? members.flatMap(agreementChecks) : spec.group.agree).map((check) => [check.title, check]),
    ),
  ].map(([, check]) => check)
  const disagreements = agreements.flatMap(
    (agreement) => describeDisagreement(agreement, picked(agreement.title)) ?? [],
  )
  const agreedValues = new Map(
    agreements.flatMap(({ title, across }) =>
      across === 'same' ? [[title, picked(title)[0]?.value ?? ''] as const] : [],
    ),
  )
  const isOnlyPausing = unreachable.size === 0 && disagreements.length === 0 && down.size > 0
  const toleratedSeconds = isOnlyPausing
    ? Math.min(...results.flatMap(({ pauses = [0], fault: reason }) => (reason === null ? [] : pauses)))
    : 0
  const onLostNodes = new Set(results.flatMap(({ member, isOnLostNode }) => (isOnLostNode === true ? [member.id] : [])))
  const passed = optionalProbes.filter((probe) => results.every((result) => result.passed?.includes(probe)))
  const health = {
    down,
    unreachable,
    disagreements,
    agreedValues,
    ...(passed.length > 0 ? { passedOptionalProbes: new Set(passed.map(({ title }) => title)) } : {}),
    ...(toleratedSeconds > 0 ? { toleratedSeconds } : {}),
    ...(results.some(({ isFinal }) => isFinal === true) ? { hasFinalFailure: true as const } : {}),
    ...(onLostNodes.size > 0 ? { onLostNodes } : {}),
  }
  spec.onResult?.(health)
  return health
}

/** Returns why the group is unhealthy, or null if it is healthy. Members on lost hosts are ignored. */
export function describeUnhealthyGroup(
  spec: GroupHealthCheckSpec,
  health: AvailabilityGroupHealth,
  lost: ReadonlySet<string>,
): string | null {
  const down = spec.members.filter(
    (member) => !lost.has(member.host) && health.down.has(member.id) && health.onLostNodes?.has(member.id) !== true,
  )
  const reasons = [...down.map((member) => `${member.id}: ${health.down.get(member.id)}`), ...health.disagreements]
  return reasons.length === 0 ? null : reasons.join('; ')
}

/** Returns a message if the group would fall below its minimum without the `interrupted` members, otherwise null. */
export function checkGroupKeepsMinimumMembers(
  spec: GroupHealthCheckSpec,
  health: AvailabilityGroupHealth,
  interrupted: readonly Id[],
): string | null {
  const remaining = spec.members.filter((member) => !health.down.has(member.id) && !interrupted.includes(member.id))
  const count = spec.group.kind === 'quorum' ? sumBy(remaining, (member) => member.votes) : remaining.length
  if (count >= spec.group.minimum) return null
  return `${spec.group.id} would drop to ${count}, below its minimum of ${spec.group.minimum}`
}

/** Returns an empty string if the pattern does not match or times out. */
export function extractValueMembersMustAgreeOn(agreement: AgreementCheck, result: CommandResult): string {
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
    return reportedValues.filter(({ value }) => value !== '').length === 1
      ? null
      : `expected ${agreement.title} on exactly one host, but found ${list}`
  }
  return reportedValues.every(({ value }) => value === reportedValues[0]?.value && value !== '')
    ? null
    : `expected ${agreement.title} to be the same on all hosts, but found ${list}`
}
