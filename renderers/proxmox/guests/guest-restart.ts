/** Determines which setting changes need a guest restart, and how to restart the guest. */
import { noEffect, type HostEffect } from '../../renderer.ts'
import type { ManagedPveGuestConfig } from './guest-settings.ts'
import { describeHardwareKey } from './hardware-lines.ts'
import { canHardwareKeyNeedRestart } from './hardware-restart.ts'

/**
 * Keyed by the guest's configuration folder. See pve-container 6.1.10, LXC/Config.pm, and qemu-server 9.2.6,
 * QemuServer.pm vmconfig_hotplug_pending. cloud-init reads a VM's addresses only at boot.
 */
const restartKeyPatterns = {
  lxc: /^(?:features|dhcp\/.*|mount\/.*)$/,
  'qemu-server': /^(?:cores|memory|card\/.*|mac\/.*)$/,
} as const

/**
 * `stopSeconds` is the time that a guest gets to shut down, before pct and qm kill it or give up. `bootSeconds` is the
 * time until the guest's services are back.
 */
const stopSeconds = 60
const bootSeconds = { lxc: 30, 'qemu-server': 120 } as const

/** Returns the configuration keys that only take effect after a restart. */
export function configKeysNeedingGuestRestart(
  guest: ManagedPveGuestConfig,
  keys: readonly string[],
): readonly string[] {
  const pattern = restartKeyPatterns[configFolder(guest.path)]
  return keys.filter((key) => pattern.test(key) || canHardwareKeyNeedRestart(guest, key))
}

/**
 * Returns the restart that applies these keys, or `noEffect` if none is needed. The restart is only reported, and not
 * performed, if the guest has `restart: false` or if only the backup flag of a disk changes.
 */
export function planGuestRestartForChanges(guest: ManagedPveGuestConfig, keys: readonly string[]): HostEffect {
  const pendingKeys = configKeysNeedingGuestRestart(guest, keys)
  if (pendingKeys.length === 0) return noEffect
  const folder = configFolder(guest.path)
  const tool = folder === 'lxc' ? 'pct' : 'qm'
  const vmid = /(\d+)\.conf$/.exec(guest.path)?.[1] ?? ''
  const isManual = guest.byHand === true || pendingKeys.every((key) => key.startsWith('mount/'))
  const timeout = Math.max(stopSeconds, Number(/^startup: .*down=(\d+)/m.exec(guest.lines.join('\n'))?.[1] ?? 0))
  return {
    acts: [{ run: [tool, 'reboot', vmid, ...(timeout > stopSeconds ? ['--timeout', String(timeout)] : [])] }],
    interrupts: [],
    maxSeconds: timeout + bootSeconds[folder],
    restarts: {
      guest: guest.made ?? '',
      brings: pendingKeys
        .map((key) => key.replace(/^mount/, 'the backup of ').replace(/^(?:card|dhcp|mac)\//, 'its address on '))
        .map(describeHardwareKey)
        .join(', '),
      command: `${tool} reboot ${vmid}`,
      ...(isManual ? { byHand: true } : {}),
    },
  }
}

function configFolder(path: string): 'lxc' | 'qemu-server' {
  return path.includes('/lxc/') ? 'lxc' : 'qemu-server'
}
