/** Determines which changes are still needed and which files quorate does not own. */
import type { Id } from '../../../../renderers/renderer.ts'
import type { FileChange } from '../../bundle/file-change.ts'
import type { SecretSource } from '../../bundle/fill-placeholders.ts'
import type { FileManifest, PartManifest, Rendering } from '../../bundle/rendering.ts'
import { conflictingEntries, isSharedFile, liveSharedFile, waitsForFileCreation } from './shared-entries.ts'
import { findFileManifest } from './bundle-lookup.ts'
import { hostsSharingPmxcfs, pmxcfsId } from './pmxcfs-sharing.ts'
import type { HostFacts, ManagedFileStatus } from './facts.ts'
import { buildDesiredFile, type DesiredFile } from './desired-file.ts'

export interface ChangeAssessment {
  /** The files to write or remove. */
  readonly changes: readonly FileChange[]
  /** By host, the files that are already up to date on disk and only need to be recorded. */
  readonly kept: Readonly<Record<string, readonly DesiredFile[]>>
  /** Existing files that quorate never wrote and whose content differs from the desired one, as "host:path". */
  readonly foreign: readonly string[]
  /** Files that were edited or removed after quorate wrote them. */
  readonly drifted: readonly FileDrift[]
  /** Foreign or edited files that have equivalent content but looser permissions. Maps "host:path" to the fix. */
  readonly exposed: Readonly<Record<string, string>>
}

export interface FileDrift {
  readonly host: string
  readonly path: string
  readonly kind: 'edited' | 'mode' | 'missing'
}

/**
 * Checks each change against the actual state of its host. `serials` has the live serial numbers by ID. A drifted file
 * with no other change becomes a change if `override` lists it. Without `secrets`, a file that contains a secret counts
 * as up to date only if its host reports the same public render hash.
 */
export function assessChanges(
  facts: ReadonlyMap<string, HostFacts>,
  target: Rendering,
  changes: readonly FileChange[],
  secrets: SecretSource | null,
  serials: Readonly<Record<Id, number>>,
  override: readonly string[],
): ChangeAssessment {
  const drifted = findDrift(facts)
  const kept: Record<string, DesiredFile[]> = {}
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
    const file = bundle === undefined ? null : findFileManifest(bundle, change.path)
    if (waitsForFileCreation(file) && host.paths[change.path]?.kind === 'absent') continue
    if (file !== null) {
      const live = liveSharedFile(facts, change.host, file)
      const wanted = hasAllSecrets(file, secrets)
        ? buildDesiredFile(target, file, secrets ?? unavailableSecrets, serials, live)
        : null
      if (wanted !== null && isFileUpToDate(host, wanted)) {
        kept[change.host] = [...(kept[change.host] ?? []), wanted]
        continue
      }
      // If the render hash is unchanged, the change is a new key, which that hash does not cover.
      if (wanted === null && change.before !== change.after && isReportedUpToDate(host, file)) continue
      if (host.paths[change.path]?.kind !== 'absent' && isForeignFile(facts, file, change.host)) {
        foreign.push(`${change.host}:${change.path}`)
      }
    }
    remaining.push(change)
  }
  return { changes: remaining, kept, foreign, drifted, exposed: {} }
}

/** A source for files that contain no secrets. A run with --apply has always read the real ones. */
export const unavailableSecrets: SecretSource = {
  value(id) {
    throw new Error(`the secret "${id}" was not read`)
  },
  usedValues: () => [],
}

/** Whether every secret in the file has a value. */
export function hasAllSecrets(file: FileManifest, secrets: SecretSource | null): boolean {
  return Object.keys(file.secrets).every((id) => secrets !== null && secrets.has?.(id) !== false)
}

function isReportedUpToDate({ managed }: HostFacts, { path, renderHash }: FileManifest): boolean {
  return managed.some((item) => item.path === path && item.renderHash === renderHash && item.intact === 'yes')
}

/**
 * Returns all files that differ from what quorate wrote. A file on pmxcfs is intact if any node that shares it reports
 * it intact.
 */
export function findDrift(facts: ReadonlyMap<string, HostFacts>): readonly FileDrift[] {
  const all = [...facts.values()].flatMap((fact) => fact.managed.map((file) => ({ fact, file })))
  const storeKey = ({ fact, file }: (typeof all)[number]) => `${pmxcfsId(fact)} ${file.path}`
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

/** The highest value of each serial number on any host. */
export function liveSerials(
  facts: ReadonlyMap<string, HostFacts>,
  ids: Readonly<Record<string, Id>>,
): Record<Id, number> {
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
export function isForeignFile(facts: ReadonlyMap<string, HostFacts>, file: FileManifest, host: string): boolean {
  if (isSharedFile(file)) return conflictingEntries(file, liveSharedFile(facts, host, file)).length > 0
  return !isManaged(facts, file, host)
}

function isManaged(facts: ReadonlyMap<string, HostFacts>, file: FileManifest, host: string): boolean {
  const manages = (managed: readonly ManagedFileStatus[]) => managed.some((item) => item.path === file.path)
  if (file.store === 'pmxcfs') {
    const onDisk = facts.get(host)?.paths[file.path]
    const isFromClusterJoin = ({ pve }: HostFacts) => onDisk?.kind === 'file' && pve?.formed === onDisk.content
    return hostsSharingPmxcfs(facts, host).some((fact) => manages(fact.managed) || isFromClusterJoin(fact))
  }
  return manages(facts.get(host)?.managed ?? [])
}

/** Changes for shared files that another program has now created, so that our waiting entries can be added. */
function newlyCreatedFileChanges(
  facts: ReadonlyMap<string, HostFacts>,
  target: Rendering,
  changes: readonly FileChange[],
): readonly FileChange[] {
  const changed = new Set(changes.map((change) => `${change.host}:${change.path}`))
  return [...facts.values()].flatMap(({ host, paths }) =>
    (target.hosts[host]?.parts ?? []).flatMap((part) =>
      part.files
        .filter(
          (file) =>
            waitsForFileCreation(file) && paths[file.path]?.kind === 'file' && !changed.has(`${host}:${file.path}`),
        )
        .filter((file) => !isManaged(facts, file, host))
        .map((file) => rewriteChange(host, part, file, file.renderHash)),
    ),
  )
}

/** A change that writes a file again although its rendering is unchanged. */
function rewriteChange(host: string, part: PartManifest, file: FileManifest, before: string): FileChange {
  const hashes = { before, after: file.renderHash, contentBefore: file.content, contentAfter: file.content }
  return { host, path: file.path, service: part.service, part: part.id, kind: 'changed', ...hashes }
}

function overrideChanges(
  facts: ReadonlyMap<string, HostFacts>,
  target: Rendering,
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
