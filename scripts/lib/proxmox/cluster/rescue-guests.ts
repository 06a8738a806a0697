/** Finds the guests of a dead node, and moves their configuration files to where they can be used. */
import type { GuestNameHistory } from '../../bundle/guests/guest-renames.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import type { Session } from '../../hosts/session.ts'
import { moveGuestConfigsOffDeadNode } from '../../hosts/client/proxmox-cluster.ts'
import {
  findOtherOwner,
  parseGuestConfig,
  listConfiguredVolumes,
} from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePveSections, parsePveSectionsById } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { parsePveStorageCfg, isSharedStorageSection } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { findUnlistedStorages, listBackups, findGuestBackups, type BackupOwner } from '../backups.ts'
import { listClusterGuests } from '../guests.ts'
import { createQueryRunner } from '../../hosts/command-runner.ts'
import type { ReplacedNodeMembership } from './check-node-replacement.ts'

export interface GuestOnDeadNode {
  /** The VMID. */
  readonly id: string
  /** The folder under /etc/pve/nodes/NODE that contains the guest's configuration file. */
  readonly kind: 'lxc' | 'qemu-server'
  /** Empty if the configuration has no name. */
  readonly name: string
  readonly recoverability: Recoverability
}

export type Recoverability =
  /** The guest's disks were lost with the node. `storage` is the storage of the first local disk. */
  | { readonly kind: 'lost'; readonly storage: string | null }
  /** Another node has a replica of the guest's disks. */
  | { readonly kind: 'copied'; readonly node: string }
  /** The guest has no disks on the node's local storage. */
  | { readonly kind: 'whole' }
  /** HA manages the guest, so its configuration file must stay where it is. */
  | { readonly kind: 'managed' }

export interface StrandedGuest extends GuestOnDeadNode {
  /** The current path of the guest's configuration file, relative to /etc/pve. */
  readonly from: string
  /** The path that the file must be moved to. Equal to `from` if the file stays. */
  readonly to: string
  /** The newest backup, if the guest's disks are lost. Null if none was found. */
  readonly backup: GuestBackupLocation | null
}

export interface GuestBackupLocation {
  /** The volume ID, for example "pbs1:backup/ct/110/2026-12-01T02:30:00Z". */
  readonly volume: string
  /** The node whose local storage has the backup. Null if the storage is shared. */
  readonly node: string | null
}

export interface RescuePlan {
  readonly guests: readonly StrandedGuest[]
  /** The nodes and storages whose backups could not be listed, each with the reason. */
  readonly queryErrors: readonly string[]
}

type GuestConfigMove = Omit<StrandedGuest, 'backup'>
type ListedGuest = Pick<GuestOnDeadNode, 'id' | 'kind'> & { readonly node: string }

/** The contents of storage.cfg, replication.cfg and ha/resources.cfg, one character per byte. Empty for a missing file. */
type PveClusterConfigTexts = Readonly<Record<'storages' | 'jobs' | 'resources', string>>

/**
 * Finds the dead node's guests by querying the online nodes. Includes guests whose configuration an earlier run
 * archived, until those guests exist again.
 */
