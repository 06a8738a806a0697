/**
 * Handles co-managed files, which other programs also write. Reads them from the hosts and merges quorate's entries
 * into them.
 */
import { createHash } from 'node:crypto'
import type { EntryOwnership } from '../../../../renderers/renderer.ts'
import { removeReferencesToRemovedAccounts } from '../../bundle/entries/accounts.ts'
import { isSecretFieldValue } from '../../bundle/entries/entry-secrets.ts'
import { parseSharedConfigFileEntries } from '../../bundle/entries/format.ts'
import { keepLargerDisks } from '../../bundle/guests/keep-guest-disks.ts'
import { haveSameManagedFields, isFallbackEntry } from '../../bundle/entries/merge-entry.ts'
import {
  listLeftoverEntryNames,
  mergeIntoSharedConfigFile,
  type DeployedConfigEntryVersions,
} from '../../bundle/entries/merge-file.ts'
import type { HostConfigBundle, ManagedFileMetadata } from '../../bundle/rendering.ts'
import type { Session } from '../session.ts'
import { isSamePathIgnoringGuestNode } from '../../../../renderers/shared/guests/config-path.ts'
import { parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import { keepUnreadAddresses, removeManagedNicAliases } from '../../../../renderers/shared/guests/nic-aliases.ts'
import { isPermanentSubOption } from '../../../../renderers/shared/guests/sub-options.ts'
import { selectSharedConfigFileFormat } from '../../bundle/entries/select-format.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { listVolumeRecordPaths } from './volume-record.ts'
import { renameConvertedHaRules } from './rename-converted-rules.ts'
import { hostsSharingPmxcfs } from './pmxcfs-sharing.ts'
import { findBundleFileByPath } from './bundle-lookup.ts'
import { inspectFilesOnHost } from './inspect.ts'
import type { HostFacts, ManagedFileStatus, LabFacts } from './facts.ts'
import type { LiveSharedFile } from './co-managed-file.ts'

export type CoManagedFileManifest = ManagedFileMetadata & { readonly own: EntryOwnership }

export function isCoManagedFile(file: ManagedFileMetadata): file is CoManagedFileManifest {
  return file.own !== undefined
}

/** Whether the file is created by another program. Until it exists, it is neither written nor reported as missing. */
export function isFileCreatedByOtherProgram(file: ManagedFileMetadata | null): boolean {
  return file?.own?.by === 'keys' && file.own.waits === true
}

/**
 * Returns the desired content of the whole file. If `removal` is set, quorate's entries are removed instead of merged
 * in. `entries` has their secrets filled in. Without it, the result keeps the secret values that the file has.
 */
export function mergeEntriesIntoCoManagedFile(
  file: CoManagedFileManifest,
  current: LiveSharedFile,
  removal: 'remove' | null = null,
  entries = fileEntries(file),
): Buffer {
  const live = removal === null ? renameConvertedHaRules(file, current) : current
  const labEntries = removal === null ? entries : new Map<string, string>()
  const names = new Set([
    ...live.names,
    ...(removal === null ? managedAndReplacedEntryNames(file) : fileEntries(file).keys()),
  ])
  for (const name of [...(live.keptNames ?? []), ...listKeptEntryNames(file)]) names.delete(name)
  const previous = removal === null ? live.previous : deployedAndDesiredEntryTexts(file, live)
  const text = file.own.by === 'keys' ? removeManagedNicAliases(live.text, names) : live.text
  const format = selectSharedConfigFileFormat(file.own)
  const wanted = isFileCreatedByOtherProgram(file)
    ? keepLargerDisks(labEntries, text, [...(live.previous?.values() ?? [])].flat().join(''))
    : labEntries
  const withLabEntries = mergeIntoSharedConfigFile(format, text, names, keepUnreadAddresses(wanted, text), previous)
  const merged =
    file.own.by === 'records'
      ? removeReferencesToRemovedAccounts(format, text, withLabEntries, labEntries)
      : withLabEntries
  return Buffer.from(merged === text ? live.text : merged, 'latin1')
}

export function currentCoManagedFileOnHost(facts: LabFacts, host: string, file: ManagedFileMetadata): LiveSharedFile {
  const { path, store } = file
  const hosts = store === 'pmxcfs' ? hostsSharingPmxcfs(facts, host) : [facts.get(host)]
  const written = hosts.filter((fact) => fact?.managed.some((item) => isSamePathIgnoringGuestNode(item.path, path)))
  const files = written.flatMap((fact) => findSharedFiles(fact?.manifest, path))
  // The deployed versions count too, because a file only lists the prefixes that it uses.
  const removedPrefixes = [file, ...files].flatMap((version) => removedKeyPrefixes(version) ?? [])
  // A disk that leaves the lab stays on the guest, with its options.
  const isKeptOption = (name: string) => {
    const owner = parseGuestKey(name).owner?.key
    return (
      owner !== undefined &&
      (isPermanentSubOption(name) ||
        (files.some(({ entries }) => entries?.[owner] !== undefined) && !isManagedEntry(owner)))
    )
  }
  const isManagedEntry = (name: string): boolean =>
    removedKeyPrefixes(file) === undefined ||
    fileEntries(file).has(name) ||
    (removedPrefixes.some((prefix) => name.startsWith(prefix)) && !isKeptOption(name))
  const previous = entryVersions(files, isManagedEntry)
  const keptNames = new Set(files.flatMap(listKeptEntryNames))
  return { text: facts.get(host)?.texts[path] ?? '', names: new Set(previous.keys()), previous, keptNames }
}

export function listKeptEntryNames({ own }: ManagedFileMetadata): readonly string[] {
  return own?.by === 'records' ? (own.keeps ?? []) : []
}

function removedKeyPrefixes({ own }: ManagedFileMetadata): readonly string[] | undefined {
  return own?.by === 'keys' ? own.goes : undefined
}

function entryVersions(
  files: readonly ManagedFileMetadata[],
  isManagedEntry: (name: string) => boolean = () => true,
): DeployedConfigEntryVersions {
  const versions = new Map<string, readonly string[]>()
  for (const [name, text] of files.flatMap((file) => [...fileEntries(file)]))
    if (isManagedEntry(name)) versions.set(name, unique([...(versions.get(name) ?? []), text]))
  return versions
}

/** Returns the texts of quorate's entries by name: the deployed versions, followed by the version in `file`. */
export function deployedAndDesiredEntryTexts(
  file: ManagedFileMetadata,
  { previous = new Map() }: Pick<LiveSharedFile, 'previous'>,
): DeployedConfigEntryVersions {
  const current = [...fileEntries(file)].map(([name, text]) => [name, [...(previous.get(name) ?? []), text]] as const)
  return new Map([...previous, ...current])
}

/** The names of quorate's entries and of the existing entries that they replace. */
export function managedAndReplacedEntryNames(file: CoManagedFileManifest): readonly string[] {
  return [...fileEntries(file).keys(), ...Object.keys(replacedSections(file.own))]
}

/**
 * Returns the entries that quorate did not write and would damage:
 * - entries that have the name of a managed entry, but a different value for a managed setting, unless they are what
 *   remains of that entry after it left the lab
 * - entries that a managed entry would replace, although they list additional items
 */
export function findConflictingUnmanagedEntries(
  file: CoManagedFileManifest,
  { text, names }: LiveSharedFile,
): readonly string[] {
  if (file.own.by === 'keys' && file.own.goes !== undefined) return []
  const format = selectSharedConfigFileFormat(file.own)
  const [labEntries, existing] = [fileEntries(file), parseSharedConfigFileEntries(format, text)]
  const differing = [...labEntries].filter(([name, wanted]) => {
    const actual = existing.get(name)
    if (actual === undefined || names.has(name) || isFallbackEntry(format, wanted)) return false
    // Without its value, a secret must be assumed to differ.
    const hasSecret = [...format.fields(wanted).values()].some(isSecretFieldValue)
    return hasSecret || !haveSameManagedFields(format, actual, wanted, [wanted])
  })
  const leftovers = new Set(listLeftoverEntryNames(format, text, new Map(differing)))
  const wouldLoseItems = Object.entries(replacedSections(file.own)).filter(([name, property]) => {
    const covered = new Set([...labEntries.values()].flatMap((section) => propertyItems(section, property)))
    return (
      !labEntries.has(name) &&
      !names.has(name) &&
      propertyItems(existing.get(name) ?? '', property).some((item) => !covered.has(item))
    )
  })
  return [...differing.filter(([name]) => !leftovers.has(name)), ...wouldLoseItems].map(([name]) => name)
}

function replacedSections(ownership: EntryOwnership): Readonly<Record<string, string>> {
  return ownership.by === 'sections' ? (ownership.replaces ?? {}) : {}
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
 * Whether two versions of the file agree on the named entries. For an entry in `labEntries`, only the settings listed there
 * are compared.
 */
export function haveSameConfigFileEntries(
  ownership: EntryOwnership,
  textA: string,
  textB: string,
  names: Iterable<string>,
  labEntries: DeployedConfigEntryVersions,
): boolean {
  const format = selectSharedConfigFileFormat(ownership)
  const managed = new Set(names)
  const parse = (text: string) =>
    parseSharedConfigFileEntries(format, ownership.by === 'keys' ? removeManagedNicAliases(text, managed) : text)
  const [a, b] = [parse(textA), keepUnreadAddresses(parse(textB), textA)]
  return [...managed].every((name) => {
    const [first, second] = [a.get(name), b.get(name)]
    if (first === undefined || second === undefined) return first === second
    return haveSameManagedFields(format, first, second, labEntries.get(name) ?? [first, second])
  })
}

/** Formats our entries in the file's own syntax. */
export function formatManagedConfigEntries(file: CoManagedFileManifest): string {
  return selectSharedConfigFileFormat(file.own).print([...fileEntries(file)])
}

/**
 * Formats the named entries of `text`, and hides the value of any setting whose name contains "password", "secret",
 * "token" or "client-key". It also hides a guest's notes, in which people keep passwords.
 */
export function formatRedactedConfigEntries(
  ownership: EntryOwnership,
  text: string,
  names: ReadonlySet<string>,
): string {
  const format = selectSharedConfigFileFormat(ownership)
  const shown = [...parseSharedConfigFileEntries(format, text)]
    .filter(([name]) => names.has(name))
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
  // The last field of a user may hold the key of a second factor.
  if (ownership.by === 'records')
    return format.print(shown).replaceAll(/^(user(?::[^:\n]*){7}:)[^:\n]+/gm, '$1<not shown>')
  return format
    .print(shown)
    .replaceAll(/^([\s#]*\S*(?:password|secret|token|client-key|^description:)\S*?:?[ \t]+)\S.*$/gim, '$1<not shown>')
}

export function sha256Hex(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex')
}

/**
 * The host compares only whole files, so it reports a shared file as edited when another program has changed its own
 * entries. This marks such a file as intact if our entries are unchanged. It also drops pmxcfs files that are no longer
 * in the manifest, because they were removed through another host.
 */
export async function recheckDriftInCoManagedFiles(session: Session, facts: HostFacts): Promise<HostFacts> {
  const { host, manifest } = facts
  if (manifest === null) return facts
  const sharedFile = ({ path }: ManagedFileStatus) => findSharedFiles(manifest, path)[0]
  const isObsolete = ({ path, store, intact }: ManagedFileStatus) => {
    const file = findBundleFileByPath(manifest, path)
    return store === 'pmxcfs' && (file === null || (intact === 'missing' && isFileCreatedByOtherProgram(file)))
  }
  const managed = facts.managed.filter((item) => !isObsolete(item))
  const edited = managed.filter((item) => item.intact === 'edited' && sharedFile(item) !== undefined)
  const deployedCopy = (item: ManagedFileStatus) => {
    const ownership = sharedFile(item)?.own
    return ownership !== undefined && 'deployedCopy' in ownership && ownership.deployedCopy !== undefined
      ? [ownership.deployedCopy]
      : []
  }
  const missing = edited
    .flatMap((item) => [item.path, ...deployedCopy(item), ...listVolumeRecordPaths(item.path)])
    .filter((path) => facts.texts[path] === undefined)
  const texts =
    missing.length === 0
      ? facts.texts
      : { ...facts.texts, ...(await inspectFilesOnHost(host, session, [], missing)).texts }
  const isIntact = (item: ManagedFileStatus) => {
    const file = sharedFile(item)
    if (file === undefined || item.intact !== 'edited') return false
    return haveSameConfigFileEntries(
      file.own,
      texts[item.path] ?? '',
      deployedCopy(item)
        .map((path) => texts[path])
        .find(Boolean) ?? formatManagedConfigEntries(file),
      fileEntries(file).keys(),
      entryVersions([file]),
    )
  }
  return {
    ...facts,
    texts,
    managed: managed.map((item) => (isIntact(item) ? { ...item, intact: 'yes', hasOtherEdits: true } : item)),
  }
}

function findSharedFiles(bundle: HostConfigBundle | null | undefined, path: string): readonly CoManagedFileManifest[] {
  const file = bundle === null || bundle === undefined ? null : findBundleFileByPath(bundle, path)
  return file !== null && isCoManagedFile(file) ? [file] : []
}

function fileEntries({ entries = {} }: ManagedFileMetadata): ReadonlyMap<string, string> {
  return new Map(Object.entries(entries))
}
