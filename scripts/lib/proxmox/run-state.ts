/** Interprets the run state of a VM that is on but halted. Pure. */
import type { GuestPower } from './guest-power.ts'

/** Proxmox VE refuses to shut down or reboot such a VM (vm_is_paused), but migrates it. */
const pausedStates = ['paused', 'suspended', 'prelaunch']

export function isPaused({ runState = '' }: GuestPower): boolean {
  return pausedStates.includes(runState)
}

/** Whether QEMU has halted the VM for another reason, such as an I/O error. It can neither shut down nor migrate. */
export function isStuck(power: GuestPower): boolean {
  return power.runState !== undefined && !isPaused(power)
}
