/** What a step brings to one host: the bytes of its files, what has to be there when they are put in place, and what is written down of it. */
import type { Session } from '../../host/session.ts'
import { after, changedParts, type Course } from '../course.ts'
import type { Joint } from '../../../rollout/steps/joint.ts'
import type { Write } from '../../../rollout/rollout.ts'
import type { Stage, StagedFile } from '../../host/client/stage.ts'
import {
  isSharedFile,
  liveOn,
  type SharedManifest,
  ownText,
  ownVersions,
  isSameAmong,
  filledAmong,
  sha256Of,
  waits,
} from '../../state/shared-entries.ts'
import { lookAt, type Look } from '../../state/inspect.ts'
import { bundleBetween } from '../../state/held.ts'
import { driftOf, isForeign } from '../../state/assess.ts'
import { canonicalJson } from '../../../bundle/canonical.ts'
import { formatOf } from '../../../bundle/entries/format.ts'
import { reverted } from '../../../bundle/entries/merged.ts'
import type { Change } from '../../../bundle/change.ts'
import { wantedFile, type WantedFile } from '../../state/wanted.ts'
import type { FileManifest } from '../../../bundle/rendering.ts'
import { fileIn, partIn } from '../../state/file-in.ts'
import { isShared } from '../../cluster/as-joined.ts'
import { FailureError } from '../../../failure.ts'
import { withFirstStart } from '../first-start.ts'

export async function stageOf(
  session: Session,
  course: Course,
  step: Joint,
  write: Write,
  generation: string,
): Promise<Stage> {
  const { host, changes, acts } = write
  const paths = changes.map(({ path }) => path)
  const among = changes.filter((change) => isSharedFile(fileOf(course, change)))
  const fresh = await lookAt(
    host,
    session,
    paths,
    among.map(({ path }) => path),
  )
  const files = changes.map((change) => stagedFile(course, change, fresh))
  const kept = course.done.has(host) ? [] : (course.kept[host] ?? []).filter((wanted) => isAtHand(course, host, wanted))
  const changed = changedParts(course.rollout).get(host) ?? new Set()
  const now = after(course, step).done.get(host) ?? new Set()
  const complete = [...changed].every((part) => now.has(part))
  const target = course.target.hosts[host]
  const before = course.before[host] ?? null
  const manifest = target === undefined ? before : bundleBetween(before, target, changed, now)
  const deployed = { commit: complete ? course.commit : null, rollout: course.rollout.digest, at: course.at }
  return {
    host,
    generation,
    files: [...files, ...kept.map(keptFile)],
    acts: course.oldBytes === null ? withFirstStart(acts, course.facts.get(host)?.heldBack ?? []) : acts,
    made: step.parts.flatMap((part) => (partIn(target, part) ?? partIn(before ?? undefined, part))?.needs.made ?? []),
    ...(write.rollback === undefined ? {} : { rollback: write.rollback }),
    undoes: undoneGenerations(course, step, write),
    copied: [],
    ...(step.lockstep === undefined ? {} : { inTurn: { first: step.lockstep.stop[host] ?? [] } }),
    unmanaged: [
      ...driftOf(course.facts)
        .filter((each) => each.host === host && each.kind === 'edited' && paths.includes(each.path))
        .map(({ path }) => path),
      ...theirPaths(kept),
      ...among.filter((change) => isForeign(course.facts, fileOf(course, change), host)).map(({ path }) => path),
    ],
    record: { manifest: `${canonicalJson(manifest)}\n`, deployed: `${canonicalJson(deployed)}\n` },
  }
}

/** Cluster membership is left out: its daemon may only be started or stopped by a step that the planner has checked. */
function undoneGenerations({ oldBytes }: Course, { layer }: Joint, { host, changes }: Write): readonly string[] {
  if (oldBytes === null || layer === 8) return []
  const generations = changes.flatMap(({ path }) => oldBytes.get(`${host}:${path}`)?.split('/')[0] ?? [])
  return [...new Set(generations)].toSorted()
}

function stagedFile(course: Course, change: Change, fresh: Look): StagedFile {
  const { host, path } = change
  const file = fileOf(course, change)
  if (isSharedFile(file)) return stagedAmong(course, change, file, fresh)
  const expect = expectation(course, change, fresh)
  const place = { path, mode: file.mode, owner: file.owner, store: file.store, expect }
  if (change.kind === 'removed') {
    // What is taken back goes as it came. Otherwise the host is given its own bytes, and forgets that they were ours.
    if (change.stays !== true || course.oldBytes !== null || expect === 'absent') return { ...place, op: 'remove' }
    return { ...place, op: 'put', hash: '-', renderHash: '-', source: 'live', serial: null }
  }
  if (course.oldBytes !== null) {
    const source = course.oldBytes.get(`${host}:${path}`)
    if (source === undefined) throw new Error(`the old bytes of ${host}:${path} are not kept`)
    // The host itself raises the number, and says what its bytes are then.
    const prefix = course.serialPaths[path]?.prefix
    const serial = prefix === undefined ? null : { prefix, onRevert: 0 }
    return { ...place, op: 'put', hash: '-', renderHash: file.renderHash, source, serial }
  }
  const next = Object.fromEntries(Object.entries(course.serials).map(([id, live]) => [id, live + 1]))
  const wanted = wantedFile(course.target, file, course.secrets, next, liveOn(course.facts, host, file))
  const serial =
    wanted.serial === null
      ? null
      : { prefix: wanted.serial.prefix, onRevert: (course.serials[wanted.serial.id] ?? 0) + 2 }
  return { ...place, op: 'put', hash: wanted.hash, renderHash: file.renderHash, source: wanted.source, serial }
}

