/** Prepares a rollout step for execution by collecting its file contents, preconditions, probes and groups. */
import type { Id, Probe, GroupMember } from '../../../../renderers/renderer.ts'
import type { MergedStep } from '../../rollout/steps/merge-steps.ts'
import { writtenHosts, guestsLosingAddress, type HostWrite } from '../../rollout/rollout.ts'
import { findStorageWriter, type PruneCheck } from '../../proxmox/cluster/config/prune-check.ts'
import type { ReadBackCheck } from '../../proxmox/cluster/config/api-read-back.ts'
import { nodesSharingPmxcfs } from '../../proxmox/cluster/quorum.ts'
import { buildGroupHealthCheckSpec } from '../../hosts/groups/rollout-checks.ts'
import type { HealthCheckSpec } from '../../hosts/groups/group-health.ts'
import { findGroupsAtRiskOnAnyNode, probedMembersOnGuests } from '../../hosts/groups/moved-members.ts'
import { buildHostHealthCheckSpec, buildRestartedGuestHealthCheck } from '../../hosts/groups/host-health.ts'
import type { Session } from '../../hosts/session.ts'
import type { FileStagingRequest, StagedFile } from '../../hosts/client/stage.ts'
import { findBundlePart } from '../../hosts/state/bundle-lookup.ts'
import { getOwn, unique } from '../../../../renderers/shared/collections.ts'
import type { HostConfigBundle, PartManifest } from '../../bundle/rendering.ts'
import { nullForFailure } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { needsAllMembers } from '../../rollout/safety/down-members.ts'
import { extractHostFromMemberId } from '../../rollout/safety/interruption.ts'
import { omitProbesOfPeers } from '../../hosts/groups/find-down-members.ts'
import { excuseFailingServices, isContainerProbe, listFailingServices } from '../../hosts/container-problems.ts'
import { describeProbeFailure } from '../../hosts/probe-failure.ts'
import { listProbeFailures, runBatchedCommands } from '../../hosts/probe.ts'
import { isServicePartOfGroupMember } from '../../hosts/state/mid-rollout.ts'
import {
  findChangedGuests,
  groupMembersOnReaddressedGuests,
  findVmsWithChangedNics,
  type ChangedGuest,
  type VmWithChangedNics,
} from './changed-guests.ts'
import { stageLocalCopiesOfPmxcfsFiles } from './files/local-copies.ts'
import { listBootChecks } from './boot-checks/boot-checks.ts'
import type { ValidationResult } from './files/validate.ts'
import {
  markRolloutStepConfirmed,
  currentRolloutPosition,
  createBundleLookup,
  isStepConfirmed,
  listJudgedMembers,
  listUnrepairedMembers,
  markMembersRepaired,
  type RolloutState,
} from './rollout-state.ts'
import { listAccessFileChecks } from './access/access-checks.ts'
import type { RequiredSshEndpoints } from './access/deployer-logins.ts'
import { findNodeWithPeers, type NodeWithPeers } from './access/peer-logins.ts'
import type { CoManagedFileWrite } from './step-result.ts'
import { listSharedFileWrites, buildStagingRequest } from './files/staged-files.ts'
import { buildGroupSpecs } from './group-specs.ts'

/** A step with everything it needs, so that nothing has to be looked up while it runs. */
export interface StepJob {
  readonly step: MergedStep
  /** The total number of steps in the rollout. */
  readonly steps: number
  readonly isRollback: boolean
  /** One staging request for each host that the step writes to. Hosts with unit actions come last. */
  readonly stages: readonly FileStagingRequest[]
  /** Set if the files are already staged and validated on their hosts. */
  readonly validation?: ValidationResult
  /** The validation commands for each host written to. */
  readonly checks: Readonly<Record<string, readonly Probe[]>>
  /** The nodes that must still accept root's login from their peers. */
  readonly nodesWithPeers: readonly NodeWithPeers[]
  /** The health checks of each host written to. */
  readonly hostHealthChecks: readonly HealthCheckSpec[]
  readonly gateHealthChecks: readonly HealthCheckSpec[]
  readonly verifyHealthChecks: readonly HealthCheckSpec[]
  /** Set if earlier steps may have repaired a member that has yet to pass its probes. */
  readonly followsSteps?: boolean
  /** The hosts that are considered down. */
  readonly lost: ReadonlySet<string>
  /** The groups that may fall below their minimum. */
  readonly acceptOutage: readonly Id[]
  /** The hosts with an HA resource manager. Whether HA is armed is checked again before the step. */
  readonly haHosts: readonly string[]
  /** The files in /etc/pve that the step writes and that other programs also write. */
  readonly sharedWrites: readonly CoManagedFileWrite[]
  readonly readBacks: readonly (ReadBackCheck & { readonly host: string })[]
  /** The places to list once the step has written a storage, its password or the jobs. */
  readonly pruneChecks?: readonly PruneCheck[]
  /** The nodes that receive what the step writes to /etc/pve. */
  readonly nodes: readonly string[]
  readonly guests: readonly ChangedGuest[]
  /** The guests that lose an address in this rollout. Their units may not start before the NIC is rolled back too. */
  readonly readdressedGuests?: readonly string[]
  /** The VMs whose SSH host keys must be preserved because their NICs change. */
  readonly reconfiguredVms: readonly VmWithChangedNics[]
}

