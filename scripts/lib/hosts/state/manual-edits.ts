/**
 * Diffs for files that quorate would overwrite but did not write in their current form, so that the user can decide
 * what to do.
 */
import { unifiedDiff } from '../../bundle/diff.ts'
import type { SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import type { ManagedFileMetadata, LabRendering } from '../../bundle/rendering.ts'
import { listSecretPlaceholders, formatTextWithPlaceholderNames } from '../../bundle/text.ts'
import { nullForFailure } from '../../failure.ts'
import { maskSecrets } from '../../secrets/mask.ts'
import type { Session } from '../session.ts'
import { readLiveAndDeployedFiles } from '../client/inspection.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  mergeEntriesIntoCoManagedFile,
  isCoManagedFile,
  currentCoManagedFileOnHost,
  managedAndReplacedEntryNames,
  formatRedactedConfigEntries,
} from './shared-entries.ts'
import type { FileDrift } from './assess.ts'
import { findBundleFileByPath } from './bundle-lookup.ts'
import type { HostFacts, LabFacts } from './facts.ts'

export interface ManualFileEditDiff {
  readonly host: string
  readonly path: string
  /**
   * "foreign" if quorate never wrote the file. Otherwise how it changed since: other content, other mode or owner, or
   * removed.
   */
  readonly kind: FileDrift['kind'] | 'foreign'
  /**
   * The base of the diff: the deployed content or, if that is no longer available, the desired content. Null if there
   * is no diff.
   */
  readonly from: 'deployed' | 'wanted' | null
  /** A unified diff from the base to the file on the host, with 3 lines of context. Null if it is not shown. */
  readonly hunks: string | null
  /** Why there is no diff, or null if there is one. */
  readonly why: string | null
}

/** A file to diff. */
export type ManuallyEditedFile = Pick<ManualFileEditDiff, 'host' | 'path' | 'kind'> & {
  /** A known explanation that is more useful than the diff. */
  readonly why?: string
}

/** The live and the last written version of a file, as its host reports them. */
interface HostContents {
  readonly live: { readonly mode: string; readonly owner: string; readonly text: string | null } | null
  readonly writtenText: string | null
}

/**
 * Reads the files from the hosts and diffs them. The result never contains a secret. There is no diff if a file
 * contains a secret or is not world-readable, or if `secrets` is null. In all other diffs the lab's secrets are masked.
 * Throws a FailureError if a host is unreachable.
 */
export async function diffManualEdits(
  session: Session,
  facts: LabFacts,
  target: LabRendering,
  files: readonly ManuallyEditedFile[],
  secrets: SecretValueProvider | null,
): Promise<readonly ManualFileEditDiff[]> {
  const secretValues = secretValuesToMask(target, secrets)
  const hosts = unique(files.map(({ host }) => host))
  const queries = hosts.map(async (host) => {
    const hostFiles = files
      .filter((file) => file.host === host)
      .map((file) => ({ file, sides: fileSides(facts.get(host), target, file) }))
    const contents = await readContents(
      session,
      host,
      hostFiles.map(({ file, sides }) => ({ path: file.path, withContent: !hasSecrets(sides) })),
    )
    return hostFiles.map(({ file, sides: wholeFile }): ManualFileEditDiff => {
      const onHost = contents.get(file.path) ?? { live: null, writtenText: null }
      const { sides, answer } = narrowToManagedEntries(facts, file, wholeFile, onHost)
      const why = file.why ?? reasonToHideDiff(file, sides, answer, secretValues)
      if (why !== null) return { ...file, from: null, hunks: null, why }
      return { ...file, ...maskedDiff(sides, answer, secretValues ?? []) }
    })
  })
  return (await Promise.all(queries)).flat()
}

/** The deployed version of a file, from its host's manifest, and the desired version. */
interface FileSides {
  readonly deployed: ManagedFileMetadata | null
  readonly wanted: ManagedFileMetadata | null
  /** The text with placeholders, or null if it is unavailable. */
  readonly deployedText: string | null
  readonly wantedText: string | null
}

function fileSides(
  fact: HostFacts | undefined,
  target: LabRendering,
  { host, path }: Pick<ManualFileEditDiff, 'host' | 'path'>,
): FileSides {
  const bundle = target.hosts[host]
  const wanted = bundle === undefined ? null : findBundleFileByPath(bundle, path)
  const deployed = fact?.manifest === null || fact === undefined ? null : findBundleFileByPath(fact.manifest, path)
  const content = wanted === null ? undefined : target.contents[wanted.content]
  const wantedText = content === undefined ? null : formatTextWithPlaceholderNames(content)
  return { deployed, wanted, wantedText, deployedText: deployed?.content === wanted?.content ? wantedText : null }
}

/**
 * For a file that other programs also write, shows only quorate's entries, each with the unmanaged settings that a
 * deployment would keep.
 */
