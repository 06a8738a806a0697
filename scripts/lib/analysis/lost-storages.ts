/** Works out which guests stop because the guest or node that serves their storage is down. Pure. */
import { networkAttachmentId, type Id, type Lab } from '../../../renderers/renderer.ts'
import { findStorageDependants, listStorageUsers } from '../bundle/guests/storage-dependants.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { unique } from '../../../renderers/shared/collections.ts'

export interface LostStorage {
  readonly guest: string
  readonly storage: string
  readonly server: string
}

/** A server is down if it is among `failedHosts`, or if all its networks are in `down`. */
export type LostStorageFinder = (failedHosts: readonly string[], down: ReadonlySet<Id>) => readonly LostStorage[]

export function createLostStorageFinder(lab: Lab, rendering: LabRendering): LostStorageFinder {
  const guestOrder = listStorageUsers(rendering).filter(({ uses }) => uses !== undefined)
  const servers = unique(guestOrder.flatMap(({ uses = {} }) => Object.values(uses)))
  return (failedHosts, down) => {
    const failed = servers.filter((server) => {
      const attachments = Object.keys(lab.hosts[server]?.addresses ?? {}).map((net) => networkAttachmentId(net, server))
      return failedHosts.includes(server) || (attachments.length > 0 && attachments.every((id) => down.has(id)))
    })
    const dependants = findStorageDependants({ guestOrder }, failed)
    const lost = new Set([...failed, ...dependants.map(({ name }) => name)])
    return dependants
      .filter(({ name }) => Object.hasOwn(lab.hosts, name))
      .flatMap(({ name: guest, uses = {} }) =>
        Object.entries(uses).flatMap(([storage, server]) => (lost.has(server) ? [{ guest, storage, server }] : [])),
      )
  }
}
