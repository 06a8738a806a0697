/** Works out which guests stop because the storage of their disks is a group that has failed, such as Ceph's. Pure. */
import type { Group, Id, Lab, PerHost } from '../../../renderers/renderer.ts'
import { extractHostFromMemberId } from '../rollout/safety/interruption.ts'
import { hasGroupMinimumAvailable } from './group-capacity.ts'

export interface StalledGuestFinder {
  /** The guests whose storage has failed for all nodes. */
  withoutStorage(down: ReadonlySet<Id>): readonly string[]
  /** The guests whose node has lost the network of their storage. */
  cutOff(down: ReadonlySet<Id>): readonly string[]
}

/** `groupsByGuest` may name groups that the lab does not have. A client needs the networks of the quorum's members. */
export function createStalledGuestFinder(
  lab: Lab,
  groups: readonly Group[],
  groupsByGuest: PerHost<readonly Id[]>,
): StalledGuestFinder {
  const ids = new Set(Object.values(groupsByGuest).flat())
  const storageGroups = groups.filter(({ id }) => ids.has(id))
  const guestsOf = (selected: readonly Group[]) =>
    Object.keys(groupsByGuest).filter((guest) => selected.some(({ id }) => groupsByGuest[guest]!.includes(id)))
  const clients = storageGroups.flatMap((group) => {
    const networks = group.kind === 'quorum' ? (group.members[0]?.needs.flat() ?? []) : []
    return networks
      .filter((id) => id.startsWith('net:'))
      .flatMap((id) => {
        const prefix = id.slice(0, -extractHostFromMemberId(id).length)
        return guestsOf([group]).map((guest) => ({ guest, needs: `${prefix}${lab.hosts[guest]?.guest?.node}` }))
      })
  })
  return {
    withoutStorage: (down) => guestsOf(storageGroups.filter((group) => !hasGroupMinimumAvailable(group, down))),
    cutOff: (down) => clients.flatMap(({ guest, needs }) => (down.has(needs) ? [guest] : [])),
  }
}
