/** Finds the guests that a host's downtime affects. Pure. */
import { findStorageDependants, listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { PerHost } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** The lab's guests on the host, and those that use a storage which the host or one of its guests serves. */
export function listGuestsDownWithHost(
  target: LabRendering,
  guestNodes: PerHost<string>,
  host: string,
): readonly string[] {
  const guestsOnHost = Object.keys(guestNodes).filter((guest) => guestNodes[guest] === host)
  const outsideLab = listStorageUsers(target).flatMap(({ name, node }) =>
    node === host && !Object.hasOwn(target.hosts, name) ? [name] : [],
  )
  const dependants = findStorageDependants(target, [host, ...guestsOnHost, ...outsideLab])
  return unique([...guestsOnHost, ...dependants.map(({ name }) => name)])
}
