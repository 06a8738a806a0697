/**
 * Handles quorate's entries in files that other programs also write: reads them from the hosts and merges ours into the
 * file.
 */
import { createHash } from 'node:crypto'
import type { EntryOwnership } from '../../../../renderers/renderer.ts'
import { parseConfigEntries, sharedFileFormat } from '../../bundle/entries/format.ts'
import { isSameFilePath } from '../../bundle/guest-config.ts'
import { haveSameManagedFields } from '../../bundle/entries/merge-entry.ts'
import { mergeSharedFile, type DeployedEntryVersions } from '../../bundle/entries/merge-file.ts'
import type { Bundle, FileManifest } from '../../bundle/rendering.ts'
import { hostsSharingPmxcfs } from './pmxcfs-sharing.ts'
import { findFileManifest } from './bundle-lookup.ts'
import { inspectFiles } from './inspect.ts'
import type { HostFacts, ManagedFileStatus } from './facts.ts'
import type { Session } from '../host/session.ts'

/** A shared file as it currently is on a host. */
export interface LiveSharedFile {
  /** One character per byte. Empty if the file does not exist. */
  readonly text: string
  /** The names of the entries that were deployed to this file earlier. */
  readonly names: ReadonlySet<string>
  /** The deployed texts of those entries. */
  readonly previous?: DeployedEntryVersions
}

export type SharedFileManifest = FileManifest & { readonly own: EntryOwnership }

export function isSharedFile(file: FileManifest): file is SharedFileManifest {
  return file.own !== undefined
}

/** Whether the file is created by another program. Until it exists, it is neither written nor reported as missing. */
export function waitsForFileCreation(file: FileManifest | null): boolean {
  return file?.own?.by === 'keys' && file.own.waits === true
}

/** Returns the desired content of the whole file. With `leaves`, our entries are removed instead. */
export function desiredSharedContent(
  file: SharedFileManifest,
  live: LiveSharedFile,
  leaves: 'leaves' | null = null,
): Buffer {
  const ours = leaves === null ? fileEntries(file) : new Map<string, string>()
  const names = new Set([...live.names, ...(leaves === null ? affectedEntryNames(file) : fileEntries(file).keys())])
  const previous = leaves === null ? live.previous : managedEntryVersions(file, live)
  return Buffer.from(mergeSharedFile(sharedFileFormat(file.own), live.text, names, ours, previous), 'latin1')
}

export function liveSharedFile(
  facts: ReadonlyMap<string, HostFacts>,
  host: string,
  file: FileManifest,
): LiveSharedFile {
  const { path, store, own } = file
  const goes = own?.by === 'keys' ? own.goes : undefined
  const isManagedEntry = (name: string) =>
    goes === undefined || fileEntries(file).has(name) || goes.some((prefix) => name.startsWith(prefix))
  const hosts = store === 'pmxcfs' ? hostsSharingPmxcfs(facts, host) : [facts.get(host)]
  const written = hosts.filter((fact) => fact?.managed.some((item) => isSameFilePath(item.path, path)))
  const files = written.flatMap((fact) => findSharedFiles(fact?.manifest, path))
  const previous = entryVersions(files, isManagedEntry)
  return { text: facts.get(host)?.texts[path] ?? '', names: new Set(previous.keys()), previous }
}

function entryVersions(
  files: readonly FileManifest[],
  isManagedEntry: (name: string) => boolean = () => true,
): DeployedEntryVersions {
  const versions = new Map<string, readonly string[]>()
  for (const [name, text] of files.flatMap((file) => [...fileEntries(file)]))
    if (isManagedEntry(name)) versions.set(name, [...new Set([...(versions.get(name) ?? []), text])])
  return versions
}

/** Our entries, both as deployed and as in `file`. */
export function managedEntryVersions(
  file: FileManifest,
  { previous = new Map() }: Pick<LiveSharedFile, 'previous'>,
): DeployedEntryVersions {
  const current = [...fileEntries(file)].map(([name, text]) => [name, [...(previous.get(name) ?? []), text]] as const)
  return new Map([...previous, ...current])
}

/** The names of our entries and of those that ours replace. */
export function affectedEntryNames(file: SharedFileManifest): readonly string[] {
  return [...fileEntries(file).keys(), ...Object.keys(replacedSections(file.own))]
}

/**
 * Returns the foreign entries that have one of our names but a different value for one of our settings, and those that
 * ours would replace although they list additional items.
 */
