/** Interprets the status of a guest, and asks its node for the current one. */
import pLimit from 'p-limit'
import { nullForFailure } from '../failure.ts'
import { queryOrFail } from '../hosts/command-runner.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import type { PveQueryRunner } from './pvesh.ts'
import { kindOf, type LocatedGuest } from './guest-kinds.ts'
import listIdleGuestsScript from '../ssh/list-idle-guests.sh'

/**
 * Only "stopped" is stopped. For a VM that is on, Proxmox VE passes on QEMU's run state (qemu-server 9.2.6, vmstatus),
 * and a new QEMU may add to those. restart-guest.sh has the same rules.
 */
export interface GuestPower {
  /** Also set for a VM that is halted, because its memory and its disks are in use. */
  readonly isRunning: boolean
  /** Set if the node cannot be asked. The cluster's list also has it while pvestatd hangs. The guest may be running. */
  readonly hasUnknownStatus?: true
  /** QEMU's run state if the VM is on but halted, for example "paused" or "io-error". */
  readonly runState?: string
}

/** pct and qm need a second of processor time to start. */
export const maxConcurrentPowerQueries = 4

export function parseGuestPower(status: string): GuestPower {
  if (status === 'unknown' || status === '') return { isRunning: false, hasUnknownStatus: true }
  if (status === 'stopped' || status === 'running') return { isRunning: status === 'running' }
  return { isRunning: true, runState: status }
}

export function isStopped({ isRunning, hasUnknownStatus }: GuestPower): boolean {
  return !isRunning && hasUnknownStatus !== true
}

export function adviseOnHaltedVm({ node, vmid }: Pick<LocatedGuest, 'node' | 'vmid'>): string {
  return `on ${node}, resume the VM with "qm resume ${vmid}", or stop it with "qm stop ${vmid}", which loses its unsaved data`
}

/** Asks the guest's node, because the status in the cluster's list can be ten seconds old. */
export async function queryGuestPower(commands: PveQueryRunner, guest: LocatedGuest): Promise<GuestPower> {
  const { node, vmid } = guest
  const argv = [kindOf(guest).tool, 'status', String(vmid)]
  const output = await queryOrFail(commands, node, argv, `reading the status of guest ${vmid}`)
  return parseGuestPower(/\S+(?=\s*$)/.exec(output)?.[0] ?? '')
}

/**
 * Corrects the status that the cluster's list has for the guests on `node`, and returns the others unchanged. Starts pct
 * or qm only for a guest whose processes do not confirm that status. If that fails, the status is unknown.
 */
export async function refreshGuestPower<Guest extends LocatedGuest & GuestPower>(
  commands: PveQueryRunner,
  node: string,
  guests: readonly Guest[],
): Promise<readonly Guest[]> {
  if (!guests.some((guest) => guest.node === node)) return guests
  const idle = await queryIdleGuests(commands, node)
  // A run state may have passed, such as "inmigrate", or the "prelaunch" in which a backup keeps a stopped VM.
  const isConfirmed = (guest: Guest) =>
    idle.has(guest.vmid) ? isStopped(guest) : guest.isRunning && guest.runState === undefined

  const limit = pLimit(maxConcurrentPowerQueries)
  return await mapConcurrently(guests, async (guest) => {
    if (guest.node !== node || isConfirmed(guest)) return guest
    const power = await limit(queryGuestPower, commands, guest).catch(nullForFailure)
    const { hasUnknownStatus: _unknown, runState: _state, ...rest } = guest
    return { ...rest, ...(power ?? parseGuestPower('unknown')) } as Guest
  })
}

/**
 * Returns the tool of each guest on the node that is certainly stopped and unlocked, by VMID. Starts no program of
 * Proxmox VE. Empty if the node cannot tell.
 */
export async function queryIdleGuests(
  commands: PveQueryRunner,
  node: string,
): Promise<ReadonlyMap<number, 'pct' | 'qm'>> {
  const reply = await commands.query(node, ['sh', '-c', listIdleGuestsScript.text, 'sh', node]).catch(nullForFailure)
  const lines = reply?.exit === 0 ? [...reply.stdout.matchAll(/^(pct|qm) (\d+)$/gm)] : []
  return new Map(lines.map(([, tool, vmid]) => [Number(vmid), tool === 'pct' ? 'pct' : 'qm']))
}
