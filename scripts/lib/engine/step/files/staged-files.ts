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
import type { MergedStep } from '../../../rollout/steps/merge-steps.ts'
import type { HostWrite } from '../../../rollout/rollout.ts'
import { stagedText, type FileStagingRequest, type StagedFile, type FileOrigin } from '../../../hosts/client/stage.ts'
import {
  isCoManagedFile,
  liveCoManagedFile,
  formatManagedConfigEntries,
  deployedAndDesiredEntryTexts,
  haveSameConfigFileEntries,
  mergeCoManagedFile,
  sha256Hex,
  isFileCreatedByOtherProgram,
  managedAndReplacedEntryNames,
  type CoManagedFile,
} from '../../../hosts/state/shared-entries.ts'
import { inspectFilesOnHost, type InspectedHostFiles } from '../../../hosts/state/inspect.ts'
import { buildMidRolloutHostBundle } from '../../../hosts/state/mid-rollout.ts'
import { findDriftedFiles, wouldOverwriteUnmanagedFile } from '../../../hosts/state/assess.ts'
import { describeBlockingLinks, findAcceptedLink, findLinkTarget } from '../../../hosts/state/links.ts'
import { canonicalJson } from '../../../bundle/canonical.ts'
import { revertSharedFile } from '../../../bundle/entries/merge.ts'
import type { FileChange } from '../../../bundle/compare.ts'
import { backupJobsPath } from '../../../bundle/guests/withhold-guests.ts'
import { pauseNewJobs } from '../../../proxmox/cluster/config/prune-check.ts'
import { removeRealmSyncJobs } from '../../../proxmox/cluster/config/realms.ts'
import { keepGuestDisks } from '../../../bundle/guests/guest-disks.ts'
import { buildDesiredFile, type DesiredFile } from '../../../hosts/state/desired-file.ts'
import type { FileManifest } from '../../../bundle/rendering.ts'
import { findBundleFile, findBundlePart } from '../../../hosts/state/bundle-lookup.ts'
import { isPmxcfsPath } from '../../../proxmox/cluster/plan-membership.ts'
import type { FailureError } from '../../../failure.ts'
import { buildActionNotes, addBootUnitActions, addFirstStartUnitActions } from '../host-actions.ts'
import { planUnitTracking, resumeStoppedUnits } from '../unit-origins.ts'
import { selectEntryFormat } from '../../../bundle/entries/pve-formats.ts'
import { unique, mapValues } from '../../../../../renderers/shared/collections.ts'
import { notStartedError, type CoManagedFileWrite } from '../step-result.ts'
import { layers } from '../../../../../renderers/shared/model/part.ts'
import { listStagedFolders } from './staged-folders.ts'
import { stageUserLoginFiles, listPreviousLoginTexts } from './user-logins.ts'

