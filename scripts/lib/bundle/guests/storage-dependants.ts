/** Finds the guests that depend on the storage of a host. */
import type { LabRendering, LiveGuest } from '../rendering.ts'

export type StorageUsers = Pick<LabRendering, 'guestOrder' | 'liveGuests'>

/** Lists the guests, each after the servers of its storages: as the nodes have them, or else as the lab does. */
export function listStorageUsers({ liveGuests, guestOrder = [] }: StorageUsers): readonly LiveGuest[] {
  return liveGuests ?? guestOrder
}

/**
 * Returns the guests that lose a storage while one of `hosts` is down, directly or through another storage server, in
 * the order in which they start. `after` does not count, because a guest survives the restart of a service.
 */
export function findStorageDependants(lab: StorageUsers, hosts: readonly string[]): readonly LiveGuest[] {
  const clients = hosts.length === 0 ? [] : listStorageUsers(lab).filter(({ uses }) => uses !== undefined)
  if (clients.length === 0) return []
  const storageServers = new Set(clients.flatMap(({ uses = {} }) => Object.values(uses)))
  const found = new Set<string>()
  for (const host of hosts) {
    const servers = new Set([host])
    for (const server of servers)
      for (const { name, uses = {} } of storageServers.has(server) ? clients : [])
        if (name !== host && Object.values(uses).includes(server)) {
          servers.add(name)
          found.add(name)
        }
  }
  return clients.filter(({ name }) => found.has(name))
}

/** Returns a dependant of `host` that has `restart: false`, and so forbids its restart too. */
export function findRestartBlocker(lab: StorageUsers & Pick<LabRendering, 'guests'>, host: string): string | undefined {
  return findStorageDependants(lab, [host]).find(({ name }) => lab.guests?.[name]?.keepsRunning === true)?.name
}
