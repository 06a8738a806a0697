/** Runs Proxmox VE's own parsers and HA rule checks on the merged files, before any is written. */
import type { PveConfigFileSection } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import {
  parsePveStorageCfg,
  isStorageOnNode,
  storageDataLocationKey,
} from '../../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { truncateOutput } from '../../../hosts/truncate-output.ts'
import { runBatchedHostCommands } from '../../../hosts/probe.ts'
import type { Session } from '../../../hosts/session.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import { pveConfigFileNames, type PveConfigChange, type PveConfigProblem } from './config-files.ts'
import { runPveConfigParsersOnNode } from '../../../hosts/client/proxmox-cluster.ts'

export interface PveConfigCheckResult {
  readonly objections: readonly PveConfigProblem[]
  readonly warnings: readonly string[]
}

/**
 * Parser messages that match this pattern are only warnings. A missing user may appear later through a realm sync. A
 * missing role or group is normal, because the API itself deletes them without checking the permissions that use them.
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
  const messages = await runPveConfigParsersOnNode(session, node, { nodes, files })
  if (messages === null) return null
  // The parser quotes lines that it does not understand, and these may hold the client secret of any realm.
  const complaints = messages.map(({ file, message }) => ({
    name: file,
    message: truncateOutput(message.trim().replace(/(client-key\s)[^]*/, '$1<not shown>'), 300),
  }))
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
  const old = parsePveStorageCfg(change.before['storage.cfg'])
  const newStorages = [...parsePveStorageCfg(change.after['storage.cfg']).values()].filter((storage) => {
    const previous = old.get(storage.id)
    return previous === undefined || storageDataLocationKey(previous) !== storageDataLocationKey(storage)
  })
  const found = await mapConcurrently(newStorages, async (storage) => {
    const command = poolLookupCommand(storage)
    const storageNodes = command === null ? [] : nodes.filter((node) => isStorageOnNode(storage, node))
    const exitCodes = await mapConcurrently(
      storageNodes,
      async (node) => (await runBatchedHostCommands(node, session, [command ?? []]))[0]?.exit,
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

function poolLookupCommand({ type, get }: PveConfigFileSection): readonly string[] | null {
  if (type === 'zfspool') return ['zfs', 'list', '-H', '-o', 'name', get('pool') ?? '']
  if (type === 'lvm') return ['vgs', get('vgname') ?? '']
  return type === 'lvmthin' ? ['lvs', `${get('vgname')}/${get('thinpool')}`] : null
}
