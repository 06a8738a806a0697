/** Prepares a rollout step for execution by collecting its file contents, preconditions, probes and groups. */
import type { Id, Probe } from '../../../../renderers/renderer.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import type { MergedStep } from '../../rollout/steps/merge-steps.ts'
import type { HostWrite } from '../../rollout/rollout.ts'
import { isSharedFile, liveSharedFile, affectedEntryNames, managedEntryVersions } from '../state/shared-entries.ts'
import type { PveReadBackCheck } from '../proxmox-cluster/config/api-read-back.ts'
import { nodesSharingPmxcfs } from '../proxmox-cluster/pmxcfs-read-only.ts'
import type { SharedFileWrite } from './files/concurrent-writes.ts'
import {
  findChangedGuests,
  readdressedMembers,
  findReconfiguredVms,
  omitMovedPeerProbes,
  type ChangedGuest,
  type ReconfiguredVm,
} from './changed-guests.ts'
import { addLocalCopyStages } from './files/local-copies.ts'
import { buildGroupView, type GroupView } from '../groups/group-health.ts'
import { generationName } from './generation-name.ts'
import { findRemovedMembers, isGroupDissolved } from './removed-members.ts'
import { buildHostHealthView } from '../groups/host-health.ts'
import { buildRestartedGuestView } from '../groups/restarted-guest.ts'
import { intermediateBundle } from '../state/deployed-rendering.ts'
import { omitAbsentMembers } from './omit-absent-members.ts'
import type { Session } from '../host/session.ts'
import type { StageRequest, StagedFile } from '../host/client/stage.ts'
import type { StagedValidation } from './files/stage-step.ts'
import { withStepConfirmed, changedPartsByHost, type RolloutState, currentRolloutPosition } from './rollout-state.ts'
import { buildHostStage, changedFileManifest } from './files/staged-files.ts'
import { findPartManifest } from '../state/bundle-lookup.ts'

/** A step with everything it needs, so that nothing has to be looked up while it runs. */
export interface StepJob {
  readonly step: MergedStep
  /** The total number of steps in the rollout. */
  readonly steps: number
  readonly takingBack: boolean
  /** One for each host written to. Hosts with unit actions come last. */
  readonly stages: readonly StageRequest[]
  /** Set if the files are already staged and validated on their hosts. */
  readonly checked?: StagedValidation
  /** The validation commands for each host written to. */
  readonly checks: Readonly<Record<string, readonly Probe[]>>
  /** The health checks of each host written to. */
  readonly hostViews: readonly GroupView[]
  readonly gateViews: readonly GroupView[]
  readonly verifyViews: readonly GroupView[]
  /** The hosts that are considered down. */
  readonly lost: ReadonlySet<string>
  /** The hosts with an HA resource manager. Whether HA is armed is checked again before the step. */
  readonly haHosts: readonly string[]
  /** The files in /etc/pve in which the step writes its entries alongside those of others. */
  readonly shared: readonly SharedFileWrite[]
  readonly readBacks: readonly (PveReadBackCheck & { readonly host: string })[]
  /** The nodes that receive what the step writes to /etc/pve. */
  readonly nodes: readonly string[]
  readonly guests: readonly ChangedGuest[]
  /** The VMs whose SSH host keys must be preserved because their NICs change. */
  readonly reconfiguredVms: readonly ReconfiguredVm[]
}

