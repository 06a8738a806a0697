/** Determines which changes are still needed, which files have drifted, and which files quorate does not own. */
import type { Id } from '../../../../renderers/renderer.ts'
import { parseApplicationPartId } from '../../../../renderers/shared/model/application.ts'
import { hasOwner } from '../../../../renderers/shared/model/owner.ts'
import { listHostFolders } from '../../bundle/folders.ts'
import { listRenderedFileChanges, type FileChange } from '../../bundle/compare.ts'
import type { SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import type { FileManifest, PartManifest, LabRendering, HostConfigBundle } from '../../bundle/rendering.ts'
import { formatHostPath, type PathOnHost } from '../host-path.ts'
import {
  findConflictingUnmanagedEntries,
  isCoManagedFile,
  liveCoManagedFile,
  isFileCreatedByOtherProgram,
} from './shared-entries.ts'
import { findBundleFile } from './bundle-lookup.ts'
import { findAcceptedLink } from './links.ts'
import { hostsSharingPmxcfs, pmxcfsInstanceId } from './pmxcfs-sharing.ts'
import type { HostFacts, LabFacts } from './facts.ts'
import { buildDesiredFile, type DesiredFile } from './desired-file.ts'

export interface ChangeAssessment {
  /** The files to write or remove. */
  readonly changes: readonly FileChange[]
  /** By host, the files that are already up to date on disk and only need to be recorded. */
  readonly upToDateFiles: Readonly<Record<string, readonly DesiredFile[]>>
  /** Existing files that quorate never wrote and that differ from both the lab's and their package's version, as "host:path". */
  readonly foreign: readonly string[]
  /** Files that were edited or removed after quorate wrote them. */
  readonly drifted: readonly FileDrift[]
  /** Unmanaged or edited files that have equivalent content but looser permissions. Maps "host:path" to the fix. */
  readonly exposed: Readonly<Record<string, string>>
}

export interface FileDrift extends PathOnHost {
  readonly kind: 'edited' | 'mode' | 'missing'
}

/**
 * Checks each change against the actual state of its host.
 * - `serials` has the serial numbers now on the hosts, by ID.
 * - A drifted file that has no other change is rewritten if `override` lists it.
 * - Without `secrets`, a file that contains a secret counts as up to date only if its host reports the same render
 * hash, which covers no secret values.
 */
export function checkChangesAgainstHostState(
  facts: LabFacts,
  target: LabRendering,
  changes: readonly FileChange[],
  secrets: SecretValueProvider | null,
  serials: Readonly<Record<Id, number>>,
  override: readonly string[],
): ChangeAssessment {
  const drifted = findDriftedFiles(facts)
  const upToDateFiles: Record<string, DesiredFile[]> = {}
  const foreign: string[] = []
  const remaining: FileChange[] = []
  const changed = new Set(changes.map(formatHostPath))
  const isAcceptedLink = ({ host, path }: PathOnHost) =>
    findAcceptedLink(facts.get(host), findBundleFile(target.hosts[host], path)) !== null
  const overridden = drifted.filter(
    (file) => (override.includes(formatHostPath(file)) || isAcceptedLink(file)) && !changed.has(formatHostPath(file)),
  )
  const rewrites = [...overrideChanges(facts, target, overridden), ...newlyCreatedFileChanges(facts, target, changed)]
  for (const change of overridden.flatMap((folder) => folderChanges(target, folder)))
    if (![...changes, ...rewrites].some(({ host, part }) => host === change.host && part === change.part))
      rewrites.push(change)
  for (const change of [...changes, ...rewrites]) {
    const { host, path } = change
    const fact = facts.get(host)
    if (fact === undefined) continue
    const file = findBundleFile(target.hosts[host], path)
    const isAbsent = fact.paths[path]?.kind === 'absent'
    if (isAbsent && isFileCreatedByOtherProgram(file)) continue
    if (file !== null) {
      const live = liveCoManagedFile(facts, host, file)
      const wanted = hasValuesForAllFileSecrets(file, secrets)
        ? (findAcceptedLink(fact, file) ?? buildDesiredFile(target, file, secrets ?? emptySecretSource, serials, live))
        : null
      const isUpToDate = wanted !== null && isFileUpToDate(fact, wanted)
      const isAvoidable = !needsStep(facts, target, change)
      if (isUpToDate && isAvoidable) {
        upToDateFiles[host] = [...(upToDateFiles[host] ?? []), wanted]
        continue
      }
      // The render hash does not cover keys. If the hash is the same before and after, the change is a new key and must
      // not be skipped.
      const isComparableByHash = wanted === null && change.before !== change.after && isAvoidable
      if (isComparableByHash && isReportedUpToDate(fact, file)) continue
      const isReplaceable =
        isUpToDate || isAbsent || isPackagedFile(fact, path) || isSameProjectFile(fact, change, wanted)
      const isForeign = !isReplaceable && wouldOverwriteUnmanagedFile(facts, file, host)
      if (isForeign && file.unlessHandWritten === true) continue
      if (isForeign) foreign.push(formatHostPath(change))
    }
    remaining.push(change)
  }
  return { changes: remaining, upToDateFiles, foreign, drifted, exposed: {} }
}

/** Whether the file is written even if it is up to date, because its step runs new actions or creates a folder. */
export function needsStep(facts: LabFacts, { hosts }: LabRendering, change: FileChange): boolean {
  const { folders } = facts.get(change.host) ?? {}
  const wanted = folders && hosts[change.host]?.parts.find(({ id }) => id === change.part)?.needs.folders
  return change.hasNewActions === true || wanted?.some(({ path }) => folders?.[path]?.state !== 'folder') === true
}

/** A step consists of file changes, so the parts that describe the folder write one of their files again. */
function folderChanges({ hosts }: LabRendering, { host, path }: PathOnHost): FileChange[] {
  return listHostFolders(hosts[host]).flatMap(({ part, ...folder }) => {
    const file = part.files.findLast((each) => each.path.startsWith('/etc/quorate/')) ?? part.files[0]
    return folder.path === path && file !== undefined ? rewriteChange(host, part, file, file.renderHash) : []
  })
}

function overrideChanges(facts: LabFacts, target: LabRendering, drifted: readonly FileDrift[]): FileChange[] {
  return drifted.flatMap(({ host, path }) => {
    const part = findOwningPart(target, host, path)
    const file = part?.files.find((item) => item.path === path)
    const before = facts.get(host)?.managed.find((item) => item.path === path)
    return part && file && before ? rewriteChange(host, part, file, before.renderHash) : []
  })
}

function findOwningPart({ hosts }: LabRendering, host: string, path: string): PartManifest | undefined {
  return hosts[host]?.parts.find(({ files }) => files.some((file) => file.path === path))
}

/**
 * Returns a change for each shared file that another program has created in the meantime, so that quorate can now add
 * its own entries.
 */
function newlyCreatedFileChanges(facts: LabFacts, target: LabRendering, changed: ReadonlySet<string>): FileChange[] {
  const changes: FileChange[] = []
  for (const { host, paths } of facts.values()) {
    for (const part of target.hosts[host]?.parts ?? []) {
      for (const file of part.files.filter(isFileCreatedByOtherProgram)) {
        if (paths[file.path]?.kind !== 'file' || changed.has(`${host}:${file.path}`)) continue
        if (!isManaged(facts, file, host)) changes.push(rewriteChange(host, part, file, file.renderHash))
      }
    }
  }
  return changes
}

/** A change that writes a file again although its rendering is unchanged. */
function rewriteChange(host: string, part: PartManifest, file: FileManifest, before: string): FileChange {
  const hashes = { before, after: file.renderHash, contentBefore: file.content, contentAfter: file.content }
  return { host, path: file.path, service: part.service, part: part.id, kind: 'changed', ...hashes }
}

/**
 * A secret source without values, for building files that contain no secrets. A run with --apply always has the real
 * secrets.
 */
export const emptySecretSource: SecretValueProvider = {
  value(id) {
    throw new Error(`the secret "${id}" was not read`)
  },
  usedValues: () => [],
}

/** Whether every secret in the file has a value. */
export function hasValuesForAllFileSecrets(file: FileManifest, secrets: SecretValueProvider | null): boolean {
  return Object.keys(file.secrets).every((id) => secrets !== null && secrets.has?.(id) !== false)
}

/** Compares content, mode and owner. */
export function isFileUpToDate(host: HostFacts, wanted: DesiredFile): boolean {
  const fact = host.paths[wanted.file.path]
  if (fact?.kind === 'other') return findAcceptedLink(host, wanted.file)?.hash === wanted.hash
  if (fact?.kind !== 'file' || fact.content !== wanted.hash) return false
  return wanted.file.store === 'pmxcfs' || (fact.mode === wanted.file.mode && hasOwner(fact, wanted.file.owner))
}

function isReportedUpToDate({ managed }: HostFacts, { path, renderHash }: FileManifest): boolean {
  return managed.some((item) => item.path === path && item.renderHash === renderHash && item.intact === 'yes')
}

/** Whether writing the file would overwrite content that quorate does not manage. */
export function wouldOverwriteUnmanagedFile(facts: LabFacts, file: FileManifest, host: string): boolean {
  if (isCoManagedFile(file))
    return findConflictingUnmanagedEntries(file, liveCoManagedFile(facts, host, file)).length > 0
  return !isManaged(facts, file, host)
}

/** Whether the file is still as its package installed it. Replacing it then loses no work, and can be undone. */
export function isPackagedFile(facts: HostFacts | undefined, path: string): boolean {
  const onDisk = facts?.paths[path]
  return onDisk?.kind === 'file' && onDisk.isPackaged === true
}

/** The files of a project that runs by hand often belong to a user. An application takes them over if their content is the lab's. */
function isSameProjectFile({ paths }: HostFacts, { path, part }: FileChange, wanted: DesiredFile | null): boolean {
  const onDisk = paths[path]
  return parseApplicationPartId(part) !== null && onDisk?.kind === 'file' && onDisk.content === wanted?.hash
}

function isManaged(facts: LabFacts, { path, store }: FileManifest, host: string): boolean {
  const hasRecord = (fact?: HostFacts) => fact?.managed.some((item) => item.path === path) === true
  if (store !== 'pmxcfs') return hasRecord(facts.get(host))
  return isWrittenByPvecm(facts, host, path) || hostsSharingPmxcfs(facts, host).some(hasRecord)
}

/** Whether the file is still as pvecm left it when quorate created the cluster or joined a node. */
export function isWrittenByPvecm(facts: LabFacts, host: string, path: string): boolean {
  return hostsSharingPmxcfs(facts, host).some(({ paths, pve }) => {
    const onDisk = facts.get(host)?.paths[path] ?? paths[path]
    return onDisk?.kind === 'file' && pve?.confHashAfterJoin === onDisk.content
  })
}

/** The highest value of each serial number on any host. */
export function highestDeployedSerialNumbers(facts: LabFacts, ids: Readonly<Record<string, Id>>): Record<Id, number> {
  const numbers: Record<Id, number> = {}
  for (const { serials } of facts.values()) {
    for (const [path, number] of Object.entries(serials)) {
      const id = ids[path]
      if (id !== undefined) numbers[id] = Math.max(numbers[id] ?? 0, number)
    }
  }
  return numbers
}

/**
 * Returns all files that differ from what quorate wrote, and the lost folders. A file on pmxcfs is intact if any node
 * that shares it reports it intact.
 */
export function findDriftedFiles(facts: LabFacts): readonly FileDrift[] {
  const intactShared = new Set<string>()
  for (const fact of facts.values())
    for (const { path, store, intact } of fact.managed)
      if (store === 'pmxcfs' && intact === 'yes') intactShared.add(`${pmxcfsInstanceId(fact)} ${path}`)
  const drifted: FileDrift[] = []
  for (const fact of facts.values()) {
    for (const { path, store, intact } of fact.managed) {
      if (store === 'pmxcfs' && intactShared.has(`${pmxcfsInstanceId(fact)} ${path}`)) continue
      if (intact !== 'yes' && intact !== 'pending') drifted.push({ host: fact.host, path, kind: intact })
    }
  }
  return [...drifted, ...findLostFolders(facts)]
}

/** The deployed folders that the lab still describes, and that have gone. Another owner or mode is not drift. */
export function findLostFolders(facts: LabFacts): readonly FileDrift[] {
  return [...facts.values()].flatMap(({ host, manifest, folders = {} }) => {
    const gone = Object.keys(folders).filter((path) => folders[path]?.state !== 'folder')
    const isDeployed = (path: string) => listHostFolders(manifest).some((folder) => folder.path === path)
    return gone.filter(isDeployed).map((path) => ({ host, path, kind: 'missing' as const }))
  })
}

/** Whether a managed file has been removed by hand. */
export function isFileMissing(facts: HostFacts | undefined, path: string): boolean {
  return facts?.managed.some((file) => file.path === path && file.intact === 'missing') === true
}

/** A file that differs from the lab. `service` is null if no service owns it any more. */
export interface OutdatedFile extends PathOnHost {
  readonly service: string | null
}

/**
 * Returns the files that have to be added, changed or removed, and those that were edited on the host. Uses the hosts'
 * own records, for cases in which no rollout was planned.
 */
export function findOutdatedFiles(facts: LabFacts, target: LabRendering): readonly OutdatedFile[] {
  const deployed: Record<string, HostConfigBundle> = {}
  for (const [host, { manifest }] of facts) if (manifest) deployed[host] = manifest
  // A rendering does not know which key a host generated, so a different key alone does not count as a change.
  const changes = listRenderedFileChanges({ hosts: deployed }, target).filter(
    ({ before, after, hasNewActions }) => before !== after || hasNewActions === true,
  )
  const changed = new Set(changes.map(formatHostPath))
  const edited = findDriftedFiles(facts)
    .filter((file) => !changed.has(formatHostPath(file)))
    .map(({ host, path }) => ({ host, path, service: findOwningPart(target, host, path)?.service ?? null }))
  return [...changes, ...edited]
}

/** Returns null if the host is up to date. `outdated` lists that host's files. */
export function describeOutdatedHost({ manifest }: HostFacts, outdated: readonly OutdatedFile[]): string | null {
  const [first, ...more] = outdated
  if (first === undefined) return null
  if (manifest === null) return 'not deployed yet'
  return `not up to date: ${more.length === 0 ? first.path : `${outdated.length} files`}`
}
