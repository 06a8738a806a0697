/** Destroys the guests with "destroy" after the last step, and restores those that a revert brings back before the first. */
import { omitUndefined, unique, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { formatTruncatedList } from '../../../../renderers/shared/words.ts'
import type { GuestDestructionPlan } from '../../bundle/guests/destruction-plans.ts'
import type { DeployOperation, OperationKind, PlanInput } from '../../engine/operation-kind.ts'
import { reportWarningsOnce, type LockedRun } from '../../engine/run.ts'
import { writeDestructionRecord, type DestructionRecord } from '../../hosts/client/destructions.ts'
import { markGuestsAsCreated } from '../../hosts/client/proxmox-guests.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import {
  closeDestructionRecord,
  listFormerlyDestroyedGuests,
  listReturningGuests,
  type FormerlyDestroyedGuest,
} from '../../hosts/open-work/destructions.ts'
import { estimateDestruction, estimateReturn } from '../../hosts/operations/durations.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { listGuestStates, type GuestState } from '../../hosts/state/guest-state.ts'
import { waitForLogin } from '../../hosts/wait-for-login.ts'
import { formatGuestLabel, isNamedAs, kindOf } from '../../proxmox/guest-kinds.ts'
import { queryGuestPower } from '../../proxmox/guest-power.ts'
import { listNodeStorages } from '../../proxmox/storages.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { classifyGuestToDestroy, type GuestToDestroy } from '../destruction/classify.ts'
import { destroyGuest, type EarlierDestruction } from '../destruction/destroy-guest.ts'
import { listOwnVolumes } from '../destruction/doomed-guest.ts'
import { refuseUndestroyable } from '../destruction/obstacles.ts'
import { assertPoolsWillSpare, listFormerPools } from '../destruction/former-groups.ts'
import { findReasonToWait } from '../destruction/postponement.ts'
import { DeferredReturnError, mayStepsResolve, needsStepsToStart } from '../destruction/deferred-return.ts'
import { planReturn, refuseTakenAddress } from '../destruction/return-guest.ts'
import { clearRemains, findGuestNow, findRemains, settleDestruction } from '../destruction/settle-destruction.ts'
import { createRunOutlook } from '../guest-needs/run-outlook.ts'
import { defineBookkeeping, defineOperation } from './define.ts'
import { listServicePartRisks } from '../../bundle/risks.ts'
import { readPruningOfGuest } from '../refusals/returning-backups.ts'
import { cannotDestroyError } from '../destruction/obstacle-rules.ts'

const bootSeconds = 300

type DestroyingGuest = Extract<GuestState, { kind: 'destroying' }>

/** The plan counts such a guest as new. Once it runs, the hosts are inspected again, and its files are compared as usual. */
export const returningGuests: OperationKind = {
  plan(input) {
    const { run, facts } = input
    const returning = listReturningGuests(facts, run)
    const selected = returning.filter(({ guest }) => facts.has(guest.name) && isSelectedByOnly(run, guest.name))

    return selected.map((each) => ({
      ...planReturningGuest(facts, each),
      async check() {
        if (each.state.kind === 'destroying' || (await checkReturn(input, each)) === 'possible') return
        // They may need each other.
        throw new DeferredReturnError(selected.map(({ guest }) => guest))
      },
    }))
  },
}

/** Throws a FailureError if the guest cannot be restored, and the steps will not change that. */
async function checkReturn(
  { run, facts, state: planned }: PlanInput,
  { guest, state, destruction }: FormerlyDestroyedGuest,
): Promise<'possible' | 'after-steps'> {
  const rollout = run.canDeferReturns === true ? planned : null
  try {
    const { gaps, bridges } = await planReturn(run, facts, guest, state, destruction)
    if (state.node === null) await refuseTakenAddress(run, guest)
    if (rollout !== null && (await needsStepsToStart(run, rollout, guest, bridges))) return 'after-steps'

    reportWarningsOnce(run, gaps.length === 0 ? [] : [`check ${guest.name} after its restore: ${gaps.join('; ')}`])
    return 'possible'
  } catch (error) {
    if (rollout !== null && mayStepsResolve(rollout, guest, error)) return 'after-steps'
    throw error
  }
}

