/** What draining a node and returning its guests have in common. */
import type { Operation } from '../../hosts/operations/operation.ts'
import { createOperationRunner } from '../../hosts/operations/runner.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { isStuck } from '../../proxmox/guest-power.ts'
import { doesHaLetRun, type PveClusterGuestSummary } from '../../proxmox/guests.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { describeFailedGuestTasks } from './guest-status.ts'
import { adviseToRunAgain, upkeepError } from './health-gates.ts'
import type { HostDowntimeRequest } from './request.ts'
import type { DrainedGuests } from './update-progress-record.ts'

export type GuestOperation = Omit<Operation<HostDowntimeRequest>, 'hosts' | 'queue'>

/** Runs them one at a time, because each migration changes the memory that the other nodes have to spare. */
export async function runGuestOperations(
  request: HostDowntimeRequest,
  operations: readonly GuestOperation[],
  runner = createOperationRunner(),
): Promise<void> {
  await runner.run(
    operations.map((operation) => ({ ...operation, hosts: [], queue: 'guests' })),
    request,
  )
}

export function needsHaMaintenance({ managed, unmovable = [], usesHaMaintenance = false }: DrainedGuests): boolean {
  return usesHaMaintenance || managed.length + unmovable.length > 0
}

export function isSettled(guest: PveClusterGuestSummary): boolean {
  return guest.isRunning && !isStuck(guest) && doesHaLetRun(guest)
}

/**
 * Checks the state of the guests, because stopall, startall and ha-manager exit with 0 even if a guest's task fails.
 * Ends at once if `findFailure` says why a blocking guest will not get there.
 */
export async function waitForNoGuest(
  request: HostDowntimeRequest,
  node: string,
  what: string,
  seconds: number,
  isBlocking: (guest: PveClusterGuestSummary) => boolean,
  findFailure: (guest: PveClusterGuestSummary) => Promise<string | null> | string | null = () => null,
): Promise<void> {
  let found: readonly PveClusterGuestSummary[] = []
  const failures: string[] = []
  const blocker = await new Cluster(request, node).waitFor({ problem: what }, seconds, async (guests) => {
    found = guests.filter(isBlocking)
    for (const guest of found) {
      const failure = await findFailure(guest)
      if (failure !== null) failures.push(`${guest.vmid} (${failure})`)
    }
    return failures.length > 0 ? null : found.map(({ vmid }) => vmid).join(', ') || null
  })
  const reason = failures.join(', ') || blocker
  if (reason !== null)
    throw upkeepError(
      'guests-still-running',
      [`${what}: ${reason}`, ...(await describeFailedGuestTasks(request, found))].join('; '),
      failures.length > 0 ? adviseToRunAgain(request) : `${adviseToRunAgain(request)}; ${ifOnlyTooSlow}`,
    )
}
