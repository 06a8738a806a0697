/** Merges quorate's entries into co-managed files, which other programs also write, and compares their entries. Pure. */
import { createHash } from 'node:crypto'
import { isStorageCredential } from '../../../../renderers/shared/formats/storage-options.ts'
import {
  listLeftoverEntryNames,
  mergeIntoSharedFile,
  haveSameManagedFields,
  isFallbackEntry,
  type DeployedEntryVersions,
} from '../../bundle/entries/merge.ts'
import type { EntryOwnership } from '../../../../renderers/renderer.ts'
import { removeReferencesToRemovedAccounts } from '../../bundle/entries/accounts.ts'
import { isSecretFieldValue, parseSharedEntries } from '../../bundle/entries/format.ts'
import { keepLargerDisks } from '../../bundle/guests/guest-disks.ts'
import type { HostConfigBundle, FileManifest } from '../../bundle/rendering.ts'
import { isSamePathIgnoringGuestNode } from '../../../../renderers/shared/guests/config-path.ts'
import { parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import { keepUnreadAddresses, removeManagedNicAliases } from '../../../../renderers/shared/guests/view.ts'
import { isPermanentSubOption } from '../../../../renderers/shared/guests/sub-options.ts'
import { selectEntryFormat, pveSectionConfigFormat } from '../../bundle/entries/pve-formats.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { hostsSharingPmxcfs } from './pmxcfs-sharing.ts'
import { findBundleFile } from './bundle-lookup.ts'
import type { LabFacts } from './facts.ts'

export type CoManagedFile = FileManifest & { readonly own: EntryOwnership }

/** A file that other programs also write, as it currently is on a host. */
export interface LiveCoManagedFile {
  /** One character per byte. Empty if the file does not exist. */
  readonly text: string
  /** The names of the entries that were deployed to this file earlier. */
  readonly names: ReadonlySet<string>
  /** The text of each entry that was deployed to this file earlier. */
  readonly previous?: DeployedEntryVersions
  /** The deployed entries that others created, and that quorate must not remove. */
  readonly keptNames?: ReadonlySet<string>
}

export function isCoManagedFile(file: FileManifest): file is CoManagedFile {
  return file.own !== undefined
}

export function findCoManagedFile(bundle: HostConfigBundle | null, path: string): CoManagedFile | null {
  const file = findBundleFile(bundle, path)
  return file !== null && isCoManagedFile(file) ? file : null
}

/** Whether the file is created by another program. Until it exists, it is neither written nor reported as missing. */
export function isFileCreatedByOtherProgram(file: FileManifest | null): boolean {
  return file?.own?.by === 'keys' && file.own.waits === true
}

/**
 * Returns the desired content of the whole file. If `removal` is set, quorate's entries are removed instead of merged
 * in. `entries` has their secrets filled in. Without it, the result keeps the secret values that the file has.
 */
export function mergeCoManagedFile(
  file: CoManagedFile,
  current: LiveCoManagedFile,
  removal: 'remove' | null = null,
  entries = fileEntries(file),
): Buffer {
  const live = removal === null ? renameConvertedHaRules(file, current) : current
  const labEntries = removal === null ? entries : new Map<string, string>()
  const ownNames = removal === null ? managedAndReplacedEntryNames(file) : fileEntries(file).keys()
  const names = new Set([...live.names, ...ownNames])
  for (const name of [...(live.keptNames ?? []), ...listKeptEntryNames(file)]) names.delete(name)
  const previous = removal === null ? live.previous : deployedAndDesiredEntryTexts(file, live)
  const text = file.own.by === 'keys' ? removeManagedNicAliases(live.text, names) : live.text
  const format = selectEntryFormat(file.own)
  const wanted = isFileCreatedByOtherProgram(file)
    ? keepLargerDisks(labEntries, text, [...(live.previous?.values() ?? [])].flat().join(''))
    : labEntries
  let merged = mergeIntoSharedFile(format, text, names, keepUnreadAddresses(wanted, text), previous)
  if (file.own.by === 'records') merged = removeReferencesToRemovedAccounts(format, text, merged, labEntries)
  return Buffer.from(merged === text ? live.text : merged, 'latin1')
}

/**
 * Gives the rules that Proxmox VE converted from quorate's HA groups the names that they have in the lab. Unlike
 * replacing a rule, this keeps the guests, nodes and comment that an administrator added to the group.
 */
function renameConvertedHaRules({ own }: CoManagedFile, live: LiveCoManagedFile): LiveCoManagedFile {
  const converted = Object.keys(replacedSections(own)).filter((name) => live.names.has(name))
  if (converted.length === 0) return live
  const existing = parseSharedEntries(pveSectionConfigFormat, live.text)
  const previous = new Map(live.previous)
  const rename = (text: string) => text.replace(/^(node-affinity:\s*)ha-group-/m, '$1')
  const chunks = pveSectionConfigFormat.split(live.text).map(({ raw, entries: [[name] = ['']] }) => {
    const newName = name.replace(/^ha-group-/, '')
    if (!converted.includes(name) || existing.has(newName)) return raw
    previous.set(newName, (previous.get(name) ?? []).map(rename))
    return rename(raw)
  })
  return { ...live, text: chunks.join(''), previous }
}

export function liveCoManagedFile(facts: LabFacts, host: string, file: FileManifest): LiveCoManagedFile {
  const { path, store } = file
  const hosts = store === 'pmxcfs' ? hostsSharingPmxcfs(facts, host) : [facts.get(host)]
  const written = hosts.filter((fact) => fact?.managed.some((item) => isSamePathIgnoringGuestNode(item.path, path)))
  const files = written.flatMap((fact) => findCoManagedFile(fact?.manifest ?? null, path) ?? [])
  // The deployed versions count too, because a file only lists the prefixes that it uses.
  const removedPrefixes = [file, ...files].flatMap((version) => removedKeyPrefixes(version) ?? [])
  // A disk that leaves the lab stays on the guest, with its options.
  const isKeptOption = (name: string) => {
    const owner = parseGuestKey(name).owner?.key
    if (owner === undefined) return false
    if (isPermanentSubOption(name)) return true
    return files.some(({ entries }) => entries?.[owner] !== undefined) && !isManagedEntry(owner)
  }
  const isManagedEntry = (name: string): boolean =>
    removedKeyPrefixes(file) === undefined ||
    fileEntries(file).has(name) ||
    (removedPrefixes.some((prefix) => name.startsWith(prefix)) && !isKeptOption(name))
  const previous = new Map<string, readonly string[]>()
  for (const [name, text] of files.flatMap((version) => [...fileEntries(version)]))
    if (isManagedEntry(name)) previous.set(name, unique([...(previous.get(name) ?? []), text]))
  const keptNames = new Set(files.flatMap(listKeptEntryNames))
  return { text: facts.get(host)?.texts[path] ?? '', names: new Set(previous.keys()), previous, keptNames }
}

export function listKeptEntryNames({ own }: FileManifest): readonly string[] {
  return own?.by === 'records' ? (own.keeps ?? []) : []
}

function removedKeyPrefixes({ own }: FileManifest): readonly string[] | undefined {
  return own?.by === 'keys' ? own.goes : undefined
}

/** Returns the texts of quorate's entries by name: the deployed versions, followed by the version in `file`. */
export function deployedAndDesiredEntryTexts(
  file: FileManifest,
  { previous = new Map() }: Pick<LiveCoManagedFile, 'previous'>,
): DeployedEntryVersions {
  const current = [...fileEntries(file)].map(([name, text]) => [name, [...(previous.get(name) ?? []), text]] as const)
  return new Map([...previous, ...current])
}

/** The names of quorate's entries and of the existing entries that they replace. */
export function managedAndReplacedEntryNames(file: CoManagedFile): readonly string[] {
  return [...fileEntries(file).keys(), ...Object.keys(replacedSections(file.own))]
}

/**
 * Returns the entries that quorate did not write and would damage:
 * - entries that have the name of a managed entry, but a different value for a managed setting, unless they are what
 *   remains of that entry after it left the lab
 * - entries that a managed entry would replace, although they list additional items
 */
export function findConflictingUnmanagedEntries(file: CoManagedFile, live: LiveCoManagedFile): readonly string[] {
  const { text, names } = live
  if (file.own.by === 'keys' && file.own.goes !== undefined) return []
  const format = selectEntryFormat(file.own)
  const labEntries = fileEntries(file)
  const existing = parseSharedEntries(format, text)
  const differing = [...labEntries].filter(([name, wanted]) => {
    const actual = existing.get(name)
    if (actual === undefined || names.has(name) || isFallbackEntry(format, wanted)) return false
    // Without its value, a secret must be assumed to differ.
    const hasSecret = [...format.fields(wanted).values()].some(isSecretFieldValue)
    return hasSecret || !haveSameManagedFields(format, actual, wanted, [wanted])
  })
  const leftovers = new Set(listLeftoverEntryNames(format, text, new Map(differing)))
  const wouldLoseItems = Object.entries(replacedSections(file.own)).filter(([name, property]) => {
    if (labEntries.has(name) || names.has(name)) return false
    const covered = new Set([...labEntries.values()].flatMap((section) => propertyItems(section, property)))
    return propertyItems(existing.get(name) ?? '', property).some((item) => !covered.has(item))
  })
  return [...differing.filter(([name]) => !leftovers.has(name)), ...wouldLoseItems].map(([name]) => name)
}

function replacedSections(ownership: EntryOwnership): Readonly<Record<string, string>> {
  return ownership.by === 'sections' ? (ownership.replaces ?? {}) : {}
}

/** Parses a list property such as "\tresources vm:101,ct:102". */
function propertyItems(section: string, property: string): readonly string[] {
  const lines = section.split('\n').map((line) => line.trim())
  const value = lines.find((line) => line.split(/\s+/)[0] === property)?.slice(property.length) ?? ''
  return value.split(/[,;\s]+/).filter((item) => item !== '')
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
  labEntries: DeployedEntryVersions,
): boolean {
  const format = selectEntryFormat(ownership)
  const managed = new Set(names)
  const parse = (text: string) =>
    parseSharedEntries(format, ownership.by === 'keys' ? removeManagedNicAliases(text, managed) : text)
  const [a, b] = [parse(textA), keepUnreadAddresses(parse(textB), textA)]
  return [...managed].every((name) => {
    const [first, second] = [a.get(name), b.get(name)]
    if (first === undefined || second === undefined) return first === second
    return haveSameManagedFields(format, first, second, labEntries.get(name) ?? [first, second])
  })
}

/** Formats our entries in the file's own syntax. */
export function formatManagedConfigEntries(file: CoManagedFile): string {
  return selectEntryFormat(file.own).print([...fileEntries(file)])
}

/**
 * Formats the named entries of `text`, and hides the value of any setting whose name contains "password", "secret",
 * "token" or "client-key". It also hides a guest's notes, in which people keep passwords.
 */
export function formatRedactedConfigEntries(own: EntryOwnership, text: string, names: ReadonlySet<string>): string {
  const format = selectEntryFormat(own)
  const entries = [...parseSharedEntries(format, text)].filter(([name]) => names.has(name))
  const shown = format.print(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
  // The last field of a user may hold the key of a second factor.
  if (own.by === 'records') return shown.replaceAll(/^(user(?::[^:\n]*){7}:)[^:\n]+/gm, '$1<not shown>')
  const secretSetting = /^([\s#]*\S*(?:password|secret|token|client-key|^description:)\S*?:?[ \t]+)\S.*$/gim
  const hideMountPassword = (line: string) => (isStorageCredential('options', line) ? '\toptions <not shown>' : line)
  return shown.replaceAll(secretSetting, '$1<not shown>').replaceAll(/^[ \t]+options[ \t].*/gm, hideMountPassword)
}

export function sha256Hex(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex')
}

function fileEntries({ entries = {} }: FileManifest): ReadonlyMap<string, string> {
  return new Map(Object.entries(entries))
}
