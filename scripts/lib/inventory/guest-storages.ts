/** Chooses among a node's storages those that new guests use by default. Pure. */
import { unique } from '../../../renderers/shared/collections.ts'
import { parsePveStorageCfg, isStorageOnNode } from '../../../renderers/shared/formats/parse-storage-cfg.ts'

export interface NodeStorage {
  readonly id: string
  /** As in storage.cfg, such as "dir", "lvmthin", "zfspool" or "btrfs". */
  readonly type: string
  /** As in storage.cfg, such as "rootdir", "images", "vztmpl" and "backup". */
  readonly content: readonly string[]
}

export const storageCfgPath = '/etc/pve/storage.cfg'

/** The installer's storages come first, then other local ones. */
const preferredIds = ['local-zfs', 'local-lvm', 'local-btrfs']
const localTypes = ['zfspool', 'lvmthin', 'btrfs', 'lvm', 'dir']

/** The types whose sections take container disks if they have no `content` line. */
const typesWithRootdirByDefault = ['zfspool', 'lvmthin', 'btrfs', 'dir']

/** The storages that are enabled on the node. `text` is storage.cfg, and is untrusted. */
export function listNodeStorages(text: string, node: string): readonly NodeStorage[] {
  return [...parsePveStorageCfg(text).values()].flatMap((storage) => {
    const { id, type, get, list } = storage
    const isWellFormed = /^[a-z]+$/.test(type) && /^[A-Za-z][\w.-]*$/.test(id)
    if (!isWellFormed || (get('disable') ?? '0') !== '0' || !isStorageOnNode(storage, node)) return []
    const byDefault = typesWithRootdirByDefault.includes(type) ? ['images', 'rootdir'] : []
    const content = get('content') === undefined ? byDefault : list('content')
    return [{ id, type, content: content.filter((each) => /^[a-z]+$/.test(each) && each !== 'none').toSorted() }]
  })
}

/** The best storage for this content type, or null if none takes it. */
export function chooseStorage(storages: readonly NodeStorage[], content: string): string | null {
  return sortByPreference(storages).find((storage) => storage.content.includes(content))?.id ?? null
}

export function sortByPreference(storages: readonly NodeStorage[]): readonly NodeStorage[] {
  return unique([
    ...preferredIds.flatMap((id) => storages.filter((storage) => storage.id === id)),
    ...localTypes.flatMap((type) => storages.filter((storage) => storage.type === type)),
    ...storages,
  ])
}