function planReturningGuest(facts: LabFacts, returning: FormerlyDestroyedGuest): DeployOperation {
  const { guest, state, destruction } = returning
  const { name, vmid } = guest
  const isUnfinished = state.kind === 'destroying'

  return defineOperation('restore-guest', name, {
    title: isUnfinished ? 'call off its destruction, or restore it' : `restore from ${destruction.record.backup}`,
    done: `restored from ${destruction.record.backup}`,
    notDone: 'not restored',
    partlyDone: 'not restored completely',
    hosts: [name],
    when: 'before-rollout',
    queue: 'restores',
    needsFreshFacts: true,
    supersedesReview: true,
    duration: isUnfinished ? typicalTime('startGuests') : estimateReturn(name),

    async run({ run }) {
      const unfinished = { node: destruction.recordedOn, vmid, record: destruction.record }
      const record = isUnfinished ? await settleDestruction(run, unfinished) : destruction.record
      if (isUnfinished && record.backup === undefined) {
        const isCalledOff = record.state === 'returned'
        const isStarted = isCalledOff && record.wasRunning === true && state.node !== null
        if (isStarted && run.target.hosts[name]?.parts.length !== 0)
          await waitForLogin(run, name, { seconds: bootSeconds })
        return { done: isCalledOff ? 'its destruction was called off' : 'its remains were removed' }
      }

      const settled = isUnfinished ? { ...destruction, stage: 'destroyed' as const, record } : destruction
      const current = isUnfinished ? { ...state, node: null } : state
      const restore = await planReturn(run, facts, guest, current, settled)
      await restore.run({ start: true })
      if (run.target.hosts[name]?.parts.length !== 0) await run.raiseFence(name)
      return { done: `restored from ${restore.volume}` }
    },
  })
}

export const destructions: OperationKind = {
  async plan(input) {
    const { run, checks } = input
    const operations: DeployOperation[] = []
    for (const [name, plan] of Object.entries(run.target.guestsToDestroy ?? {}))
      operations.push(...((await checks.attempt(() => planGuestWithKey(input, name, plan))) ?? []))
    return [...operations, ...planAbandonedDestructions(input), ...planReturnRecords(input)]
  },

  planCleanup: ({ run, state }) =>
    listGuestStates(state.facts)
      .filter(isShutDownForBackup)
      .filter(({ destruction }) => run.target.guestsToDestroy?.[destruction.record.name] !== undefined)
      .map((each) => ({ ...planCallingOff(each), when: 'after-rollback' })),
}

async function planGuestWithKey(
  input: PlanInput,
  name: string,
  plan: GuestDestructionPlan,
): Promise<readonly DeployOperation[]> {
  const { run } = input
  const guest = classifyGuestToDestroy(input, name, plan)
  const warn = (warning: string) => reportWarningsOnce(run, [warning])
  if (guest.kind === 'done') return []
  if (guest.kind === 'ignored') {
    warn(guest.why)
    return []
  }

  const reason = await findReasonToWait(input, name, guest)
  const departure = guest.kind === 'due' ? await createDepartureRecord(input, guest) : null
  const record = guest.kind === 'due' ? planEarlyRecords(guest, departure) : []
  if (reason === null && guest.kind === 'due') return [...record, await planDestruction(input, guest, departure)]

  warn(`${name} is not destroyed yet, because ${reason}`)
  const state = guest.kind === 'due' ? guest.state : undefined
  return isShutDownForBackup(state) && canSettle(input, state) ? [planCallingOff(state)] : record
}

function isShutDownForBackup(state: GuestState | undefined): state is DestroyingGuest {
  return state?.kind === 'destroying' && state.destruction.stage === 'stopping'
}

/**
 * The record of a destruction that has not begun. With it, a revert finds the guest's place in its backup job and in HA,
 * however far the run gets. Null unless this run takes the guest out of the lab.
 */
