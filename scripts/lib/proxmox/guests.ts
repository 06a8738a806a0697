/** Queries the guests of a cluster, their tasks and their guest agents. */
import { malformedReplyError } from '../hosts/call-errors.ts'
import type { CommandResult } from '../hosts/probe-failure.ts'
import { parsePveObject, queryPveList, type PveQueryRunner } from './pvesh.ts'
import { parseGuestPower, refreshGuestPower, type GuestPower } from './guest-power.ts'
import { parseHaState } from './ha-states.ts'

export interface GuestSummary extends GuestPower {
  readonly vmid: number
  readonly type: 'lxc' | 'qemu'
  readonly node: string
  readonly memoryBytes: number
  /** The guest's HA state. Empty if HA does not manage the guest. */
  readonly ha: string
  /** The guest's lock, for example "backup". Empty if the guest is not locked. */
  readonly lock: string
  readonly tags: readonly string[]
  /** The resource pool. Absent if the guest is in none. */
  readonly pool?: string
}

/**
 * Lists all guests in the node's cluster, including those outside the lab. Their status can be up to ten seconds old. That
 * is enough to wait for a status, but a decision or a report needs `refreshGuestPower`.
 */
export async function listClusterGuests(commands: PveQueryRunner, node: string): Promise<GuestSummary[]> {
  const guests: GuestSummary[] = []
  for (const { text, number } of await queryPveList(commands, node, '/cluster/resources', '--type', 'vm')) {
    const type = text('type')
    if (!/^\d+ \w[\w.-]* \w+$/.test(`${text('vmid')} ${text('node')} ${type}`))
      throw malformedReplyError(node, 'a guest has no VMID, type or node')
    // pmxcfs also lists the leftovers of OpenVZ, which no program can start.
    if (type !== 'lxc' && type !== 'qemu') continue
    guests.push({
      vmid: number('vmid'),
      type,
      node: text('node'),
      memoryBytes: number('maxmem') || 0,
      ...parseGuestPower(text('status')),
      ha: parseHaState(text('hastate')),
      lock: text('lock'),
      tags: text('tags').split(';'),
      ...(text('pool') !== '' && { pool: text('pool') }),
    })
  }
  return guests
}

/** Their status is current. */
export async function listGuestsOnNode(commands: PveQueryRunner, node: string): Promise<GuestSummary[]> {
  const guests = await refreshGuestPower(commands, node, await listClusterGuests(commands, node))
  return guests.filter((guest) => guest.node === node)
}

/** Its status is current if it is on `node`. */
export async function findCurrentGuest(
  commands: PveQueryRunner,
  node: string,
  vmid: number,
): Promise<GuestSummary | undefined> {
  const guest = await findClusterGuest(commands, node, vmid)
  return guest && (await refreshGuestPower(commands, node, [guest]))[0]
}

export async function findClusterGuest(
  commands: PveQueryRunner,
  queriedNode: string,
  vmid: number,
): Promise<GuestSummary | undefined> {
  return (await listClusterGuests(commands, queriedNode)).find((guest) => guest.vmid === vmid)
}

export interface PveGuestTask {
  /** The UPID. */
  readonly id: string
  /** For example "qmshutdown". */
  readonly type: string
  /** Null if the task has succeeded, with or without warnings, or has no status yet. Any other status is an error. */
  readonly error: string | null
}

/** Returns the guest's newest finished task on its node, optionally of one type. */
export async function queryNewestGuestTask(
  commands: PveQueryRunner,
  { node, vmid }: Pick<GuestSummary, 'node' | 'vmid'>,
  type?: string,
): Promise<PveGuestTask | undefined> {
  const filter = type === undefined ? [] : ['--typefilter', type]
  const id = String(vmid)
  const [task] = await queryPveList(commands, node, `/nodes/${node}/tasks`, '--vmid', id, '--limit', '1', ...filter)
  if (task === undefined) return undefined
  const status = task.text('status')
  // See status_is_error in pve-common, UPID.pm.
  const error = /^(?:OK|WARNINGS: \d+|)$/.test(status) ? null : status
  return { id: task.text('upid'), type: task.text('type'), error }
}

/** The command, for the guest's node, that succeeds once `runInGuest` works. */
export function formatPingCommand({ type, vmid }: Pick<GuestSummary, 'type' | 'vmid'>): readonly string[] {
  return type === 'lxc' ? ['pct', 'exec', String(vmid), '--', 'true'] : ['qm', 'agent', String(vmid), 'ping']
}

/** A VM needs a guest agent. There, a command that does not finish in time has the exit code 124. */
export async function runInGuest(
  commands: PveQueryRunner,
  { node, type, vmid }: Pick<GuestSummary, 'node' | 'type' | 'vmid'>,
  args: readonly string[],
): Promise<CommandResult> {
  if (type === 'lxc') return await commands.query(node, ['pct', 'exec', String(vmid), '--', ...args])
  const result = await commands.query(node, ['qm', 'guest', 'exec', String(vmid), '--', ...args])
  if (result.exit !== 0) return result
  const { text } = parsePveObject(node, result.stdout)
  return { exit: Number(text('exitcode') || 124), stdout: text('out-data'), stderr: text('err-data') }
}
