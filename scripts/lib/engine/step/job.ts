/** Prepares a rollout step for execution by collecting its file contents, preconditions, probes and groups. */
import type { Id, Probe } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { MergedRolloutStep } from '../../rollout/steps/merge-steps.ts'
import type { StepChangesOnHost } from '../../rollout/rollout.ts'
import {
  isCoManagedFile,
  currentCoManagedFileOnHost,
  managedAndReplacedEntryNames,
  deployedAndDesiredEntryTexts,
} from '../../hosts/state/shared-entries.ts'
import { findStorageWriter, type PruneCheck } from '../../proxmox/cluster/config/prune-check.ts'
import type { PveConfigReadBackCheck } from '../../proxmox/cluster/config/api-read-back.ts'
import { nodesSharingPmxcfs } from '../../proxmox/cluster/quorum.ts'
import { buildGroupHealthCheckSpec } from '../../hosts/groups/rollout-checks.ts'
import type { GroupHealthCheckSpec } from '../../hosts/groups/group-health.ts'
import { findGroupsAtRiskOnAnyNode, probedMembersOnGuests } from '../../hosts/groups/moved-members.ts'
import { buildHostHealthCheckSpec, buildRestartedGuestHealthCheck } from '../../hosts/groups/host-health.ts'
import { buildMidRolloutHostBundle } from '../../hosts/state/mid-rollout.ts'
import type { Session } from '../../hosts/session.ts'
import type { FileStagingRequest, StagedFile } from '../../hosts/client/stage.ts'
import { findBundleServicePartById } from '../../hosts/state/bundle-lookup.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  groupMembersOnReaddressedGuests,
  findVmsWithChangedNics,
  omitProbesOfReaddressedGuests,
  findChangedGuests,
  type VmWithChangedNics,
  type ChangedGuest,
} from './changed-guests.ts'
import { stageLocalCopiesOfPmxcfsFiles } from './files/local-copies.ts'
import { listBootChecks } from './boot-checks/boot-checks.ts'
import { formatGenerationName } from './generation-name.ts'
import { findRemovedGroupMembers, isAvailabilityGroupDissolved } from './removed-members.ts'
import { omitAbsentGroupMembers } from './omit-absent-members.ts'
import type { ValidationResult } from './files/validate.ts'
import {
  markRolloutStepConfirmed,
  changedServicePartsByHost,
  currentRolloutPosition,
  type RolloutState,
} from './rollout-state.ts'
import { buildHostFileStagingRequest, manifestOfChangedFile } from './files/staged-files.ts'
import { listPreviousLoginTexts } from './files/user-logins.ts'
import { listAccessFileChecks } from './access/access-checks.ts'
import { findNodeWithPeers, type NodeWithPeers } from './access/peer-logins.ts'
import type { CoManagedFileWrite } from './files/co-managed-write.ts'

