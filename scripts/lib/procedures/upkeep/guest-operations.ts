/** What draining a node and returning its guests have in common. */
import type { Operation } from '../../hosts/operations/operation.ts'
import { createOperationRunner } from '../../hosts/operations/runner.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { kindOf } from '../../proxmox/guest-kinds.ts'
import { isStopped, queryGuestPower } from '../../proxmox/guest-power.ts'
import { doesHaLetRun } from '../../proxmox/ha-states.ts'
import { listClusterGuests, listGuestsOnNode, queryNewestGuestTask, type GuestSummary } from '../../proxmox/guests.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { nullForFailure } from '../../failure.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import { adviseToRunAgain, upkeepError, waitOrAbort } from './health-gates.ts'
import type { DowntimeRequest } from './request.ts'
import type { DrainedGuests } from './update-progress-record.ts'
import { isStuck } from '../../proxmox/run-state.ts'

export type GuestList = readonly GuestSummary[]
export type GuestOperation = Omit<Operation<DowntimeRequest>, 'hosts' | 'queue'>

const maxDescribedGuests = 3

/** Runs them one at a time, because each migration changes the memory that the other nodes have to spare. */
export async function runGuestOperations(
  request: DowntimeRequest,
  operations: readonly GuestOperation[],
  runner = createOperationRunner(),
): Promise<void> {
  const queued = operations.map((operation) => ({ ...operation, hosts: [], queue: 'guests' }))
  await runner.run(queued, request)
}

export function toVmids(guests: readonly { readonly vmid: number }[]): number[] {
  return guests.map(({ vmid }) => vmid)
}

/** A guest outside the lab is named by its VMID. */
export function nameGuest({ lab }: DowntimeRequest, vmid: number): string {
  return Object.values(lab.hosts).find(({ guest }) => guest?.vmid === vmid)?.name ?? String(vmid)
}

export function formatGuestNames(request: DowntimeRequest, guests: GuestList): string {
  return guests.map(({ vmid }) => nameGuest(request, vmid)).join(', ')
}

export function needsHaMaintenance({ managed, unmovable = [], usesHaMaintenance = false }: DrainedGuests): boolean {
  return usesHaMaintenance || managed.length + unmovable.length > 0
}

export function isSettled(guest: GuestSummary): boolean {
  return guest.isRunning && !isStuck(guest) && doesHaLetRun(guest)
}

/**
 * Checks the state of the guests, because stopall, startall and ha-manager exit with 0 even if a guest's task fails.
 * Ends at once if `findFailure` says why a blocking guest will not get there.
 */
export async function waitForNoGuest(
  request: DowntimeRequest,
  node: string,
  what: string,
  seconds: number,
  isBlocking: (guest: GuestSummary) => boolean,
  findFailure: (guest: GuestSummary) => Promise<string | null> | string | null = () => null,
): Promise<void> {
  let found: GuestList = []
  const failures: string[] = []
  const blocker = await new Cluster(request, node).waitFor({ problem: what }, seconds, async (guests) => {
    found = guests.filter(isBlocking)
    for (const guest of found) {
      const failure = await findFailure(guest)
      if (failure !== null) failures.push(`${guest.vmid} (${failure})`)
    }
    return failures.length > 0 ? null : toVmids(found).join(', ') || null
  })
  const reason = failures.join(', ') || blocker
  if (reason === null) return
  const problems = [`${what}: ${reason}`, ...(await describeFailedTasks(request, found))]
  const next = failures.length > 0 ? adviseToRunAgain(request) : `${adviseToRunAgain(request)}; ${ifOnlyTooSlow}`
  throw upkeepError('guests-still-running', problems.join('; '), next)
}

/**
 * Returns Proxmox VE's error for each of the first few guests whose last task failed. Skips a guest whose tasks cannot
 * be read.
 */
async function describeFailedTasks({ commands }: DowntimeRequest, guests: GuestList): Promise<readonly string[]> {
  const errors: string[] = []
  for (const guest of guests.slice(0, maxDescribedGuests)) {
    const task = await queryNewestGuestTask(commands, guest).catch(nullForFailure)
    if (task?.error != null)
      errors.push(`the task ${task.type} of ${guest.vmid} failed: ${truncateOutput(task.error, 200)}`)
  }
  return errors
}

export function waitForKnownGuestStatus(request: DowntimeRequest, node: string): Promise<void> {
  const what = `Proxmox VE does not know whether the guests on ${node} are running (on ${node}: systemctl restart pvestatd)`
  const findUnknown = async () => {
    const guests = await listClusterGuests(request.commands, node)
    return toVmids(guests.filter((guest) => guest.node === node && guest.hasUnknownStatus === true)).join(', ') || null
  }
  return waitOrAbort(request, what, 120, findUnknown, 'guest-status-unknown')
}

/** Lists the node's guests once it has confirmed the status of each. One that it cannot confirm may be a halted VM. */
export async function listGuestsWithKnownStatus(request: DowntimeRequest, node: string): Promise<GuestList> {
  await waitForKnownGuestStatus(request, node)
  let guests: GuestList = []
  const findUnknown = async () => {
    guests = await listGuestsOnNode(request.commands, node)
    const unknown = guests.find((guest) => guest.hasUnknownStatus === true)
    return unknown === undefined
      ? null
      : `fix the error that "${kindOf(unknown).tool} status ${unknown.vmid}" reports there`
  }
  await waitOrAbort(request, `${node} cannot tell whether a guest is running`, 120, findUnknown, 'guest-status-unknown')
  return guests
}

/**
 * Returns the VMIDs of the guests that are not stopped. Asks the node about each one, because the cluster's list can be
 * ten seconds old. That takes a second per guest, so it reads the list again afterwards.
 */
export async function queryRunningVmids({ commands }: DowntimeRequest, node: string): Promise<readonly number[]> {
  const running = new Set<number>()
  for (const guest of await listClusterGuests(commands, node))
    if (guest.node === node && !isStopped(await queryGuestPower(commands, guest))) running.add(guest.vmid)
  for (const guest of await listClusterGuests(commands, node))
    if (guest.node === node && !isStopped(guest)) running.add(guest.vmid)
  return [...running]
}
