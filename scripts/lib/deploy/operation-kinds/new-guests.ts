/**
 * Creates a run's new guests, each just before the first step that writes to it. Guests without a step are created
 * after the rollout.
 */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { FailureError, nothingChangedMessage, refused, reworded } from '../../failure.ts'
import { createLookupOfGuestsNeededByWrites } from '../../rollout/steps/new-guests.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { isHostSelectedByOnlyOption } from '../../hosts/host-selection.ts'
import { markCreationAsUnfinished } from '../../hosts/client/proxmox-guests.ts'
import { estimateGuestCreation } from '../../hosts/operations/durations.ts'
import { operationId } from '../../hosts/operations/operation.ts'
import { installMissingPackages } from '../../hosts/packages/install-packages.ts'
import { checkNewGuests, mayChangeStorages } from '../refusals/check-new-guests.ts'
import { refuseNewGuestWithMissingPaths } from '../refusals/refuse-missing-paths.ts'
import { createAndStartGuest, stopUnusedNewGuest, prepareEmptyGuest } from '../../proxmox/guests/create-guest.ts'
import { findBackupPolicy, type GuestCreationQueries } from '../../proxmox/guests/creation-checks.ts'
import { formatGuestLabel } from '../../proxmox/guest-kinds.ts'
import { reportDeploymentWarningsOnce } from '../../engine/report-warnings.ts'
import { collectRecoveries } from '../../hosts/open-work/list.ts'
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import { hasConfirmedStepOnHost } from '../outcome.ts'
import type { LockedDeploymentRun } from '../../engine/run.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { inspectHostsConcurrently } from '../../hosts/state/survey.ts'
import { refuseHostsNotReadyToDeploy } from '../../hosts/state/readiness.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { awaitFirstAttempt, planPackageRetries } from './package-retries.ts'

export const newGuests: OperationKind = {
  async plan({ run, facts, state, earlier, checks }) {
    if (state === null) return []
    const missing = [...state.facts.values()].filter(
      ({ host, isUncreated }) => isUncreated === true && isHostSelectedByOnlyOption(run, host),
    )
    if (missing.length === 0) return []
    const absent = missing
      .map(({ host }) => [host, resolveGuestNode(state, host)] as const)
      .filter(([, guest]) => state.facts.has(guest.node) && findGuestNode(state.facts, guest) === null)
    const queries = await checkNewGuests(run, state, new Map(absent), checks)
    const findNeededGuests = createLookupOfGuestsNeededByWrites(state.target.guests ?? {})
    const needs = state.rollout.waves.flat().map(({ id, writes }) => ({ id, guests: findNeededGuests(writes) }))
    const retries = planPackageRetries({ run, facts, state })
    const positions = new Map(state.target.guestOrder?.map(({ name }, index) => [name, index]))
    const position = ({ host }: HostFacts) => positions.get(host) ?? 0
    return missing
      .toSorted((a, b) => position(a) - position(b))
      .map(({ host }) => {
        const steps = needs.filter(({ guests }) => guests.includes(host)).map(({ id }) => id)
        const mayBeOutdated =
          mayChangeStorages(state, listEarlierSteps(state, steps)) ||
          earlier.some(({ isRoutine }) => isRoutine !== true)
        const creation = planCreation(state, host, steps, mayBeOutdated ? null : queries, retries.has(host))
        return run.createEmpty?.includes(host) === true ? protectEarlierBackups(state, creation) : creation
      })
  },

  /** Stops the guests that were created for a step but ended up with no files. */
  planCleanup({ run, state }) {
    const empty = run.progress.operations
      .listRecords()
      .filter(({ kind, status }) => kind === 'create-guest' && status === 'done')
      .map(({ subject }) => subject)
      // A guest with `os: other` is complete without files, and its installer may be running.
      .filter((host) => state.target.hosts[host]?.os !== 'other' && !hasConfirmedStepOnHost(run.progress, host))
    return empty.map((host) => ({
      kind: 'stop-new-guest',
      subject: host,
      title: 'shut down until it has its files',
      done: 'shut down until it has its files',
      notDone: 'could not be shut down',
      hosts: [host],
      when: 'after-rollback',
      duration: typicalTime('stopGuests'),
      run: () => stopUnusedNewGuest(run, host, resolveGuestNode(state, host)),
    }))
  },
}

/** The steps that may start before a guest is created. `steps` are those that wait for it. */
function listEarlierSteps({ rollout: { waves } }: RolloutState, steps: readonly number[]) {
  const first = waves.findIndex((wave) => wave.some(({ id }) => steps.includes(id)))
  return (first === -1 ? waves : waves.slice(0, first + 1)).flat().filter(({ id }) => !steps.includes(id))
}

