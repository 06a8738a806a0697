/** Restores guests one at a time, in the lab's order. A failure stops only the guests that need the failed one. */
import { refused, FailureError, type Failure } from '../../failure.ts'
import type { DurationEstimate } from '../../rollout/typical-times.ts'
import { estimateRunDuration } from '../../hosts/operations/durations.ts'
import type { OperationRecord } from '../../hosts/operations/operation.ts'
import { createOperationRunner } from '../../hosts/operations/runner.ts'
import { refuseIfStopped } from '../../hosts/stop.ts'
import { planGuestRestore, type GuestRestorePlan, type GuestWhereabouts } from './plan-restore.ts'
import type { RestoreContext } from './restore-context.ts'
import type { RestoreSpace } from './restore-volumes.ts'
import { needsRestore } from './survey-guests.ts'

export interface GuestRestoreOutcome {
  readonly guest: string
  readonly vmid: number
  /** "unchecked" is for a dry run, if the guest's storages come only with the run. */
  readonly outcome: 'planned' | 'unchecked' | 'restored' | 'already-restored' | 'empty' | 'incomplete' | 'failed'
  /** `createdAt` is in ISO 8601. */
  readonly backup: { readonly volume: string; readonly createdAt: string; readonly sizeBytes: number } | null
  readonly space: readonly RestoreSpace[]
  readonly lacks: readonly string[]
  readonly operations: readonly {
    readonly kind: string
    readonly title: string
    readonly outcome: OperationRecord['status']
  }[]
  /** Only if the outcome is "planned". */
  readonly estimate?: DurationEstimate
  readonly failure: Failure | null
}

/**
 * `all` are the lab's guests, and `names` those to restore. Only a guest's backup tells where its disks were, so a guest
 * that finds a storage offline is tried again after the storage servers. Throws only if another run takes the lease.
 */
export async function restoreGuests(
  context: RestoreContext,
  all: readonly GuestWhereabouts[],
  names: readonly string[],
): Promise<readonly GuestRestoreOutcome[]> {
  const missing = new Map(all.filter(needsRestore).map(({ guest }) => [guest.name, guest]))
  const outcomes: GuestRestoreOutcome[] = []
  let awaitsServer = false
  const queue = all.filter(({ guest }) => names.includes(guest.name))
  const isServer = ({ guest }: GuestWhereabouts) => guest.serves !== undefined && missing.has(guest.name)
  // Servers may need each other in a cycle.
  const retriesLeft = new Map(queue.map((found) => [found, queue.filter(isServer).length]))
  for (let found = queue.shift(); found !== undefined; found = queue.shift()) {
    const result = await restoreGuest(context, found, missing)
    const { after = [] } = found.guest
    const awaited = queue.findLastIndex((each) =>
      result.failure?.code === 'guest-dependency-missing'
        ? after.includes(each.guest.name)
        : isStorageOffline(result) && isServer(each),
    )
    if (awaited >= 0 && retriesLeft.get(found)! > 0) {
      retriesLeft.set(found, retriesLeft.get(found)! - 1)
      queue.splice(awaited + 1, 0, found)
      continue
    }
    const outcome: GuestRestoreOutcome = awaitsServer ? markAsUnchecked(result) : result
    if (outcome.failure === null) missing.delete(outcome.guest)
    awaitsServer ||= outcome.outcome === 'planned' && found.guest.serves !== undefined
    outcomes.push(outcome)
  }
  return outcomes
}

function isStorageOffline({ failure }: GuestRestoreOutcome): boolean {
  return failure?.code === 'storage-unavailable' || failure?.code === 'backup-storage-unreadable'
}

function markAsUnchecked(result: GuestRestoreOutcome): GuestRestoreOutcome {
  return isStorageOffline(result) ? { ...result, outcome: 'unchecked', failure: null } : result
}

export function createGuestOutcome(
  { guest }: GuestWhereabouts,
  outcome: GuestRestoreOutcome['outcome'],
): GuestRestoreOutcome {
  return {
    guest: guest.name,
    vmid: guest.vmid,
    outcome,
    backup: null,
    space: [],
    lacks: [],
    operations: [],
    failure: null,
  }
}

async function restoreGuest(
  context: RestoreContext,
  found: GuestWhereabouts,
  missing: ReadonlyMap<string, GuestWhereabouts['guest']>,
): Promise<GuestRestoreOutcome> {
  const { name, after = [] } = found.guest
  if (isAlreadyRestored(context, found)) return createGuestOutcome(found, 'already-restored')
  const runner = createOperationRunner()
  let outcome = createGuestOutcome(found, context.apply ? 'restored' : 'planned')
  // A restore that has begun is finished, so that the guest runs again.
  const checkForStop = () => refuseIfStopped(context, name)
  try {
    checkForStop()
    refuseMissingDependencies(
      name,
      after.filter((each) => missing.has(each)),
    )
    const plan = await planGuestRestore(
      context,
      found,
      [...missing.values()].flatMap(({ serves = [] }) => serves),
    )
    outcome = { ...outcome, ...describePlan(plan) }
    const operations = plan.operations.map((each) => ({
      ...each,
      subject: name,
      hosts: [name],
      when: 'before-rollout' as const,
    }))
    checkForStop()
    runner.setPlan(operations)
    if (context.apply) await runner.run(operations, context)
    else outcome = { ...outcome, estimate: estimateRunDuration(operations) }
  } catch (error) {
    if (!(error instanceof FailureError) || error.exit === 5) throw error
    const failure = { ...error.failure, now: describeState(name, runner.listRecords()) }
    outcome = { ...outcome, outcome: failure.code === 'guest-incomplete' ? 'incomplete' : 'failed', failure }
  }
  const notable = runner.listRecords().filter(({ isRoutine }) => isRoutine !== true)
  return {
    ...outcome,
    operations: notable.map(({ kind, title, done, status }) => ({
      kind,
      title: status === 'done' ? done : title,
      outcome: status,
    })),
  }
}

/** Lets the same command run again after some of its guests have failed. */
function isAlreadyRestored({ backup }: RestoreContext, found: GuestWhereabouts): boolean {
  const { record } = found
  if (needsRestore(found) || record === undefined) return false
  return backup === undefined ? record.backup !== undefined || record.state === 'started' : backup === record.backup
}

function refuseMissingDependencies(name: string, needed: readonly string[]): void {
  if (needed.length === 0) return
  const next = `bring ${needed.join(', ')} back first, and run again`
  throw refused('guest-dependency-missing', name, { what: `${name} needs ${needed.join(', ')}`, next })
}

function describePlan({
  backup,
  space,
  gaps,
}: GuestRestorePlan): Pick<GuestRestoreOutcome, 'backup' | 'space' | 'lacks'> {
  return {
    backup: backup && {
      volume: backup.id,
      createdAt: new Date(backup.createdAt * 1000).toISOString(),
      sizeBytes: backup.sizeBytes,
    },
    space,
    lacks: gaps,
  }
}

function describeState(name: string, records: readonly OperationRecord[]): string {
  if (records.length === 0) return `nothing was changed for ${name}`
  const hasDisks = records.every(({ kind, status }) => kind !== 'restore-guest' || status === 'done')
  return hasDisks
    ? `the backup of ${name} has been restored, and the next run continues from there`
    : `${name} is not restored yet, and its backups are intact`
}
