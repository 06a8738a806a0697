/** Guests and backup jobs that a change of storage.cfg would cut off from their storage. */
import type { Session } from '../../host/session.ts'
import { abbreviate, parseSections, type ConfigChange, type Objection, type Section } from './config-files.ts'
import { isOnNode, parseStorages, storageLocation } from './storages.ts'
import { queryGuestVolumes } from '../../host/client/proxmox-guests.ts'

/** A volume that a guest's configuration, or one of its snapshots, refers to. */
export interface GuestVolume {
  readonly node: string
  readonly vmid: string
  /** "tank:vm-200-disk-0". */
  readonly volume: string
  /** The content type that the guest needs. Null for an ISO image. */
  readonly content: 'images' | 'rootdir' | null
}

/** Of all guests of the node's cluster, in the lab or not. */
export async function listGuestVolumes(session: Session, node: string): Promise<readonly GuestVolume[]> {
  return (await queryGuestVolumes(session, node)).map(({ folder, ...found }) => {
    const { volume } = found
    const content = volume.includes(':iso/') ? null : folder === 'lxc' ? 'rootdir' : 'images'
    return { ...found, content }
  })
}

export function findStorageLosses(change: ConfigChange, volumes: readonly GuestVolume[]): readonly Objection[] {
  const after = parseStorages(change.after['storage.cfg'])
  const jobs = [...parseSections(change.after['jobs.cfg']).values()]
  return [...parseStorages(change.before['storage.cfg'])].flatMap(([id, old]): readonly Objection[] => {
    const storage = after.get(id)
    const lost = volumes.flatMap((each) => {
      const why = each.volume.startsWith(`${id}:`) ? whyCutOff(old, storage, each) : null
      return why === null ? [] : [{ why, user: `guest ${each.vmid} on ${each.node} (${each.volume})` }]
    })
    const hasNoBackups = storage === undefined || (holds(old, 'backup') && !holds(storage, 'backup'))
    const broken = jobs
      .filter(({ get }) => hasNoBackups && get('storage') === id)
      .map((job) => ({ why: storage === undefined ? removed : 'hold no backups', user: `the backup job ${job.id}` }))
    const all = [...lost, ...broken]
    if (all[0] === undefined) return []
    const users = abbreviate([...new Set(all.map(({ user }) => user))], 10)
    const what = `the storage "${id}" would ${all[0].why}, and it is used by ${users}`
    const fix = `keep "${id}" as it was in services/proxmox.yaml, or first move what uses it to another storage`
    return [{ what, fix, accept: `storage@${id}` }]
  })
}

const removed = 'be removed'

function whyCutOff(old: Section, storage: Section | undefined, { node, content }: GuestVolume): string | null {
  if (storage === undefined) return removed
  if (storageLocation(storage) !== storageLocation(old)) return `point to ${storageLocation(storage)}`
  if (isOnNode(old, node) && !isOnNode(storage, node)) return `no longer be on ${node}`
  return content !== null && holds(old, content) && !holds(storage, content) ? `lose the content "${content}"` : null
}

function holds({ list }: Section, content: string): boolean {
  return list('content').includes(content)
}