async function createDepartureRecord(
  { run, facts, state }: PlanInput,
  guest: GuestToDestroy,
): Promise<DestructionRecord | null> {
  const { name, tool, isLeaving } = guest
  const { destruction } = guest.state
  if (!isLeaving || state === null || run.only.length > 0) return null

  const { earlierBackups = [], backup, attemptsSince } = destruction?.record ?? {}
  return omitUndefined({
    state: 'returned',
    name,
    tool,
    at: new Date(run.clock.now()).toISOString(),
    attemptsSince: backup === undefined ? attemptsSince : undefined,
    earlierBackups: unlessEmpty([...earlierBackups, ...(backup === undefined ? [] : [backup])]),
    risks: unlessEmpty(unique(listServicePartRisks({ hosts: state.before }).map(({ id }) => id))),
    pools: unlessEmpty(listFormerPools(run, facts, name, undefined)),
    pruning: await readPruningOfGuest(run.session, guest, destruction?.record),
  })
}

/** After the steps, only these records show that the guest was in the lab. */
function planEarlyRecords(guest: GuestToDestroy, departure: DestructionRecord | null): readonly DeployOperation[] {
  const { name, node, vmid, needsRecord } = guest
  if (!needsRecord && departure === null) return []

  return [
    defineBookkeeping('record-doomed-guest', name, {
      title: 'record that it belongs to the lab',
      done: 'recorded that it belongs to the lab',
      when: 'before-rollout',
      queue: 'destructions',
      async run({ run: { session } }) {
        if (needsRecord) await markGuestsAsCreated(session, node, [[vmid, name]])
        if (departure !== null) await writeDestructionRecord(session, node, vmid, departure)
      },
    }),
  ]
}

async function planDestruction(
  input: PlanInput,
  guest: GuestToDestroy,
  departure: DestructionRecord | null,
): Promise<DeployOperation> {
  const { run: planned, facts, state: expected } = input
  const { name, node, vmid, backupStorage } = guest
  const earlier: EarlierDestruction | undefined =
    departure === null ? guest.state.destruction : { stage: 'not-begun', record: departure }
  // A task of an earlier run may still be changing such a guest, so it is checked only right before its turn.
  const isInFlux = guest.state.kind === 'destroying' || guest.state.kind === 'returning'
  const found = isInFlux ? null : await findGuestNow(planned.commands, node, vmid)

  const volumes = found === null ? [] : listOwnVolumes(found).map(({ source }) => source)
  const disks = volumes.length === 0 ? '' : ` with ${formatTruncatedList(volumes, 6)}`
  const backup = backupStorage === undefined ? 'without a backup' : `after a final backup to ${backupStorage}`
  return defineOperation('destroy-guest', name, {
    title: `destroy ${formatGuestLabel(guest)}${disks}, ${backup}`,
    done: 'destroyed',
    when: 'after-rollout',
    queue: 'destructions',
    // It comes last, so that its failure holds back nothing else.
    isOptional: true,
    duration: estimateDestruction(name, backupStorage !== undefined),

    async check() {
      if (found === null || expected === null) return
      const storages = await createRunOutlook(planned.session, planned.commands, expected).listStorages(found.node)
      await refuseUndestroyable(planned, facts, { ...guest, ...found }, storages)

      const pools = listFormerPools(planned, facts, name, earlier?.record)
      if (pools.length > 0 && (await queryGuestPower(planned.commands, found)).isRunning)
        await assertPoolsWillSpare(planned, expected, { name, pools })
    },

    async run({ run, state }) {
      const record = await destroyOrFinish(run, state.facts, guest, earlier)
      if (record?.state !== 'destroyed') return 'nothing-to-do'
      const effect = describeDestruction(vmid, record, 'destroyed')
      run.report({ kind: 'guest', host: name, detail: effect.done })
      return effect
    },
  })
}

function describeDestruction(vmid: number, { backup }: DestructionRecord, action: string) {
  const where = backup === undefined ? 'it has no final backup' : `a revert restores ${backup}`
  return { done: `${action}; ${where}`, destroyed: omitUndefined({ vmid, backup }) }
}