export function conflictingEntries(file: SharedFileManifest, { text, names }: LiveSharedFile): readonly string[] {
  if (file.own.by === 'keys' && file.own.goes !== undefined) return []
  const format = sharedFileFormat(file.own)
  const [ours, existing] = [fileEntries(file), parseConfigEntries(format, text)]
  const conflicting = [...ours].flatMap(([name, wanted]) => {
    const actual = existing.get(name)
    return actual === undefined || names.has(name) || haveSameManagedFields(format, actual, wanted, [wanted])
      ? []
      : [name]
  })
  const wouldLoseItems = Object.entries(replacedSections(file.own)).filter(([name, property]) => {
    const covered = new Set([...ours.values()].flatMap((section) => propertyItems(section, property)))
    return (
      !ours.has(name) &&
      !names.has(name) &&
      propertyItems(existing.get(name) ?? '', property).some((item) => !covered.has(item))
    )
  })
  return [...conflicting, ...wouldLoseItems.map(([name]) => name)]
}

function replacedSections(own: EntryOwnership): Readonly<Record<string, string>> {
  return own.by === 'sections' ? (own.replaces ?? {}) : {}
}

/** Parses a list property such as "\tresources vm:101,ct:102". */
function propertyItems(section: string, property: string): readonly string[] {
  const line = section.split('\n').find((item) => item.trim().split(/\s+/)[0] === property)
  return (line ?? '')
    .trim()
    .slice(property.length)
    .split(/[,;\s]+/)
    .filter((item) => item !== '')
}

/**
 * Whether two versions of the file agree on the named entries. For an entry in `ours`, only the settings listed there
 * are compared.
 */
export function hasSameEntries(
  own: EntryOwnership,
  textA: string,
  textB: string,
  names: Iterable<string>,
  ours: DeployedEntryVersions,
): boolean {
  const format = sharedFileFormat(own)
  const [a, b] = [parseConfigEntries(format, textA), parseConfigEntries(format, textB)]
  return [...names].every((name) => {
    const [first, second] = [a.get(name), b.get(name)]
    if (first === undefined || second === undefined) return first === second
    return haveSameManagedFields(format, first, second, ours.get(name) ?? [first, second])
  })
}

/** Formats our entries in the file's own syntax. */
export function formatManagedEntries(file: SharedFileManifest): string {
  return sharedFileFormat(file.own).print([...fileEntries(file)])
}

/**
 * Formats the named entries of `text`, and hides the value of any setting whose name contains "password", "secret" or
 * "token".
 */
export function formatRedactedEntries(own: EntryOwnership, text: string, names: ReadonlySet<string>): string {
  const format = sharedFileFormat(own)
  const shown = [...parseConfigEntries(format, text)]
    .filter(([name]) => names.has(name))
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
  return format.print(shown).replaceAll(/^(\s*\S*(?:password|secret|token)\S*?:?[ \t]+)\S.*$/gim, '$1<not shown>')
}

export function sha256Hex(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex')
}

/**
 * The host compares only whole files, so it reports a shared file as edited when another program has changed its own
 * entries. This marks such a file as intact if our entries are unchanged. It also drops pmxcfs files that are no longer
 * in the manifest, because they were removed through another host.
 */
export async function recheckSharedFiles(session: Session, facts: HostFacts): Promise<HostFacts> {
  const { host, manifest } = facts
  if (manifest === null) return facts
  const sharedFile = ({ path }: ManagedFileStatus) => findSharedFiles(manifest, path)[0]
  const isObsolete = ({ path, store, intact }: ManagedFileStatus) => {
    const file = findFileManifest(manifest, path)
    return store === 'pmxcfs' && (file === null || (intact === 'missing' && waitsForFileCreation(file)))
  }
  const managed = facts.managed.filter((item) => !isObsolete(item))
  const edited = managed.filter((item) => item.intact === 'edited' && sharedFile(item) !== undefined)
  const missing = edited.map(({ path }) => path).filter((path) => facts.texts[path] === undefined)
  const texts =
    missing.length === 0 ? facts.texts : { ...facts.texts, ...(await inspectFiles(host, session, [], missing)).texts }
  const isIntact = (item: ManagedFileStatus) => {
    const file = sharedFile(item)
    if (file === undefined || item.intact !== 'edited') return false
    return hasSameEntries(
      file.own,
      texts[item.path] ?? '',
      formatManagedEntries(file),
      fileEntries(file).keys(),
      entryVersions([file]),
    )
  }
  return { ...facts, texts, managed: managed.map((item) => (isIntact(item) ? { ...item, intact: 'yes' } : item)) }
}

function findSharedFiles(bundle: Bundle | null | undefined, path: string): readonly SharedFileManifest[] {
  const file = bundle === null || bundle === undefined ? null : findFileManifest(bundle, path)
  return file !== null && isSharedFile(file) ? [file] : []
}

function fileEntries({ entries = {} }: FileManifest): ReadonlyMap<string, string> {
  return new Map(Object.entries(entries))
}
