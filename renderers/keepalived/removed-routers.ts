/** Handles hosts that leave a router but keep running others. */
import type { HostAction, HostEffect, Id, PerHost } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import type { KeepalivedSettings } from './settings.ts'

const unit = 'keepalived.service'

/**
 * Makes keepalived load a changed file. A reload preserves the state of the remaining instances, and "start" does
 * nothing if keepalived is already running.
 */
export const keepalivedReloadActions: readonly HostAction[] = [
  { run: ['systemctl', 'daemon-reload'] },
  { unit, do: 'enable' },
  { unit, do: 'start' },
  { unit, do: 'reload' },
]

/**
 * Returns a keepalived reload for each host that leaves one router but still runs others. The reload removes only that
 * router's addresses.
 */
export function reloadsForRemovedVrrpRouters(
  before: PerHost<KeepalivedSettings>,
  after: PerHost<KeepalivedSettings>,
): PerHost<Readonly<Record<string, HostEffect>>> {
  const hosts = Object.keys(after).map((host) => [host, removedVrrpGroupMemberIds(host, before, after)] as const)
  return Object.fromEntries(
    hosts
      .filter(([, interrupts]) => interrupts.length > 0)
      .map(([host, interrupts]) => [
        host,
        { keepalived: { acts: keepalivedReloadActions, interrupts, maxSeconds: 1 } },
      ]),
  )
}

/** Returns the host's member IDs in the router groups that it leaves. */
export function removedVrrpGroupMemberIds(
  host: string,
  before: PerHost<KeepalivedSettings>,
  after: PerHost<KeepalivedSettings>,
): readonly Id[] {
  const routers = (side: PerHost<KeepalivedSettings>) => side[host]?.instances.map(({ router }) => router) ?? []
  const removed = routers(before).filter((router) => !routers(after).includes(router))
  return unique(removed)
    .toSorted()
    .map((router) => `keepalived.${router}@${host}`)
}
