/** Finds guests and backup jobs that would lose their storage through a change to storage.cfg. */
import {
  parsePveSectionsById,
  type PveConfigFileSection,
} from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import {
  parsePveStorageCfg,
  isStorageOnNode,
  storageDataLocationKey,
} from '../../../../../renderers/shared/formats/parse-storage-cfg.ts'
import type { Session } from '../../../hosts/session.ts'
import { readGuestStorageUses } from '../../storage-users.ts'
import { createQueryRunner } from '../../../hosts/command-runner.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import { formatTruncatedList, type PveConfigChange, type PveConfigProblem } from './config-files.ts'

/** A volume or a folder that a guest's configuration, or one of its snapshots, refers to. */
export interface GuestVolume {
  readonly node: string
  readonly vmid: number
  readonly storage: string
  /** The volume ID, for example "tank:vm-200-disk-0", or the path. */
  readonly source: string
  /** The content type that the guest needs. Null for an ISO image and a path. */
  readonly content: 'images' | 'rootdir' | null
}

/** Lists the volumes of all guests in the node's cluster, including guests outside the lab. */
export async function listGuestVolumes(session: Session, node: string): Promise<readonly GuestVolume[]> {
  const { guests } = await readGuestStorageUses(createQueryRunner(session), node)
  return guests.flatMap(({ node: home, vmid, tool, uses }) =>
    uses.map(({ storage, source }) => {
      const content = /^\/|:iso\//.test(source) ? null : tool === 'pct' ? 'rootdir' : 'images'
      return { node: home, vmid, storage, source, content }
    }),
  )
}

export function findGuestsAndJobsLosingStorage(
  change: PveConfigChange,
  volumes: readonly GuestVolume[],
): readonly PveConfigProblem[] {
  const after = parsePveStorageCfg(change.after['storage.cfg'])
  const jobs = [...parsePveSectionsById(change.after['jobs.cfg']).values()]
  return [...parsePveStorageCfg(change.before['storage.cfg'])].flatMap(([id, old]): readonly PveConfigProblem[] => {
    const storage = after.get(id)
    const lost = volumes.flatMap((each) => {
      const why = each.storage === id ? cutOffReason(old, storage, each) : null
      return why === null ? [] : [{ why, user: `guest ${each.vmid} on ${each.node} (${each.source})` }]
    })
    const hasNoBackups = storage === undefined || (allowsContent(old, 'backup') && !allowsContent(storage, 'backup'))
    const broken = jobs
      .filter(({ get }) => hasNoBackups && get('storage') === id)
      .map((job) => ({
        why: storage === undefined ? removedReason : 'no longer allow backups',
        user: `the backup job ${job.id}`,
      }))
    const all = [...lost, ...broken]
    if (all[0] === undefined) return []
    const users = formatTruncatedList(unique(all.map(({ user }) => user)), 10)
    const what = `the storage "${id}" would ${all[0].why}, but it is used by ${users}`
    const fix = `leave "${id}" unchanged in services/proxmox.yaml, or first move everything that uses it to another storage`
    return [{ what, fix, accept: `storage@${id}` }]
  })
}

const removedReason = 'be removed'

function cutOffReason(
  old: PveConfigFileSection,
  storage: PveConfigFileSection | undefined,
  { node, content }: GuestVolume,
): string | null {
  if (storage === undefined) return removedReason
  if (storageDataLocationKey(storage) !== storageDataLocationKey(old))
    return `point to ${storageDataLocationKey(storage)}`
  if (isStorageOnNode(old, node) && !isStorageOnNode(storage, node)) return `no longer be available on ${node}`
  return content !== null && allowsContent(old, content) && !allowsContent(storage, content)
    ? `lose the content type "${content}"`
    : null
}

function allowsContent({ list }: PveConfigFileSection, content: string): boolean {
  return list('content').includes(content)
}
