/** The actions that make a systemd unit use its changed files. */
import type { HostEffect } from '../model/host-effect.ts'
import type { HostAction } from '../../renderer.ts'
import { systemdDaemonReloadAction } from './unit-drop-in.ts'

export const daemonReloadEffect: HostEffect = { acts: [systemdDaemonReloadAction], interrupts: [], maxSeconds: 0 }

export function enableAndRestartActions(unit: string): readonly HostAction[] {
  return [
    { unit, do: 'enable' },
    { unit, do: 'restart' },
  ]
}

/** systemd refuses to reload an inactive unit. "start" does nothing if the unit is already running. */
export function startAndReloadActions(unit: string): readonly HostAction[] {
  return [
    { unit, do: 'enable' },
    { unit, do: 'start' },
    { unit, do: 'reload' },
  ]
}
