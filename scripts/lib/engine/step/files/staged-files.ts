/**
 * Builds what a step sends to one host: the file contents, the state expected at activation, and the manifest to
 * record.
 */
import type { Session } from '../../../hosts/session.ts'
import {
  markRolloutStepConfirmed,
  buildDeployedRecord,
  changedServicePartsByHost,
  type RolloutState,
} from '../rollout-state.ts'
import type { MergedRolloutStep } from '../../../rollout/steps/merge-steps.ts'
import type { StepChangesOnHost } from '../../../rollout/rollout.ts'
import type { FileStagingRequest, StagedFile } from '../../../hosts/client/stage.ts'
import {
  isCoManagedFile,
  currentCoManagedFileOnHost,
  formatManagedConfigEntries,
  deployedAndDesiredEntryTexts,
  haveSameConfigFileEntries,
  mergeEntriesIntoCoManagedFile,
  sha256Hex,
  isFileCreatedByOtherProgram,
  type CoManagedFileManifest,
} from '../../../hosts/state/shared-entries.ts'
import { inspectFilesOnHost, type InspectedHostFiles } from '../../../hosts/state/inspect.ts'
import { buildMidRolloutHostBundle } from '../../../hosts/state/mid-rollout.ts'
import { findDriftedFiles, wouldOverwriteUnmanagedFile } from '../../../hosts/state/assess.ts'
import { canonicalJson } from '../../../bundle/canonical.ts'
import { revertSharedConfigFileChange } from '../../../bundle/entries/merge-file.ts'
import type { FileChange } from '../../../bundle/file-change.ts'
import { backupJobsPath } from '../../../bundle/guests/withhold-guests.ts'
import { pauseNewJobs } from '../../../proxmox/cluster/config/prune-check.ts'
import { keepGuestDisks } from '../../../bundle/guests/keep-guest-disks.ts'
import { buildDesiredFile, type DesiredFile } from '../../../hosts/state/desired-file.ts'
import type { ManagedFileMetadata } from '../../../bundle/rendering.ts'
import { findBundleFileByPath, findBundleServicePartById } from '../../../hosts/state/bundle-lookup.ts'
import { isPmxcfsPath } from '../../../proxmox/cluster/plan-membership.ts'
import { failed, type FailureError } from '../../../failure.ts'
import { buildActionNotes } from '../action-notes.ts'
import { addBootUnitActions } from '../enable-at-boot.ts'
import { addFirstStartUnitActions } from '../first-start.ts'
import { selectSharedConfigFileFormat } from '../../../bundle/entries/select-format.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import { describeFileOrigin } from './file-origins.ts'
import { stageUserLoginFiles } from './user-logins.ts'

export async function buildHostFileStagingRequest(
  session: Session,
  state: RolloutState,
  step: MergedRolloutStep,
  write: StepChangesOnHost,
  generation: string,
): Promise<FileStagingRequest> {
  const { host, changes, acts } = write
  const paths = changes.map(({ path }) => path)
  const sharedChanges = changes.filter((change) => isCoManagedFile(manifestOfChangedFile(state, change)))
  const fresh = await inspectFilesOnHost(
    host,
    session,
    paths,
    sharedChanges.map(({ path }) => path),
  )
  const files = changes.map((change) => buildStagedFile(state, change, fresh))
  const essential = changes.flatMap((change, index) =>
    manifestOfChangedFile(state, change).removal === undefined ? [] : [{ change, file: files[index] as StagedFile }],
  )
  const upToDateFiles = state.confirmedParts.has(host)
    ? []
    : (state.upToDateFiles[host] ?? []).filter((wanted) => canRecordNow(state, host, wanted))
  const changed = changedServicePartsByHost(state.rollout).get(host) ?? new Set()
  const confirmed = markRolloutStepConfirmed(state, step).confirmedParts.get(host) ?? new Set()
  const complete = [...changed].every((part) => confirmed.has(part))
  const target = state.target.hosts[host]
  const before = state.before[host] ?? null
  const manifest = target === undefined ? before : buildMidRolloutHostBundle(before, target, changed, confirmed)
  const deployed = buildDeployedRecord(state, host, complete)
  const facts = state.facts.get(host)
  const actions =
    state.rollbackSources === null
      ? addBootUnitActions(addFirstStartUnitActions(acts, facts?.heldBack ?? []), facts, target)
      : acts
  return {
    host,
    generation,
    files: [
      ...files,
      ...(await stageUserLoginFiles(session, state, host, files)),
      ...upToDateFiles.map(stageUnchangedFile),
    ],
    actions,
    actionNotes: buildActionNotes(state, step, host, actions),
    folders: step.parts.flatMap(
      (part) =>
        (findBundleServicePartById(target, part) ?? findBundleServicePartById(before ?? undefined, part))?.needs.made ??
        [],
    ),
    ...(write.rollback === undefined ? {} : { rollback: write.rollback }),
    undoneGenerations: undoneGenerations(state, step, write),
    copyRestoreActions: [],
    ...(step.lockstep === undefined ? {} : { lockstep: { preActions: step.lockstep.stop[host] ?? [] } }),
    origins: essential.flatMap(({ change, file }) => describeFileOrigin(change, file, fresh)),
    unmanaged: [
      ...essential.flatMap(({ file }) => (file.op === 'remove' && state.rollbackSources === null ? [file.path] : [])),
      ...findDriftedFiles(state.facts)
        .filter((entry) => entry.host === host && entry.kind === 'edited' && paths.includes(entry.path))
        .map(({ path }) => path),
      ...listAdoptedFilePaths(upToDateFiles),
      ...sharedChanges
        .filter((change) => wouldOverwriteUnmanagedFile(state.facts, manifestOfChangedFile(state, change), host))
        .map(({ path }) => path),
    ],
    record: { manifest: `${canonicalJson(manifest)}\n`, deployed: `${canonicalJson(deployed)}\n` },
  }
}

