/**
 * Determines which settings a joining node carries over and which it loses. A join replaces the node's /etc/pve with
 * the cluster's (pve-cluster 9.1.6, Setup.pm finish_join).
 */
import {
  parsePveSectionsById,
  splitPveListValue,
  type PveSection,
} from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import {
  parsePveStorageCfg,
  isStorageOnNode,
  storageDataLocationKey,
} from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { pveSectionConfigFormat } from '../../bundle/entries/pve-formats.ts'
import type { Session } from '../../hosts/session.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { saveEtcPveOnJoiningNode } from '../../hosts/client/proxmox-cluster.ts'
import type { StorageConfig } from '../storages.ts'
import { formatTruncatedList } from '../../../../renderers/shared/words.ts'
import {
  parseUserCfgRecords,
  readPveConfigFiles,
  type PveConfigFiles,
  type PveConfigProblem,
} from './config/config-files.ts'

/** The settings in a node's /etc/pve. */
export interface PveNodeSettings {
  readonly node: string
  readonly config: PveConfigFiles
  /** The lines of root's authorized_keys, except the node's own key and the deployer's. */
  readonly keys: readonly string[]
  /** The paths of other settings files that exist on the node. */
  readonly files: readonly string[]
}

export interface JoinSettings {
  /** By node, the storages that it adds to the cluster after joining, with their new storage.cfg sections. */
  readonly addedStorages: ReadonlyMap<string, readonly Pick<PveSection, 'id' | 'text'>[]>
  readonly objections: readonly PveConfigProblem[]
}

const backupPathPattern = '/var/lib/quorate/adopted/before-join.*'
const keyFile = '/etc/pve/priv/authorized_keys'
const nodeKeyFile = '/root/.ssh/id_rsa.pub'

export async function readPveNodeSettings(session: Session, node: string): Promise<PveNodeSettings> {
  const nodeFiles = [`/etc/pve/nodes/${node}/host.fw`, `/etc/pve/nodes/${node}/pveproxy-ssl.pem`]
  const otherFiles = ['/etc/pve/firewall/cluster.fw', ...nodeFiles, '/etc/pve/notifications.cfg']
  const config = await readPveConfigFiles(session, node)
  const { texts, paths } = await inspectFilesOnHost(node, session, otherFiles, [keyFile, nodeKeyFile])
  // These keys survive the join. The deployer's key is kept in authorized_keys2, and Proxmox VE adds the node's own key
  // to the cluster.
  const retainedKeys = [...(await session.loginKeys(node)), parseKeyBlob(texts[nodeKeyFile] ?? '')]
  const keys = (texts[keyFile] ?? '').split('\n').filter((line) => ![...retainedKeys, ''].includes(parseKeyBlob(line)))
  return { node, config, keys, files: otherFiles.filter((path) => paths[path]?.kind === 'file') }
}

