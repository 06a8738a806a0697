import { serviceDefinition, type Host, type Lab } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { notifySourceFiles } from '../shared/health/alert-targets.ts'
import { acmeSourceFiles } from '../shared/certificates.ts'

/**
 * Finds the source of a host's file in lab/files/. The folders are searched in this order: the host's name, its tags,
 * "nodes" or "guests", "all". A source that ends in ".njk" is a template.
 */
export function findCustomFileSource({ files }: Lab, host: Host, path: string): string | null {
  const byOwner = indexSources(files).get(path)
  const owner = byOwner && listSourceFolders(host).find((name) => byOwner.has(name))
  return (owner && byOwner.get(owner)) ?? null
}

/** Returns the sorted paths below a folder of the host for which it has a source. `folder` ends in "/". */
export function listPathsBelow({ files }: Lab, host: Host, folder: string): readonly string[] {
  const sources = sourcesByFolder.getOrInsertComputed(files, () => new Map())
  const below = sources.getOrInsertComputed(folder, () =>
    Object.keys(files).filter((source) => toDestinationPath(source).startsWith(folder)),
  )
  const starts = listSourceFolders(host).map((name) => `${name}/`)
  return unique(
    below.filter((source) => starts.some((start) => source.startsWith(start))).map(toDestinationPath),
  ).toSorted()
}

const sourcesByFolder = new WeakMap<Lab['files'], Map<string, readonly string[]>>()

/** The path that a source has on its hosts. */
export function toDestinationPath(source: string): string {
  return source.replaceAll(/^[^/]*|(?<=[^/])\.njk$/g, '')
}

function listSourceFolders(host: Host): readonly string[] {
  return [host.name, ...host.tags, `${host.kind}s`, 'all']
}

/** Sources keyed by destination path, then by their folder in lab/files/. */
type SourceIndex = ReadonlyMap<string, ReadonlyMap<string, string>>

const indexCache = new WeakMap<Lab['files'], SourceIndex>()

/** Cached per lab, because every host looks up each of its files several times. */
function indexSources(files: Lab['files']): SourceIndex {
  const cached = indexCache.get(files)
  if (cached !== undefined) return cached
  const sources = new Map<string, Map<string, string>>()
  const add = (path: string, owner: string, source: string) => {
    const byOwner = sources.get(path) ?? new Map<string, string>()
    sources.set(path, byOwner.set(owner, source))
  }
  for (const source of Object.keys(files)) {
    const [owner = '', ...names] = source.split('/')
    const path = `/${names.join('/')}`
    add(path, owner, source)
    const renderedPath = path.replace(/\.njk$/, '')
    // A plain file takes precedence over a template of the same name.
    if (renderedPath !== path && !Object.hasOwn(files, `${owner}${renderedPath}`)) add(renderedPath, owner, source)
  }
  indexCache.set(files, sources)
  return sources
}

/** Returns the paths in lab/files/, except those that a guest names as its cloud-init data, or that another service uses. */
export function listFilesForCustomService(lab: Lab): readonly string[] {
  const { backends = {} } =
    serviceDefinition<{ backends: Record<string, { tls?: { caFile?: string } }> }>(lab, 'haproxy') ?? {}
  const used = new Set([
    ...Object.values(lab.hosts).map(({ guest }) => guest?.create?.cloudInit),
    ...acmeSourceFiles(lab),
    ...notifySourceFiles(lab),
    ...Object.values(backends).map(({ tls }) => tls?.caFile),
  ])
  return Object.keys(lab.files).filter((path) => !used.has(path))
}
