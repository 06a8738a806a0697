/** A join replaces the node's /etc/pve with the cluster's (pve-cluster 9.1.6, Setup.pm finish_join). What is carried over, and what is lost. */
import { sections } from '../../bundle/entries/sections.ts'
import type { Session } from '../host/session.ts'
import { lookAt } from '../state/inspect.ts'
import {
  abbreviate,
  parseRecords,
  parseSections,
  readConfig,
  splitList,
  type Config,
  type Objection,
  type Section,
} from './config/config-files.ts'
import { isOnNode, parseStorages, storageLocation } from './config/storages.ts'
import { saveNodeSettings } from '../host/client/proxmox-cluster.ts'

/** What a node has in its /etc/pve. */
export interface NodeSettings {
  readonly node: string
  readonly config: Config
  /** The lines of root's authorized_keys, without the node's own key and the deployer's. */
  readonly keys: readonly string[]
  /** Other files that hold settings. */
  readonly files: readonly string[]
}

export interface JoinPlan {
  /** By node, the storages that it adds to the cluster after its join, with their new sections. */
  readonly carried: ReadonlyMap<string, readonly Pick<Section, 'id' | 'text'>[]>
  readonly objections: readonly Objection[]
}

const savedIn = '/var/lib/quorate/adopted/before-join.*'
const [keyFile, ownKeyFile] = ['/etc/pve/priv/authorized_keys', '/root/.ssh/id_rsa.pub']

export async function readNodeSettings(session: Session, node: string): Promise<NodeSettings> {
  const others = [
    '/etc/pve/firewall/cluster.fw',
    `/etc/pve/nodes/${node}/host.fw`,
    `/etc/pve/nodes/${node}/pveproxy-ssl.pem`,
    '/etc/pve/notifications.cfg',
  ]
  const config = await readConfig(session, node)
  const { texts, paths } = await lookAt(node, session, others, [keyFile, ownKeyFile])
  // The deployer's key is kept in authorized_keys2, and Proxmox VE adds the node's own to the cluster.
  const kept = [...(await session.ownKeys(node)), keyOf(texts[ownKeyFile] ?? '')]
  const keys = (texts[keyFile] ?? '').split('\n').filter((line) => ![...kept, ''].includes(keyOf(line)))
  return { node, config, keys, files: others.filter((path) => paths[path]?.kind === 'file') }
}

/** The base64 part of a line of authorized_keys; empty for a comment. */
function keyOf(line: string): string {
  return /^(?!\s*#).*?(?:^|\s)(?:ssh|ecdsa|sk)-\S+\s+([A-Za-z0-9+/=]+)/.exec(line)?.[1] ?? ''
}

/** `cluster`: its settings, with what the lab is about to write. Pure. */
export function planJoins(cluster: NodeSettings, joining: readonly NodeSettings[]): JoinPlan {
  const known = new Map(parseStorages(cluster.config['storage.cfg']))
  const carried = new Map<string, readonly Pick<Section, 'id' | 'text'>[]>()
  const objections = joining.flatMap((settings): readonly Objection[] => {
    const { node } = settings
    const own = ownStorages(settings)
    const fresh = own.filter(({ id }) => !known.has(id)).map((storage) => restrict(storage, joining))
    for (const storage of fresh) known.set(storage.id, storage)
    carried.set(node, fresh)
    const lost = [
      ...own.flatMap((storage) => describeLostStorage(storage, known.get(storage.id), node)),
      ...listAccess(settings).filter((each) => !listAccess(cluster).includes(each)),
      ...settings.keys.filter((line) => !cluster.keys.map(keyOf).includes(keyOf(line))).map(describeKey),
      ...[...parseSections(settings.config['jobs.cfg']).keys()].map((id) => `the job ${id}`),
      ...settings.files,
    ]
    if (lost.length === 0) return []
    const what = `${node} would lose these when it joins the cluster: ${abbreviate(lost, 40)}`
    const fix = `add to the cluster what has to stay, and remove the rest on ${node}; quorate does not merge users, permissions or keys, because they would apply to the whole cluster, and it saves the node's /etc/pve in ${savedIn} before the join`
    return [{ what, fix, accept: `settings@${node}` }]
  })
  return { carried, objections }
}

function ownStorages({ node, config }: NodeSettings): readonly Section[] {
  return [...parseSections(config['storage.cfg']).values()].filter((storage) => isOnNode(storage, node))
}

/** To those joining nodes that have the same storage under this ID, as servers from one installer do. */
function restrict(storage: Section, joining: readonly NodeSettings[]): Section {
  const nodes = joining.filter((settings) => ownStorages(settings).some((other) => isSameStorage(other, storage)))
  const text = sections.withFields(storage.text, new Map([['nodes', nodes.map(({ node }) => node).join(',')]]))
  return parseSections(text).get(storage.id) ?? storage
}

function isSameStorage(one: Section, other: Section): boolean {
  return (
    one.id === other.id && storageLocation(one) === storageLocation(other) && one.get('server') === other.get('server')
  )
}

function describeLostStorage(storage: Section, inCluster: Section | undefined, node: string): readonly string[] {
  if (inCluster === undefined) return []
  const lead = `the storage "${storage.id}" (${storageLocation(storage)}; in the cluster this ID is`
  if (!isSameStorage(storage, inCluster)) return [`${lead} ${storageLocation(inCluster)})`]
  return isOnNode(inCluster, node) ? [] : [`${lead} only for ${inCluster.list('nodes').join(', ')})`]
}

function listAccess({ config }: NodeSettings): readonly string[] {
  const users = config['user.cfg']
  const named = ['user', 'token', 'group', 'role', 'pool'].flatMap((kind) =>
    parseRecords(users, kind).flatMap(([name]) => (name === 'root@pam' ? [] : [`the ${kind} ${name}`])),
  )
  const permissions = parseRecords(users, 'acl').flatMap(([, path, who = '', roles = '']) =>
    splitList(who).flatMap((member) => splitList(roles).map((role) => `the role ${role} of ${member} on ${path}`)),
  )
  const realms = [...parseSections(config['domains.cfg']).keys()].filter((id) => id !== 'pam' && id !== 'pve')
  return [...named, ...permissions, ...realms.map((id) => `the realm ${id}`)]
}

function describeKey(line: string): string {
  const key = keyOf(line)
  const comment = line.slice(line.indexOf(key) + key.length).trim()
  return `root's SSH key …${key.slice(-12)}${comment === '' ? '' : ` (${comment})`}`
}

/** Has the node save its /etc/pve, and note the storages that it adds to the cluster once it is a member. */
export async function saveBeforeJoin(session: Session, node: string, { carried }: JoinPlan): Promise<void> {
  await saveNodeSettings(session, node, carried.get(node) ?? [])
}
