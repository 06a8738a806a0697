/** Interprets the status of a guest. */
import { queryOrFail } from '../hosts/command-runner.ts'
import type { PveQueryRunner } from './pvesh.ts'
import { kindOf, type LocatedGuest } from './guest-kinds.ts'

/**
 * Only "stopped" is stopped. For a VM that is on, Proxmox VE passes on QEMU's run state (qemu-server 9.2.6, vmstatus),
 * and a new QEMU may add to those. restart-guest.sh has the same rules.
 */
export interface GuestPower {
  /** Also set for a VM that is halted, because its memory and its disks are in use. */
  readonly isRunning: boolean
  /** Set while the node's pvestatd is stopped or hangs, for example on an NFS storage. The guest may be running. */
  readonly hasUnknownStatus?: true
  /** QEMU's run state if the VM is on but halted, for example "paused" or "io-error". */
  readonly runState?: string
}

/** Proxmox VE refuses to shut down or reboot such a VM (vm_is_paused), but migrates it. */
const pausedStates = ['paused', 'suspended', 'prelaunch']

export function parseGuestPower(status: string): GuestPower {
  if (status === 'unknown' || status === '') return { isRunning: false, hasUnknownStatus: true }
  if (status === 'stopped' || status === 'running') return { isRunning: status === 'running' }
  return { isRunning: true, runState: status }
}

export function isStopped({ isRunning, hasUnknownStatus }: GuestPower): boolean {
  return !isRunning && hasUnknownStatus !== true
}

export function isPaused({ runState = '' }: GuestPower): boolean {
  return pausedStates.includes(runState)
}

/** Whether QEMU has halted the VM for another reason, such as an I/O error. It can neither shut down nor migrate. */
export function isStuck(power: GuestPower): boolean {
  return power.runState !== undefined && !isPaused(power)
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
