import type { HostAction, HostEffect, ManagedFile, LabPath } from '../../renderer.ts'
import { template } from '../templates/template.ts'
import { defineFile } from '../model/defaults.ts'
import dropIn from './unit-drop-in.njk'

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
  const escaped = interfaceName.replace(
    /[^A-Za-z0-9:_.]|^\./g,
    (character) => String.raw`\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`,
  )
  return `sys-subsystem-net-devices-${escaped}.device`
}

export const systemdDaemonReloadAction: HostAction = { run: ['systemctl', 'daemon-reload'] }
