/** What draining a node and returning its guests have in common. */
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { requireCommandSuccess } from '../host/command-runner.ts'
import { pollUntilNoBlockerRemains } from '../host/wait-until-clear.ts'
import type { Operation } from '../operations/operation.ts'
import { createOperationRunner } from '../operations/runner.ts'
import { listClusterGuests, type PveClusterGuestSummary } from '../proxmox/guests.ts'
import { migrateGuest } from '../proxmox/migrate-guest.ts'
import { describeFailedGuestTasks } from './guest-status.ts'
import { rollingUpdateAbortedError, runUpkeepAgain } from './health-gates.ts'
import type { RollingUpdateRequest } from './request.ts'
import { ifOnlyTooSlow } from '../ssh/too-slow.ts'

export type GuestOperation = Omit<Operation<RollingUpdateRequest>, 'hosts' | 'queue'>

/** Runs them one at a time, because each migration changes the memory that the other nodes have to spare. */
export async function runGuestOperations(
  request: RollingUpdateRequest,
  operations: readonly GuestOperation[],
): Promise<void> {
  await createOperationRunner().run(
    operations.map((operation) => ({ ...operation, hosts: [], queue: 'guests' })),
    request,
  )
}

export async function migrate(request: RollingUpdateRequest, guest: PveClusterGuestSummary, to: string): Promise<void> {
  request.reportProgress(guest.node, `migrating ${guest.vmid} to ${to}`)
  await migrateGuest(request, { guest, name: `guest ${guest.vmid}`, to })
}

export function shouldRun({ ha }: PveClusterGuestSummary): boolean {
  return ha !== 'stopped' && ha !== 'disabled'
}

export function isSettled({ isRunning, ha }: PveClusterGuestSummary): boolean {
  return isRunning && (ha === '' || ha === 'started')
}

/**
 * Checks the state of the guests, because stopall, startall and ha-manager exit with 0 even if a guest's task fails.
 */
export async function waitUntilNoGuestMatches(
  request: RollingUpdateRequest,
  node: string,
  what: string,
  seconds: number,
  isBlocking: (guest: PveClusterGuestSummary) => boolean,
) {
  let found: readonly PveClusterGuestSummary[] = []
  const reason = await pollUntilNoBlockerRemains(
    request.clock,
    seconds * timeoutFactor(request.target),
    async () => {
      found = (await listClusterGuests(request.commands, node)).filter(isBlocking)
      return found.map(({ vmid }) => vmid).join(', ') || null
    },
    { problem: what },
  )
  if (reason !== null)
    throw rollingUpdateAbortedError(
      'guests-still-running',
      [`${what}: ${reason}`, ...(await describeFailedGuestTasks(request, found))].join('; '),
      `${runUpkeepAgain}; ${ifOnlyTooSlow}`,
    )
}

export async function runOnNode(
  { commands }: RollingUpdateRequest,
  node: string,
  ...args: readonly string[]
): Promise<void> {
  requireCommandSuccess(node, args.join(' '), await commands.run(node, args))
}