/** A job whose turn has come. */
export interface StartedStepJob extends StepJob {
  /** Rejects with a FailureError if the step would leave no SSH access. */
  readonly sshEndpoints: Promise<RequiredSshEndpoints>
}

/** Throws a FailureError if a file has changed since the rollout was planned. */
export async function prepareRolloutStep(
  session: Session,
  state: RolloutState,
  step: MergedStep,
  previousAttempts = 0,
): Promise<StepJob> {
  const isRollback = state.rollbackSources !== null
  const generation = formatGenerationName(session.fence, step.id, isRollback, previousAttempts)
  const writes = step.writes
    .filter(({ changes }) => changes.length > 0)
    .toSorted((a, b) => Number(a.acts.length > 0) - Number(b.acts.length > 0))
  const written = await Promise.all(writes.map((write) => buildStagingRequest(session, state, step, write, generation)))
  const stages = await stageLocalCopiesOfPmxcfsFiles(session, state, written)
  const sharedWrites = writes.flatMap((write, index) => listSharedFileWrites(state, write, written[index]!))
  const pmxcfsWriters = written.filter(({ files }) => files.some(isWrittenForAll)).map(({ host }) => host)
  const unplanned = listUnplannedGroups(state, step)
  const unprobed = [...step.missing, ...(step.beside ?? [])]
  const guestChecks = await listGuestChecks(session, state, step)
  const allSteps = state.rollout.waves.flat()
  return {
    step,
    steps: allSteps.length,
    isRollback,
    stages,
    checks: Object.fromEntries(writes.map((write) => [write.host, listChecks(state, step, write)])),
    nodesWithPeers: isRollback ? [] : writes.flatMap((write) => findNodeWithPeers(state, write)),
    hostHealthChecks: [...writes.map((write) => buildHostCheck(state, step, write)), ...guestChecks],
    gateHealthChecks: buildGateSpecs(state, step),
    verifyHealthChecks: buildGroupSpecs(
      markMembersRepaired(markRolloutStepConfirmed(state, step), listJudgedMembers(step)),
      unique([...step.whole, ...unplanned]),
      ({ id }) => (step.completes.includes(id) ? [] : unprobed),
    ),
    followsSteps: state.confirmedParts.size > 0,
    lost: state.lost,
    acceptOutage: state.acceptOutage ?? [],
    haHosts: [...state.facts.values()].filter(({ ha }) => ha !== 'none').map(({ host }) => host),
    sharedWrites,
    readBacks: sharedWrites.flatMap(({ host, path }) => {
      const readBack = state.readBacks?.find(({ file }) => path === `/etc/pve/${file}`)
      return readBack === undefined ? [] : [{ ...readBack, host }]
    }),
    pruneChecks: isRollback ? [] : listPruneChecks(state, writes),
    guests: findChangedGuests(state, step),
    readdressedGuests: allSteps.flatMap(guestsLosingAddress),
    reconfiguredVms: findVmsWithChangedNics(state, sharedWrites),
    nodes: nodesSharingPmxcfs(state.facts, pmxcfsWriters),
  }
}

/** The groups that must be healthy before the step starts. */
export function buildGateSpecs(state: RolloutState, step: MergedStep): readonly HealthCheckSpec[] {
  const writes = step.writes.filter(({ changes }) => changes.length > 0)
  const readdressed = groupMembersOnReaddressedGuests(step)
  const absent = [...step.missing, ...(step.beside ?? []), ...readdressed]
  const restartsStorageServer = step.dependants !== undefined
  const gated = restartsStorageServer ? { ...state, downMembers: [] } : markMembersRepaired(state, step.awaits)

  const specs = buildGroupSpecs(gated, [...step.gate, ...listUnplannedGroups(state, step)], (group) => {
    if (!restartsStorageServer && !needsAllMembers(group, state.target)) return absent
    // The restart may be what repairs a probed guest.
    const restarted = probedMembersOnGuests(state.target, step.restarts ?? [])
    return [...absent, ...restarted, ...membersUnderRepair(state, writtenHosts({ writes }), group.id)]
  })
  return readdressed.length === 0 ? specs : specs.map((spec) => addReaddressedMembers(gated, spec, readdressed))
}

