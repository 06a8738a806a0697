/** Runs Proxmox VE's own parsers and HA rule checks on the merged files, before any is written. */
import { truncateOutput } from '../../host/truncate-output.ts'
import { runBatchedCommands } from '../../host/probe.ts'
import type { Session } from '../../host/session.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  pveConfigFileNames,
  type PveConfigChange,
  type PveConfigObjection,
  type ClusterConfigSection,
} from './config-files.ts'
import { isStorageOnNode, parseStorages, storageLocation } from './storages.ts'
import { runConfigParsers } from '../../host/client/proxmox-cluster.ts'

export interface PveConfigCheckResult {
  readonly objections: readonly PveConfigObjection[]
  readonly warnings: readonly string[]
}

/**
 * These messages are only warnings, because a user may appear later through a realm sync, and the API itself deletes
 * roles and groups without checking permissions that use them.
 */
const harmlessMessage = /^user config - ignore invalid (?:group member|acl )/

/**
 * `nodes` are the nodes of the cluster. Returns null if the node lacks Proxmox VE's Perl modules, as test doubles do.
 */
export async function checkWithPveParsers(
  session: Session,
  change: PveConfigChange,
  nodes: readonly string[],
): Promise<PveConfigCheckResult | null> {
  const { node, before, after } = change
  const changed = pveConfigFileNames.filter((name) => before[name] !== after[name])
  const files = changed.map((name) => ({ name, before: before[name], after: after[name] }))
  const messages = await runConfigParsers(session, node, { nodes, files })
  if (messages === null) return null
  const complaints = messages.map(({ file, message }) => ({ name: file, message: truncateOutput(message.trim(), 300) }))
  const objections = complaints
    .filter(({ message }) => !harmlessMessage.test(message))
    .map(({ name, message }) => ({
      what: `Proxmox VE would not accept /etc/pve/${name}: ${message}`,
      fix: 'correct the entry in services/proxmox.yaml, or the conflicting entry in the web interface',
    }))
  const warnings = complaints.filter(({ message }) => harmlessMessage.test(message))
  return { objections, warnings: warnings.map(({ name, message }) => `Proxmox VE warns about ${name}: ${message}`) }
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
  const old = parseStorages(change.before['storage.cfg'])
  const newStorages = [...parseStorages(change.after['storage.cfg']).values()].filter((storage) => {
    const previous = old.get(storage.id)
    return previous === undefined || storageLocation(previous) !== storageLocation(storage)
  })
  const found = await mapConcurrently(newStorages, async (storage) => {
    const command = poolLookupCommand(storage)
    const storageNodes = command === null ? [] : nodes.filter((node) => isStorageOnNode(storage, node))
    const exitCodes = await mapConcurrently(
      storageNodes,
      async (node) => (await runBatchedCommands(node, session, [command ?? []]))[0]?.exit,
    )
    const missingOn = storageNodes.filter((_, index) => exitCodes[index] !== 0)
    const what = `the storage "${storage.id}" uses ${command?.at(-1)}, which "${command?.join(' ')}" does not find on ${missingOn.join(', ')}`
    return missingOn.length === 0 ? [] : [{ what, isNowhere: missingOn.length === storageNodes.length }]
  })
  const fix = 'create the pool first, or correct its name in services/proxmox.yaml'
  return {
    objections: found.flat().flatMap(({ what, isNowhere }) => (isNowhere ? [{ what, fix }] : [])),
    warnings: found
      .flat()
      .flatMap(({ what, isNowhere }) => (isNowhere ? [] : [`${what}; list the nodes that have it under "nodes"`])),
  }
}

function poolLookupCommand({ type, get }: ClusterConfigSection): readonly string[] | null {
  if (type === 'zfspool') return ['zfs', 'list', '-H', '-o', 'name', get('pool') ?? '']
  if (type === 'lvm') return ['vgs', get('vgname') ?? '']
  return type === 'lvmthin' ? ['lvs', `${get('vgname')}/${get('thinpool')}`] : null
}
