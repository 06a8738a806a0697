/** Determines from the cluster-wide configuration what happens to the guests of a permanently dead node. Pure. */
import { parseSharedConfigFileEntries } from '../../bundle/entries/format.ts'
import { pveSectionConfigFormat } from '../../bundle/entries/section-format.ts'
import { isSharedStorageSection, parsePveStorageCfg } from './config/storages.ts'

export interface GuestOnDeadNode {
  /** The VMID. */
  readonly id: string
  /** The folder under /etc/pve/nodes/NODE that contains the guest's configuration file. */
  readonly kind: 'lxc' | 'qemu-server'
  /** Empty if the configuration has no name. */
  readonly name: string
  readonly fate: DeadNodeGuestRecoverability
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
  // Snapshots and pending changes follow the first section header.
  const currentConfig = text.split(/^\[/m)[0] ?? ''
  const name = /^(?:hostname|name):[ \t]*(\S+)/m.exec(currentConfig)?.[1] ?? ''
  return { ...guest, name, fate: determineFate(guest, currentConfig, clusterFiles, onlineNodes) }
}

const diskKeyPatterns = { lxc: /^(?:rootfs|mp\d+)$/, 'qemu-server': /^(?:ide|sata|scsi|virtio|efidisk|tpmstate)\d+$/ }

function determineFate(
  { id, kind }: Pick<GuestOnDeadNode, 'id' | 'kind'>,
  text: string,
  clusterFiles: PveClusterConfigTexts,
  onlineNodes: readonly string[],
): DeadNodeGuestRecoverability {
  if (parseSharedConfigFileEntries(pveSectionConfigFormat, clusterFiles.resources).has(id)) return { kind: 'managed' }
  const disks = text.split('\n').flatMap((line) => {
    const [, key = '', value = ''] = /^([a-z]+\d*):[ \t]*(.+)$/.exec(line) ?? []
    const [volume = '', ...options] = value.split(',')
    return !diskKeyPatterns[kind].test(key) || volume === 'none' || options.includes('media=cdrom')
      ? []
      : [{ volume, options }]
  })
  const storages = parsePveStorageCfg(clusterFiles.storages)
  const isShared = (storage: string | null) => [storages.get(storage ?? '') ?? []].flat().some(isSharedStorageSection)
  const local = disks.filter(({ volume }) => !isShared(parseStorageId(volume)))
  if (local.length === 0) return { kind: 'whole' }
  const replicaNode = local.some(({ options }) => options.includes('replicate=0'))
    ? null
    : findReplicaNode(id, clusterFiles.jobs, onlineNodes)
  return replicaNode === null
    ? { kind: 'lost', storage: parseStorageId(local[0]?.volume ?? '') }
    : { kind: 'copied', node: replicaNode }
}

/** Returns null if the volume is a path on the node. */
function parseStorageId(volume: string): string | null {
  return /^([A-Za-z][\w.-]*):/.exec(volume)?.[1] ?? null
}

/**
 * Returns the first online node that the guest is replicated to. Ignores jobs that are being removed, because that
 * deletes their replicas.
 */
function findReplicaNode(id: string, jobs: string, onlineNodes: readonly string[]): string | null {
  const targets = [...parseSharedConfigFileEntries(pveSectionConfigFormat, jobs)].flatMap(([job, text]) =>
    job.replace(/-\d+$/, '') === id && sectionProperty(text, 'remove_job') === null
      ? [sectionProperty(text, 'target') ?? '']
      : [],
  )
  return targets.find((target) => onlineNodes.includes(target)) ?? null
}

function sectionProperty(section: string, key: string): string | null {
  const line = section.split('\n').find((each) => each.trim().split(/\s+/)[0] === key)
  return line === undefined ? null : (line.trim().split(/\s+/)[1] ?? '')
}
