/** The files of an item. An entry that ends in "/" stands for every file below that folder. */
import { selectServiceHosts, type Host, type Lab } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import type { CustomService } from './schema.ts'
import { findCustomFileSource, listPathsBelow } from './source-lookup.ts'

type ItemDefinition = Pick<CustomService[string], 'hosts' | 'files'>

export type CustomFileEntry = NonNullable<ItemDefinition['files']>[number]

export interface ItemFile {
  /** The position in `files` of the entry that names the file, or its folder. */
  readonly index: number
  /** Always for one file. */
  readonly entry: CustomFileEntry
  readonly path: string
  readonly hosts: readonly Host[]
  readonly isFromFolder: boolean
}

/** If several entries of the item cover a file, the one with the longest path counts. */
export function listItemFiles(lab: Lab, item: ItemDefinition): readonly ItemFile[] {
  const { files = [] } = item
  const hosts = selectServiceHosts(lab, item.hosts)
  const written = files.map(destinationPath)
  return files.flatMap((entry, index): ItemFile[] => {
    const own = destinationPath(entry)
    if (!isFolderPath(own)) return [{ index, entry, path: own, hosts, isFromFolder: false }]

    const inner = written.filter((other) => other !== own && other.startsWith(own))
    const found = hosts.flatMap((host) => listPathsBelow(lab, host, own).map((path) => ({ host, path })))
    const taken = found.filter(({ path }) => !inner.some((other) => coversPath(other, path)))
    return [...Map.groupBy(taken, ({ path }) => path)].map(([path, copies]) => {
      const users = copies.map(({ host }) => host)
      const secrets = listSecretsOfTemplates(lab, users, path, entry)
      const access = typeof entry === 'string' ? {} : entry
      return { index, entry: { ...access, path, secrets }, path, hosts: users, isFromFolder: true }
    })
  })
}

/** A file of a folder gets only those of the folder's secrets that it prints. */
function listSecretsOfTemplates(lab: Lab, hosts: readonly Host[], path: string, folder: CustomFileEntry) {
  const sources = unique(hosts.map((host) => findCustomFileSource(lab, host, path)!))
  const templates = sources.filter((source) => source.endsWith('.njk')).map((source) => lab.files[source]!)
  return secretNames(folder).filter((name) =>
    templates.some((text) => namesSecret(text, name) || canPrintAnySecret(text)),
  )
}

export function namesSecret(template: string, name: string): boolean {
  return new RegExp(String.raw`\bsecrets\.${name}\b`).test(template)
}

/** A loop or a computed name can. */
export function canPrintAnySecret(template: string): boolean {
  return /\{[{%][^}]{0,500}\bsecrets\b(?!\.\w)/.test(template)
}

export function isFolderPath(path: string): boolean {
  return path.endsWith('/')
}

/** `written` is the path of an entry. */
export function coversPath(written: string, path: string): boolean {
  return isFolderPath(written) ? path.startsWith(written) : path === written
}

/** Returns the destination path of an entry in an item's `files`. */
export function destinationPath(entry: CustomFileEntry): string {
  return typeof entry === 'string' ? entry : entry.path
}

/** Returns the secrets that a file's template may print. */
export function secretNames(entry: CustomFileEntry): readonly string[] {
  return typeof entry === 'string' ? [] : (entry.secrets ?? [])
}