export async function planGuestRescue(
  session: Session,
  { node, onlineNodes, state }: ReplacedNodeMembership,
  archivedPaths: readonly string[],
  lab: GuestNameHistory & { readonly target: LabRendering },
): Promise<RescuePlan> {
  const peer = onlineNodes[0] ?? ''
  const notesFile = `replaced/${node}/guests`
  const sharedFiles = ['.vmlist', notesFile, 'storage.cfg', 'replication.cfg', 'ha/resources.cfg']
  const textOf = await readPveFiles(session, peer, sharedFiles)
  const all = parseVmlist(textOf('.vmlist'))
  // Once the new server has joined, the guests under the node's name belong to the new server.
  const onDeadNode = all.filter((guest) => guest.node === node && state !== 'joined')
  const stranded = onDeadNode.map(({ id, kind }) => ({ id, kind, from: `nodes/${node}/${kind}/${id}.conf` }))
  for (const path of archivedPaths) {
    const [, kind, id = ''] = /^[^/]+\/(lxc|qemu-server)\/([1-9]\d*)\.conf$/.exec(path) ?? []
    if (kind === undefined || all.some((guest) => guest.id === id) || !path.startsWith(`${node}/`)) continue
    stranded.push({ id, kind: kind as GuestOnDeadNode['kind'], from: `replaced/${path}` })
  }
  const notes = textOf(notesFile)
  const recorded = notes === '' ? [] : parseNotes(notes, all, await listRunningVmids(session, peer))
  const clusterFiles = {
    storages: textOf('storage.cfg'),
    jobs: textOf('replication.cfg'),
    resources: textOf('ha/resources.cfg'),
  }
  const configFiles = stranded.map(({ from }) => from)
  const configOf = await readPveFiles(session, peer, configFiles)
  const found = stranded.map(({ from, ...listed }) => {
    const guest = classifyStrandedGuest(listed, configOf(from), clusterFiles, onlineNodes)
    return { ...guest, from, to: targetConfigPath(guest, node, from) }
  })
  const others = recorded.filter(({ id }) => !found.some((guest) => guest.id === id))
  const guests = [...found, ...others].toSorted((a, b) => Number(a.id) - Number(b.id))
  const lost: BackupOwner[] = []
  for (const { id, kind } of guests.filter(({ recoverability }) => recoverability.kind === 'lost')) {
    const name = lab.target.guestOrder?.find(({ vmid }) => vmid === Number(id))?.name ?? null
    lost.push({ vmid: Number(id), tool: kind === 'lxc' ? 'pct' : 'qm', name })
  }
  const { newest, queryErrors } = await findNewestGuestBackups(session, onlineNodes, lost, lab)
  return { guests: guests.map((guest) => ({ ...guest, backup: newest.get(guest.id) ?? null })), queryErrors }
}

/** Returns a lookup of the texts by path, relative to /etc/pve. A missing file is empty. */
async function readPveFiles(
  session: Session,
  node: string,
  files: readonly string[],
): Promise<(file: string) => string> {
  const paths = files.map((file) => `/etc/pve/${file}`)
  const { texts } = await inspectFilesOnHost(node, session, [], paths)
  return (file) => texts[`/etc/pve/${file}`] ?? ''
}

/**
 * Makes an online node move each configuration file, record that the node is being replaced, and revoke the old
 * server's root key, which is still on that server's disks.
 */
export async function rescueGuestsFromDeadNode(
  session: Session,
  { node, onlineNodes }: ReplacedNodeMembership,
  guests: readonly StrandedGuest[],
): Promise<void> {
  const moves = guests.filter(({ from, to }) => from !== to)
  const notes: string[] = []
  for (const { id, name, recoverability } of guests) {
    const replicaNode = recoverability.kind === 'copied' ? ` ${recoverability.node}` : ''
    if (recoverability.kind !== 'lost') notes.push(`${id} ${name || '-'} ${recoverability.kind}${replicaNode}`)
  }
  await moveGuestConfigsOffDeadNode(session, onlineNodes[0] ?? '', { node, notes, moves })
}

/** Returns the guests that an earlier run recorded, that need no restore, and that have not been started yet. */
function parseNotes(text: string, all: readonly ListedGuest[], running: ReadonlySet<string>): GuestConfigMove[] {
  return text.split('\n').flatMap((line) => {
    const [id = '', name = '', kind = '', replicaNode = ''] = line.split(' ')
    const guest = all.find((each) => each.id === id)
    if (guest === undefined || running.has(id)) return []
    const recoverability: Recoverability =
      kind === 'copied' ? { kind, node: replicaNode } : { kind: kind === 'managed' ? kind : 'whole' }
    const from = `nodes/${guest.node}/${guest.kind}/${id}.conf`
    return { id, kind: guest.kind, name: name === '-' ? '' : name, recoverability, from, to: from }
  })
}

/** Lists the VMIDs of the running guests on all nodes of the cluster. Throws a FailureError if the query fails. */
export async function listRunningVmids(session: Session, node: string): Promise<ReadonlySet<string>> {
  const guests = await listClusterGuests(createQueryRunner(session), node)
  return new Set(guests.flatMap(({ vmid, isRunning }) => (isRunning ? [String(vmid)] : [])))
}

