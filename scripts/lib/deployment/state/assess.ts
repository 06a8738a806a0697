/** Which changes are still to be made, and which files are somebody else's. */
import type { Id } from '../../../../renderers/renderer.ts'
import type { Change } from '../../bundle/change.ts'
import type { Secrets } from '../../bundle/fill.ts'
import type { FileManifest, PartManifest, Rendering } from '../../bundle/rendering.ts'
import { claimedBy, isSharedFile, liveOn, waits } from './shared-entries.ts'
import { fileIn } from './file-in.ts'
import { sharing, storeOf } from './stores.ts'
import type { Facts, Managed } from './facts.ts'
import { wantedFile, type WantedFile } from './wanted.ts'

export interface Assessment {
  /** What has to be written or removed. */
  readonly changes: readonly Change[]
  /** By host: files that are on disk already up to date, and only have to be written down. */
  readonly kept: Readonly<Record<string, readonly WantedFile[]>>
  /** Files on disk that we never wrote, and whose content is not the wanted one: "host:path". */
  readonly foreign: readonly string[]
  /** Files that somebody edited or removed since we wrote them. */
  readonly drifted: readonly Drift[]
  /** Of foreign and edited ones that say what ours would, and that more people may read or write: what to do about it, by "host:path". */
  readonly exposed: Readonly<Record<string, string>>
}

export interface Drift {
  readonly host: string
  readonly path: string
  readonly kind: 'edited' | 'mode' | 'missing'
}

/**
 * Looks at every change with the eyes of its host. `serials`: by name the number that is live now.
 * A drifted file that nothing would change otherwise becomes a change when `override` names it.
 * Without `secrets` a file that holds one is the wanted one only where its host says so, by its public hash.
 */
export function assess(
  facts: ReadonlyMap<string, Facts>,
  target: Rendering,
  changes: readonly Change[],
  secrets: Secrets | null,
  serials: Readonly<Record<Id, number>>,
  override: readonly string[],
): Assessment {
  const drifted = driftOf(facts)
  const kept: Record<string, WantedFile[]> = {}
  const foreign: string[] = []
  const open: Change[] = []
  const all = [...changes, ...overridden(facts, target, changes, drifted, override), ...arrived(facts, target, changes)]
  for (const change of all) {
    const host = facts.get(change.host)
    const bundle = target.hosts[change.host]
    if (host === undefined) continue
    const file = bundle === undefined ? null : fileIn(bundle, change.path)
    if (waits(file) && host.paths[change.path]?.kind === 'absent') continue
    if (file !== null) {
      const live = liveOn(facts, change.host, file)
      const wanted = isKnown(file, secrets) ? wantedFile(target, file, secrets ?? noSecrets, serials, live) : null
      if (wanted !== null && isThere(host, wanted)) {
        kept[change.host] = [...(kept[change.host] ?? []), wanted]
        continue
      }
      // Where the text is as it was, it is another key that is to be written: that hash says nothing of it.
      if (wanted === null && change.before !== change.after && isReported(host, file)) continue
      if (host.paths[change.path]?.kind !== 'absent' && isForeign(facts, file, change.host)) {
        foreign.push(`${change.host}:${change.path}`)
      }
    }
    open.push(change)
  }
  return { changes: open, kept, foreign, drifted, exposed: {} }
}

/** For files without any; a run that applies has read them all. */
export const noSecrets: Secrets = {
  value(id) {
    throw new Error(`the secret "${id}" was not read`)
  },
  seen: () => [],
}

/** Whether every secret in the file has a value. */
export function isKnown(file: FileManifest, secrets: Secrets | null): boolean {
  return Object.keys(file.secrets).every((id) => secrets !== null && secrets.has?.(id) !== false)
}

function isReported({ managed }: Facts, { path, renderHash }: FileManifest): boolean {
  return managed.some((each) => each.path === path && each.renderHash === renderHash && each.intact === 'yes')
}

