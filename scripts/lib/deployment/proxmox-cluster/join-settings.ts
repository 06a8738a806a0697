/**
 * Determines which settings a joining node carries over and which it loses. A join replaces the node's /etc/pve with
 * the cluster's (pve-cluster 9.1.6, Setup.pm finish_join).
 */
import { sectionFormat } from '../../bundle/entries/section-format.ts'
import type { Session } from '../host/session.ts'
import { inspectFiles } from '../state/inspect.ts'
import {
  formatTruncatedList,
  parseUserCfgRecords,
  parsePveSectionsById,
  readPveConfigFiles,
  splitPveList,
  type PveConfigFiles,
  type PveConfigObjection,
  type ClusterConfigSection,
} from './config/config-files.ts'
import { isStorageOnNode, parseStorages, storageLocation } from './config/storages.ts'
import { saveNodeSettings } from '../host/client/proxmox-cluster.ts'

/** The settings in a node's /etc/pve. */
export interface PveNodeSettings {
  readonly node: string
  readonly config: PveConfigFiles
  /** The lines of root's authorized_keys, except the node's own key and the deployer's. */
  readonly keys: readonly string[]
  /** The paths of other settings files that exist on the node. */
  readonly files: readonly string[]
}

export interface JoinCarryOverPlan {
  /** By node, the storages that it adds to the cluster after joining, with their new storage.cfg sections. */
  readonly carried: ReadonlyMap<string, readonly Pick<ClusterConfigSection, 'id' | 'text'>[]>
  readonly objections: readonly PveConfigObjection[]
}

const backupPathPattern = '/var/lib/quorate/adopted/before-join.*'
const [keyFile, nodeKeyFile] = ['/etc/pve/priv/authorized_keys', '/root/.ssh/id_rsa.pub']

export async function readNodeSettings(session: Session, node: string): Promise<PveNodeSettings> {
  const otherFiles = [
    '/etc/pve/firewall/cluster.fw',
    `/etc/pve/nodes/${node}/host.fw`,
    `/etc/pve/nodes/${node}/pveproxy-ssl.pem`,
    '/etc/pve/notifications.cfg',
  ]
  const config = await readPveConfigFiles(session, node)
  const { texts, paths } = await inspectFiles(node, session, otherFiles, [keyFile, nodeKeyFile])
  // These keys survive the join. The deployer's key is kept in authorized_keys2, and Proxmox VE adds the node's own key
  // to the cluster.
  const kept = [...(await session.loginKeys(node)), parseKeyBlob(texts[nodeKeyFile] ?? '')]
  const keys = (texts[keyFile] ?? '').split('\n').filter((line) => ![...kept, ''].includes(parseKeyBlob(line)))
  return { node, config, keys, files: otherFiles.filter((path) => paths[path]?.kind === 'file') }
}

/** Returns the base64 part of an authorized_keys line, or '' for a comment. */
function parseKeyBlob(line: string): string {
  return /^(?!\s*#).*?(?:^|\s)(?:ssh|ecdsa|sk)-\S+\s+([A-Za-z0-9+/=]+)/.exec(line)?.[1] ?? ''
}

/** `cluster` has the cluster's settings, including the changes that the lab is about to write. Pure. */
export function planJoinCarryOver(cluster: PveNodeSettings, joining: readonly PveNodeSettings[]): JoinCarryOverPlan {
  const clusterStorages = new Map(parseStorages(cluster.config['storage.cfg']))
  const carried = new Map<string, readonly Pick<ClusterConfigSection, 'id' | 'text'>[]>()
  const objections = joining.flatMap((settings): readonly PveConfigObjection[] => {
    const { node } = settings
    const storages = nodeStorages(settings)
    const newStorages = storages
      .filter(({ id }) => !clusterStorages.has(id))
      .map((storage) => restrictToNodes(storage, joining))
    for (const storage of newStorages) clusterStorages.set(storage.id, storage)
    carried.set(node, newStorages)
    const lost = [
      ...storages.flatMap((storage) => describeLostStorage(storage, clusterStorages.get(storage.id), node)),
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
  return { carried, objections }
}

function nodeStorages({ node, config }: PveNodeSettings): readonly ClusterConfigSection[] {
  return [...parsePveSectionsById(config['storage.cfg']).values()].filter((storage) => isStorageOnNode(storage, node))
}

/**
 * Restricts a storage to the joining nodes that define the same storage under this ID, as servers set up by the same
 * installer do.
 */
function restrictToNodes(storage: ClusterConfigSection, joining: readonly PveNodeSettings[]): ClusterConfigSection {
  const nodes = joining.filter((settings) => nodeStorages(settings).some((other) => isSameStorage(other, storage)))
  const text = sectionFormat.withFields(storage.text, new Map([['nodes', nodes.map(({ node }) => node).join(',')]]))
  return parsePveSectionsById(text).get(storage.id) ?? storage
}

function isSameStorage(one: ClusterConfigSection, other: ClusterConfigSection): boolean {
  return (
    one.id === other.id && storageLocation(one) === storageLocation(other) && one.get('server') === other.get('server')
  )
}

function describeLostStorage(
  storage: ClusterConfigSection,
  inCluster: ClusterConfigSection | undefined,
  node: string,
): readonly string[] {
  if (inCluster === undefined) return []
  const prefix = `the storage "${storage.id}" (${storageLocation(storage)}; in the cluster this ID is`
  if (!isSameStorage(storage, inCluster)) return [`${prefix} ${storageLocation(inCluster)})`]
  return isStorageOnNode(inCluster, node) ? [] : [`${prefix} only for ${inCluster.list('nodes').join(', ')})`]
}

function listAccessEntries({ config }: PveNodeSettings): readonly string[] {
  const users = config['user.cfg']
  const named = ['user', 'token', 'group', 'role', 'pool'].flatMap((kind) =>
    parseUserCfgRecords(users, kind).flatMap(([name]) => (name === 'root@pam' ? [] : [`the ${kind} ${name}`])),
  )
  const permissions = parseUserCfgRecords(users, 'acl').flatMap(([, path, members = '', roles = '']) =>
    splitPveList(members).flatMap((member) =>
      splitPveList(roles).map((role) => `the role ${role} of ${member} on ${path}`),
    ),
  )
  const realms = [...parsePveSectionsById(config['domains.cfg']).keys()].filter((id) => id !== 'pam' && id !== 'pve')
  return [...named, ...permissions, ...realms.map((id) => `the realm ${id}`)]
}

function describeKey(line: string): string {
  const key = parseKeyBlob(line)
  const comment = line.slice(line.indexOf(key) + key.length).trim()
  return `root's SSH key …${key.slice(-12)}${comment === '' ? '' : ` (${comment})`}`
}

/** Makes the node back up its /etc/pve and record the storages that it will add to the cluster once it is a member. */
export async function saveSettingsBeforeJoin(
  session: Session,
  node: string,
  { carried }: JoinCarryOverPlan,
): Promise<void> {
  await saveNodeSettings(session, node, carried.get(node) ?? [])
}
