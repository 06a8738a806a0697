/** The entries of services/apps.yaml, each with the files of its folder. */
import { sortedEntries } from '../shared/collections.ts'
import { normalizePath } from '../shared/formats/normalize-path.ts'
import { isServiceHost, selectServiceHosts, serviceDefinition, type CopiedFile, type Lab } from '../renderer.ts'
import type { AppsService } from './schema.ts'

export interface AppDefinition {
  readonly name: string
  readonly entry: AppsService[string]
  /** The project's folder on the host. */
  readonly path: string
  /** By path in lab/apps/NAME/. Empty if the folder is missing. */
  readonly files: Readonly<Record<string, CopiedFile>>
}

const cache = new WeakMap<Lab, readonly AppDefinition[]>()

/** Sorted by name. The same lab gives the same objects, so that they can be the keys of other caches. */
export function listAppDefinitions(lab: Lab): readonly AppDefinition[] {
  return cache.getOrInsertComputed(lab, () => {
    const folders = groupAppFiles(lab)
    return sortedEntries(serviceDefinition<AppsService>(lab, 'apps') ?? {}).map(([name, entry]) => {
      const path = normalizePath(entry.path ?? `/opt/${name}`)
      return { name, entry, path, files: folders.get(name) ?? {} }
    })
  })
}

/** The other applications on any of its hosts. */
export function listNeighbors(lab: Lab, { name, entry }: AppDefinition): readonly AppDefinition[] {
  const hosts = selectServiceHosts(lab, entry.hosts)
  return listAppDefinitions(lab).filter(
    (other) => other.name !== name && hosts.some((host) => isServiceHost(host, other.entry.hosts)),
  )
}

/** The files of each folder in lab/apps/. A file that is in no folder is left out. */
export function groupAppFiles({ appFiles = {} }: Lab): ReadonlyMap<string, AppDefinition['files']> {
  const folders = new Map<string, [string, CopiedFile][]>()
  for (const [source, content] of sortedEntries(appFiles)) {
    const [folder = '', ...names] = source.split('/')
    if (names.length > 0) folders.getOrInsert(folder, []).push([names.join('/'), content])
  }
  return new Map([...folders].map(([folder, files]) => [folder, Object.fromEntries(files)]))
}
