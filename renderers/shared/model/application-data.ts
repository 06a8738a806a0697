/**
 * Predicts from the lab which data a host saves before an update. The host decides by the containers' actual mounts, in
 * ../applications/mounts.sh.
 */
import mountsScript from '../applications/mounts.sh'
import { unique } from '../collections.ts'
import type { Application, ApplicationMount } from './application.ts'

type ServiceMount = ApplicationMount & { readonly service: string }

/** A volume or a folder, which several services may mount. */
export interface DataStore {
  readonly mounts: readonly ServiceMount[]
  /** Its path on the host, unless Docker chooses that. */
  readonly path: string | undefined
  /** Why it is never copied. Undefined for the application's own data. */
  readonly obstacle: 'external' | 'share' | 'outside' | 'shared' | 'read-only' | 'system' | undefined
  /** The other applications that use it. */
  readonly users: readonly string[]
}

/** `neighbors` are the other applications of the host. */
export function listDataStores(app: Application, neighbors: readonly Application[]): readonly DataStore[] {
  const own = listMounts(app)
  const foreign = neighbors.flatMap((each) => listMounts(each).map((mount) => ({ ...mount, user: each.name })))
  const all = [...own, ...foreign.flatMap((other) => listSharedSubfolders(own, other, app.path))]
  const groups = Map.groupBy(all, ({ source, service, target }) => source || `${service}:${target}`)
  return [...groups.values()].map((mounts) => {
    const mount = mounts.find(({ isWritable }) => isWritable) ?? mounts[0]!
    const users = unique(foreign.filter((other) => usesData(other, mount, app.path)).map(({ user }) => user))
    const obstacle = findObstacle(mount, app.path) ?? (users.length > 0 ? 'shared' : undefined)
    return { mounts, path: findHostPath(mount), obstacle, users }
  })
}

function listMounts({ services }: Application): readonly ServiceMount[] {
  return services.flatMap(({ name, mounts }) => mounts.map((mount) => ({ ...mount, service: name })))
}

/** If another application mounts a subfolder of the data, only that subfolder is left out. */
function listSharedSubfolders(
  own: readonly ServiceMount[],
  other: ApplicationMount,
  folder: string,
): readonly ServiceMount[] {
  const source = findHostPath(other)
  return own.flatMap((mount) => {
    const path = findHostPath(mount)
    if (source === path || !isAtOrBelow(source, path) || findObstacle(mount, folder) !== undefined) return []
    const target = `${mount.target}${source!.slice(path!.length)}`
    return { kind: 'bind' as const, source: source!, target, isWritable: true, service: mount.service }
  })
}

/** The host copies what the old containers mount, and what the new ones will. */
export function listUpdatedStores(
  old: Application,
  next: Application,
  neighbors: readonly Application[],
): readonly DataStore[] {
  return listDataStores({ ...next, services: [...old.services, ...next.services] }, neighbors)
}

/** `save` is that of the new version. A folder is copied with the mounted folders below it. */
export function selectSavedStores(stores: readonly DataStore[], save: Application['save']): readonly DataStore[] {
  const own = stores.filter(({ obstacle }) => obstacle === undefined)
  const named = own.filter((store) => save?.some((selector) => isSelected(store, selector)) ?? true)
  return own.filter((store) => named.some((each) => each === store || isAtOrBelow(store.path, each.path)))
}

/** Whether the application may write data to it. */
export function holdsData({ obstacle }: DataStore): boolean {
  return obstacle !== 'read-only' && obstacle !== 'system'
}

export function isSelected({ mounts, path }: DataStore, selector: string): boolean {
  const [, kind, value] = /^(\w+):(.*)$/s.exec(selector) ?? []
  if (kind === 'path') return isAtOrBelow(path, value)
  if (kind === 'volume') return mounts.some(({ source }) => source === value)
  return mounts.some(({ service, target }) => isAtOrBelow(`${service}:${target}`, value))
}

export function isAtOrBelow(path: string | undefined, folder: string | undefined): boolean {
  return path !== undefined && folder !== undefined && `${path}/`.startsWith(folder.replace(/\/?$/, '/'))
}

/** The host uses the same pattern. It is read on use, because the build loads this module without the script's `text`. */
export function isSystemPath(path: string): boolean {
  const pattern = /^system_paths='(.*)'$/m.exec(mountsScript.text)![1]!
  return new RegExp(pattern).test(path)
}

function findObstacle(mount: ApplicationMount, folder: string): DataStore['obstacle'] {
  const path = findHostPath(mount)
  const isOutside = path !== undefined && !isAtOrBelow(path, folder)
  if (mount.backing?.kind === 'memory' || (isOutside && isSystemPath(path))) return 'system'
  if (!mount.isWritable) return 'read-only'
  if (mount.kind === 'external') return 'external'
  if (mount.backing?.kind === 'share') return 'share'
  return isOutside ? 'outside' : undefined
}

function findHostPath({ kind, source, backing }: ApplicationMount): string | undefined {
  if (backing?.kind === 'folder') return backing.path
  return kind === 'bind' ? source : undefined
}

/** A mount above the project's folder does not count, because backup and monitoring tools have one. */
function usesData(other: ApplicationMount, mount: ApplicationMount, folder: string): boolean {
  if (mount.kind === 'anonymous') return false
  const [path, otherPath] = [mount, other].map(findHostPath)
  if (other.source === mount.source) return true
  return isAtOrBelow(otherPath, folder) && isAtOrBelow(path, otherPath)
}
