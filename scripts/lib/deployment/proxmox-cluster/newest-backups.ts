/** Queries the online nodes for the newest backup of each guest, and for the guests that are running. */
import { truncateOutput } from '../host/truncate-output.ts'
import { requireCommandSuccess } from '../host/command-runner.ts'
import { createMalformedHostReplyError } from '../host/malformed-reply.ts'
import type { Session } from '../host/session.ts'
import { runReadOnlyPveCommand } from './run-pve-query.ts'

export interface GuestBackupLocation {
  /** The volume ID, for example "pbs1:backup/ct/110/2026-12-01T02:30:00Z". */
  readonly volume: string
  /** The node whose local storage has the backup. Null if the storage is shared. */
  readonly on: string | null
}

export interface NewestGuestBackups {
  /** The newest backup of each guest, by VMID. */
  readonly newest: ReadonlyMap<string, GuestBackupLocation>
  /** The nodes and storages that could not be queried, each with the reason. They may have more backups. */
  readonly queryErrors: readonly string[]
}

interface BackupStorage {
  readonly node: string
  readonly storage: string
  readonly isShared: boolean
}

/** Searches all enabled backup storages of the given nodes. Written for the pvesh of pve-manager 9.2. */
export async function findNewestGuestBackups(
  session: Session,
  onlineNodes: readonly string[],
  vmids: readonly string[],
): Promise<NewestGuestBackups> {
  if (vmids.length === 0) return { newest: new Map(), queryErrors: [] }
  const queryErrors: string[] = []
  const queryStorage = async (node: string, path: string, args: readonly string[]): Promise<readonly JsonObject[]> => {
    const command = ['pvesh', 'get', `/nodes/${node}/storage${path}`, '--content', 'backup', ...args]
    const result = await runReadOnlyPveCommand(session, node, [...command, '--output-format', 'json'])
    const list = result.exit === 0 ? parseObjectList(result.stdout) : null
    if (list === null)
      queryErrors.push(
        `${node}${path.split('/')[1] === undefined ? '' : `, ${path.split('/')[1]}`}: ${truncateOutput(result.stderr.trim() || 'no list', 200)}`,
      )
    return list ?? []
  }
  const backupStorages: BackupStorage[] = []
  for (const node of onlineNodes) {
    for (const { storage, shared } of await queryStorage(node, '', ['--enabled', '1'])) {
      const isShared = shared === 1
      const isKnown = isShared && backupStorages.some((each) => each.storage === storage)
      if (typeof storage === 'string' && /^[A-Za-z][\w.-]*$/.test(storage) && !isKnown)
        backupStorages.push({ node, storage, isShared })
    }
  }
  const newest = new Map<string, GuestBackupLocation & { readonly at: number }>()
  for (const { node, storage, isShared } of backupStorages) {
    for (const id of vmids) {
      for (const { volid, ctime } of await queryStorage(node, `/${storage}/content`, ['--vmid', id])) {
        const at = typeof ctime === 'number' ? ctime : 0
        // Accept only safe characters, because the volume ID ends up in a shell command for the user.
        if (typeof volid !== 'string' || !/^[\w.:/@+=-]+$/.test(volid) || at <= (newest.get(id)?.at ?? -1)) continue
        newest.set(id, { volume: volid, on: isShared ? null : node, at })
      }
    }
  }
  return { newest: new Map([...newest].map(([id, { volume, on }]) => [id, { volume, on }])), queryErrors }
}

/** Lists the VMIDs of the running guests on all nodes of the cluster. Throws a FailureError if the query fails. */
export async function listRunningVmids(session: Session, node: string): Promise<ReadonlySet<string>> {
  const command = ['pvesh', 'get', '/cluster/resources', '--type', 'vm', '--output-format', 'json']
  const guests = parseObjectList(
    requireCommandSuccess(node, 'pvesh get /cluster/resources', await runReadOnlyPveCommand(session, node, command)),
  )
  if (guests === null) throw createMalformedHostReplyError(node, 'its list of guests is not a JSON list')
  return new Set(guests.flatMap(({ vmid, status }) => (status === 'running' ? [String(vmid)] : [])))
}

type JsonObject = Readonly<Record<string, unknown>>

/** Returns null if the text is not a JSON array. */
function parseObjectList(text: string): readonly JsonObject[] | null {
  try {
    const value: unknown = JSON.parse(text)
    return Array.isArray(value)
      ? value.filter((each): each is JsonObject => typeof each === 'object' && each !== null)
      : null
  } catch {
    return null
  }
}