/**
 * In a rollback, returns the generations (deployed versions of the host's files) that this write undoes. Returns none
 * for cluster membership (layer 8), because its daemon may only be started or stopped by a step that the planner has
 * checked.
 */
function undoneGenerations(
  { rollbackSources }: RolloutState,
  { layer }: MergedRolloutStep,
  { host, changes }: StepChangesOnHost,
): readonly string[] {
  if (rollbackSources === null || layer === 8) return []
  const generations = changes.flatMap(({ path }) => rollbackSources.get(`${host}:${path}`)?.split('/')[0] ?? [])
  return unique(generations).toSorted()
}

function buildStagedFile(state: RolloutState, change: FileChange, fresh: InspectedHostFiles): StagedFile {
  const { host, path } = change
  const file = manifestOfChangedFile(state, change)
  if (state.unmanagedBySteps?.has(`${host}:${path}`) === true) return stageManagedAgain(state, change, file)
  if (isCoManagedFile(file)) return buildStagedSharedFile(state, change, file, fresh)
  const expectedHash = expectedContent(state, change, fresh)
  const base = { path, mode: file.mode, owner: file.owner, store: file.store, expectedHash }
  if (change.kind === 'removed') {
    // A rollback removes a file that the run added. Otherwise a file marked "stays" keeps its live content and is no
    // longer managed.
    if (change.stays !== true || state.rollbackSources !== null || expectedHash === 'absent')
      return { ...base, op: 'remove' }
    return { ...base, op: 'put', hash: '-', renderHash: '-', source: 'live', serial: null }
  }
  if (state.rollbackSources !== null) {
    const source = state.rollbackSources.get(`${host}:${path}`)
    if (source === undefined) throw new Error(`the previous content of ${host}:${path} was not saved`)
    // The host increments the serial number itself and reports the resulting hash.
    const prefix = state.serialPaths[path]?.prefix
    const serial = prefix === undefined ? null : { prefix, onRevert: 0 }
    return { ...base, op: 'put', hash: '-', renderHash: file.renderHash, source, serial }
  }
  const next = Object.fromEntries(Object.entries(state.serials).map(([id, live]) => [id, live + 1]))
  const wanted = buildDesiredFile(
    state.target,
    file,
    state.secrets,
    next,
    currentCoManagedFileOnHost(state.facts, host, file),
  )
  const serial =
    wanted.serial === null
      ? null
      : { prefix: wanted.serial.prefix, onRevert: (state.serials[wanted.serial.id] ?? 0) + 2 }
  return { ...base, op: 'put', hash: wanted.hash, renderHash: file.renderHash, source: wanted.source, serial }
}

/**
 * Rolls back a step that only stopped managing the file. The file is recorded as it was before that step and is not
 * written, so that a manual edit is drift again.
 */
function stageManagedAgain(
  { rollbackSources }: RolloutState,
  { host, path }: FileChange,
  { mode, owner, store, renderHash }: ManagedFileMetadata,
): StagedFile {
  const [recordedBefore = ''] = rollbackSources?.get(`${host}:${path}`)?.split('/') ?? []
  return { path, mode, owner, store, expectedHash: '-', op: 'keep', hash: '-', renderHash, recordedBefore }
}

/** The manifest of the file after the change, or before it if the file is removed. */
export function manifestOfChangedFile(state: RolloutState, { host, path, kind }: FileChange): ManagedFileMetadata {
  const bundle = kind === 'removed' ? state.before[host] : state.target.hosts[host]
  const file = bundle === undefined ? null : findBundleFileByPath(bundle, path)
  if (file === null) throw new Error(`the rollout changes ${host}:${path}, which is in neither rendering`)
  return file
}

/**
 * Merges into the file's current content, so that nothing is lost that others have written since the rollout started.
 */
