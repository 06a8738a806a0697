/** A step that creates a folder precedes the steps that need it: on its host, and for a container's bind mount. */
import { getOwn } from '../../../../renderers/shared/collections.ts'
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { isInsideFolder } from '../../../../renderers/shared/guests/nested-mounts.ts'
import {
  hasOwnPaths,
  isStandardFolder,
  listHostFolders,
  parentFolder,
  providesFolder,
  setsAccess,
} from '../../bundle/folders.ts'
import type { LabRendering, PartManifest } from '../../bundle/rendering.ts'
import type { HostWrite } from '../rollout.ts'

export interface PartOnHost {
  readonly host: string
  readonly part: string
}

export interface PartWrites {
  readonly part: string
  readonly writes: readonly Pick<HostWrite, 'host' | 'changes'>[]
}

interface Renderings {
  readonly before: LabRendering
  readonly after: LabRendering
}

/** The parts that newly provide the sources of a container's bind mounts. */
export function listBindMountProviders(renderings: Renderings, guest: string): readonly PartOnHost[] {
  const { node = '', nodePaths = [] } = getOwn(renderings.after.guests ?? {}, guest) ?? {}
  return nodePaths.flatMap(({ resource, path }) => (resource === 'folder' ? listProviders(renderings, node, path) : []))
}

/** The files in a container wait too, because they follow its mounts. */
export function listFolderProviders(renderings: Renderings, { part: id, writes }: PartWrites): readonly PartOnHost[] {
  const { hosts, guests = {} } = renderings.after
  return writes.flatMap(({ host, changes }) => {
    const vmid = parseGuestConfigPath(changes[0]?.path ?? '')?.vmid
    const guest = vmid === undefined ? host : Object.keys(guests).find((name) => guests[name]?.vmid === vmid)
    const part = getOwn(hosts, host)?.parts.find((each) => each.id === id)
    const onHost = part !== undefined && hasOwnPaths(part) ? listProvidersOfPart(renderings, host, part) : []
    return [...listBindMountProviders(renderings, guest ?? ''), ...onHost]
  })
}

function listProvidersOfPart(renderings: Renderings, host: string, part: PartManifest): readonly PartOnHost[] {
  const { needs, files, application } = part
  const parents = (needs.folders ?? []).map(parentFolder).filter((parent) => !providesFolder(part, parent))
  const mounts = application?.services.flatMap((service) => service.mounts) ?? []
  const used = [
    ...needs.directories,
    ...(needs.folders ?? []).map(({ path }) => path),
    ...mounts.flatMap(({ kind, source }) => (kind === 'bind' ? source : [])),
    ...files.map(({ path }) => path),
  ]
  const isUsed = (folder: string) =>
    needs.folders?.some(({ path }) => path === folder) !== true &&
    used.some((path) => path === folder || isInsideFolder(path, folder))

  return [
    ...parents.flatMap((parent) => listProviders(renderings, host, parent)),
    ...listNewEntries(renderings, host).filter(({ path }) => isUsed(path)),
  ].filter((provider) => provider.part !== part.id)
}

function listProviders(renderings: Renderings, host: string, folder: string): readonly PartOnHost[] {
  const entries = listNewEntries(renderings, host).filter(({ path }) => path === folder)
  if (entries.length > 0 || isStandardFolder(folder)) return entries

  const findProviders = ({ hosts }: LabRendering) =>
    getOwn(hosts, host)?.parts.filter((part) => hasOwnPaths(part) && providesFolder(part, folder)) ?? []
  if (findProviders(renderings.before).length > 0) return []
  return findProviders(renderings.after).map(({ id }) => ({ host, part: id }))
}

/** Includes the entries that give a folder another owner or mode. */
function listNewEntries({ before, after }: Renderings, host: string) {
  const deployed = getOwn(before.hosts, host)
  const known = listHostFolders(deployed).map(({ path }) => path)
  return listHostFolders(getOwn(after.hosts, host))
    .filter((folder) => !known.includes(folder.path) || setsAccess(folder, deployed))
    .map(({ path, part }) => ({ path, host, part: part.id }))
}
