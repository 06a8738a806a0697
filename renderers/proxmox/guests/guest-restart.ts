/** Determines which setting changes need a guest restart, and how to restart the guest. */
import { noEffect, type HostEffect } from '../../renderer.ts'
import { parseGuestConfigPath } from '../../shared/guests/config-path.ts'
import { parseGuestLines } from '../../shared/guests/keys.ts'
import { canKeyNeedRestart, describeRestartReason, isRestartOptional } from '../../shared/guests/restarts.ts'
import type { ManagedPveGuestConfig } from './guest-settings.ts'

/**
 * `stopSeconds` is the time that a guest gets to shut down, before pct and qm kill it or give up. `bootSeconds` is the
 * time until the guest's services are back.
 */
const stopSeconds = 60
const bootSeconds = { lxc: 30, vm: 120 } as const

/**
 * Returns the restart that applies these keys, or `noEffect` if none is needed. The restart is only reported, and not
 * performed, if the guest has `restart: false` or if only the backup flag of a disk changes.
 */
export function planGuestRestartForChanges(
  guest: ManagedPveGuestConfig,
  keys: readonly string[],
  listReasons = (pending: readonly string[]) => pending.map(describeRestartReason),
): HostEffect {
  const { type, vmid } = parseGuestConfigPath(guest.path)!
  const lines = parseGuestLines(guest.lines.join('\n'))
  const pendingKeys = keys.filter((key) => canKeyNeedRestart(key, { type, lines, options: guest.options ?? [] }))
  if (pendingKeys.length === 0) return noEffect
  const tool = type === 'lxc' ? 'pct' : 'qm'
  const isManual = guest.byHand === true || pendingKeys.every(isRestartOptional)
  const timeout = Math.max(stopSeconds, Number(/down=(\d+)/.exec(lines.get('startup') ?? '')?.[1] ?? 0))
  return {
    acts: [{ run: [tool, 'reboot', String(vmid), ...(timeout > stopSeconds ? ['--timeout', String(timeout)] : [])] }],
    interrupts: [],
    maxSeconds: timeout + bootSeconds[type],
    restarts: {
      guest: guest.made ?? '',
      brings: listReasons(pendingKeys).join(', '),
      command: `${tool} reboot ${vmid}`,
      ...(isManual ? { byHand: true } : {}),
    },
  }
}