/** Returns the base64 part of an authorized_keys line, or '' for a comment. */
function parseKeyBlob(line: string): string {
  return /^(?!\s*#).*?(?:^|\s)(?:ssh|ecdsa|sk)-\S+\s+([A-Za-z0-9+/=]+)/.exec(line)?.[1] ?? ''
}

/** `cluster` has the cluster's settings, including the changes that the lab is about to write. Pure. */
export function planJoinSettings(cluster: PveNodeSettings, joining: readonly PveNodeSettings[]): JoinSettings {
  const clusterStorages = new Map(parsePveStorageCfg(cluster.config['storage.cfg']))
  const addedStorages = new Map<string, readonly Pick<PveSection, 'id' | 'text'>[]>()
  const objections = joining.flatMap((settings): readonly PveConfigProblem[] => {
    const { node } = settings
    const storages = nodeStorages(settings)
    const unknown = storages.filter(({ id }) => !clusterStorages.has(id))
    const newStorages = unknown.map((storage) => restrictToNodes(storage, joining))
    for (const storage of newStorages) clusterStorages.set(storage.id, storage)
    addedStorages.set(node, newStorages)
    const lost = [
      ...storages.flatMap((storage) => describeLostStorage(storage, clusterStorages, node)),
      ...listAccessEntries(settings).filter((each) => !listAccessEntries(cluster).includes(each)),
      ...settings.keys.filter((line) => !cluster.keys.map(parseKeyBlob).includes(parseKeyBlob(line))).map(describeKey),
      ...[...parsePveSectionsById(settings.config['jobs.cfg']).keys()].map((id) => `the job ${id}`),
      ...settings.files,
    ]
    if (lost.length === 0) return []
    const what = `${node} would lose these settings when it joins the cluster: ${formatTruncatedList(lost, 40)}`
    const fix = `add what you want to keep to the cluster, and remove the rest on ${node}; quorate does not merge users, permissions or keys, because they would apply to the whole cluster, but it saves the node's /etc/pve in ${backupPathPattern} before the join`
    return [{ what, fix, accept: `settings@${node}` }]
  })
  return { addedStorages, objections }
}

function nodeStorages({ node, config }: PveNodeSettings): readonly PveSection[] {
  return [...parsePveSectionsById(config['storage.cfg']).values()].filter((storage) => isStorageOnNode(storage, node))
}

/**
 * Restricts a storage to the joining nodes that have the same definition under its ID. Servers set up by the same
 * installer have such identical definitions.
 */
function restrictToNodes(storage: PveSection, joining: readonly PveNodeSettings[]): PveSection {
  const nodes = joining.filter((settings) => nodeStorages(settings).some((other) => isSameStorage(other, storage)))
  const fields = new Map([['nodes', nodes.map(({ node }) => node).join(',')]])
  return parsePveSectionsById(pveSectionConfigFormat.withFields(storage.text, fields)).get(storage.id) ?? storage
}

function isSameStorage(one: PveSection, other: PveSection): boolean {
  const hasSameData = storageDataLocationKey(one) === storageDataLocationKey(other)
  return one.id === other.id && hasSameData && one.get('server') === other.get('server')
}

function describeLostStorage(storage: PveSection, clusterStorages: StorageConfig, node: string): string[] {
  const inCluster = clusterStorages.get(storage.id)
  if (inCluster === undefined) return []
  const prefix = `the storage "${storage.id}" (${storageDataLocationKey(storage)}; in the cluster this ID is`
  if (!isSameStorage(storage, inCluster)) return [`${prefix} ${storageDataLocationKey(inCluster)})`]
  return isStorageOnNode(inCluster, node) ? [] : [`${prefix} only for ${inCluster.list('nodes').join(', ')})`]
}

function listAccessEntries({ config }: PveNodeSettings): readonly string[] {
  const entries: string[] = []
  for (const kind of ['user', 'token', 'group', 'role', 'pool'])
    for (const [name] of parseUserCfgRecords(config['user.cfg'], kind))
      if (name !== 'root@pam') entries.push(`the ${kind} ${name}`)
  for (const [, path, members = '', roles = ''] of parseUserCfgRecords(config['user.cfg'], 'acl'))
    for (const member of splitPveListValue(members))
      for (const role of splitPveListValue(roles)) entries.push(`the role ${role} of ${member} on ${path}`)
  for (const id of parsePveSectionsById(config['domains.cfg']).keys())
    if (id !== 'pam' && id !== 'pve') entries.push(`the realm ${id}`)
  return entries
}

function describeKey(line: string): string {
  const key = parseKeyBlob(line)
  const comment = line.slice(line.indexOf(key) + key.length).trim()
  return `root's SSH key …${key.slice(-12)}${comment === '' ? '' : ` (${comment})`}`
}

/** Makes the node back up its /etc/pve and record the storages that it will add to the cluster once it is a member. */
export async function saveJoinSettings(session: Session, node: string, { addedStorages }: JoinSettings): Promise<void> {
  await saveEtcPveOnJoiningNode(session, node, addedStorages.get(node) ?? [])
}
