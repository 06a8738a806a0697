/** Names the folders that a change creates, and those that it needs but does not create. Pure. */
import { defineEffect, type LabEffect } from '../../../renderers/renderer.ts'
import { getOwn, unique } from '../../../renderers/shared/collections.ts'
import { hasOwnPaths, isStandardFolder, listHostFolders, providesFolder, setsAccess } from '../bundle/folders.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'

const created = defineEffect('folder-created', 'info', 'Creates the folder', 'folder')
const needed = defineEffect('folder-needed', 'notice', 'Needs the folder', 'folder')
const mounted = defineEffect('folder-mounted', 'info', 'Needs the folder', 'folder')

interface FolderEffect {
  readonly host: string
  readonly describe: (hosts: string) => LabEffect
}

export function describeFolders(
  { before, after }: { readonly before: LabRendering; readonly after: LabRendering },
  formatHosts: (hosts: readonly string[]) => string,
): readonly LabEffect[] {
  const effects = listNewMountSources(before, after)
  for (const next of Object.values(after.hosts)) {
    const old = getOwn(before.hosts, next.host)
    effects.push(...listNewEntries(old, next), ...listNewPlainPaths(old, next))
  }

  const groups = Map.groupBy(effects, ({ describe }) => describe('').detail)
  return [...groups.values()].map((group) => group[0]!.describe(formatHosts(unique(group.map(({ host }) => host)))))
}

function listNewEntries(old: HostConfigBundle | undefined, next: HostConfigBundle): FolderEffect[] {
  const known = listHostFolders(old).map(({ path }) => path)
  return listHostFolders(next).flatMap((folder) => {
    const { path, owner, mode, part } = folder
    const isNew = !known.includes(path) && path !== part.application?.path
    if (!isNew && !setsAccess(folder, old)) return []

    const access = [owner && `the owner ${owner}`, mode && `the mode ${mode}`].filter(Boolean).join(' and ')
    const describe = (hosts: string) => {
      if (!isNew) return { ...created(path, `${path} on ${hosts} gets ${access}.`), action: 'Changes the folder' }
      return created(path, `${path} is created on ${hosts} if it is missing${access && `, and gets ${access}`}.`)
    }
    return { host: next.host, describe: (hosts: string) => ({ ...describe(hosts), secondary: true as const }) }
  })
}

function listNewPlainPaths(old: HostConfigBundle | undefined, next: HostConfigBundle): FolderEffect[] {
  const listPaths = (bundle?: HostConfigBundle) =>
    bundle?.parts.filter(hasOwnPaths).flatMap(({ needs }) => needs.directories) ?? []
  const known = [...listPaths(old), ...listHostFolders(next).map(({ path }) => path)]
  return listPaths(next).flatMap((path) => {
    if (known.includes(path) || isStandardFolder(path)) return []
    const advice = `Create it by hand, or write  { path: ${path} }  under "directories".`
    const describe = (hosts: string) =>
      needed(path, `The deployment is refused unless ${path} exists on ${hosts}. ${advice}`)
    return { host: next.host, describe }
  })
}

function listNewMountSources(before: LabRendering, after: LabRendering): FolderEffect[] {
  return Object.entries(after.guests ?? {}).flatMap(([name, { node, nodePaths = [] }]) => {
    const known = getOwn(before.guests ?? {}, name)?.nodePaths?.map(({ path }) => path) ?? []
    const isProvided = (path: string) => getOwn(after.hosts, node)?.parts.some((part) => providesFolder(part, path))
    return nodePaths.flatMap(({ resource, path }) => {
      if (resource !== 'folder' || known.includes(path) || isProvided(path) === true) return []
      const detail = `The bind mount of ${name} needs ${path} on ${node}, which the lab does not create.`
      return { host: node, describe: () => ({ ...mounted(path, detail), secondary: true as const }) }
    })
  })
}
