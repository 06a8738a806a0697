/** What a running guest takes on only with its next start, and what it takes to start it anew. */
import { quiet, type Effect } from '../../renderer.ts'
import type { GuestSettings } from './guests.ts'

/** By the folder of its definition: pve-container 6.1.10, LXC/Config.pm; qemu-server 9.2.6, QemuServer.pm vmconfig_hotplug_pending. cloud-init reads a VM's addresses only at boot. */
const waits = { lxc: /^(?:features|mount\/.*)$/, 'qemu-server': /^(?:cores|memory|card\/.*)$/ } as const

/** Until it is off at the latest (both tools kill or give up by then), and until what it runs is back. Seconds. */
const stopSeconds = 60
const bootSeconds = { lxc: 30, 'qemu-server': 120 } as const

/** Of the keys of a guest's definition those that wait. */
export function waitingKeys({ path }: GuestSettings, keys: readonly string[]): readonly string[] {
  return keys.filter((key) => waits[folderOf(path)].test(key))
}

/**
 * What it takes that these keys hold: its restart. Whether backups leave a disk out is not worth one: that is only said, and so is all else where its file
 * has `restart: false`. Quiet where none of them waits.
 */
export function restartFor(guest: GuestSettings, keys: readonly string[]): Effect {
  const late = waitingKeys(guest, keys)
  if (late.length === 0) return quiet
  const folder = folderOf(guest.path)
  const tool = folder === 'lxc' ? 'pct' : 'qm'
  const vmid = /(\d+)\.conf$/.exec(guest.path)?.[1] ?? ''
  const isByHand = guest.byHand === true || late.every((key) => key.startsWith('mount/'))
  return {
    acts: [{ run: [tool, 'reboot', vmid] }],
    interrupts: [],
    maxSeconds: stopSeconds + bootSeconds[folder],
    restarts: {
      guest: guest.made ?? '',
      brings: late
        .map((key) => key.replace(/^mount/, 'the backup of ').replace(/^card\//, 'its address on '))
        .join(', '),
      command: `${tool} reboot ${vmid}`,
      ...(isByHand ? { byHand: true } : {}),
    },
  }
}

function folderOf(path: string): 'lxc' | 'qemu-server' {
  return path.includes('/lxc/') ? 'lxc' : 'qemu-server'
}
