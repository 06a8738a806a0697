/** Determines which changes are still needed and which files quorate does not own. */
import type { Id } from '../../../../renderers/renderer.ts'
import type { FileChange } from '../../bundle/file-change.ts'
import type { SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import type { ManagedFileMetadata, ServicePartManifest, LabRendering } from '../../bundle/rendering.ts'
import {
  findConflictingUnmanagedEntries,
  isCoManagedFile,
  currentCoManagedFileOnHost,
  isFileCreatedByOtherProgram,
} from './shared-entries.ts'
import { findBundleFileByPath } from './bundle-lookup.ts'
import { hostsSharingPmxcfs, pmxcfsInstanceId } from './pmxcfs-sharing.ts'
import type { HostFacts, ManagedFileStatus, LabFacts } from './facts.ts'
import { buildDesiredFile, type DesiredFile } from './desired-file.ts'

export interface PendingFileChangeAssessment {
  /** The files to write or remove. */
  readonly changes: readonly FileChange[]
  /** By host, the files that are already up to date on disk and only need to be recorded. */
  readonly upToDateFiles: Readonly<Record<string, readonly DesiredFile[]>>
  /** Existing files that quorate never wrote and whose content differs from the desired one, as "host:path". */
  readonly foreign: readonly string[]
  /** Files that were edited or removed after quorate wrote them. */
  readonly drifted: readonly FileDrift[]
  /** Unmanaged or edited files that have equivalent content but looser permissions. Maps "host:path" to the fix. */
  readonly exposed: Readonly<Record<string, string>>
}

export interface FileDrift {
  readonly host: string
  readonly path: string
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
): PendingFileChangeAssessment {
  const drifted = findDriftedFiles(facts)
  const upToDateFiles: Record<string, DesiredFile[]> = {}
  const foreign: string[] = []
  const remaining: FileChange[] = []
  const all = [
    ...changes,
    ...overrideChanges(facts, target, changes, drifted, override),
    ...newlyCreatedFileChanges(facts, target, changes),
  ]
  for (const change of all) {
    const host = facts.get(change.host)
    const bundle = target.hosts[change.host]
    if (host === undefined) continue
    const file = bundle === undefined ? null : findBundleFileByPath(bundle, change.path)
    if (isFileCreatedByOtherProgram(file) && host.paths[change.path]?.kind === 'absent') continue
    if (file !== null) {
      const live = currentCoManagedFileOnHost(facts, change.host, file)
      const wanted = hasValuesForAllFileSecrets(file, secrets)
        ? buildDesiredFile(target, file, secrets ?? emptySecretSource, serials, live)
        : null
      if (wanted !== null && isFileUpToDate(host, wanted)) {
        upToDateFiles[change.host] = [...(upToDateFiles[change.host] ?? []), wanted]
        continue
      }
      // The render hash does not cover keys. If the hash is the same before and after, the change is a new key and must
      // not be skipped.
      if (wanted === null && change.before !== change.after && isReportedUpToDate(host, file)) continue
      if (host.paths[change.path]?.kind !== 'absent' && wouldOverwriteUnmanagedFile(facts, file, change.host)) {
        foreign.push(`${change.host}:${change.path}`)
      }
    }
    remaining.push(change)
  }
  return { changes: remaining, upToDateFiles, foreign, drifted, exposed: {} }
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
export function hasValuesForAllFileSecrets(file: ManagedFileMetadata, secrets: SecretValueProvider | null): boolean {
  return Object.keys(file.secrets).every((id) => secrets !== null && secrets.has?.(id) !== false)
}

function isReportedUpToDate({ managed }: HostFacts, { path, renderHash }: ManagedFileMetadata): boolean {
  return managed.some((item) => item.path === path && item.renderHash === renderHash && item.intact === 'yes')
}

/**
 * Returns all files that differ from what quorate wrote. A file on pmxcfs is intact if any node that shares it reports
 * it intact.
 */
export function findDriftedFiles(facts: LabFacts): readonly FileDrift[] {
  const all = [...facts.values()].flatMap((fact) => fact.managed.map((file) => ({ fact, file })))
  const storeKey = ({ fact, file }: (typeof all)[number]) => `${pmxcfsInstanceId(fact)} ${file.path}`
  const intactShared = new Set(all.filter(({ file }) => file.store === 'pmxcfs' && file.intact === 'yes').map(storeKey))
  return all.flatMap((item) => {
    const { fact, file } = item
    if (
      file.intact === 'yes' ||
      file.intact === 'pending' ||
      (file.store === 'pmxcfs' && intactShared.has(storeKey(item)))
    )
      return []
    return [{ host: fact.host, path: file.path, kind: file.intact }]
  })
}

/** Whether a managed file has been removed by hand. */
export function isFileMissing(facts: HostFacts | undefined, path: string): boolean {
  return facts?.managed.some((file) => file.path === path && file.intact === 'missing') === true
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

/** Compares content, mode and owner. */
export function isFileUpToDate(host: HostFacts, wanted: DesiredFile): boolean {
  const fact = host.paths[wanted.file.path]
  if (fact?.kind !== 'file' || fact.content !== wanted.hash) return false
  return wanted.file.store === 'pmxcfs' || (fact.mode === wanted.file.mode && fact.owner === wanted.file.owner)
}

/** Whether writing the file would overwrite content that quorate does not manage. */
export function wouldOverwriteUnmanagedFile(facts: LabFacts, file: ManagedFileMetadata, host: string): boolean {
  if (isCoManagedFile(file))
    return findConflictingUnmanagedEntries(file, currentCoManagedFileOnHost(facts, host, file)).length > 0
  return !isManaged(facts, file, host)
}

/** Whether the file is still as pvecm left it when quorate created the cluster or joined a node. */
export function isWrittenByPvecm(facts: LabFacts, host: string, path: string): boolean {
  return hostsSharingPmxcfs(facts, host).some(({ paths, pve }) => {
    const onDisk = facts.get(host)?.paths[path] ?? paths[path]
    return onDisk?.kind === 'file' && pve?.confHashAfterJoin === onDisk.content
  })
}

function isManaged(facts: LabFacts, file: ManagedFileMetadata, host: string): boolean {
  const manages = (managed: readonly ManagedFileStatus[]) => managed.some((item) => item.path === file.path)
  if (file.store === 'pmxcfs') {
    return (
      isWrittenByPvecm(facts, host, file.path) || hostsSharingPmxcfs(facts, host).some((fact) => manages(fact.managed))
    )
  }
  return manages(facts.get(host)?.managed ?? [])
}

/**
 * Returns a change for each shared file that another program has created in the meantime, so that quorate can now add
 * its own entries.
 */
function newlyCreatedFileChanges(
  facts: LabFacts,
  target: LabRendering,
  changes: readonly FileChange[],
): readonly FileChange[] {
  const changed = new Set(changes.map((change) => `${change.host}:${change.path}`))
  return [...facts.values()].flatMap(({ host, paths }) =>
    (target.hosts[host]?.parts ?? []).flatMap((part) =>
      part.files
        .filter(
          (file) =>
            isFileCreatedByOtherProgram(file) &&
            paths[file.path]?.kind === 'file' &&
            !changed.has(`${host}:${file.path}`),
        )
        .filter((file) => !isManaged(facts, file, host))
        .map((file) => rewriteChange(host, part, file, file.renderHash)),
    ),
  )
}

/** A change that writes a file again although its rendering is unchanged. */
function rewriteChange(host: string, part: ServicePartManifest, file: ManagedFileMetadata, before: string): FileChange {
  const hashes = { before, after: file.renderHash, contentBefore: file.content, contentAfter: file.content }
  return { host, path: file.path, service: part.service, part: part.id, kind: 'changed', ...hashes }
}

function overrideChanges(
  facts: LabFacts,
  target: LabRendering,
  changes: readonly FileChange[],
  drifted: readonly FileDrift[],
  override: readonly string[],
): readonly FileChange[] {
  const changed = new Set(changes.map((change) => `${change.host}:${change.path}`))
  return drifted.flatMap(({ host, path }) => {
    const bundle = target.hosts[host]
    const part = bundle?.parts.find((item) => item.files.some((file) => file.path === path))
    const file = part?.files.find((item) => item.path === path)
    const before = facts.get(host)?.managed.find((item) => item.path === path)
    if (changed.has(`${host}:${path}`) || !override.includes(`${host}:${path}`)) return []
    if (part === undefined || file === undefined || before === undefined) return []
    return [rewriteChange(host, part, file, before.renderHash)]
  })
}