/** If a member of the group is down, the one that gets a new address may be the last healthy one. */
function addReaddressedMembers(state: RolloutState, spec: HealthCheckSpec, ids: readonly Id[]): HealthCheckSpec {
  const [whole] = buildGroupSpecs(state, [spec.group.id])
  if (whole?.mayBeDown === undefined) return spec
  return { ...spec, readdressed: whole.members.filter(({ id }) => ids.includes(id)) }
}

/** A probed guest may be on any node. Groups that the plan already covers are left to the plan. */
function listUnplannedGroups({ target, rollout }: RolloutState, step: MergedStep): readonly Id[] {
  const exists = ({ host }: GroupMember) => rollout.makes?.some((newGuest) => newGuest.host === host) !== true
  return findGroupsAtRiskOnAnyNode(target, step.interrupts)
    .filter(({ id, members }) => members.some(exists) && !step.groups.some(({ group }) => group === id))
    .map(({ id }) => id)
}

/** If a rollback only records a part's files again, they are not written, so the part is not checked or probed. */
function listWrittenParts(state: RolloutState, step: MergedStep, host: string): readonly PartManifest[] {
  const { unmanagedBySteps, target } = state
  const isOnlyManagedAgain = (part: string) => {
    if (unmanagedBySteps === undefined) return false
    const own = step.writes.flatMap(({ changes }) => changes).filter((each) => each.host === host && each.part === part)
    return own.length > 0 && own.every(({ path }) => unmanagedBySteps.has(`${host}:${path}`))
  }
  const parts = step.parts.filter((part) => !isOnlyManagedAgain(part))
  return parts.flatMap((part) => findBundlePart(target.hosts[host], part) ?? [])
}

function buildHostCheck(state: RolloutState, step: MergedStep, write: HostWrite): HealthCheckSpec {
  const { host } = write
  // After an interrupted update, the gate does not require the daemon to be running.
  const reloaded = state.facts.get(host)?.isUpkeepOpen === true ? [] : step.reloaded
  const judged = listWrittenParts(state, step, host).filter(({ id }) => !mayPartStayDown(step, host, id))
  const probes = judged.flatMap((part) => listPartProbes(state, host, part))
  // A repair must at least start its units, because nothing would start them later. A rollback need not.
  const isExcused = state.rollbackSources !== null && step.parts.every((part) => mayPartStayDown(step, host, part))
  const acts = isExcused ? [] : write.acts
  // If nothing was ever deployed to the host and none of the parts runs there, there is nothing to roll back to.
  const isRunning = (part: string) => findBundlePart(state.assumed[host], part) !== undefined
  const isFresh = state.before[host] === undefined && !step.parts.some(isRunning)
  const spec = buildHostHealthCheckSpec(host, probes, acts, isFresh, reloaded)
  return reloaded?.length ? { ...spec, provenGroups: step.provenGroups ?? [] } : spec
}

function mayPartStayDown({ mayStayDown = [] }: MergedStep, host: string, part: string): boolean {
  return mayStayDown.some((id) => extractHostFromMemberId(id) === host && isServicePartOfGroupMember(part, id))
}

/** The probes for the part's own step, without those that need another member of the service, which is still down. */
export function listPartProbes(state: RolloutState, host: string, { id, probe }: PartManifest): readonly Probe[] {
  const down = listUnrepairedMembers(state).filter((member) => isServicePartOfGroupMember(id, member))
  const inOwnStep = probe.map((each) => ({ ...allowEarlierProblems(state, host, each), ...each.inOwnStep }))
  return omitProbesOfPeers(inOwnStep, host, down.map(extractHostFromMemberId))
}

/** A rollback may restore what made a container fail before the run. */
function allowEarlierProblems({ failingServices = {} }: RolloutState, host: string, probe: Probe): Probe {
  const earlier = getOwn(getOwn(failingServices, host) ?? {}, probe.subject ?? '') ?? []
  return earlier.length === 0 ? probe : { ...probe, excused: [...(probe.excused ?? []), ...earlier] }
}