function planCreation(
  state: RolloutState,
  host: string,
  steps: readonly number[],
  queries: GuestCreationQueries | null,
  arePackagesRetried: boolean,
): DeployOperation {
  const guest = resolveGuestNode(state, host)
  const exists = findGuestNode(state.facts, guest) !== null
  return {
    kind: 'create-guest',
    subject: host,
    title: `${exists ? 'finish creating' : 'create'} on ${guest.node}`,
    done: `created on ${guest.node}`,
    notDone: exists ? 'creation not finished' : 'not created',
    ...(!exists && { partlyDone: 'not created completely' }),
    hosts: [host],
    ...(steps.length === 0 ? { when: 'after-rollout' } : { when: 'before-step', steps }),
    needs: (guest.after ?? [])
      .filter((name) => state.facts.get(name)?.isUncreated === true)
      .map((subject) => operationId({ kind: 'create-guest', subject })),
    // Proxmox VE unpacks a template at full speed. Two at once would be slower and would affect running guests.
    queue: `guests of ${guest.node}`,
    duration: estimateGuestCreation(state.target, host, guest, exists),
    check: () => requireNodeInRun(state, host, guest),
    async run({ run }) {
      await refuseNewGuestWithMissingPaths(run, state, host)
      const fresh = await createAndInspectGuest(run, state, host, guest, queries, arePackagesRetried)
      if (steps.length === 0) return
      return {
        update: (context) => ({
          ...context,
          state: { ...context.state, facts: new Map([...context.state.facts, [host, fresh]]) },
        }),
      }
    },
  }
}

function protectEarlierBackups(state: RolloutState, creation: DeployOperation): DeployOperation {
  const host = creation.subject
  const guest = resolveGuestNode(state, host)
  return {
    ...creation,
    pointOfNoReturn: `a rollback could put the empty ${host} into a backup job`,
    async run(context, passPointOfNoReturn) {
      const { run } = context
      const isHeld = run.progress.heldVmids?.includes(guest.vmid) === true
      const earlier = collectRecoveries(state.facts).get(guest.vmid)?.record
      reportDeploymentWarningsOnce(run, await prepareEmptyGuest(run, host, guest, { ...earlier, isHeld }))
      passPointOfNoReturn()
      return await creation.run(context, passPointOfNoReturn)
    },
  }
}

function requireNodeInRun({ facts }: RolloutState, host: string, { node }: GuestCreationPlan): void {
  if (facts.has(node)) return
  const what = `${host} should be created on ${node}, which is not part of this run`
  throw refused('node-excluded', host, { what, next: `bring ${node} back online, or assign ${host} to another node` })
}

/** If an earlier run started to create the guest on some node, that node is used. */
function resolveGuestNode({ target, facts }: RolloutState, host: string): GuestCreationPlan {
  const guest = target.guests?.[host]
  if (guest === undefined) throw new Error(`there is no creation plan for ${host}`)
  return { ...guest, node: findGuestNode(facts, guest) ?? guest.node }
}

function findGuestNode(facts: RolloutState['facts'], { vmid }: GuestCreationPlan): string | null {
  const statuses = [...facts.values()].flatMap(({ guests = [] }) => guests)
  return statuses.find((status) => status.vmid === vmid && status.node !== null)?.node ?? null
}

async function createAndInspectGuest(
  run: Pick<
    LockedDeploymentRun,
    'createEmpty' | 'keepLease' | 'raiseFence' | 'progress' | 'clock' | 'report' | 'session'
  >,
  state: RolloutState,
  host: string,
  guest: GuestCreationPlan,
  queries: GuestCreationQueries | null,
  arePackagesRetried: boolean,
): Promise<HostFacts> {
  let isRunning = false
  try {
    await createAndStartGuest(
      run,
      host,
      guest,
      findGuestNode(state.facts, guest) !== null,
      state.facts,
      findBackupPolicy(state.target, run.createEmpty, host),
      queries,
    )
    isRunning = true
    if (state.target.hosts[host]?.os === 'other') return state.facts.get(host) as HostFacts
    // Prevents older runs from writing to the newly added host.
    await run.raiseFence(host)
    const installed = await awaitFirstAttempt(run, installMissingPackages(run, state.target, host), arePackagesRetried)
    if (installed !== null && installed !== 'nothing-to-do') run.progress.installed.push(installed)
    const inspection = await inspectHostsConcurrently(run.session, state.target, [host])
    refuseHostsNotReadyToDeploy(inspection, state.target, [])
    return inspection.facts.get(host) as HostFacts
  } catch (error) {
    if (!(error instanceof FailureError) || error.exit === 5) throw error
    // The next run then gives the guest the lab's current settings, before it needs a login or packages there.
    const hasFiles = (state.target.hosts[host]?.parts ?? []).length > 0
    if (hasFiles && (isRunning || error.failure.code === 'guest-unreachable'))
      await markCreationAsUnfinished(run.session, host, guest)
    if (!isRunning) throw error
    const detail = error.failure.now === nothingChangedMessage ? '' : `; ${error.failure.now}`
    const now = `${formatGuestLabel(guest)} is running on ${guest.node} without its files${detail}`
    throw reworded(error, { now })
  }
}