/** A step with everything it needs, so that nothing has to be looked up while it runs. */
export interface PreparedRolloutStep {
  readonly step: MergedRolloutStep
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
  readonly hostHealthChecks: readonly GroupHealthCheckSpec[]
  readonly gateHealthChecks: readonly GroupHealthCheckSpec[]
  readonly verifyHealthChecks: readonly GroupHealthCheckSpec[]
  /** The hosts that are considered down. */
  readonly lost: ReadonlySet<string>
  /** The hosts with an HA resource manager. Whether HA is armed is checked again before the step. */
  readonly haHosts: readonly string[]
  /** The files in /etc/pve that the step writes and that other programs also write. */
  readonly sharedWrites: readonly CoManagedFileWrite[]
  readonly readBacks: readonly (PveConfigReadBackCheck & { readonly host: string })[]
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

/** Throws a FailureError if a file has changed since the rollout was planned. */
export async function prepareRolloutStep(
  session: Session,
  state: RolloutState,
  step: MergedRolloutStep,
  previousAttempts = 0,
): Promise<PreparedRolloutStep> {
  const generation = formatGenerationName(session.fence, step.id, state.rollbackSources !== null, previousAttempts)
  const actionRank = (write: StepChangesOnHost) => (write.acts.length === 0 ? 0 : 1)
  const writes = step.writes
    .filter(({ changes }) => changes.length > 0)
    .toSorted((a, b) => actionRank(a) - actionRank(b))
  const written = await Promise.all(
    writes.map((write) => buildHostFileStagingRequest(session, state, step, write, generation)),
  )
  const stages = await stageLocalCopiesOfPmxcfsFiles(session, state, written)
  const hosts = writes.map(({ host }) => host)
  const hostParts = (host: string) =>
    step.parts
      .filter((part) => !isOnlyManagedAgain(state, writes, host, part))
      .flatMap((part) => findBundleServicePartById(state.target.hosts[host], part) ?? [])
  const { lost } = state
  const sharedWrites = writes.flatMap((write, index) =>
    listSharedFileWrites(state, write, written[index] as FileStagingRequest),
  )
  // The services of a guest that loses an address are probed in their own steps.
  const losesAddress = (host: string) =>
    step.readdresses?.some(({ guest, loses }) => guest === host && loses.length > 0)
  // A probed guest may be on any node. Groups that the plan already covers are left to the plan.
  const unplanned = findGroupsAtRiskOnAnyNode(state.target, step.interrupts)
    .filter(({ members }) =>
      members.some(({ host }) => state.rollout.makes?.some((newGuest) => newGuest.host === host) !== true),
    )
    .map(({ id }) => id)
    .filter((id) => !step.groups.some(({ group }) => group === id))
  const unprobed = [...step.missing, ...(step.beside ?? [])]
  return {
    step,
    steps: state.rollout.waves.flat().length,
    isRollback: state.rollbackSources !== null,
    stages,
    checks: Object.fromEntries(
      writes.map((write) => [write.host, listChecks(state, step, write, hostParts(write.host))]),
    ),
    nodesWithPeers: state.rollbackSources === null ? writes.flatMap((write) => findNodeWithPeers(state, write)) : [],
    hostHealthChecks: [
      ...writes.map(({ host, acts }) => {
        // After an interrupted update, the gate does not require the daemon to be running.
        const reloaded = state.facts.get(host)?.isUpkeepOpen === true ? [] : step.reloaded
        const probes = hostParts(host).flatMap(({ probe }) => probe)
        return buildHostHealthCheckSpec(host, probes, acts, isFreshHost(state, host, step.parts), reloaded)
      }),
      // For a guest without files, it is enough that its node has seen it start.
      ...(step.restarts ?? [])
        .filter((guest) => (state.target.hosts[guest]?.parts ?? []).length > 0)
        .map((guest) =>
          buildRestartedGuestHealthCheck(
            guest,
            state.target.hosts[guest]?.way.guest?.tool ?? 'pct',
            losesAddress(guest) === true ? null : currentHostBundle(state, guest),
          ),
        ),
    ],
    gateHealthChecks: buildGroupSpecs(state, [...step.gate, ...unplanned], (id) => [
      ...unprobed,
      // The restart may be what repairs a probed guest.
      ...probedMembersOnGuests(state.target, step.restarts ?? []),
      ...groupMembersOnReaddressedGuests(step),
      ...membersUnderRepair(state, hosts, id),
    ]),
    verifyHealthChecks: buildGroupSpecs(
      markRolloutStepConfirmed(state, step),
      unique([...step.whole, ...unplanned]),
      (id) => (step.completes.includes(id) ? [] : unprobed),
    ),
    lost,
    haHosts: [...state.facts.values()].filter(({ ha }) => ha !== 'none').map(({ host }) => host),
    sharedWrites,
    readBacks: sharedWrites.flatMap(({ host, path }) =>
      (state.readBacks ?? [])
        .filter(({ file }) => path === `/etc/pve/${file}`)
        .slice(0, 1)
        .map((readBack) => ({ ...readBack, host })),
    ),
    pruneChecks: state.rollbackSources === null ? listPruneChecks(state, writes) : [],
    guests: findChangedGuests(state, step),
    readdressedGuests: state.rollout.waves
      .flat()
      .flatMap(({ readdresses = [] }) => readdresses.flatMap(({ guest, loses }) => (loses.length > 0 ? [guest] : []))),
    reconfiguredVms: findVmsWithChangedNics(state, sharedWrites),
    nodes: nodesSharingPmxcfs(
      state.facts,
      written.filter(({ files }) => files.some(isWrittenForAll)).map(({ host }) => host),
    ),
  }
}

/** Whether a rollback only records the part's files again. They are not written, so the part is not checked or probed. */
function isOnlyManagedAgain(
  { unmanagedBySteps }: RolloutState,
  writes: readonly StepChangesOnHost[],
  host: string,
  part: string,
): boolean {
  if (unmanagedBySteps === undefined) return false
  const changes = writes
    .flatMap((write) => write.changes)
    .filter((change) => change.host === host && change.part === part)
  return changes.length > 0 && changes.every(({ path }) => unmanagedBySteps.has(`${host}:${path}`))
}

/** A rollback gets only the declared checks, because it must also restore a file that was invalid. */
function listChecks(
  { rollbackSources, rollout, target }: RolloutState,
  step: MergedRolloutStep,
  write: StepChangesOnHost,
  parts: HostConfigBundle['parts'],
): readonly Probe[] {
  const declared = parts.flatMap(({ check }) => check)
  if (rollbackSources !== null) return declared
  const { host, changes, acts } = write
  const laterChanges = () =>
    rollout.waves
      .flat()
      .filter(({ id }) => id > step.id && !step.ids.includes(id))
      .flatMap(({ writes }) => writes.flatMap((later) => (later.host === host ? later.changes : [])))
  const isRehearsal = target.isRehearsal === true
  const user = target.hosts[host]?.way.user ?? 'root'
  return [
    ...declared,
    ...listBootChecks(target, write),
    ...listAccessFileChecks({ changes, actions: acts, declared, user, isRehearsal, laterChanges }),
  ]
}

/**
 * Builds the health checks of the groups at the current point of the rollout, without removed members and without the `missing`
 * ones.
 */
export function buildGroupSpecs(
  state: RolloutState,
  ids: readonly Id[],
  missing: (group: Id) => readonly Id[],
): readonly GroupHealthCheckSpec[] {
  const position = currentRolloutPosition(state)
  const removedMembers = findRemovedGroupMembers(state)
  const specs = ids
    .flatMap((id) => buildGroupHealthCheckSpec(id, position) ?? [])
    .filter((spec) => !isAvailabilityGroupDissolved(spec, state, removedMembers))
  return specs.map((spec) =>
    omitProbesOfReaddressedGuests(
      omitAbsentGroupMembers(spec, { missing: missing(spec.group.id), removedMembers, lost: state.lost }),
      state,
    ),
  )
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

/** The files in /etc/pve that the step writes on this host and that other programs also write. */
function listSharedFileWrites(
  state: RolloutState,
  { host, changes }: StepChangesOnHost,
  { files }: FileStagingRequest,
): readonly CoManagedFileWrite[] {
  return changes.flatMap((change) => {
    const file = manifestOfChangedFile(state, change)
    const staged = files.find(({ path }) => path === change.path)
    if (!isCoManagedFile(file) || file.store !== 'pmxcfs' || staged === undefined || staged.op === 'keep') return []
    const text = staged.op === 'put' && typeof staged.source !== 'string' ? staged.source.toString('latin1') : ''
    const live = currentCoManagedFileOnHost(state.facts, host, file)
    const [names, entryVersions] = [
      [...live.names, ...managedAndReplacedEntryNames(file)],
      deployedAndDesiredEntryTexts(file, live),
    ]
    const logins = listPreviousLoginTexts(files)
    return [
      { host, path: file.path, ownership: file.own, names, entryVersions, before: staged.before ?? '', text, logins },
    ]
  })
}

/** The host's bundle after the steps confirmed so far. */
function currentHostBundle(
  { before, target, rollout, confirmedParts }: RolloutState,
  host: string,
): HostConfigBundle | null {
  const [old = null, next] = [before[host], target.hosts[host]]
  if (next === undefined) return old
  return buildMidRolloutHostBundle(
    old,
    next,
    changedServicePartsByHost(rollout).get(host) ?? new Set(),
    confirmedParts.get(host) ?? new Set(),
  )
}

/**
 * Whether nothing was ever deployed to the host and none of the parts runs there, so that there is nothing to roll back
 * to.
 */
function isFreshHost({ before, assumed }: RolloutState, host: string, parts: readonly string[]): boolean {
  return (
    before[host] === undefined && parts.every((part) => findBundleServicePartById(assumed[host], part) === undefined)
  )
}

/** The step's ids and the total number of steps, as reported in events. */
export function stepNumbers({ step: { ids }, steps }: Pick<PreparedRolloutStep, 'step' | 'steps'>) {
  const [step = 0, ...mergedSteps] = ids
  return { step, ...(mergedSteps.length === 0 ? {} : { mergedSteps }), steps }
}

function listPruneChecks({ pruning = [] }: RolloutState, writes: readonly StepChangesOnHost[]): readonly PruneCheck[] {
  return pruning.flatMap((plan) => {
    if (findStorageWriter(plan, writes) === undefined) return []
    return plan.checks.filter(({ needsListing }) => needsListing)
  })
}
