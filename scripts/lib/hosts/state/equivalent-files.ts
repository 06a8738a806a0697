/**
 * Finds hand-written files that mean the same as the rendered ones. They are kept unchanged, and no unit is reloaded.
 */
import type { FileChange } from '../../bundle/file-change.ts'
import type { SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import { isEquivalentConfig } from '../../bundle/meaning/equivalent-config.ts'
import type { ManagedFileMetadata, LabRendering } from '../../bundle/rendering.ts'
import type { Session } from '../session.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { isCoManagedFile, currentCoManagedFileOnHost } from './shared-entries.ts'
import {
  wouldOverwriteUnmanagedFile,
  hasValuesForAllFileSecrets,
  emptySecretSource,
  type PendingFileChangeAssessment,
} from './assess.ts'
import { findBundleFileByPath } from './bundle-lookup.ts'
import { inspectFilesOnHost } from './inspect.ts'
import type { InspectedPathState, LabFacts } from './facts.ts'
import { buildDesiredFile, type DesiredFile } from './desired-file.ts'

interface Candidate {
  readonly change: FileChange
  readonly wanted: DesiredFile & { readonly source: Buffer }
  readonly onDisk: Extract<InspectedPathState, { readonly kind: 'file' }>
}

type Serials = Parameters<typeof buildDesiredFile>[3]

/**
 * Moves equivalent files from the assessment's changes to its kept files. If the hashes differ, the content is fetched
 * and compared locally in memory. `serials` has the live serial numbers by ID. Without `secrets`, files that contain a
 * secret cannot be compared.
 */
export async function keepEquivalentHandWrittenFiles(
  session: Session,
  facts: LabFacts,
  target: LabRendering,
  assessment: PendingFileChangeAssessment,
  secrets: SecretValueProvider | null,
  serials: Serials,
): Promise<PendingFileChangeAssessment> {
  const candidates = assessment.changes.flatMap((change) => toCandidate(facts, target, change, secrets, serials) ?? [])
  const equivalent = await filterEquivalent(session, candidates)
  if (equivalent.length === 0) return assessment
  const exposed = equivalent.filter(({ wanted, onDisk }) => !hasSafePermissions(onDisk, wanted.file))
  const accepted = equivalent.filter((candidate) => !exposed.includes(candidate))
  const names = new Set(accepted.map(({ change }) => hostPath(change)))
  const hosts = unique([...Object.keys(assessment.upToDateFiles), ...accepted.map(({ change }) => change.host)])
  const keptFiles = (host: string) => accepted.filter(({ change }) => change.host === host).map(toKeptFile)
  return {
    ...assessment,
    changes: assessment.changes.filter((change) => !names.has(hostPath(change))),
    foreign: assessment.foreign.filter((name) => !names.has(name)),
    upToDateFiles: Object.fromEntries(
      hosts.map((host) => [host, [...(assessment.upToDateFiles[host] ?? []), ...keptFiles(host)]]),
    ),
    exposed: Object.fromEntries(
      exposed.map((candidate) => [hostPath(candidate.change), describePermissionFix(candidate)]),
    ),
  }
}

function hostPath({ host, path }: FileChange): string {
  return `${host}:${path}`
}

/** Returns null for a file that quorate wrote itself, because a difference then means that the lab changed. */
function toCandidate(
  facts: LabFacts,
  target: LabRendering,
  { host, path, ...rest }: FileChange,
  secrets: SecretValueProvider | null,
  serials: Serials,
): Candidate | null {
  const bundle = target.hosts[host]
  const file = bundle === undefined ? null : findBundleFileByPath(bundle, path)
  const onDisk = facts.get(host)?.paths[path]
  if (file === null || isCoManagedFile(file) || onDisk?.kind !== 'file' || !isHandWritten(facts, file, host))
    return null
  if (!hasValuesForAllFileSecrets(file, secrets)) return null
  const wanted = buildDesiredFile(
    target,
    file,
    secrets ?? emptySecretSource,
    serials,
    currentCoManagedFileOnHost(facts, host, file),
  )
  const { source } = wanted
  return typeof source === 'string' ? null : { change: { host, path, ...rest }, wanted: { ...wanted, source }, onDisk }
}

/** Includes files that were adopted by a run that ended before it wrote the manifest. */
function isHandWritten(facts: LabFacts, file: ManagedFileMetadata, host: string): boolean {
  const record = facts.get(host)?.managed.find(({ path }) => path === file.path)
  if (record === undefined) return wouldOverwriteUnmanagedFile(facts, file, host)
  return record.intact === 'edited' || (record.intact === 'yes' && record.renderHash === file.renderHash)
}

async function filterEquivalent(session: Session, candidates: readonly Candidate[]): Promise<readonly Candidate[]> {
  const unread = candidates.filter(
    ({ wanted, onDisk }) => !hasSameHash(wanted, onDisk) && wanted.file.syntax !== undefined,
  )
  const hosts = unique(unread.map(({ change }) => change.host))
  const queries = hosts.map(async (host) => {
    const paths = unread.filter(({ change }) => change.host === host).map(({ change }) => change.path)
    return [host, (await inspectFilesOnHost(host, session, [], paths)).texts] as const
  })
  const texts = new Map(await Promise.all(queries))
  return candidates.filter(({ change: { host, path }, wanted, onDisk }) => {
    if (hasSameHash(wanted, onDisk)) return true
    const text = texts.get(host)?.[path]
    return text !== undefined && isEquivalentConfig(wanted.file.syntax, wanted.source.toString('latin1'), text)
  })
}

function hasSameHash({ hash }: DesiredFile, { content }: Candidate['onDisk']): boolean {
  return hash === content
}

/**
 * The file must grant others no more access than ours would, and its owner must have the same read and execute rights.
 * Stricter permissions are fine, because the file's readers have worked with them so far.
 */
function hasSafePermissions({ mode, owner }: Candidate['onDisk'], file: ManagedFileMetadata): boolean {
  if (file.store === 'pmxcfs') return true
  const [actual, wanted] = [Number.parseInt(mode, 8), Number.parseInt(file.mode, 8)]
  return owner === file.owner && (actual & ~wanted & 0o7077) === 0 && (actual & 0o500) === (wanted & 0o500)
}

function describePermissionFix({ change: { path }, wanted: { file }, onDisk }: Candidate): string {
  const access = [
    ...(onDisk.owner === file.owner ? [] : [`chown ${file.owner} ${path}`]),
    ...(onDisk.mode === file.mode ? [] : [`chmod ${file.mode} ${path}`]),
  ]
  return `its content is equivalent, but it is ${onDisk.mode} ${onDisk.owner} instead of ${file.mode} ${file.owner}; run "${access.join(' && ')}" on the host, and quorate adopts it unchanged`
}

function toKeptFile({ wanted, onDisk }: Candidate): DesiredFile {
  const { mode, owner, content } = onDisk
  const access = wanted.file.store === 'pmxcfs' ? {} : { mode, owner }
  const adopted = { ...wanted, file: { ...wanted.file, ...access }, hash: content }
  return hasSameHash(wanted, onDisk) ? adopted : { ...adopted, isHandWritten: true }
}
