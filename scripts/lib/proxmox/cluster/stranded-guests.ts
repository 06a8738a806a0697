/** Determines from the cluster-wide configuration what happens to the guests of a permanently dead node. Pure. */
import {
  findOtherOwner,
  parseGuestConfig,
  listConfiguredVolumes,
  type GuestConfigSetting,
} from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePveSections, parsePveSectionsById } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { parsePveStorageCfg, isSharedStorageSection } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'

export interface GuestOnDeadNode {
  /** The VMID. */
  readonly id: string
  /** The folder under /etc/pve/nodes/NODE that contains the guest's configuration file. */
  readonly kind: 'lxc' | 'qemu-server'
  /** Empty if the configuration has no name. */
  readonly name: string
  readonly recoverability: DeadNodeGuestRecoverability
}

export type DeadNodeGuestRecoverability =
  /** The guest's disks were lost with the node. `storage` is the storage of the first local disk. */
  | { readonly kind: 'lost'; readonly storage: string | null }
  /** Another node has a replica of the guest's disks. */
  | { readonly kind: 'copied'; readonly node: string }
  /** The guest has no disks on the node's local storage. */
  | { readonly kind: 'whole' }
  /** HA manages the guest, so its configuration file must stay where it is. */
  | { readonly kind: 'managed' }

/** The contents of files under /etc/pve, one character per byte. Empty if a file does not exist. */
export interface PveClusterConfigTexts {
  /** The contents of storage.cfg. */
  readonly storages: string
  /** The contents of replication.cfg. */
  readonly jobs: string
  /** The contents of ha/resources.cfg. */
  readonly resources: string
}

/** `text` is the guest's configuration file. */
export function classifyDeadNodeGuestRecovery(
  guest: Pick<GuestOnDeadNode, 'id' | 'kind'>,
  text: string,
  clusterFiles: PveClusterConfigTexts,
  onlineNodes: readonly string[],
): GuestOnDeadNode {
  const { current } = parseGuestConfig(text)
  const name = current.find(({ key }) => key === 'hostname' || key === 'name')?.value ?? ''
  return { ...guest, name, recoverability: determineRecoverability(guest.id, current, clusterFiles, onlineNodes) }
}

function determineRecoverability(
  id: string,
  settings: readonly GuestConfigSetting[],
  clusterFiles: PveClusterConfigTexts,
  onlineNodes: readonly string[],
): DeadNodeGuestRecoverability {
  if (parsePveSectionsById(clusterFiles.resources).has(id)) return { kind: 'managed' }
  const disks = listConfiguredVolumes(settings).filter(
    ({ key, source, properties }) =>
      !key.startsWith('unused') && source !== 'none' && properties.get('media') !== 'cdrom',
  )
  const storages = parsePveStorageCfg(clusterFiles.storages)
  const local = disks.filter(({ storage = '' }) => ![storages.get(storage) ?? []].flat().some(isSharedStorageSection))
  if (local.length === 0) return { kind: 'whole' }
  const isReplicated = local.every(
    (disk) => disk.properties.get('replicate') !== '0' && findOtherOwner(disk, Number(id)) === undefined,
  )
  const replicaNode = isReplicated ? findReplicaNode(id, clusterFiles.jobs, onlineNodes) : null
  return replicaNode === null
    ? { kind: 'lost', storage: local[0]?.storage ?? null }
    : { kind: 'copied', node: replicaNode }
}

/**
 * Returns the first online node that the guest is replicated to. Ignores jobs that are being removed, because that
 * deletes their replicas.
 */
function findReplicaNode(id: string, jobs: string, onlineNodes: readonly string[]): string | null {
  const targets = parsePveSections(jobs)
    .filter((job) => job.id.replace(/-\d+$/, '') === id && job.get('remove_job') === undefined)
    .map(({ value }) => value('target'))
  return targets.find((target) => onlineNodes.includes(target)) ?? null
}