/** Returns null if the guest has disappeared without a record. */
async function destroyOrFinish(
  run: LockedRun,
  facts: LabFacts,
  guest: GuestToDestroy,
  earlier: EarlierDestruction | undefined,
): Promise<DestructionRecord | null> {
  const { name, node, vmid, state } = guest
  let { pveName } = guest
  if (state.kind === 'destroying') {
    const unfinished = { node, vmid, record: state.destruction.record }
    const remains = await findRemains(run.commands, unfinished)
    if (remains.kind !== 'whole') return await clearRemains(run, remains, unfinished)
  } else if (state.kind === 'returning') {
    // Only a complete guest has a configuration that says what to back up and to delete.
    await (await planReturn(run, facts, guest, state, state.destruction)).run({ start: false })
    pveName = name
  }

  const found = await findGuestNow(run.commands, node, vmid)
  if (found === null) return null
  const currentName = found.config.values.get(kindOf(found).nameKey) ?? null
  if (found.tool !== guest.tool || (currentName !== pveName && !isNamedAs(currentName, vmid, name)))
    throw cannotDestroyError(name, [{ what: `VMID ${vmid} has just got another name`, next: 'deploy again' }])

  const doomed = { ...guest, ...found }
  if (state.kind !== 'destroying')
    await refuseUndestroyable(run, facts, doomed, await listNodeStorages(run.commands, found.node))
  return await destroyGuest(run, facts, doomed, earlier)
}

/** The unfinished destructions of guests whose files have been deleted since. */
function planAbandonedDestructions(input: PlanInput): readonly DeployOperation[] {
  const { guestOrder = [], guestsToDestroy = {} } = input.run.target
  const named = new Set([...guestOrder, ...Object.values(guestsToDestroy)].map(({ vmid }) => vmid))
  const unfinished = listGuestStates(input.facts).filter((state) => state.kind === 'destroying')
  return unfinished.filter((each) => !named.has(each.vmid) && canSettle(input, each)).map(planCallingOff)
}

function canSettle({ run, facts }: PlanInput, { node, destruction }: DestroyingGuest): boolean {
  return run.only.length === 0 && facts.has(node ?? destruction.recordedOn)
}

function planCallingOff({ vmid, destruction: { recordedOn, record } }: DestroyingGuest): DeployOperation {
  return defineOperation('call-off-destruction', record.name, {
    title: 'call off its unfinished destruction',
    done: 'called off its destruction',
    when: 'before-rollout',
    queue: 'destructions',
    needsFreshFacts: true,
    duration: typicalTime('startGuests'),
    async run({ run }) {
      const settled = await settleDestruction(run, { node: recordedOn, vmid, record })
      if (settled.state !== 'destroyed') return {}
      return describeDestruction(vmid, settled, 'removed what its destruction had left')
    },
  })
}

/** Once a guest is in the lab again, its final backup is no longer its state, and its backup job is checked as usual. */
function planReturnRecords({ run, facts }: PlanInput): readonly DeployOperation[] {
  const returning = new Set(listReturningGuests(facts, run).map(({ guest }) => guest.name))
  return listFormerlyDestroyedGuests(facts, run.target).flatMap(({ guest: { name, vmid }, state, destruction }) => {
    const willExist = destruction.stage !== 'destroyed' || state.node !== null || facts.get(name)?.isUncreated === true
    const closed = closeDestructionRecord(destruction)
    if (closed === null || !willExist || !isSelectedByOnly(run, name) || returning.has(name)) return []
    // Such a run may leave the guest out of its job.
    if (run.only.length > 0 && (destruction.record.pruning ?? []).length > 0) return []

    return defineBookkeeping('record-return', name, {
      title: 'record that it is back in the lab',
      done: 'recorded that it is back in the lab',
      when: 'after-rollout',
      queue: 'destructions',
      run: ({ run: { session } }) => writeDestructionRecord(session, destruction.recordedOn, vmid, closed),
    })
  })
}
