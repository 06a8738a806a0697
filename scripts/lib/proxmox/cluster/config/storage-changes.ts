/** Asks the nodes about a change to storage.cfg: which volumes the guests use, and whether a new storage's pool exists. */
import { type PveSection } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import {
  parsePveStorageCfg,
  isStorageOnNode,
  storageDataLocationKey,
} from '../../../../../renderers/shared/formats/parse-storage-cfg.ts'
import type { Session } from '../../../hosts/session.ts'
import { readGuestStorageUses } from '../../storage-users.ts'
import { createQueryRunner } from '../../../hosts/command-runner.ts'
import { runBatchedCommands } from '../../../hosts/probe.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import { describeCephFailure, runCephOnAnyHost } from '../../ceph/read-cluster.ts'
import { runReadOnlyHostCommand } from '../../../hosts/client/commands.ts'
import { kindOf } from '../../guest-kinds.ts'
import type { PveConfigChange, PveConfigProblem, PveConfigCheckResult } from './config-files.ts'
import type { GuestVolume } from './storage-losses.ts'

type Storage = PveSection

type Nodes = readonly [string, ...string[]]

/** Lists the volumes of all guests in the node's cluster, including guests outside the lab. */
export async function listGuestVolumes(session: Session, node: string): Promise<readonly GuestVolume[]> {
  const { guests } = await readGuestStorageUses(createQueryRunner(session), node)
  return guests.flatMap(({ node: home, vmid, tool, uses }) =>
    uses.map(({ storage, source }) => {
      const content = /^\/|:iso\//.test(source) ? null : kindOf({ tool }).content
      return { node: home, vmid, storage, source, content }
    }),
  )
}

/**
 * Checks that the ZFS or LVM pool of each new storage exists, because the API rejects a storage that it cannot
 * activate. A pool that exists on only some nodes is usable there and causes only a warning.
 */
export async function checkStoragePoolsExist(
  session: Session,
  change: PveConfigChange,
  nodes: readonly string[],
): Promise<PveConfigCheckResult> {
  const found = await mapConcurrently(listNewStorages(change, storageDataLocationKey), async (storage) => {
    const command = poolLookupCommand(storage)
    if (command === null) return []
    const storageNodes = nodes.filter((node) => isStorageOnNode(storage, node))
    const results = await mapConcurrently(storageNodes, (node) => runBatchedCommands(node, session, [command]))
    const missingOn = storageNodes.filter((_, index) => results[index]?.[0]?.exit !== 0)
    const what = `the storage "${storage.id}" uses ${command.at(-1)}, which "${command.join(' ')}" does not find on ${missingOn.join(', ')}`
    return missingOn.length === 0 ? [] : [{ what, isNowhere: missingOn.length === storageNodes.length }]
  })
  const objections: PveConfigProblem[] = []
  const warnings: string[] = []
  for (const { what, isNowhere } of found.flat()) {
    if (isNowhere) objections.push({ what, fix: 'create the pool first, or correct its name in services/proxmox.yaml' })
    else warnings.push(`${what}; list the nodes that have it under "nodes"`)
  }
  return { objections, warnings }
}

/** The storages that are added, or that point to other data. */
function listNewStorages({ before, after }: PveConfigChange, locateData: (storage: Storage) => string): Storage[] {
  const old = parsePveStorageCfg(before['storage.cfg'])
  const isNew = (storage: Storage) => !old.has(storage.id) || locateData(old.get(storage.id)!) !== locateData(storage)
  return [...parsePveStorageCfg(after['storage.cfg']).values()].filter(isNew)
}

function poolLookupCommand({ type, get }: PveSection): readonly string[] | null {
  if (type === 'zfspool') return ['zfs', 'list', '-H', '-o', 'name', get('pool') ?? '']
  if (type === 'lvm') return ['vgs', get('vgname') ?? '']
  return type === 'lvmthin' ? ['lvs', `${get('vgname')}/${get('thinpool')}`] : null
}

/** quorate never creates a Ceph pool or file system. Makes no call unless a Ceph storage is new. */
export async function checkNewCephStorages(
  session: Session,
  change: PveConfigChange,
  nodes: readonly string[],
): Promise<PveConfigCheckResult> {
  const { node } = change
  const locateData = (storage: Storage) => `${storageDataLocationKey(storage)} ${storage.get('data-pool')}`
  const added = listNewStorages(change, locateData).filter(({ type }) => type === 'rbd' || type === 'cephfs')
  const external = added.filter(({ get }) => get('monhost') !== undefined)
  const hosts: Nodes = [node, ...nodes.filter((other) => other !== node)]
  const objections = await mapConcurrently(added, (storage) =>
    external.includes(storage) ? findMissingKey(session, node, storage) : findMissingPools(session, hosts, storage),
  )
  const warnings = external.map(
    ({ id }) =>
      `the storage "${id}" is in an external Ceph cluster, which was not asked whether it exists; check its status in the web interface after the deployment`,
  )
  return { objections: objections.flat(), warnings }
}

/** With a user name, the lab provides the key. */
async function findMissingKey(session: Session, node: string, { id, type, get }: Storage): Promise<PveConfigProblem[]> {
  if (get('username') !== undefined) return []
  const path = `/etc/pve/priv/ceph/${id}.${type === 'rbd' ? 'keyring' : 'secret'}`
  const argv = ['sh', '-c', 'test -s "${QUORATE_ROOT-}$1"', 'sh', path]
  const { exit } = await runReadOnlyHostCommand(session, node, argv, 15)
  const fix = `set "username" for "${id}" in services/proxmox.yaml, and its key as the secret proxmox.storage.${id}.key`
  return exit === 0 ? [] : [{ what: `the storage "${id}" has no key, because ${path} does not exist`, fix }]
}

async function findMissingPools(session: Session, nodes: Nodes, storage: Storage): Promise<PveConfigProblem[]> {
  const { id, type, get } = storage
  const isPool = type === 'rbd'
  const kind = isPool ? 'pool' : 'file system'
  const result = await runCephOnAnyHost(session, nodes, isPool ? ['osd', 'pool', 'ls'] : ['fs', 'ls'])
  const names = result.exit === 0 ? parseNames(result.stdout) : null
  if (names === null) {
    const what = `the ${kind} of the storage "${id}" cannot be looked up, because ${describeCephFailure(result)}`
    return [{ what, fix: 'check "ceph status" on the nodes, or set "monitors" if the Ceph cluster is external' }]
  }
  const wanted = (isPool ? [get('pool'), get('data-pool')] : [get('fs-name')]).filter((name) => name !== undefined)
  const missing = wanted.filter((name) => !names.includes(name))
  if (missing.length === 0 && names.length > 0) return []
  const needed = missing.length === 0 ? `a Ceph ${kind}` : `the Ceph ${kind} ${missing.join(' and ')}`
  const what = `the storage "${id}" needs ${needed}, but Ceph has ${names.length === 0 ? 'none' : `only ${names.join(', ')}`}`
  const fix = `create the ${kind} first, without adding it as storage, or correct its name in services/proxmox.yaml`
  return [{ what, fix }]
}

/** Pools are listed as names, and file systems as objects. Null for any other output. */
function parseNames(output: string): readonly string[] | null {
  try {
    const items = JSON.parse(output) as readonly (string | { readonly name: string })[]
    return items.map((item) => (typeof item === 'string' ? item : item.name))
  } catch {
    return null
  }
}