/** Throws a FailureError if a file has changed since the rollout was planned. */
export async function buildStepJob(
  session: Session,
  state: RolloutState,
  step: MergedStep,
  previousAttempts = 0,
): Promise<StepJob> {
  const generation = generationName(session.fence, step.id, state.rollbackSources !== null, previousAttempts)
  const actionRank = (write: HostWrite) => (write.acts.length === 0 ? 0 : 1)
  const writes = step.writes
    .filter(({ changes }) => changes.length > 0)
    .toSorted((a, b) => actionRank(a) - actionRank(b))
  const written = await Promise.all(writes.map((write) => buildHostStage(session, state, step, write, generation)))
  const stages = await addLocalCopyStages(session, state, written)
  const hosts = writes.map(({ host }) => host)
  const hostParts = (host: string) =>
    step.parts.flatMap((part) => findPartManifest(state.target.hosts[host], part) ?? [])
  const { lost } = state
  const shared = writes.flatMap((write, index) => listSharedFileWrites(state, write, written[index] as StageRequest))
  // The services of a guest that loses an address are probed in their own steps.
  const losesAddress = (host: string) =>
    step.readdresses?.some(({ guest, loses }) => guest === host && loses.length > 0)
  return {
    step,
    steps: state.rollout.waves.flat().length,
    takingBack: state.rollbackSources !== null,
    stages,
    checks: Object.fromEntries(hosts.map((host) => [host, hostParts(host).flatMap(({ check }) => check)])),
    hostViews: [
      ...writes.map(({ host, acts }) => {
        const probes = hostParts(host).flatMap(({ probe }) => probe)
        return buildHostHealthView(host, probes, acts, isFreshHost(state, host, step.parts))
      }),
      ...(step.restarts ?? []).map((guest) =>
        buildRestartedGuestView(
          guest,
          state.target.hosts[guest]?.way.guest?.tool ?? 'pct',
          losesAddress(guest) === true ? null : currentHostBundle(state, guest),
        ),
      ),
    ],
    gateViews: buildCurrentGroupViews(state, step.gate, (id) => [
      ...step.missing,
      ...readdressedMembers(step),
      ...membersUnderRepair(state, hosts, id),
    ]),
    verifyViews: buildCurrentGroupViews(withStepConfirmed(state, step), step.whole, (id) =>
      step.completes.includes(id) ? [] : step.missing,
    ),
    lost,
    haHosts: [...state.facts.values()].filter(({ ha }) => ha !== 'none').map(({ host }) => host),
    shared,
    readBacks: shared.flatMap(({ host, path }) =>
      (state.readBacks ?? [])
        .filter(({ file }) => path === `/etc/pve/${file}`)
        .slice(0, 1)
        .map((readBack) => ({ ...readBack, host })),
    ),
    guests: findChangedGuests(state, step),
    reconfiguredVms: findReconfiguredVms(state, shared),
    nodes: nodesSharingPmxcfs(
      state.facts,
      written.filter(({ files }) => files.some(isWrittenForAll)).map(({ host }) => host),
    ),
  }
}

/**
 * Builds views of the groups at the current point of the rollout, without removed members and without the `missing`
 * ones.
 */
export function buildCurrentGroupViews(
  state: RolloutState,
  ids: readonly Id[],
  missing: (group: Id) => readonly Id[],
): readonly GroupView[] {
  const position = currentRolloutPosition(state)
  const gone = findRemovedMembers(state)
  const views = ids
    .flatMap((id) => buildGroupView(id, position) ?? [])
    .filter((view) => !isGroupDissolved(view, state, gone))
  return views.map((view) =>
    omitMovedPeerProbes(omitAbsentMembers(view, { missing: missing(view.group.id), gone, lost: state.lost }), state),
  )
}

/**
 * An interrupted update may have left a host's daemons down. A step that writes only to that host may repair them, so
 * they need not be healthy beforehand.
 */
function membersUnderRepair(state: RolloutState, [host, ...others]: readonly string[], group: Id): readonly Id[] {
  if (host === undefined || others.length > 0 || state.facts.get(host)?.isUpkeepOpen !== true) return []
  const members = buildGroupView(group, currentRolloutPosition(state))?.members ?? []
  return members.filter((member) => member.host === host).map(({ id }) => id)
}

function isWrittenForAll({ store, op }: StagedFile): boolean {
  return store === 'pmxcfs' && (op === 'put' || op === 'remove')
}

/** The files in /etc/pve in which the host writes its entries alongside those of others. */
function listSharedFileWrites(
  state: RolloutState,
  { host, changes }: HostWrite,
  { files }: StageRequest,
): readonly SharedFileWrite[] {
  return changes.flatMap((change) => {
    const file = changedFileManifest(state, change)
    const staged = files.find(({ path }) => path === change.path)
    if (!isSharedFile(file) || file.store !== 'pmxcfs' || staged === undefined) return []
    const text = staged.op === 'put' && typeof staged.source !== 'string' ? staged.source.toString('latin1') : ''
    const live = liveSharedFile(state.facts, host, file)
    const [names, ours] = [[...live.names, ...affectedEntryNames(file)], managedEntryVersions(file, live)]
    return [{ host, path: file.path, own: file.own, names, ours, before: staged.before ?? '', text }]
  })
}

/** The host's bundle after the steps confirmed so far. */
function currentHostBundle({ before, target, rollout, done }: RolloutState, host: string): Bundle | null {
  const [old = null, next] = [before[host], target.hosts[host]]
  if (next === undefined) return old
  return intermediateBundle(old, next, changedPartsByHost(rollout).get(host) ?? new Set(), done.get(host) ?? new Set())
}

/**
 * Whether nothing was ever deployed to the host and none of the parts runs there, so that there is nothing to roll back
 * to.
 */
function isFreshHost({ before, assumed }: RolloutState, host: string, parts: readonly string[]): boolean {
  return before[host] === undefined && parts.every((part) => findPartManifest(assumed[host], part) === undefined)
}

/** The step's ids and the total number of steps, as reported in events. */
export function stepEventNumbers({ step: { ids }, steps }: Pick<StepJob, 'step' | 'steps'>) {
  const [step = 0, ...also] = ids
  return { step, ...(also.length === 0 ? {} : { also }), steps }
}