async function listGuestChecks(session: Session, state: RolloutState, step: MergedStep): Promise<HealthCheckSpec[]> {
  const checks: HealthCheckSpec[] = []
  for (const guest of step.restarts ?? []) {
    const target = state.target.hosts[guest]
    // For a guest without files, it is enough that its node has seen it start. One that loses its last files needs SSH.
    const hasFiles = [target, state.before[guest]].some((bundle) => (bundle?.parts.length ?? 0) > 0)
    if (target === undefined || target.os === 'other' || !hasFiles) continue
    // The services of a guest that loses an address are probed in their own steps.
    const bundle = guestsLosingAddress(step).includes(guest) ? null : createBundleLookup(state)(target, guest)
    const working = bundle && (await omitPartsAwaitingRepair(session, state, step, bundle))
    checks.push(buildRestartedGuestHealthCheck(guest, target.way.guest?.tool ?? 'pct', working))
  }
  return checks
}

/**
 * A guest restarts before it gets its files, so a part that is already down is left to its own step. A rollback need not
 * repair it either.
 */
async function omitPartsAwaitingRepair(
  session: Session,
  state: RolloutState,
  restart: MergedStep,
  bundle: HostConfigBundle,
): Promise<HostConfigBundle> {
  const { host } = bundle
  const isRollback = state.rollbackSources !== null
  const pending = state.rollout.waves
    .flat()
    .filter((step) => writtenHosts(step).includes(host) && !isStepConfirmed(state, step))
  const parts = await mapConcurrently(bundle.parts, async (part) => {
    if (mayPartStayDown(restart, host, part.id)) return []
    if (part.application !== undefined) return [{ ...part, probe: await listWorkingProbes(session, state, host, part) }]
    if (!isRollback && !pending.some((step) => step.part === part.id)) return [part]
    const failures = await listProbeFailures(host, session, part.probe).catch(nullForFailure)
    return failures !== null && failures.length > 0 ? [] : [part]
  })
  return { ...bundle, parts: parts.flat() }
}

/** What an application must pass after a restart, which is no more than it passes now. */
async function listWorkingProbes(session: Session, state: RolloutState, host: string, { probe: all }: PartManifest) {
  const commands = all.map(({ run }) => run)
  const results = await runBatchedCommands(host, session, commands).catch(nullForFailure)
  // The comparison after the last step still knows what worked before the run.
  if (results === null) return []

  const passes = (probe: Probe, index: number) => describeProbeFailure(probe, results[index]!) === null
  const working = all.filter((probe, index) => isContainerProbe(probe) || passes(probe, index))
  const excused = excuseFailingServices(working, listFailingServices(all, results))
  return excused.map((probe) => allowEarlierProblems(state, host, probe))
}

/** A rollback gets only the declared checks, because it must also restore a file that was invalid. */
function listChecks(state: RolloutState, step: MergedStep, write: HostWrite): readonly Probe[] {
  const { rollbackSources, rollout, target } = state
  const declared = listWrittenParts(state, step, write.host).flatMap(({ check }) => check)
  if (rollbackSources !== null) return declared
  const { host, changes, acts } = write
  const laterChanges = () =>
    rollout.waves
      .flat()
      .filter(({ id }) => id > step.id && !step.ids.includes(id))
      .flatMap(({ writes }) => writes.flatMap((later) => (later.host === host ? later.changes : [])))
  const isRehearsal = target.isRehearsal === true
  const user = target.hosts[host]?.way.user ?? 'root'
  const accessChecks = listAccessFileChecks({ changes, actions: acts, declared, user, isRehearsal, laterChanges })
  return [...declared, ...listBootChecks(target, write), ...accessChecks]
}

/**
 * An interrupted update may have left a host's daemons down. A step that writes only to that host may repair them, so
 * they need not be healthy beforehand.
 */
function membersUnderRepair(state: RolloutState, [host, ...others]: readonly string[], group: Id): readonly Id[] {
  if (host === undefined || others.length > 0 || state.facts.get(host)?.isUpkeepOpen !== true) return []
  const members = buildGroupHealthCheckSpec(group, currentRolloutPosition(state))?.members ?? []
  return members.filter((member) => member.host === host).map(({ id }) => id)
}

function isWrittenForAll({ store, op }: StagedFile): boolean {
  return store === 'pmxcfs' && (op === 'put' || op === 'remove')
}

function listPruneChecks({ pruning = [] }: RolloutState, writes: readonly HostWrite[]): readonly PruneCheck[] {
  const plans = pruning.filter((plan) => findStorageWriter(plan, writes) !== undefined)
  return plans.flatMap(({ checks }) => checks.filter(({ needsListing }) => needsListing))
}

/** The name under which a step's files are stored on its hosts. */
export function formatGenerationName(fence: number, step: number, isRollback: boolean, previousAttempts = 0): string {
  const name = `${String(fence).padStart(6, '0')}-${isRollback ? 'b' : 's'}${String(step).padStart(4, '0')}`
  return previousAttempts === 0 ? name : `${name}-${previousAttempts + 1}`
}
