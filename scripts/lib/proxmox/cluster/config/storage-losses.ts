/** Finds the guests and backup jobs that a change to storage.cfg would cut off from their storage. Pure. */
import { parsePveSectionsById, type PveSection } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import {
  parsePveStorageCfg,
  isStorageOnNode,
  storageDataLocationKey,
} from '../../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import { formatTruncatedList } from '../../../../../renderers/shared/words.ts'
import type { PveConfigFiles, PveConfigProblem } from './config-files.ts'

type Storage = PveSection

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

export function findStorageLosses(
  change: Readonly<Record<'before' | 'after', Pick<PveConfigFiles, 'storage.cfg' | 'jobs.cfg'>>>,
  volumes: readonly GuestVolume[],
): readonly PveConfigProblem[] {
  const after = parsePveStorageCfg(change.after['storage.cfg'])
  const jobs = [...parsePveSectionsById(change.after['jobs.cfg']).values()]
  const problems: PveConfigProblem[] = []
  for (const [id, old] of parsePveStorageCfg(change.before['storage.cfg'])) {
    const storage = after.get(id)
    const losses: { why: string; user: string }[] = []
    for (const volume of volumes.filter((each) => each.storage === id)) {
      const why = storage === undefined ? 'be removed' : cutOffReason(old, storage, volume)
      if (why !== null) losses.push({ why, user: `guest ${volume.vmid} on ${volume.node} (${volume.source})` })
    }
    if (storage === undefined || losesContent(old, storage, 'backup')) {
      const why = storage === undefined ? 'be removed' : 'no longer allow backups'
      for (const job of jobs) if (job.get('storage') === id) losses.push({ why, user: `the backup job ${job.id}` })
    }
    if (losses[0] === undefined) continue
    const users = formatTruncatedList(unique(losses.map(({ user }) => user)), 10)
    const what = `the storage "${id}" would ${losses[0].why}, but it is used by ${users}`
    const fix = `leave "${id}" unchanged in services/proxmox.yaml, or first move everything that uses it to another storage`
    problems.push({ what, fix, accept: `storage@${id}` })
  }
  return problems
}

function cutOffReason(old: Storage, storage: Storage, { node, content, source }: GuestVolume): string | null {
  const location = storageDataLocationKey(storage)
  if (location !== storageDataLocationKey(old)) return `point to ${location}`
  if (isStorageOnNode(old, node) && !isStorageOnNode(storage, node)) return `no longer be available on ${node}`
  // The two settings keep the snapshots of a qcow2 disk in different places, so the API does not allow this either.
  const chain = 'snapshot-as-volume-chain'
  if (source.endsWith('.qcow2') && old.isSet(chain) !== storage.isSet(chain)) return `change "${chain}"`
  return content !== null && losesContent(old, storage, content) ? `lose the content type "${content}"` : null
}

function losesContent(old: Storage, storage: Storage, content: string): boolean {
  return old.list('content').includes(content) && !storage.list('content').includes(content)
}
