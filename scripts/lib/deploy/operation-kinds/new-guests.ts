/**
 * Creates each new guest before the first step that writes to it, or after the rollout if it has no step. The creation
 * starts earlier if the plan says so.
 */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { FailureError, nothingChangedMessage, refused, reworded, asFailure } from '../../failure.ts'
import { createNeededGuestLookup } from '../../rollout/steps/new-guests.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { markCreationAsUnfinished } from '../../hosts/client/proxmox-guests.ts'
import { estimateGuestCreation } from '../../hosts/operations/durations.ts'
import { operationId } from '../../hosts/operations/operation.ts'
import { installMissingPackages } from '../../hosts/packages/install-packages.ts'
import { refuseNewGuestWithMissingPaths } from '../refusals/node-resources.ts'
import { createAndStartGuest, stopUnusedNewGuest, prepareEmptyGuest } from '../../proxmox/guests/create-guest.ts'
import {
  findBackupPolicy,
  listConflictChecks,
  startCreationQueries,
  type GuestCreationQueries,
  type GuestCreationCheck,
} from '../../proxmox/guests/creation-checks.ts'
import { formatGuestLabel } from '../../proxmox/guest-kinds.ts'
import { listVmidsWithHeldBackups } from '../../engine/held-parts.ts'
import { leaveOutHosts } from '../../engine/left-out.ts'
import { reportWarningsOnce } from '../../engine/run.ts'
import { indexGuestStates } from '../../hosts/state/guest-state.ts'
import type { DeployOperation, OperationKind, PlanInput, DeployContext } from '../../engine/operation-kind.ts'
import { hasConfirmedStepOnHost } from '../host-outcome.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { inspectHostsConcurrently } from '../../hosts/state/survey.ts'
import { refuseHostsNotReadyToDeploy } from '../../hosts/state/readiness.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import { refuseRejectedOptions } from '../refusals/guest-hardware.ts'
import type { Step } from '../../rollout/rollout.ts'
import { checkGuestNeeds, reportNeedFindings } from '../guest-needs/check-needs.ts'
import { awaitFirstAttempt, isUnusedGuest, planPackageRetries } from './packages.ts'
import { defineOperation } from './define.ts'
import { listReturningGuests } from '../../hosts/open-work/destructions.ts'

interface NewGuest {
  readonly host: string
  readonly guest: GuestCreationPlan
  /** Whether an earlier run has begun to create it. */
  readonly exists: boolean
}

interface Creation extends NewGuest {
  /** The steps that wait for the guest. */
  readonly steps: readonly number[]
  /** The queries of the plan's checks. Null if they must be repeated. */
  readonly queries: GuestCreationQueries | null
  readonly arePackagesRetried: boolean
}

export const newGuests: OperationKind = {
  async plan(input) {
    const { run, state, earlier } = input
    if (state === null) return []
    const returning = listReturningGuests(state.facts, run).map(({ guest }) => guest.name)
    const missing = [...state.facts.values()]
      .filter(
        ({ host, isUncreated }) => isUncreated === true && isSelectedByOnly(run, host) && !returning.includes(host),
      )
      .map(({ host }) => locateGuest(state, host))
    const absent = missing.filter(({ guest, exists }) => state.facts.has(guest.node) && !exists)
    const checked = await checkGuests(input, state, absent)
    if (missing.length === 0) return []

    const findNeededGuests = createNeededGuestLookup(state.target.guests ?? {})
    const needs = state.rollout.waves.flat().map(({ id, writes }) => ({ id, guests: findNeededGuests(writes) }))
    const retries = planPackageRetries(input)
    const positions = new Map(state.target.guestOrder?.map(({ name }, index) => [name, index]))
    const ordered = missing.toSorted((a, b) => (positions.get(a.host) ?? 0) - (positions.get(b.host) ?? 0))
    // These prepare the nodes for a creation, or free an address.
    const isPrepared = earlier.every(({ when }) => when === 'first' || when === 'before-rollout')
    const starts = new Map(state.rollout.makes?.map(({ host, startsAfter }) => [host, startsAfter]))
    return ordered.map((each) => {
      const steps = needs.filter(({ guests }) => guests.includes(each.host)).map(({ id }) => id)
      const mayBeOutdated =
        mayChangeStorages(state, listEarlierSteps(state, steps)) || earlier.some(({ isRoutine }) => isRoutine !== true)
      const queries = mayBeOutdated ? null : checked
      const creation = planCreation(state, { ...each, steps, queries, arePackagesRetried: retries.has(each.host) })
      if (run.createEmpty?.includes(each.host) === true) return protectEarlierBackups(state, each, creation)

      const startsAfter = isPrepared ? starts.get(each.host) : undefined
      return startsAfter === undefined ? creation : { ...creation, startsAfter }
    })
  },

  /** Stops the guests that were created for a step but ended up with no files. */
  planCleanup: ({ run, state }) =>
    run.progress.operations.listRecords().flatMap(({ kind, status, subject: host }) => {
      if (kind !== 'create-guest' || status !== 'done') return []
      // A guest with `os: other` is complete without files, and its installer may be running.
      if (state.target.hosts[host]?.os === 'other' || hasConfirmedStepOnHost(run.progress, host)) return []
      return defineOperation('stop-new-guest', host, {
        title: 'shut down until it has its files',
        done: 'shut down until it has its files',
        notDone: 'could not be shut down',
        hosts: [host],
        when: 'after-rollback',
        duration: typicalTime('stopGuests'),
        async run() {
          await stopUnusedNewGuest(run, host, locateGuest(state, host).guest)
          leaveOutHosts(run.progress, [host], { kind: 'shut-down' })
        },
      })
    }),
}

