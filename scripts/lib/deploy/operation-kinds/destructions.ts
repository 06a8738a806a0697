/** Destroys the guests with "destroy" after the last step, and restores those that a revert brings back before the first. */
import { omitUndefined, unique, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { formatTruncatedList } from '../../../../renderers/shared/words.ts'
import type { GuestDestructionPlan } from '../../bundle/guests/destruction-plans.ts'
import type { DeployOperation, OperationKind, PlanInput } from '../../engine/operation-kind.ts'
import { reportWarningsOnce, type DeploymentRun, type LockedRun } from '../../engine/run.ts'
import { writeDestructionRecord, type DestructionRecord } from '../../hosts/client/destructions.ts'
import { markGuestsAsCreated } from '../../hosts/client/proxmox-guests.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import {
  collectDestructions,
  isDestroyed,
  isUnfinishedDestruction,
  listFormerlyDestroyedGuests,
  listReturningGuests,
  type FormerlyDestroyedGuest,
  type GuestDestruction,
} from '../../hosts/open-work/destructions.ts'
import { estimateDestruction, estimateReturn } from '../../hosts/operations/durations.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { waitForLogin } from '../../hosts/wait-for-login.ts'
import { formatGuestLabel, isNamedAs, kindOf } from '../../proxmox/guest-kinds.ts'
import { queryGuestPower } from '../../proxmox/guest-power.ts'
import { listNodeStorages } from '../../proxmox/storages.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { classifyGuestToDestroy, type GuestToDestroy } from '../destruction/classify.ts'
import { destroyGuest } from '../destruction/destroy-guest.ts'
import { listOwnVolumes } from '../destruction/doomed-guest.ts'
import { cannotDestroyError, refuseUndestroyable } from '../destruction/obstacles.ts'
import { assertPoolsWillSpare, listFormerPools } from '../destruction/former-groups.ts'
import { findReasonToWait } from '../destruction/postponement.ts'
import { planReturn, refuseTakenAddress } from '../destruction/return-guest.ts'
import { clearRemains, findGuestNow, findRemains, settleDestruction } from '../destruction/settle-destruction.ts'
import { createRunOutlook } from '../guest-needs/run-outlook.ts'
import { defineBookkeeping, defineOperation } from './define.ts'
import { listServicePartRisks } from '../../bundle/risks.ts'

const bootSeconds = 300

/** The plan counts such a guest as new. Once it runs, the hosts are inspected again, and its files are compared as usual. */
export const returningGuests: OperationKind = {
  plan({ run, facts }) {
    const returning = listReturningGuests(facts, run)
    const selected = returning.filter(({ guest }) => facts.has(guest.name) && isSelectedByOnly(run, guest.name))
    return selected.map((each) => planReturningGuest(run, facts, each))
  },
}

function planReturningGuest(
  planned: DeploymentRun,
  facts: LabFacts,
  returning: FormerlyDestroyedGuest,
): DeployOperation {
  const { guest, destruction } = returning
  const { name, vmid } = guest
  const isUnfinished = isUnfinishedDestruction(destruction)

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

    async check() {
      if (isUnfinished) return
      const { gaps } = await planReturn(planned, facts, guest, destruction)
      reportWarningsOnce(planned, gaps.length === 0 ? [] : [`check ${name} after its restore: ${gaps.join('; ')}`])
      if (destruction.node === null) await refuseTakenAddress(planned, guest)
    },

    async run({ run }) {
      const unfinished = { node: destruction.recordedOn, vmid, record: destruction.record }
      const record = isUnfinished ? await settleDestruction(run, unfinished) : destruction.record
      if (isUnfinished && record.backup === undefined) {
        const isStarted = record.state === 'returned' && record.wasRunning === true && destruction.node !== null
        if (isStarted && run.target.hosts[name]?.parts.length !== 0)
          await waitForLogin(run, name, { seconds: bootSeconds })
        return { done: record.state === 'returned' ? 'its destruction was called off' : 'its remains were removed' }
      }

      const node = isUnfinished ? null : destruction.node
      await (await planReturn(run, facts, guest, { node, record })).run({ start: true })
      if (run.target.hosts[name]?.parts.length !== 0) await run.raiseFence(name)
      return { done: `restored from ${record.backup}` }
    },
  })
}

export const destructions: OperationKind = {
  async plan(input) {
    const { run, facts, checks } = input
    const keys = Object.entries(run.target.guestsToDestroy ?? {})
    if (keys.length === 0 && collectDestructions(facts).size === 0) return []

    const operations: DeployOperation[] = []
    for (const [name, plan] of keys)
      operations.push(...((await checks.attempt(() => planGuestWithKey(input, name, plan))) ?? []))
    return [...operations, ...planAbandonedDestructions(input), ...planReturnRecords(input)]
  },

  planCleanup: ({ run, state }) =>
    [...collectDestructions(state.facts).values()]
      .filter(
        (each) => each.record.state === 'stopping' && run.target.guestsToDestroy?.[each.record.name] !== undefined,
      )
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
  const departure = guest.kind === 'due' ? createDepartureRecord(input, guest) : null
  const record = guest.kind === 'due' ? planEarlyRecords(guest, departure) : []
  if (reason === null && guest.kind === 'due') return [...record, await planDestruction(input, guest, departure)]

  warn(`${name} is not destroyed yet, because ${reason}; the next "quorate deploy --apply" of the whole lab does that`)
  const isStopping = guest.kind === 'due' && guest.destruction?.record.state === 'stopping'
  return isStopping && canSettle(input, guest.destruction) ? [planCallingOff(guest.destruction)] : record
}