/** Every file that is not as we wrote it. What all nodes share is as written when one of them finds it so. */
export function driftOf(facts: ReadonlyMap<string, Facts>): readonly Drift[] {
  const all = [...facts.values()].flatMap((fact) => fact.managed.map((file) => ({ fact, file })))
  const place = ({ fact, file }: (typeof all)[number]) => `${storeOf(fact)} ${file.path}`
  const shared = new Set(all.filter(({ file }) => file.store === 'pmxcfs' && file.intact === 'yes').map(place))
  return all.flatMap((each) => {
    const { fact, file } = each
    if (file.intact === 'yes' || file.intact === 'pending' || (file.store === 'pmxcfs' && shared.has(place(each))))
      return []
    return [{ host: fact.host, path: file.path, kind: file.intact }]
  })
}

/** The live numbers: the highest that any host has. */
export function liveSerials(facts: ReadonlyMap<string, Facts>, ids: Readonly<Record<string, Id>>): Record<Id, number> {
  const numbers: Record<Id, number> = {}
  for (const { serials } of facts.values()) {
    for (const [path, number] of Object.entries(serials)) {
      const id = ids[path]
      if (id !== undefined) numbers[id] = Math.max(numbers[id] ?? 0, number)
    }
  }
  return numbers
}

/** Whether the file on disk is the wanted one, mode and owner included. */
export function isThere(host: Facts, wanted: WantedFile): boolean {
  const fact = host.paths[wanted.file.path]
  if (fact?.kind !== 'file' || fact.content !== wanted.hash) return false
  return wanted.file.store === 'pmxcfs' || (fact.mode === wanted.file.mode && fact.owner === wanted.file.owner)
}

/** Whether somebody else's would be overwritten. */
export function isForeign(facts: ReadonlyMap<string, Facts>, file: FileManifest, host: string): boolean {
  if (isSharedFile(file)) return claimedBy(file, liveOn(facts, host, file)).length > 0
  return !isOurs(facts, file, host)
}

function isOurs(facts: ReadonlyMap<string, Facts>, file: FileManifest, host: string): boolean {
  const manages = (managed: readonly Managed[]) => managed.some((each) => each.path === file.path)
  if (file.store === 'pmxcfs') {
    const there = facts.get(host)?.paths[file.path]
    const isFormed = ({ pve }: Facts) => there?.kind === 'file' && pve?.formed === there.content
    return sharing(facts, host).some((fact) => manages(fact.managed) || isFormed(fact))
  }
  return manages(facts.get(host)?.managed ?? [])
}

/** Files that our entries have waited for, and that somebody has made since. */
function arrived(facts: ReadonlyMap<string, Facts>, target: Rendering, changes: readonly Change[]): readonly Change[] {
  const known = new Set(changes.map((change) => `${change.host}:${change.path}`))
  return [...facts.values()].flatMap(({ host, paths }) =>
    (target.hosts[host]?.parts ?? []).flatMap((part) =>
      part.files
        .filter((file) => waits(file) && paths[file.path]?.kind === 'file' && !known.has(`${host}:${file.path}`))
        .filter((file) => !isOurs(facts, file, host))
        .map((file) => changeAgain(host, part, file, file.renderHash)),
    ),
  )
}

/** A change of a file that is rendered as before. */
function changeAgain(host: string, part: PartManifest, file: FileManifest, before: string): Change {
  const hashes = { before, after: file.renderHash, contentBefore: file.content, contentAfter: file.content }
  return { host, path: file.path, service: part.service, part: part.id, kind: 'changed', ...hashes }
}

function overridden(
  facts: ReadonlyMap<string, Facts>,
  target: Rendering,
  changes: readonly Change[],
  drifted: readonly Drift[],
  override: readonly string[],
): readonly Change[] {
  const known = new Set(changes.map((change) => `${change.host}:${change.path}`))
  return drifted.flatMap(({ host, path }) => {
    const bundle = target.hosts[host]
    const part = bundle?.parts.find((each) => each.files.some((file) => file.path === path))
    const file = part?.files.find((each) => each.path === path)
    const before = facts.get(host)?.managed.find((each) => each.path === path)
    if (known.has(`${host}:${path}`) || !override.includes(`${host}:${path}`)) return []
    if (part === undefined || file === undefined || before === undefined) return []
    return [changeAgain(host, part, file, before.renderHash)]
  })
}
