/** Finds the guests of a dead node, and moves their configuration files to where they can be used. */
import type { GuestNameHistory } from '../../bundle/revisions/earlier-guest-names.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import type { Session } from '../../hosts/session.ts'
import { findNewestGuestBackups, listRunningVmids, type GuestBackupLocation } from './newest-backups.ts'
import {
  classifyDeadNodeGuestRecovery,
  type DeadNodeGuestRecoverability,
  type GuestOnDeadNode,
} from './stranded-guests.ts'
import type { ReplacedNodeMembership } from './check-node-replacement.ts'
import { moveGuestConfigsOffDeadNode } from '../../hosts/client/proxmox-cluster.ts'

export interface StrandedGuestConfigMove extends GuestOnDeadNode {
  /** The current path of the guest's configuration file, relative to /etc/pve. */
  readonly from: string
  /** The path that the file must be moved to. Equal to `from` if the file stays. */
  readonly to: string
  /** The newest backup, if the guest's disks are lost. Null if none was found. */
  readonly backup: GuestBackupLocation | null
}

export interface DeadNodeGuestRescuePlan {
  readonly guests: readonly StrandedGuestConfigMove[]
  /** The nodes and storages whose backups could not be listed, each with the reason. */
  readonly queryErrors: readonly string[]
}

const clusterFiles = { storages: 'storage.cfg', jobs: 'replication.cfg', resources: 'ha/resources.cfg' }
const vmlistFile = '.vmlist'

/**
 * Finds the dead node's guests by querying the online nodes. Includes guests whose configuration an earlier run
 * archived, until those guests exist again.
 */
export async function planDeadNodeGuestRescue(
  session: Session,
  { node, onlineNodes, state }: ReplacedNodeMembership,
  archivedPaths: readonly string[],
  lab: GuestNameHistory & { readonly target: LabRendering },
): Promise<DeadNodeGuestRescuePlan> {
  const peer = onlineNodes[0] ?? ''
  const read = async (paths: readonly string[]) => {
    const { texts } = await inspectFilesOnHost(
      peer,
      session,
      [],
      paths.map((path) => `/etc/pve/${path}`),
    )
    return (path: string) => texts[`/etc/pve/${path}`] ?? ''
  }
  const notes = `replaced/${node}/guests`
  const shared = await read([vmlistFile, notes, ...Object.values(clusterFiles)])
  const all = parseVmlist(shared(vmlistFile))
  // Once the new server has joined, the guests under the node's name belong to the new server.
  const onDeadNode = all
    .filter((guest) => guest.node === node && state !== 'joined')
    .map(({ id, kind }) => ({ id, kind, from: `nodes/${node}/${kind}/${id}.conf` }))
  const archived = archivedPaths.flatMap((path) => {
    const [, kind, id = ''] = /^[^/]+\/(lxc|qemu-server)\/([1-9]\d*)\.conf$/.exec(path) ?? []
    const existsAgain = all.some((guest) => guest.id === id)
    return kind === undefined || existsAgain || !path.startsWith(`${node}/`)
      ? []
      : [{ id, kind: kind as GuestOnDeadNode['kind'], from: `replaced/${path}` }]
  })
  const recorded = await parseRecordedGuests(session, peer, shared(notes), all)
  const configText = await read([...onDeadNode, ...archived].map(({ from }) => from))
  const texts = {
    storages: shared(clusterFiles.storages),
    jobs: shared(clusterFiles.jobs),
    resources: shared(clusterFiles.resources),
  }
  const found = [...onDeadNode, ...archived].map(({ id, kind, from }) => {
    const stranded = classifyDeadNodeGuestRecovery({ id, kind }, configText(from), texts, onlineNodes)
    return { ...stranded, from, to: targetConfigPath(stranded, node, from) }
  })
  const others = recorded.filter(({ id }) => !found.some((guest) => guest.id === id))
  const guests = [...found, ...others].toSorted((a, b) => Number(a.id) - Number(b.id))
  const lost = guests
    .filter(({ recoverability }) => recoverability.kind === 'lost')
    .map(({ id, kind }) => ({
      vmid: Number(id),
      tool: kind === 'lxc' ? ('pct' as const) : ('qm' as const),
      name: lab.target.guestOrder?.find(({ vmid }) => vmid === Number(id))?.name ?? null,
    }))
  const { newest, queryErrors } = await findNewestGuestBackups(session, onlineNodes, lost, lab)
  return { guests: guests.map((guest) => ({ ...guest, backup: newest.get(guest.id) ?? null })), queryErrors }
}