function narrowToManagedEntries(
  facts: LabFacts,
  { host, path, kind }: ManuallyEditedFile,
  sides: FileSides,
  answer: HostContents,
): { readonly sides: FileSides; readonly answer: HostContents } {
  const files = [sides.deployed, sides.wanted].filter((file) => file !== null).filter(isCoManagedFile)
  const own = files[0]?.own
  const onHost = facts.get(host)?.texts[path]
  if (own === undefined || onHost === undefined) return { sides, answer }
  const names = new Set(files.flatMap(managedAndReplacedEntryNames))
  const managedText = (file: ManagedFileMetadata | null) =>
    file !== null && isCoManagedFile(file)
      ? formatRedactedConfigEntries(
          own,
          mergeEntriesIntoCoManagedFile(file, currentCoManagedFileOnHost(facts, host, file)).toString('latin1'),
          names,
        )
      : null
  const live = { mode: '', owner: '', ...answer.live, text: formatRedactedConfigEntries(own, onHost, names) }
  // An entry that quorate does not own has no deployed version, even if other entries of the same file have one.
  const writtenText = kind === 'foreign' ? null : managedText(sides.deployed)
  return {
    sides: { ...sides, deployedText: null, wantedText: managedText(sides.wanted) },
    answer: { live, writtenText },
  }
}

/** Returns null if the diff may be shown. */
function reasonToHideDiff(
  { kind }: Pick<ManualFileEditDiff, 'kind'>,
  { deployed, wanted }: FileSides,
  { live }: HostContents,
  secretValues: readonly string[] | null,
): string | null {
  if (kind === 'missing') return 'it was removed'
  const sides = [deployed, wanted].filter((file) => file !== null)
  if (kind === 'mode') return `its content is unchanged, but its mode or owner differs: ${describeMode(live, deployed)}`
  if (hasSecrets({ deployed, wanted })) {
    const isComparable = secretValues !== null || kind !== 'foreign'
    return isComparable
      ? 'it differs, but is not shown because it contains secrets'
      : 'it cannot be compared, because the secrets in it are not available'
  }
  if (live === null) return 'it differs, but is not a regular file or is too long to show'
  const modes = sides.some(({ store }) => store === 'pmxcfs') ? [] : [live.mode, ...sides.map(({ mode }) => mode)]
  const isPrivate = modes.some((mode) => (Number.parseInt(mode, 8) & 0o004) === 0)
  if (isPrivate || sides.some(({ path }) => path.startsWith('/etc/pve/priv/')))
    return 'it differs, but is not shown because it is not world-readable'
  if (live.text === null) return 'it differs, but is not a text file'
  return secretValues === null
    ? 'it differs, but is not shown because the secrets are not available to be masked'
    : null
}

function hasSecrets({ deployed, wanted }: Pick<FileSides, 'deployed' | 'wanted'>): boolean {
  return [deployed, wanted].some((file) => file !== null && Object.keys(file.secrets).length > 0)
}

function describeMode(live: HostContents['live'], deployed: ManagedFileMetadata | null): string {
  const actual = live === null ? 'unknown' : `${live.mode} ${live.owner}`
  return deployed === null ? actual : `${actual} instead of ${deployed.mode} ${deployed.owner}`
}

function maskedDiff(
  sides: FileSides,
  { live, writtenText }: HostContents,
  values: readonly string[],
): Pick<ManualFileEditDiff, 'from' | 'hunks' | 'why'> {
  const deployed = writtenText ?? sides.deployedText
  const base = deployed ?? sides.wantedText
  const hunks = unifiedDiff(base, live?.text ?? null, 3)
  if (hunks === null)
    return { from: null, hunks, why: 'the diff is too large to show, or the deployed content is not available' }
  return { from: deployed === null ? 'wanted' : 'deployed', hunks: maskSecrets(hunks, values), why: null }
}

async function readContents(
  session: Session,
  host: string,
  files: readonly { readonly path: string; readonly withContent: boolean }[],
): Promise<ReadonlyMap<string, HostContents>> {
  const versions = await readLiveAndDeployedFiles(session, host, files)
  return new Map(
    files.map(({ path }) => {
      const live = versions.live.find((file) => file.path === path)
      const written = versions.written.find((file) => file.path === path)
      return [
        path,
        {
          live: live === undefined ? null : { mode: live.mode, owner: live.owner, text: plainText(live.content) },
          writtenText: written === undefined ? null : plainText(written.content),
        },
      ]
    }),
  )
}

/** Returns null if the content is not UTF-8 text. */
function plainText(content: Buffer): string | null {
  const decoded = content.toString()
  return /[\0\uFFFD]/.test(decoded) ? null : decoded
}

/** Returns all of the lab's secret values, or null if any is unavailable. */
function secretValuesToMask(
  { contents, secrets: declared }: LabRendering,
  secrets: SecretValueProvider | null,
): readonly string[] | null {
  if (Object.keys(declared).length === 0) return []
  const placeholders = Object.values(contents)
    .flatMap(listSecretPlaceholders)
    .filter(({ madeOn }) => madeOn === undefined)
  if (secrets === null || placeholders.some(({ secret }) => secrets.has?.(secret) === false)) return null
  try {
    for (const { secret, kind, half } of placeholders) secrets.value(secret, kind, half)
    return secrets.usedValues()
  } catch (error) {
    return nullForFailure(error)
  }
}