export async function buildStagingRequest(
  session: Session,
  state: RolloutState,
  step: MergedStep,
  write: HostWrite,
  generation: string,
): Promise<FileStagingRequest> {
  const { host, changes, acts } = write
  const paths = changes.map(({ path }) => path)
  const sharedChanges = changes.filter((change) => isCoManagedFile(manifestOfChangedFile(state, change)))
  const sharedPaths = sharedChanges.map(({ path }) => path)
  const fresh = await inspectFilesOnHost(host, session, paths, sharedPaths)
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
      ? addBootUnitActions(
          addFirstStartUnitActions(resumeStoppedUnits(acts, facts), facts?.heldBack ?? []),
          facts,
          target,
        )
      : acts
  const loginFiles = await stageUserLoginFiles(session, state, host, files)
  const findPart = (id: string) => findBundlePart(target, id) ?? findBundlePart(state.before[host], id)
  return {
    host,
    generation,
    files: [...files, ...loginFiles, ...upToDateFiles.map(stageUnchangedFile)],
    actions,
    actionNotes: buildActionNotes(state, step, host, actions),
    ...(step.renews && { renewedVmids: step.renews.flatMap((guest) => state.target.guests?.[guest]?.vmid ?? []) }),
    folders: step.parts.flatMap((part) => findPart(part)?.needs.made ?? []),
    managedFolders: listStagedFolders(state, host, step.parts),
    ...(write.rollback !== undefined && { rollback: write.rollback }),
    undoneGenerations: undoneGenerations(state, step.layer, write),
    copyRestoreActions: [],
    ...(step.lockstep !== undefined && { lockstep: { preActions: step.lockstep.stop[host] ?? [] } }),
    origins: essential.flatMap(({ change, file }) => describeFileOrigin(change, file, fresh)),
    unitTracking: planUnitTracking(state, facts, manifest, write),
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

/** The manifest of the file after the change, or before it if the file is removed. */
export function manifestOfChangedFile(state: RolloutState, { host, path, kind }: FileChange): FileManifest {
  const bundle = kind === 'removed' ? state.before[host] : state.target.hosts[host]
  const file = bundle === undefined ? null : findBundleFile(bundle, path)
  if (file === null) throw new Error(`the rollout changes ${host}:${path}, which is in neither rendering`)
  return file
}

/**
 * A file in /etc/pve is recorded after the rollout if it may change until then: if the node has still to join the
 * cluster, or if another node's step writes it.
 */
function canRecordNow({ membershipPlan, rollout }: RolloutState, host: string, { file }: DesiredFile): boolean {
  if (isCoManagedFile(file)) return false
  if (!isPmxcfsPath(file.path)) return true

  const isInside = membershipPlan === null || membershipPlan.existingMembers.some((member) => member.host === host)
  const writes = rollout.waves.flat().flatMap((step) => step.writes)
  return isInside && writes.every(({ changes }) => changes.every(({ path }) => path !== file.path))
}

export function stageUnchangedFile({ file, hash }: DesiredFile): StagedFile {
  const { path, mode, owner, store, renderHash } = file
  return { path, mode, owner, store, expectedHash: hash, op: 'keep', hash, renderHash }
}

/** The paths of the unchanged files whose content quorate did not write. */
export function listAdoptedFilePaths(upToDateFiles: readonly DesiredFile[]): readonly string[] {
  return upToDateFiles.flatMap(({ file, isHandWritten }) => (isHandWritten === true ? [file.path] : []))
}

/**
 * In a rollback, returns the generations (deployed versions of the host's files) that this write undoes. Returns none
 * for cluster membership (layer 8), because its daemon may only be started or stopped by a step that the planner has
 * checked.
 */
function undoneGenerations({ rollbackSources }: RolloutState, layer: number, write: HostWrite): string[] {
  if (rollbackSources === null || layer === layers.clusterMembership) return []
  const sources = write.changes.flatMap(({ path }) => rollbackSources.get(`${write.host}:${path}`) ?? [])
  return unique(sources.map((source) => source.split('/')[0]!)).toSorted()
}

/** What the host must remember about an essential file once the step is confirmed. Empty if that does not change. */
function describeFileOrigin(
  { path, kind, leftover }: FileChange,
  { op, expectedHash }: StagedFile,
  { managed }: InspectedHostFiles,
): readonly FileOrigin[] {
  const record = (origin: FileOrigin['origin']) => [{ path, origin, hash: expectedHash }]
  if (kind === 'removed') return record(op === 'put' && leftover === 'certain' ? 'left' : 'none')
  if (managed.some((file) => file.path === path)) return []
  return record(expectedHash === 'absent' ? 'created' : 'none')
}

function buildStagedFile(state: RolloutState, change: FileChange, fresh: InspectedHostFiles): StagedFile {
  const { host, path } = change
  const file = manifestOfChangedFile(state, change)
  if (wasLeftInPlace(state, host, path) && !hasLostEntries(state, host, path))
    return stageManagedAgain(state, change, file)
  if (findLinkTarget(fresh, path) !== null) return stageLink(state, change, file, fresh)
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
  const next = mapValues(state.serials, (live) => live + 1)
  const current = liveCoManagedFile(state.facts, host, file)
  const wanted = buildDesiredFile(state.target, file, state.secrets, next, current)
  const serial = wanted.serial && { prefix: wanted.serial.prefix, onRevert: (state.serials[wanted.serial.id] ?? 0) + 2 }
  return { ...base, op: 'put', hash: wanted.hash, renderHash: file.renderHash, source: wanted.source, serial }
}

function wasLeftInPlace({ unmanagedBySteps }: RolloutState, host: string, path: string): boolean {
  return unmanagedBySteps?.has(`${host}:${path}`) === true
}

/** Whether the step that a rollback undoes has changed a file that it left in place, see `trimStayingFile`. */
function hasLostEntries({ sharedWrites = [] }: RolloutState, host: string, path: string): boolean {
  const writes = sharedWrites.filter((write) => write.host === host && write.path === path)
  return path === backupJobsPath && writes.some(({ before, text }) => before !== text)
}

/** The backup jobs stay if their service is removed, but the realms do not, so their sync jobs would fail. */
function trimStayingFile({ target }: RolloutState, host: string, file: CoManagedFile, text: string): string {
  if (file.path !== backupJobsPath || target.hosts[host]?.leaves === true) return text
  return removeRealmSyncJobs(text, managedAndReplacedEntryNames(file))
}

/** Only changes the host's record. The plan cannot know of a link in a new guest, or at a path that leaves the lab. */
function stageLink(state: RolloutState, change: FileChange, file: FileManifest, fresh: InspectedHostFiles): StagedFile {
  const { path, mode, owner, store } = file
  if (change.kind === 'removed')
    return { path, mode, owner, store, expectedHash: 'other', op: 'keep', hash: '-', renderHash: '-' }

  const accepted = findAcceptedLink(fresh, file)
  if (accepted !== null) return stageUnchangedFile(accepted)

  const { code, where, what, next } = describeBlockingLinks([{ ...change, target: findLinkTarget(fresh, path) ?? '' }])
  const guest = state.target.guests?.[change.host]
  const start = guest && `; if ${change.host} is shut down, "${guest.tool} start ${guest.vmid}" on its node starts it`
  throw notStartedError(code, where, what, `${next}${start ?? ''}`)
}

/**
 * Rolls back a step that only stopped managing the file. The file is recorded as it was before that step and is not
 * written, so that a manual edit is drift again.
 */
function stageManagedAgain(state: RolloutState, { host, path }: FileChange, file: FileManifest): StagedFile {
  const { mode, owner, store, renderHash } = file
  const [recordedBefore = ''] = state.rollbackSources?.get(`${host}:${path}`)?.split('/') ?? []
  return { path, mode, owner, store, expectedHash: '-', op: 'keep', hash: '-', renderHash, recordedBefore }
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
  const what = `someone changed ${path} on ${host} during the rollout`
  const next = 'run "quorate drift" to see what changed, then run again'
  return notStartedError('concurrent-change', `${host}:${path}`, what, next)
}

/**
 * Merges into the file's current content, so that nothing is lost that others have written since the rollout started.
 */
function buildStagedSharedFile(
  state: RolloutState,
  { host, path, kind, stays }: FileChange,
  file: CoManagedFile,
  fresh: InspectedHostFiles,
): StagedFile {
  const text = fresh.texts[path] ?? ''
  const live = { ...liveCoManagedFile(state.facts, host, file), text }
  const removal = kind === 'removed' ? 'remove' : null
  const planned =
    state.facts.get(host)?.texts[path] ?? (existedAtPlanning(state, host, path) ? formatManagedConfigEntries(file) : '')
  const entryVersions = deployedAndDesiredEntryTexts(file, live)
  const isLeftInPlace = stays === true && state.rollbackSources === null
  const isUnmanaged = isLeftInPlace || wasLeftInPlace(state, host, path)
  if (!isUnmanaged && !haveSameConfigFileEntries(file.own, planned, text, entryVersions.keys(), entryVersions))
    throw concurrentChangeError(host, path)
  const unmerged = isLeftInPlace ? trimStayingFile(state, host, file, text) : undoSharedWrites(state, host, file, text)
  const merge = () => {
    if (removal !== null || state.rollbackSources !== null) return mergeCoManagedFile(file, live, removal)
    const { source } = buildDesiredFile(state.target, file, state.secrets, {}, live)
    return pauseStagedJobs(state, host, path, Buffer.from(source))
  }
  const bytes = unmerged === null ? merge() : Buffer.from(unmerged, 'latin1')
  const currentKind = fresh.paths[path]?.kind ?? 'absent'
  const expectedHash = currentKind === 'file' ? sha256Hex(Buffer.from(text, 'latin1')) : currentKind
  const { mode, owner, store } = file
  const base = { path, mode, owner, store, expectedHash, isCoManaged: true, before: text } as const
  if (bytes.length === 0 && (currentKind === 'absent' || !isFileCreatedByOtherProgram(file)))
    return { ...base, op: 'remove' }
  const renderHash = removal === null ? file.renderHash : '-'
  return { ...base, op: 'put', hash: sha256Hex(bytes), renderHash, source: bytes, serial: null }
}

/** A job is written with its pruning paused if its place has not been listed yet. */
function pauseStagedJobs(state: RolloutState, host: string, path: string, bytes: Buffer): Buffer {
  const plan = path === backupJobsPath ? state.pruning?.find(({ nodes }) => nodes.includes(host)) : undefined
  if (plan === undefined) return bytes
  return Buffer.from(pauseNewJobs(bytes.toString('latin1'), plan, state.deployedAt), 'latin1')
}

/**
 * In a rollback, returns the file's text without the run's changes. A removed storage gets back even the keys that the
 * lab never set, and an entry that existed before quorate managed it remains. Returns null in a forward rollout.
 */
function undoSharedWrites(state: RolloutState, host: string, file: CoManagedFile, text: string): string | null {
  const writes = (state.sharedWrites ?? []).filter((write) => write.host === host && write.path === file.path)
  if (writes.length === 0) return null
  const isGuestConfig = isFileCreatedByOtherProgram(file)
  if (isGuestConfig && text === '') return text
  let reverted = text
  for (const write of writes.toReversed())
    reverted = revertSharedFile(selectEntryFormat(file.own), reverted, write.before, write.text)
  return isGuestConfig ? keepGuestDisks(reverted, text) : reverted
}

/**
 * Whether the file existed when the rollout was planned. A guest's configuration file does not exist before the guest
 * is created or after it is destroyed.
 */
function existedAtPlanning({ facts }: RolloutState, host: string, path: string): boolean {
  return facts.get(host)?.managed.some((entry) => entry.path === path && entry.intact !== 'missing') === true
}

/** The files in /etc/pve that the step writes on this host and that other programs also write. */
export function listSharedFileWrites(
  state: RolloutState,
  { host, changes }: HostWrite,
  { files }: FileStagingRequest,
): readonly CoManagedFileWrite[] {
  const logins = listPreviousLoginTexts(files)
  const writes: CoManagedFileWrite[] = []
  for (const change of changes) {
    const file = manifestOfChangedFile(state, change)
    const staged = files.find(({ path }) => path === change.path)
    if (!isCoManagedFile(file) || file.store !== 'pmxcfs' || staged === undefined || staged.op === 'keep') continue
    const live = liveCoManagedFile(state.facts, host, file)
    const names = [...live.names, ...managedAndReplacedEntryNames(file)]
    const entryVersions = deployedAndDesiredEntryTexts(file, live)
    const before = staged.before ?? ''
    const text = stagedText(staged)
    writes.push({ host, path: file.path, ownership: file.own, names, entryVersions, before, text, logins })
  }
  return writes
}
