/** The actions, probes and files with which a part manages systemd units. */
import type { HostEffect } from '../model/host-effect.ts'
import { noEffect, type HostAction, type Probe, type ManagedFile, type LabPath, type Part } from '../../renderer.ts'
import { defineProbe, defineFile, definePart } from '../model/defaults.ts'
import { template } from '../templates/template.ts'
import { layers } from '../model/part.ts'
import dropIn from './unit-drop-in.njk'

export const daemonReloadAction: HostAction = { run: ['systemctl', 'daemon-reload'] }

export const daemonReloadEffect: HostEffect = { acts: [daemonReloadAction], interrupts: [], maxSeconds: 0 }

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

/** Returns the actions that stop and disable a unit, for a part that is removed from its host. */
export function stopAndDisableActions(unit: string): readonly HostAction[] {
  return [
    { unit, do: 'stop' },
    { unit, do: 'disable' },
  ]
}

/**
 * Creates a probe that checks that a unit is active or reloading. It does not show that the service works, so add a
 * separate probe for that.
 */
export function unitActiveProbe(unit: string, withinSeconds: number): Probe {
  const run = ['systemctl', 'is-active', unit]
  return defineProbe({ title: `${unit} is active`, run, stdout: '^(?:active|reloading)$', withinSeconds })
}

export interface SystemdDropInOptions {
  /** For example "keepalived.service" or "tinc@cluster.service". */
  readonly unit: string
  /** The units to start after. */
  readonly after: readonly string[]
  /** The network interfaces to wait for. */
  readonly interfaces: readonly string[]
  /**
   * A command that systemd runs verbatim after starting the daemon, before the unit counts as active. Null for none.
   */
  readonly startPost: string | null
  /** A command that systemd runs after the daemon has exited, before any restart. Null for none. */
  readonly stopPost: string | null
  /** Additional lines for the [Service] section, such as "Type=exec". */
  readonly service?: readonly string[]
}

/**
 * Renders a drop-in that makes a unit wait for its network interfaces at boot. For example, keepalived fails
 * permanently if it starts before its bridge exists (measured).
 * The drop-in uses `Wants` and not `BindsTo` for two reasons: a tap device disappears briefly whenever its VPN
 * restarts, and containers with a read-only /sys have no device units.
 */
export function renderSystemdDropIn(
  options: SystemdDropInOptions,
  from: readonly LabPath[],
  onChange: HostEffect,
): ManagedFile {
  const devices = options.interfaces.map(deviceUnit)
  return defineFile({
    path: `/etc/systemd/system/${options.unit}.d/quorate.conf`,
    text: template(dropIn, { service: [], ...options, wants: devices, after: [...options.after, ...devices] }),
    from,
    onChange,
  })
}

/** Returns the systemd device unit of an interface, escaped as by systemd-escape(1). */
function deviceUnit(interfaceName: string): string {
  const toHex = (character: string) => String.raw`\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`
  return `sys-subsystem-net-devices-${interfaceName.replace(/[^A-Za-z0-9:_.]|^\./g, toHex)}.device`
}

/** A part that consists of quorate's own scripts and their systemd units. */
export function hostPart(id: string, files: readonly ManagedFile[], removalActions: readonly HostAction[]): Part {
  return definePart({ id, layer: layers.applications, files, onRemove: { ...noEffect, acts: removalActions } })
}

export function unitFile(origin: LabPath, name: string, text: string, acts: readonly HostAction[]): ManagedFile {
  return {
    ...plainFile(origin, `/etc/systemd/system/${name}`, `# Written by quorate: edit the lab, not this file.\n${text}`),
    onChange: { ...noEffect, acts: [daemonReloadAction, ...acts] },
  }
}

export function plainFile(origin: LabPath, path: string, text: string): ManagedFile {
  return defineFile({ path, text: [text], from: [origin], onChange: noEffect })
}
