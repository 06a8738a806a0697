/** Where a migration copies a guest's disks, and how it is refused. A run and a review use these rules. Pure. */
import { bootDiskSlot, formatStorageKey } from '../../../../renderers/shared/guests/disks.ts'
import { listAttachedDisks, listLabDiskKeys } from '../../bundle/guests/guest-disks.ts'
import { findRestartBlocker } from '../../bundle/guests/storage-dependants.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused, type FailureError } from '../../failure.ts'
import type { GuestRenameOrMove } from '../../hosts/state/guest-edits.ts'
import type { GuestHardware } from '../../proxmox/guests/hardware-conflicts.ts'
import type {
  MigrationObstacle,
  MigrationObstacleKind,
  StorageMap,
} from '../../proxmox/guests/mobility/migration-obstacles.ts'

type Move = Pick<GuestRenameOrMove, 'host' | 'guest' | 'node'>

export interface StorageMapping {
  readonly map: StorageMap
  /** The storages whose disks should end up on several storages. A migration can map each to only one. */
  readonly ambiguous: readonly string[]
}

interface DiskRoute {
  readonly from: string
  readonly to: string
  /** Set if the lab names a storage for this very disk. */
  readonly hasOwn: boolean
}

/** Whether the guest, or one that needs its storage, has `restart: false`. Such a container stays on its node. */
export function isRestartHeld(lab: LabRendering, host: string): boolean {
  return lab.guests?.[host]?.keepsRunning === true || findRestartBlocker(lab, host) !== undefined
}

/** Covers the disks of the lab. `storage` is the one that the lab gives the guest. */
export function listDiskRoutes({ tool, actual, wanted }: GuestHardware, storage: string | undefined): DiskRoute[] {
  const places = ['rootfs', bootDiskSlot({}), ...listLabDiskKeys(wanted, tool).keys()]
  return listAttachedDisks(actual).flatMap(({ place, storage: from = '' }) => {
    const own = wanted.get(formatStorageKey(place))
    return places.includes(place) ? [{ from, to: own ?? storage ?? from, hasOwn: own !== undefined }] : []
  })
}

/**
 * A disk with its own `storage` goes there. Any other disk goes to the guest's `storage` only if the new node lacks its
 * present one, because it may have been moved there by hand.
 */
export function mapStorages(disks: readonly DiskRoute[], isOnTarget: (storage: string) => boolean): StorageMapping {
  const moving = disks.filter(({ from, to, hasOwn }) => from !== to && (hasOwn || !isOnTarget(from)))
  const map = new Map(moving.map(({ from, to }) => [from, to]))
  const ambiguous = [...map].filter(([id, chosen]) => disks.some(({ from, to }) => from === id && to !== chosen))
  return { map, ambiguous: ambiguous.map(([id]) => id) }
}

export function describeAmbiguousStorages(ids: readonly string[]): readonly MigrationObstacle[] {
  return ids.map((id) => ({
    kind: 'target-storage',
    what: `a migration copies the disks on ${id} to only one storage`,
  }))
}

export function blockedMigrationError(move: Move, obstacles: readonly MigrationObstacle[]): FailureError {
  const { host, guest } = move
  const what = `${host} cannot migrate to ${guest.node}: ${obstacles.map((each) => each.what).join('; ')}`
  return refused('guest-migration-blocked', host, { what, next: adviseNextStep(move, obstacles) })
}

/** The obstacles that are removed on the nodes, or go away by themselves. */
const outsideTheLab: readonly MigrationObstacleKind[] = ['status', 'lock', 'snapshot', 'space', 'replication']

function adviseNextStep({ host, guest, node }: Move, obstacles: readonly MigrationObstacle[]): string {
  const restore = `restore  node: ${node}  in guests/${host}.yaml`
  if (obstacles.some(({ kind }) => kind === 'cluster'))
    return `${restore}, or back the guest up, restore it on ${guest.node} and remove it from ${node}`

  const steps = obstacles.flatMap(({ fix }) => fix ?? [])
  const others = obstacles.filter(({ fix }) => fix === undefined)
  if (others.length === 0) steps.push('then deploy again')
  else if (others.some(({ kind }) => kind === 'target-storage'))
    steps.push(
      `${restore}, and its storage; or move its disks by hand to a storage that both nodes have, and deploy again`,
    )
  else if (others.some(({ kind }) => kind === 'ha-storage'))
    steps.push(
      `${restore}, and its storage; take it out of HA and replication in a separate deployment, then migrate it`,
    )
  else if (others.every(({ kind }) => kind === 'bandwidth'))
    steps.push(`set "bandwidth" under "datacenter" in services/proxmox.yaml, or ${restore}`)
  else if (others.every(({ kind }) => outsideTheLab.includes(kind)))
    steps.push(`fix the problem in Proxmox VE and deploy again, or ${restore}`)
  else steps.push(`${restore}, fix the problem in a separate deployment, then migrate the guest`)
  return steps.join('; ')
}
