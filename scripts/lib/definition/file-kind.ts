/** The kinds of files in a lab's folder, which follow from their paths, and what a parsed definition file holds. */
import { appsFolder, asFoundFolder } from '../../../renderers/shared/model/lab.ts'
import { findClosestName } from '../../../renderers/shared/did-you-mean.ts'
import { filterValues, asMap, getOwn } from '../../../renderers/shared/collections.ts'

export type LabFileKind =
  /**
   * Validated against a schema definition. `def` is the name of the service, and otherwise the same as `defines`.
   */
  | {
      readonly kind: 'definition'
      readonly def: string
      readonly defines: 'lab' | 'networks' | 'requirements' | 'guest-defaults' | 'node' | 'guest' | 'service'
    }
  | { readonly kind: 'secrets' }
  /** A custom file, an as-found file or the pinned host keys. */
  | { readonly kind: 'text' }
  /** A file in an application's folder. */
  | { readonly kind: 'application' }
  | { readonly kind: 'unexpected'; readonly suggestedPath: string | null }

const folders: Readonly<Record<string, 'node' | 'guest' | 'service'>> = {
  guests: 'guest',
  nodes: 'node',
  services: 'service',
}

const topLevelFiles: Readonly<Record<string, 'lab' | 'networks' | 'requirements' | 'guest-defaults'>> = {
  'guest-defaults.yaml': 'guest-defaults',
  'lab.yaml': 'lab',
  'networks.yaml': 'networks',
  'requirements.yaml': 'requirements',
}

/** `path` is relative to the lab's folder. */
export function classifyLabFile(path: string): LabFileKind {
  const topLevel = getOwn(topLevelFiles, path)
  if (topLevel !== undefined) return { kind: 'definition', def: topLevel, defines: topLevel }
  if (path === 'secrets.yaml') return { kind: 'secrets' }
  if (path === 'known_hosts' || path.startsWith('files/') || path.startsWith(asFoundFolder)) return { kind: 'text' }
  if (path.startsWith(appsFolder)) return { kind: 'application' }
  const [folder = '', file = '', ...subpath] = path.split('/')
  const defines = getOwn(folders, folder)
  if (defines === undefined || subpath.length > 0 || !file.endsWith('.yaml'))
    return { kind: 'unexpected', suggestedPath: suggestPath(path) }
  return { kind: 'definition', def: defines === 'service' ? file.slice(0, -'.yaml'.length) : defines, defines }
}

export function definesHost(kind: LabFileKind): boolean {
  return kind.kind === 'definition' && (kind.defines === 'node' || kind.defines === 'guest')
}

/** The name of the node, guest or service that a file in nodes/, guests/ or services/ defines. */
export function nameFromYamlPath(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1, -'.yaml'.length)
}

function suggestPath(path: string): string | null {
  const parts = path.split('/')
  const file = parts.at(-1)!.replace(/\.(yml|json|ya?ml~|yaml\.\w+)$/i, '.yaml')
  if (parts.length === 1) return findClosestName(file, [...Object.keys(topLevelFiles), 'secrets.yaml', 'known_hosts'])
  const folder = findClosestName(parts[0]!, [...Object.keys(folders), 'files', 'apps'])
  if (folder !== null && !Object.hasOwn(folders, folder)) return [folder, ...parts.slice(1)].join('/')
  return folder === null || !file.endsWith('.yaml') ? null : `${folder}/${file}`
}

export interface DefinitionFile {
  readonly path: string
  readonly kind: LabFileKind & { readonly kind: 'definition' }
  /** Undefined if the file is not valid YAML. */
  readonly value: unknown
  /** The top-level keys that contain errors. Null if the file as a whole is invalid. */
  readonly invalidKeys: ReadonlySet<string> | null
}

export function hasNoErrors(file: DefinitionFile): boolean {
  return file.invalidKeys !== null && file.invalidKeys.size === 0
}

/** Returns the file's top-level entries that have no errors. */
export function errorFreeEntries(file: DefinitionFile | undefined): Readonly<Record<string, unknown>> {
  const invalidKeys = file?.invalidKeys
  return invalidKeys ? filterValues(asMap(file?.value), (_, key) => !invalidKeys.has(key)) : {}
}

/** Also for a host with errors. "a, b" counts as both tags, so that it causes no problems where they are selected. */
export function listWrittenTags({ value }: DefinitionFile): readonly string[] {
  return [asMap(value)['tags']].flat().flatMap((tag) => (typeof tag === 'string' ? (tag.match(/[^\s,;]+/g) ?? []) : []))
}