/**
 * The record of a destruction that has not begun. With it, a revert finds the guest's place in its backup job and in HA,
 * however far the run gets. Null unless this run takes the guest out of the lab.
 */
function createDepartureRecord({ run, facts, state }: PlanInput, guest: GuestToDestroy): DestructionRecord | null {
  const { name, tool, isLeaving, destruction } = guest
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
  const { name, node, vmid, backupStorage, destruction } = guest
  // A task of an earlier run may still be changing such a guest, so it is checked only right before its turn.
  const isInFlux = destruction !== undefined && (isUnfinishedDestruction(destruction) || destruction.isBeingRestored)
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

      const pools = listFormerPools(planned, facts, name, departure ?? destruction?.record)
      if (pools.length > 0 && (await queryGuestPower(planned.commands, found)).isRunning)
        await assertPoolsWillSpare(planned, expected, { name, pools })
    },

    async run({ run, state }) {
      const record = await destroyOrFinish(run, state.facts, guest, departure ?? destruction?.record)
      if (record?.state !== 'destroyed') return 'nothing-to-do'
      const where = record.backup === undefined ? 'it has no final backup' : `a revert restores ${record.backup}`
      run.report({ kind: 'guest', host: name, detail: `destroyed; ${where}` })
      return { done: `destroyed; ${where}` }
    },
  })
}

/** Returns null if the guest has disappeared without a record. */
async function destroyOrFinish(
  run: LockedRun,
  facts: LabFacts,
  guest: GuestToDestroy,
  earlier: DestructionRecord | undefined,
): Promise<DestructionRecord | null> {
  const { name, node, vmid, destruction } = guest
  let { pveName } = guest
  if (destruction !== undefined && isUnfinishedDestruction(destruction)) {
    const unfinished = { node, vmid, record: destruction.record }
    const remains = await findRemains(run.commands, unfinished)
    if (remains.kind !== 'whole') return await clearRemains(run, remains, unfinished)
  } else if (destruction?.isBeingRestored === true) {
    // Only a complete guest has a configuration that says what to back up and to delete.
    await (await planReturn(run, facts, guest, destruction)).run({ start: false })
    pveName = name
  }

  const found = await findGuestNow(run.commands, node, vmid)
  if (found === null) return null
  const currentName = found.config.values.get(kindOf(found).nameKey) ?? null
  if (found.tool !== guest.tool || (currentName !== pveName && !isNamedAs(currentName, vmid, name)))
    throw cannotDestroyError(name, [{ what: `VMID ${vmid} has just got another name`, next: 'deploy again' }])

  const doomed = { ...guest, ...found }
  if (destruction === undefined || !isUnfinishedDestruction(destruction))
    await refuseUndestroyable(run, facts, doomed, await listNodeStorages(run.commands, found.node))
  return await destroyGuest(run, facts, doomed, earlier)
}

/** The unfinished destructions of guests whose files have been deleted since. */
function planAbandonedDestructions(input: PlanInput): readonly DeployOperation[] {
  const { guestOrder = [], guestsToDestroy = {} } = input.run.target
  const named = new Set([...guestOrder, ...Object.values(guestsToDestroy)].map(({ vmid }) => vmid))
  const unfinished = [...collectDestructions(input.facts).values()].filter(isUnfinishedDestruction)
  return unfinished.filter((each) => !named.has(each.vmid) && canSettle(input, each)).map(planCallingOff)
}

function canSettle({ run, facts }: PlanInput, { node, recordedOn }: GuestDestruction): boolean {
  return run.only.length === 0 && facts.has(node ?? recordedOn)
}

function planCallingOff({ vmid, recordedOn, record }: GuestDestruction): DeployOperation {
  return defineOperation('call-off-destruction', record.name, {
    title: 'call off its unfinished destruction',
    done: 'called off its destruction',
    when: 'before-rollout',
    queue: 'destructions',
    needsFreshFacts: true,
    duration: typicalTime('startGuests'),
    async run({ run }) {
      const { state } = await settleDestruction(run, { node: recordedOn, vmid, record })
      return state === 'destroyed' ? { done: 'removed what its destruction had left' } : {}
    },
  })
}

/** A guest that was restored by hand or created empty is in the lab again, so its final backup is no longer its state. */
function planReturnRecords({ run, facts }: PlanInput): readonly DeployOperation[] {
  const returning = new Set(listReturningGuests(facts, run).map(({ guest }) => guest.name))
  return listFormerlyDestroyedGuests(facts, run.target).flatMap(({ guest: { name, vmid }, destruction }) => {
    const { node, recordedOn, record } = destruction
    const willExist = node !== null || facts.get(name)?.isUncreated === true
    const isIncluded = isSelectedByOnly(run, name) && !returning.has(name)
    if (record.state !== 'destroyed' || !isIncluded || (isDestroyed(destruction) && !willExist)) return []

    return defineBookkeeping('record-return', name, {
      title: 'record that it exists again',
      done: 'recorded that it exists again',
      when: 'after-rollout',
      queue: 'destructions',
      run: ({ run: { session } }) =>
        writeDestructionRecord(session, recordedOn, vmid, { ...record, state: 'returned' }),
    })
  })
}