function buildStagedSharedFile(
  state: RolloutState,
  { host, path, kind, stays }: FileChange,
  file: CoManagedFileManifest,
  fresh: InspectedHostFiles,
): StagedFile {
  const text = fresh.texts[path] ?? ''
  const live = { ...currentCoManagedFileOnHost(state.facts, host, file), text }
  const removal = kind === 'removed' ? 'remove' : null
  const planned =
    state.facts.get(host)?.texts[path] ?? (existedAtPlanning(state, host, path) ? formatManagedConfigEntries(file) : '')
  const entryVersions = deployedAndDesiredEntryTexts(file, live)
  const isLeftInPlace = stays === true && state.rollbackSources === null
  if (!isLeftInPlace && !haveSameConfigFileEntries(file.own, planned, text, entryVersions.keys(), entryVersions))
    throw concurrentChangeError(host, path)
  const unmerged = isLeftInPlace ? text : undoSharedWrites(state, host, file, text)
  const merge = () =>
    removal === null && state.rollbackSources === null
      ? pauseStagedJobs(
          state,
          host,
          path,
          Buffer.from(buildDesiredFile(state.target, file, state.secrets, {}, live).source),
        )
      : mergeEntriesIntoCoManagedFile(file, live, removal)
  const bytes = unmerged === null ? merge() : Buffer.from(unmerged, 'latin1')
  const currentKind = fresh.paths[path]?.kind ?? 'absent'
  const expectedHash = currentKind === 'file' ? sha256Hex(Buffer.from(text, 'latin1')) : currentKind
  const base = {
    path,
    mode: file.mode,
    owner: file.owner,
    store: file.store,
    expectedHash,
    isCoManaged: true,
    before: text,
  } as const
  if (bytes.length === 0 && (currentKind === 'absent' || !isFileCreatedByOtherProgram(file)))
    return { ...base, op: 'remove' }
  const renderHash = removal === null ? file.renderHash : '-'
  return { ...base, op: 'put', hash: sha256Hex(bytes), renderHash, source: bytes, serial: null }
}

/** A job is written with its pruning paused if its place has not been listed yet. */
function pauseStagedJobs(
  { pruning = [], deployedAt }: RolloutState,
  host: string,
  path: string,
  bytes: Buffer,
): Buffer {
  const plan = path === backupJobsPath ? pruning.find(({ nodes }) => nodes.includes(host)) : undefined
  return plan === undefined ? bytes : Buffer.from(pauseNewJobs(bytes.toString('latin1'), plan, deployedAt), 'latin1')
}

/**
 * In a rollback, returns the file's text without the run's changes. A removed storage gets back even the keys that the
 * lab never set, and an entry that existed before quorate managed it remains. Returns null in a forward rollout.
 */
function undoSharedWrites(
  { sharedWrites = [] }: RolloutState,
  host: string,
  file: CoManagedFileManifest,
  text: string,
): string | null {
  const writes = sharedWrites.filter((write) => write.host === host && write.path === file.path)
  if (writes.length === 0) return null
  const isGuestConfig = isFileCreatedByOtherProgram(file)
  if (isGuestConfig && text === '') return text
  const reverted = writes.reduceRight(
    (current, write) =>
      revertSharedConfigFileChange(selectSharedConfigFileFormat(file.own), current, write.before, write.text),
    text,
  )
  return isGuestConfig ? keepGuestDisks(reverted, text) : reverted
}

/**
 * Whether the file existed when the rollout was planned. A guest's configuration file does not exist before the guest
 * is created or after it is destroyed.
 */
function existedAtPlanning({ facts }: RolloutState, host: string, path: string): boolean {
  return facts.get(host)?.managed.some((entry) => entry.path === path && entry.intact !== 'missing') === true
}

/** The paths of the unchanged files whose content quorate did not write. */
export function listAdoptedFilePaths(upToDateFiles: readonly DesiredFile[]): readonly string[] {
  return upToDateFiles.flatMap(({ file, isHandWritten }) => (isHandWritten === true ? [file.path] : []))
}

export function stageUnchangedFile({ file, hash }: DesiredFile): StagedFile {
  const { path, mode, owner, store, renderHash } = file
  return { path, mode, owner, store, expectedHash: hash, op: 'keep', hash, renderHash }
}

/**
 * Shared files do not exist yet on a node that has still to join the cluster, so they are recorded after the rollout.
 */
function canRecordNow({ membershipPlan }: RolloutState, host: string, { file }: DesiredFile): boolean {
  const isInside = membershipPlan === null || membershipPlan.existingMembers.some((member) => member.host === host)
  return !isCoManagedFile(file) && (isInside || !isPmxcfsPath(file.path))
}

/** What the host must find when it activates the file, which is what was there when the rollout was planned. */
function expectedContent(state: RolloutState, { host, path }: FileChange, fresh: InspectedHostFiles): string {
  const content = (facts: InspectedHostFiles | undefined) => {
    const fact = facts?.paths[path]
    return fact === undefined ? null : fact.kind === 'file' ? fact.content : fact.kind
  }
  const intact = (facts: InspectedHostFiles | undefined) =>
    facts?.managed.find((entry) => entry.path === path)?.intact ?? null
  const planned = state.facts.get(host)
  const seen = content(planned)
  const current = content(fresh) ?? 'absent'
  if ((seen === null || seen === current) && intact(planned) === intact(fresh)) return current
  throw concurrentChangeError(host, path)
}

function concurrentChangeError(host: string, path: string): FailureError {
  return failed('concurrent-change', `${host}:${path}`, {
    what: `someone changed ${path} on ${host} during the rollout`,
    now: 'the step was not started',
    next: 'run "quorate drift" to see what changed, then run again',
  })
}