/** If an earlier run started to create the guest on some node, that node is used. */
function locateGuest({ target, facts }: RolloutState, host: string): NewGuest {
  const guest = target.guests?.[host]
  if (guest === undefined) throw new Error(`there is no creation plan for ${host}`)
  const statuses = [...facts.values()].flatMap(({ guests = [] }) => guests)
  const node = statuses.find((status) => status.vmid === guest.vmid && status.node !== null)?.node
  return { host, guest: { ...guest, node: node ?? guest.node }, exists: node != null }
}

/**
 * Also checks what existing guests gain, because they share the nodes' space and memory with the new `guests`. Returns
 * the queries if every check has passed.
 */
async function checkGuests(
  input: PlanInput,
  state: RolloutState,
  guests: readonly NewGuest[],
): Promise<GuestCreationQueries | null> {
  const { run, checks } = input
  const plans = guests.map(({ guest }) => guest)
  const queries = startCreationQueries(run, plans, state.facts)
  const findings = (await checks.attempt(() => checkGuestNeeds(input, state, guests, queries.commands))) ?? []

  let havePassed = findings.length === 0
  for (const { host, guest } of guests) {
    await run.keepLease?.()
    const own = findings.filter((finding) => finding.guest === host)
    const backupPolicy = findBackupPolicy(state.target, run.createEmpty, host)
    const conflicts = listConflictChecks(queries, host, guest, state.facts, backupPolicy).filter(
      ({ needsFile }) => needsFile === undefined || own.every(({ volume }) => volume !== needsFile),
    )
    const options: GuestCreationCheck = {
      check: () => refuseRejectedOptions(host, guest, parseGuestLines(guest.settings?.join('\n') ?? '')),
    }

    for (const check of [options, ...conflicts]) if (!(await attemptCheck(input, state, check))) havePassed = false
    await reportNeedFindings(input, own)
  }

  const ofExisting = findings.filter((finding) => guests.every(({ host }) => host !== finding.guest))
  await reportNeedFindings(input, ofExisting)
  return havePassed ? queries : null
}

/** Returns whether it has passed. A problem that the steps may resolve is reported as unchecked. */
async function attemptCheck(
  { checks }: PlanInput,
  state: RolloutState,
  { check, needsStorage }: GuestCreationCheck,
): Promise<boolean> {
  const hasPassed = await checks.attempt<boolean>(async () => {
    try {
      await check()
      return true
    } catch (error) {
      const { code, what } = asFailure(error).failure
      const mayResolve = mayChangeStorages(state, state.rollout.waves.flat())
      if (!mayResolve || (needsStorage !== true && code !== 'command-failed')) throw error
      checks.addUnchecked(`${what}, but the steps may resolve that`)
      return false
    }
  })
  return hasPassed === true
}

/** Any action may mount a share, start its server or download an image. */
function mayChangeStorages({ membershipPlan }: RolloutState, steps: readonly Step[]): boolean {
  const writes = steps.flatMap((step) => step.writes)
  const changesConfig = writes.some(({ changes }) => changes.some(({ path }) => path === '/etc/pve/storage.cfg'))
  return membershipPlan !== null || changesConfig || writes.some(({ acts }) => acts.length > 0)
}

/** The steps that may start before a guest is created. `steps` are those that wait for it. */
function listEarlierSteps({ rollout: { waves } }: RolloutState, steps: readonly number[]) {
  const first = waves.findIndex((wave) => wave.some(({ id }) => steps.includes(id)))
  return (first === -1 ? waves : waves.slice(0, first + 1)).flat().filter(({ id }) => !steps.includes(id))
}

function planCreation(state: RolloutState, creation: Creation): DeployOperation {
  const { host, guest, exists, steps } = creation
  return defineOperation('create-guest', host, {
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
      const fresh = await createAndInspectGuest({ run, state }, creation)
      if (steps.length === 0) return
      const addGuest = (latest: RolloutState) => ({ ...latest, facts: new Map([...latest.facts, [host, fresh]]) })
      return { update: (context) => ({ ...context, state: addGuest(context.state) }) }
    },
  })
}

function protectEarlierBackups(state: RolloutState, newGuest: NewGuest, creation: DeployOperation): DeployOperation {
  const { host, guest } = newGuest
  return {
    ...creation,
    pointOfNoReturn: `a rollback could put the empty ${host} into a backup job`,
    async run(context, passPointOfNoReturn) {
      const { run } = context
      const isHeld = listVmidsWithHeldBackups(run.progress).includes(guest.vmid)
      const earlier = indexGuestStates(state.facts).get(guest.vmid)?.recovery
      reportWarningsOnce(run, await prepareEmptyGuest(run, host, guest, { ...earlier, isHeld }))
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

async function createAndInspectGuest({ run, state }: DeployContext, creation: Creation): Promise<HostFacts> {
  const { host, guest, exists, queries, arePackagesRetried } = creation
  let isRunning = false
  try {
    const backupPolicy = findBackupPolicy(state.target, run.createEmpty, host)
    await createAndStartGuest(run, host, guest, exists, state.facts, backupPolicy, queries)
    isRunning = true
    if (state.target.hosts[host]?.os === 'other') return state.facts.get(host) as HostFacts
    // Prevents older runs from writing to the newly added host.
    await run.raiseFence(host)
    const attempt = installMissingPackages(run, state.target, host, { isUnused: isUnusedGuest(state, host) })
    const installed = await awaitFirstAttempt(run, attempt, arePackagesRetried)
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