type GuestConfigMove = Omit<StrandedGuestConfigMove, 'backup'>

/** Returns the guests that an earlier run recorded, that need no restore, and that have not been started yet. */
async function parseRecordedGuests(
  session: Session,
  peer: string,
  text: string,
  all: ReturnType<typeof parseVmlist>,
): Promise<readonly GuestConfigMove[]> {
  if (text === '') return []
  const running = await listRunningVmids(session, peer)
  return text.split('\n').flatMap((line): readonly GuestConfigMove[] => {
    const [id = '', name = '', kind = '', replicaNode = ''] = line.split(' ')
    const guest = all.find((each) => each.id === id)
    if (guest === undefined || running.has(id)) return []
    const recoverability: DeadNodeGuestRecoverability =
      kind === 'copied' ? { kind, node: replicaNode } : kind === 'managed' ? { kind } : { kind: 'whole' }
    const from = `nodes/${guest.node}/${guest.kind}/${id}.conf`
    return [{ id, kind: guest.kind, name: name === '-' ? '' : name, recoverability, from, to: from }]
  })
}

function formatGuestRecord({ id, name, recoverability }: StrandedGuestConfigMove): readonly string[] {
  if (recoverability.kind === 'lost') return []
  return [
    `${id} ${name === '' ? '-' : name} ${recoverability.kind}${recoverability.kind === 'copied' ? ` ${recoverability.node}` : ''}`,
  ]
}

/**
 * The configuration of a guest without disks is archived, because it would block a restore to the same VMID. "pct
 * restore --force" fails on missing disks (pve-container 6.1, destroy_lxc_container).
 */
function targetConfigPath({ id, kind, recoverability }: GuestOnDeadNode, node: string, from: string): string {
  if (recoverability.kind === 'lost') return `replaced/${node}/${kind}/${id}.conf`
  return recoverability.kind === 'copied' ? `nodes/${recoverability.node}/${kind}/${id}.conf` : from
}

/**
 * Makes an online node move each configuration file, record that the node is being replaced, and revoke the old
 * server's root key, which is still on that server's disks.
 */
export async function rescueGuestsFromDeadNode(
  session: Session,
  { node, onlineNodes }: ReplacedNodeMembership,
  guests: readonly StrandedGuestConfigMove[],
): Promise<void> {
  const moves = guests.filter(({ from, to }) => from !== to)
  await moveGuestConfigsOffDeadNode(session, onlineNodes[0] ?? '', {
    node,
    notes: guests.flatMap(formatGuestRecord),
    moves,
  })
}

const configFolders: Readonly<Record<string, GuestOnDeadNode['kind']>> = { lxc: 'lxc', qemu: 'qemu-server' }

/** Parses /etc/pve/.vmlist, in the format of pmxcfs 9.1.6 (status.c). */
function parseVmlist(text: string): readonly (Pick<GuestOnDeadNode, 'id' | 'kind'> & { readonly node: string })[] {
  const { ids = {} } = (text === '' ? {} : JSON.parse(text)) as {
    readonly ids?: Readonly<Record<string, { readonly node: string; readonly type: string }>>
  }
  return Object.entries(ids).flatMap(([id, { node, type }]) => {
    const kind = configFolders[type]
    return kind === undefined || !/^[1-9]\d*$/.test(id) ? [] : [{ id, kind, node }]
  })
}
