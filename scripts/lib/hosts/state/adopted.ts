/** Finds the files whose content quorate did not write, and which it adopts unchanged or overwrites. */
import { hasOwner } from '../../../../renderers/shared/model/owner.ts'
import type { SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import { isEquivalentConfig } from '../../bundle/equivalent-config.ts'
import type { FileManifest, LabRendering, HostConfigBundle } from '../../bundle/rendering.ts'
import type { Session } from '../session.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { HostEffect, PerHost, Id } from '../../../../renderers/renderer.ts'
import { refused } from '../../failure.ts'
import type { Rollout, Step } from '../../rollout/rollout.ts'
import { runBatchedCommands } from '../probe.ts'
import { formatHostPath, type PathOnHost } from '../host-path.ts'
import { isCoManagedFile, liveCoManagedFile } from './shared-entries.ts'
import {
  wouldOverwriteUnmanagedFile,
  hasValuesForAllFileSecrets,
  emptySecretSource,
  findDriftedFiles,
  needsStep,
  isPackagedFile,
  type ChangeAssessment,
} from './assess.ts'
import { findLinkTarget } from './links.ts'
import type { LabFacts, InspectedPathState } from './facts.ts'
import { findBundleFile, filesOfBundle } from './bundle-lookup.ts'
import { inspectFilesOnHost } from './inspect.ts'
import { buildDesiredFile, type DesiredFile } from './desired-file.ts'
import { hostsSharingPmxcfs } from './pmxcfs-sharing.ts'

export interface AdoptedExistingFile extends PathOnHost {
  /** bytes: identical to the rendered file. meaning: different text with the same meaning. */
  readonly equal: 'bytes' | 'meaning'
}

/** Returns the existing files that quorate never wrote and does not need to write. */
export function findExistingFilesToAdopt(
  facts: LabFacts,
  { upToDateFiles }: Pick<ChangeAssessment, 'upToDateFiles'>,
): readonly AdoptedExistingFile[] {
  const adopted: AdoptedExistingFile[] = []
  for (const [host, files] of Object.entries(upToDateFiles)) {
    const managedPaths = new Set(facts.get(host)?.managed.map(({ path }) => path))
    for (const kept of files) {
      if (findLinkTarget(facts.get(host), kept.file.path) !== null) continue
      const equal = kept.isHandWritten || isCoManagedFile(kept.file) ? 'meaning' : 'bytes'
      if (!managedPaths.has(kept.file.path)) adopted.push({ host, path: kept.file.path, equal })
    }
  }
  return adopted
}

interface Candidate extends PathOnHost {
  readonly wanted: DesiredFile
  readonly bytes: Buffer
  readonly onDisk: Extract<InspectedPathState, { readonly kind: 'file' }>
}

/**
 * Moves hand-written files that mean the same as the rendered ones from the assessment's changes to its kept files, so
 * that no unit is reloaded. If the hashes differ, the content is fetched and compared locally in memory. `serials` has
 * the live serial numbers by ID. Without `secrets`, files that contain a secret cannot be compared.
 */
export async function keepEquivalentHandWrittenFiles(
  session: Session,
  facts: LabFacts,
  target: LabRendering,
  assessment: ChangeAssessment,
  secrets: SecretValueProvider | null,
  serials: Readonly<Record<Id, number>>,
): Promise<ChangeAssessment> {
  const avoidable = assessment.changes.filter((change) => !needsStep(facts, target, change))
  const candidates = listCandidates(facts, target, avoidable, secrets, serials)
  const equivalent = await filterEquivalent(session, candidates)
  if (equivalent.length === 0) return assessment
  const upToDateFiles = { ...assessment.upToDateFiles }
  const exposed: Record<string, string> = {}
  const kept = new Set<string>()
  for (const candidate of equivalent) {
    if (hasSafePermissions(candidate.onDisk, candidate.wanted.file)) {
      kept.add(formatHostPath(candidate))
      upToDateFiles[candidate.host] = [...(upToDateFiles[candidate.host] ?? []), toKeptFile(candidate)]
    } else exposed[formatHostPath(candidate)] = describePermissionFix(candidate)
  }
  const changes = assessment.changes.filter((change) => !kept.has(formatHostPath(change)))
  const foreign = assessment.foreign.filter((name) => !kept.has(name))
  return { ...assessment, changes, foreign, upToDateFiles, exposed }
}

/** The hand-written files among `changes` whose rendered bytes are known, so that the two can be compared. */
function listCandidates(
  facts: LabFacts,
  target: LabRendering,
  changes: readonly PathOnHost[],
  secrets: SecretValueProvider | null,
  serials: Readonly<Record<Id, number>>,
): readonly Candidate[] {
  const candidates: Candidate[] = []
  for (const { host, path } of changes) {
    const file = findBundleFile(target.hosts[host], path)
    const onDisk = facts.get(host)?.paths[path]
    if (file === null || isCoManagedFile(file) || onDisk?.kind !== 'file') continue
    // If quorate wrote the file itself, a difference means that the lab changed.
    if (!isHandWritten(facts, file, host) || !hasValuesForAllFileSecrets(file, secrets)) continue
    const live = liveCoManagedFile(facts, host, file)
    const wanted = buildDesiredFile(target, file, secrets ?? emptySecretSource, serials, live)
    if (typeof wanted.source !== 'string') candidates.push({ host, path, wanted, bytes: wanted.source, onDisk })
  }
  return candidates
}

/** Includes files that were adopted by a run that ended before it wrote the manifest. */
function isHandWritten(facts: LabFacts, file: FileManifest, host: string): boolean {
  const record = facts.get(host)?.managed.find(({ path }) => path === file.path)
  if (record === undefined) return wouldOverwriteUnmanagedFile(facts, file, host)
  return record.intact === 'edited' || (record.intact === 'yes' && record.renderHash === file.renderHash)
}

async function filterEquivalent(session: Session, candidates: readonly Candidate[]): Promise<readonly Candidate[]> {
  const unread = candidates.filter(
    ({ wanted, onDisk }) => wanted.hash !== onDisk.content && wanted.file.syntax !== undefined,
  )
  const queries = [...Map.groupBy(unread, ({ host }) => host)].map(async ([host, files]) => {
    const paths = files.map(({ path }) => path)
    return [host, (await inspectFilesOnHost(host, session, [], paths)).texts] as const
  })
  const texts = new Map(await Promise.all(queries))
  return candidates.filter(({ host, path, wanted, bytes, onDisk }) => {
    if (wanted.hash === onDisk.content) return true
    const text = texts.get(host)?.[path]
    return text !== undefined && isEquivalentConfig(wanted.file.syntax, bytes.toString('latin1'), text)
  })
}

/**
 * The file must grant others no more access than ours would, and its owner must have the same read and execute rights.
 * Stricter permissions are fine, because the file's readers have worked with them so far.
 */
function hasSafePermissions(onDisk: Candidate['onDisk'], file: FileManifest): boolean {
  if (file.store === 'pmxcfs') return true
  const [actual, wanted] = [Number.parseInt(onDisk.mode, 8), Number.parseInt(file.mode, 8)]
  return hasOwner(onDisk, file.owner) && (actual & ~wanted & 0o7077) === 0 && (actual & 0o500) === (wanted & 0o500)
}

function describePermissionFix({ path, wanted: { file }, onDisk }: Candidate): string {
  const access: string[] = []
  if (!hasOwner(onDisk, file.owner)) access.push(`chown ${file.owner} ${path}`)
  if (onDisk.mode !== file.mode) access.push(`chmod ${file.mode} ${path}`)
  return `its content is equivalent, but it is ${onDisk.mode} ${onDisk.owner} instead of ${file.mode} ${file.owner}; run "${access.join(' && ')}" on the host, and quorate adopts it unchanged`
}

function toKeptFile({ wanted, onDisk }: Candidate): DesiredFile {
  const { mode, owner, content } = onDisk
  const access = wanted.file.store === 'pmxcfs' ? {} : { mode, owner }
  const adopted = { ...wanted, file: { ...wanted.file, ...access }, hash: content }
  return wanted.hash === content ? adopted : { ...adopted, isHandWritten: true }
}

/**
 * If a file is adopted unchanged, no step enables its systemd unit. Throws a FailureError, with the command to run, if
 * such a unit is disabled. Hosts without adopted files are not queried.
 */
export async function refuseDisabledAdoptedUnits(
  session: Session,
  { hosts }: LabRendering,
  rollout: Rollout,
  adopted: readonly AdoptedExistingFile[],
): Promise<void> {
  const writes = rollout.waves.flat().flatMap((step) => step.writes)
  const queries = [...Map.groupBy(adopted, ({ host }) => host)].map(async ([host, onHost]) => {
    const paths = new Set(onHost.map(({ path }) => path))
    const files = filesOfBundle(hosts[host]).filter(({ path }) => paths.has(path))
    const wanted = enabledUnits(files.map(({ onChange }) => onChange))
    const enabledByRollout = enabledUnits(writes.filter((write) => write.host === host))
    const units = [...wanted].filter((unit) => !enabledByRollout.has(unit)).toSorted()
    const commands = units.map((unit) => ['systemctl', 'is-enabled', unit])
    const results = await runBatchedCommands(host, session, commands)
    return units.filter((_, index) => results[index]?.exit !== 0).map((unit) => ({ host, unit }))
  })
  const disabled = (await Promise.all(queries)).flat()
  if (disabled.length === 0) return
  throw refused('unit-disabled', unique(disabled.map(({ host }) => host)).join(', '), {
    what: disabled
      .map(({ host, unit }) => `${unit} is not enabled on ${host}, so it would not start after a reboot`)
      .join('; '),
    next: disabled.map(({ host, unit }) => `on ${host}: systemctl enable --now ${unit}`).join('; '),
  })
}

function enabledUnits(effects: readonly Pick<HostEffect, 'acts'>[]): ReadonlySet<string> {
  const actions = effects.flatMap((effect) => effect.acts)
  return new Set(actions.flatMap((action) => ('unit' in action && action.do === 'enable' ? [action.unit] : [])))
}

/**
 * Returns the files of these steps that were adopted or had been edited by hand, as sorted "host:path". `facts` is the
 * hosts' state before the rollout, and `target` the desired state.
 */
export function overwrittenUnmanagedFiles(
  facts: LabFacts,
  target: PerHost<HostConfigBundle>,
  steps: readonly Step[],
): readonly string[] {
  const drifted = new Set(findDriftedFiles(facts).map(formatHostPath))
  const changes = steps.flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  const isUnmanaged = (file: PathOnHost) => drifted.has(formatHostPath(file)) || isAdopted(facts, target, file)
  const overwritten = changes.filter((change) => change.stays !== true && isUnmanaged(change))
  return overwritten.map(formatHostPath).toSorted()
}

/** A file on pmxcfs is managed if any node that shares it has it on record. */
function isAdopted(facts: LabFacts, target: PerHost<HostConfigBundle>, { host, path }: PathOnHost): boolean {
  const file = findBundleFile(target[host], path)
  if (file !== null && isCoManagedFile(file)) return wouldOverwriteUnmanagedFile(facts, file, host)
  if (isPackagedFile(facts.get(host), path) || findLinkTarget(facts.get(host), path) !== null) return false
  const pathKind = facts.get(host)?.paths[path]?.kind ?? 'absent'
  const managed = hostsSharingPmxcfs(facts, host).flatMap((fact) =>
    fact.managed.filter(({ store }) => fact.host === host || store === 'pmxcfs'),
  )
  return pathKind !== 'absent' && !managed.some((record) => record.path === path)
}
