/** What a living node knows of guests: the newest backup of each that it gets at, and which run. */
import { clipped } from '../host/clip.ts'
import { printed } from '../host/commands.ts'
import { garbled } from '../host/garbled.ts'
import type { Session } from '../host/session.ts'
import { askProxmox } from './ask-proxmox.ts'

export interface Backup {
  /** "pbs1:backup/ct/110/2026-12-01T02:30:00Z". */
  readonly volume: string
  /** The node whose own disk it is on; null where all nodes get at it. */
  readonly on: string | null
}

export interface Backups {
  /** By VMID. */
  readonly newest: ReadonlyMap<string, Backup>
  /** What could not be asked, with the reason: there may be more. */
  readonly silent: readonly string[]
}

interface Store {
  readonly node: string
  readonly storage: string
  readonly isShared: boolean
}

/** pvesh, as pve-manager 9.2 has it. */
export async function backupsOf(session: Session, living: readonly string[], ids: readonly string[]): Promise<Backups> {
  if (ids.length === 0) return { newest: new Map(), silent: [] }
  const silent: string[] = []
  const listed = async (node: string, path: string, words: readonly string[]): Promise<readonly Fields[]> => {
    const run = ['pvesh', 'get', `/nodes/${node}/storage${path}`, '--content', 'backup', ...words]
    const answer = await askProxmox(session, node, [...run, '--output-format', 'json'])
    const list = answer.exit === 0 ? listIn(answer.stdout) : null
    if (list === null)
      silent.push(
        `${node}${path.split('/')[1] === undefined ? '' : `, ${path.split('/')[1]}`}: ${clipped(answer.stderr.trim() || 'no list', 200)}`,
      )
    return list ?? []
  }
  const stores: Store[] = []
  for (const node of living) {
    for (const { storage, shared } of await listed(node, '', ['--enabled', '1'])) {
      const isShared = shared === 1
      const isKnown = isShared && stores.some((each) => each.storage === storage)
      if (typeof storage === 'string' && /^[A-Za-z][\w.-]*$/.test(storage) && !isKnown)
        stores.push({ node, storage, isShared })
    }
  }
  const newest = new Map<string, Backup & { readonly at: number }>()
  for (const { node, storage, isShared } of stores) {
    for (const id of ids) {
      for (const { volid, ctime } of await listed(node, `/${storage}/content`, ['--vmid', id])) {
        const at = typeof ctime === 'number' ? ctime : 0
        // It is going to be typed into a shell.
        if (typeof volid !== 'string' || !/^[\w.:/@+=-]+$/.test(volid) || at <= (newest.get(id)?.at ?? -1)) continue
        newest.set(id, { volume: volid, on: isShared ? null : node, at })
      }
    }
  }
  return { newest: new Map([...newest].map(([id, { volume, on }]) => [id, { volume, on }])), silent }
}

/** VMIDs of guests that run, on whatever node. Throws a FailureError if that is not known. */
export async function runningOn(session: Session, node: string): Promise<ReadonlySet<string>> {
  const run = ['pvesh', 'get', '/cluster/resources', '--type', 'vm', '--output-format', 'json']
  const guests = listIn(printed(node, 'pvesh get /cluster/resources', await askProxmox(session, node, run)))
  if (guests === null) throw garbled(node, 'its list of guests is not a JSON list')
  return new Set(guests.flatMap(({ vmid, status }) => (status === 'running' ? [String(vmid)] : [])))
}

type Fields = Readonly<Record<string, unknown>>

/** Null for what is no list of objects. */
function listIn(text: string): readonly Fields[] | null {
  try {
    const value: unknown = JSON.parse(text)
    return Array.isArray(value)
      ? value.filter((each): each is Fields => typeof each === 'object' && each !== null)
      : null
  } catch {
    return null
  }
}