/** The file as it will be; as it was, where it goes. */
export function fileOf(course: Course, { host, path, kind }: Change): FileManifest {
  const bundle = kind === 'removed' ? course.before[host] : course.target.hosts[host]
  const file = bundle === undefined ? null : fileIn(bundle, path)
  if (file === null) throw new Error(`the rollout changes ${host}:${path}, which neither rendering holds`)
  return file
}

/** Made of what the file holds now, so that nothing is lost of what others have written since the rollout began. */
function stagedAmong(
  course: Course,
  { host, path, kind, stays }: Change,
  file: SharedManifest,
  fresh: Look,
): StagedFile {
  const text = fresh.texts[path] ?? ''
  const live = { ...liveOn(course.facts, host, file), text }
  const leaves = kind === 'removed' ? 'leaves' : null
  const planned = course.facts.get(host)?.texts[path] ?? (isFound(course, host, path) ? ownText(file) : '')
  const ours = ownVersions(file, live)
  const isLeft = stays === true && course.oldBytes === null
  if (!isLeft && !isSameAmong(file.own, planned, text, ours.keys(), ours)) throw overtaken(host, path)
  const unmerged = isLeft ? text : rolledBack(course, host, file, text)
  const bytes = unmerged === null ? filledAmong(file, live, leaves) : Buffer.from(unmerged, 'latin1')
  const is = fresh.paths[path]?.kind ?? 'absent'
  const expect = is === 'file' ? sha256Of(Buffer.from(text, 'latin1')) : is
  const place = {
    path,
    mode: file.mode,
    owner: file.owner,
    store: file.store,
    expect,
    amongOthers: true,
    before: text,
  } as const
  if (bytes.length === 0 && (is === 'absent' || !waits(file))) return { ...place, op: 'remove' }
  const renderHash = leaves === null ? file.renderHash : '-'
  return { ...place, op: 'put', hash: sha256Of(bytes), renderHash, source: bytes, serial: null }
}

/**
 * In a rollback, the text without what the run wrote: a removed storage gets back the keys that the lab never named, and an entry that was there before
 * the lab named it stays. Null going forward, and for a guest, whose disks cannot shrink.
 */
function rolledBack({ sharedWrites = [] }: Course, host: string, file: SharedManifest, text: string): string | null {
  const writes = sharedWrites.filter((write) => write.host === host && write.path === file.path)
  if (writes.length === 0 || waits(file)) return null
  return writes.reduceRight((now, write) => reverted(formatOf(file.own), now, write.before, write.text), text)
}

/** Whether the file was there when the rollout was planned: that of a guest is not before somebody makes the guest, nor after it is destroyed. */
function isFound({ facts }: Course, host: string, path: string): boolean {
  return facts.get(host)?.managed.some((each) => each.path === path && each.intact !== 'missing') === true
}

/** Of files that stay in place those whose bytes are somebody else's. */
export function theirPaths(kept: readonly WantedFile[]): readonly string[] {
  return kept.flatMap(({ file, theirs }) => (theirs === true ? [file.path] : []))
}

export function keptFile({ file, hash }: WantedFile): StagedFile {
  const { path, mode, owner, store, renderHash } = file
  return { path, mode, owner, store, expect: hash, op: 'keep', hash, renderHash }
}

/** What nodes share is not there yet where the host is still to join them: it is written down once the rollout is through. */
function isAtHand({ formation }: Course, host: string, { file }: WantedFile): boolean {
  const isInside = formation === null || formation.inside.some((member) => member.host === host)
  return !isSharedFile(file) && (isInside || !isShared(file.path))
}

/** What the host has to find when it puts the file in place: what was seen when the rollout was planned. */
function expectation(course: Course, { host, path }: Change, fresh: Look): string {
  const content = (facts: Look | undefined) => {
    const fact = facts?.paths[path]
    return fact === undefined ? null : fact.kind === 'file' ? fact.content : fact.kind
  }
  const intact = (facts: Look | undefined) => facts?.managed.find((each) => each.path === path)?.intact ?? null
  const planned = course.facts.get(host)
  const seen = content(planned)
  const now = content(fresh) ?? 'absent'
  if ((seen === null || seen === now) && intact(planned) === intact(fresh)) return now
  throw overtaken(host, path)
}

function overtaken(host: string, path: string): FailureError {
  return new FailureError(
    {
      code: 'concurrent-change',
      what: `${path} on ${host} was changed by somebody while the rollout was going on`,
      where: `${host}:${path}`,
      now: 'the step was not begun',
      next: 'see with "quorate drift" what changed, and run again',
    },
    4,
  )
}