const configFolders: Readonly<Record<string, GuestOnDeadNode['kind']>> = { lxc: 'lxc', qemu: 'qemu-server' }

/** Parses /etc/pve/.vmlist, in the format of pmxcfs 9.1.6 (status.c). */
function parseVmlist(text: string): readonly ListedGuest[] {
  const { ids = {} } = (text === '' ? {} : JSON.parse(text)) as {
    readonly ids?: Readonly<Record<string, { readonly node: string; readonly type: string }>>
  }
  return Object.entries(ids).flatMap(([id, { node, type }]) => {
    const kind = configFolders[type]
    return kind === undefined || !/^[1-9]\d*$/.test(id) ? [] : [{ id, kind, node }]
  })
}

/** `text` is the guest's configuration file. */
export function classifyStrandedGuest(
  guest: Pick<GuestOnDeadNode, 'id' | 'kind'>,
  text: string,
  clusterFiles: PveClusterConfigTexts,
  onlineNodes: readonly string[],
): GuestOnDeadNode {
  const { current } = parseGuestConfig(text)
  const name = current.find(({ key }) => key === 'hostname' || key === 'name')?.value ?? ''
  const classify = (recoverability: Recoverability) => ({ ...guest, name, recoverability })
  if (parsePveSectionsById(clusterFiles.resources).has(guest.id)) return classify({ kind: 'managed' })
  const shared = [...parsePveStorageCfg(clusterFiles.storages).values()].filter(isSharedStorageSection)
  const local = listConfiguredVolumes(current).filter(({ key, source, storage, properties }) => {
    const isDisk = !key.startsWith('unused') && source !== 'none' && properties.get('media') !== 'cdrom'
    return isDisk && !shared.some(({ id }) => id === storage)
  })
  if (local.length === 0) return classify({ kind: 'whole' })
  const isReplicated = local.every(
    (disk) => disk.properties.get('replicate') !== '0' && findOtherOwner(disk, Number(guest.id)) === undefined,
  )
  const jobs = parsePveSections(clusterFiles.jobs).filter(({ id }) => id.replace(/-\d+$/, '') === guest.id)
  // Removing a job deletes its replicas.
  const job = jobs.find(({ get, value }) => get('remove_job') === undefined && onlineNodes.includes(value('target')))
  if (isReplicated && job !== undefined) return classify({ kind: 'copied', node: job.value('target') })
  return classify({ kind: 'lost', storage: local[0]?.storage ?? null })
}

/**
 * The configuration of a guest without disks is archived, because it would block a restore to the same VMID. "pct
 * restore --force" fails on missing disks (pve-container 6.1, destroy_lxc_container).
 */
function targetConfigPath({ id, kind, recoverability }: GuestOnDeadNode, node: string, from: string): string {
  if (recoverability.kind === 'lost') return `replaced/${node}/${kind}/${id}.conf`
  return recoverability.kind === 'copied' ? `nodes/${recoverability.node}/${kind}/${id}.conf` : from
}

export interface NewestGuestBackups {
  /** The newest backup of each guest, by VMID. */
  readonly newest: ReadonlyMap<string, GuestBackupLocation>
  /** The nodes and storages that could not be queried, each with the reason. They may have more backups. */
  readonly queryErrors: readonly string[]
}

/** Searches all enabled backup storages of the given nodes. */
export async function findNewestGuestBackups(
  session: Session,
  onlineNodes: readonly string[],
  guests: readonly BackupOwner[],
  history?: GuestNameHistory,
): Promise<NewestGuestBackups> {
  if (guests.length === 0) return { newest: new Map(), queryErrors: [] }
  const commands = createQueryRunner(session)
  const vmids = guests.map(({ vmid }) => vmid)
  const catalog = await listBackups(commands, onlineNodes, vmids)
  const newest = new Map<string, GuestBackupLocation>()
  for (const guest of guests) {
    const [backup] = await findGuestBackups(commands, guest, catalog.backups, history)
    if (backup !== undefined)
      newest.set(String(guest.vmid), { volume: backup.id, node: backup.isShared ? null : backup.node })
  }
  return { newest, queryErrors: (await findUnlistedStorages(commands, catalog, onlineNodes)).map(({ why }) => why) }
}
