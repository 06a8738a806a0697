/**
 * Diffs for files that quorate would overwrite but did not write in their current form, so that the user can decide
 * what to do.
 */
import { unifiedDiff } from '../../bundle/diff.ts'
import type { SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import type { FileManifest, LabRendering } from '../../bundle/rendering.ts'
import { listSecretPlaceholders, formatWithPlaceholders } from '../../bundle/text.ts'
import { nullForFailure } from '../../failure.ts'
import { maskSecrets } from '../../secrets/mask.ts'
import type { Session } from '../session.ts'
import { readLiveAndDeployedFiles } from '../client/inspection.ts'
import type { VerbReply } from '../protocol/verbs.ts'
import type { PathOnHost } from '../host-path.ts'
import {
  mergeCoManagedFile,
  isCoManagedFile,
  liveCoManagedFile,
  managedAndReplacedEntryNames,
  formatRedactedConfigEntries,
} from './shared-entries.ts'
import type { FileDrift } from './assess.ts'
import { findBundleFile } from './bundle-lookup.ts'
import type { LabFacts } from './facts.ts'
import { createValueHider } from '../../../../renderers/shared/plaintext-secrets/hide-secrets.ts'
import { listValuesToHide } from '../../bundle/hide-secrets.ts'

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

/** The versions of a file. A text is null if it is unavailable. */
interface FileSides {
  /** From the host's manifest. */
  readonly deployed: FileManifest | null
  readonly wanted: FileManifest | null
  readonly hasSecrets: boolean
  /** An application's file of variables, in which any value may be a password that the lab does not know. */
  readonly hasVariables: boolean
  readonly deployedText: string | null
  /** With placeholders. */
  readonly wantedText: string | null
  readonly live?: { readonly mode: string; readonly owner: string; readonly text: string | null } | undefined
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
  const queries = [...Map.groupBy(files, ({ host }) => host)].map(async ([host, onHost]) => {
    const edits = onHost.map((file) => ({ file, known: findKnownSides(facts, target, file) }))
    const query = edits.map(({ file, known }) => ({ path: file.path, withContent: !known.hasSecrets }))
    const contents = await readLiveAndDeployedFiles(session, host, query)
    return edits.map(({ file, known }): ManualFileEditDiff => {
      const sides = narrowToManagedEntries(facts, file, addHostContents(known, file.path, contents))
      const why = file.why ?? reasonToHideDiff(file, sides, secretValues !== null)
      if (why !== null) return { ...file, from: null, hunks: null, why }
      return { ...file, ...maskedDiff(sides, secretValues ?? [], target, file.path) }
    })
  })
  return (await Promise.all(queries)).flat()
}

function findKnownSides(facts: LabFacts, target: LabRendering, { host, path }: PathOnHost): FileSides {
  const wanted = findBundleFile(target.hosts[host], path)
  const deployed = findBundleFile(facts.get(host)?.manifest, path)
  const hasSecrets = [deployed, wanted].some((file) => file !== null && Object.keys(file.secrets).length > 0)
  const content = wanted === null ? undefined : target.contents[wanted.content]
  const wantedText = content === undefined ? null : formatWithPlaceholders(content)
  const deployedText = deployed?.content === wanted?.content ? wantedText : null
  const parts = [target.hosts[host], facts.get(host)?.manifest].flatMap((bundle) => bundle?.parts ?? [])
  const isOfApplication = parts.some(({ application }) => application && path.startsWith(`${application.path}/`))
  const hasVariables = isOfApplication && /[/._-]env(?:[._-][^/]*)?$/.test(path)
  return { deployed, wanted, hasSecrets, hasVariables, deployedText, wantedText }
}

/** Adds the live and the last written version of the file, as its host reports them. */
function addHostContents(sides: FileSides, path: string, contents: VerbReply<'show'>): FileSides {
  const live = contents.live.find((file) => file.path === path)
  const written = contents.written.find((file) => file.path === path)
  const deployedText = (written && plainText(written.content)) ?? sides.deployedText
  return { ...sides, deployedText, live: live && { mode: live.mode, owner: live.owner, text: plainText(live.content) } }
}

/**
 * For a file that other programs also write, shows only quorate's entries, each with the unmanaged settings that a
 * deployment would keep.
 */
function narrowToManagedEntries(facts: LabFacts, edit: ManuallyEditedFile, sides: FileSides): FileSides {
  const files = [sides.deployed, sides.wanted].filter((file) => file !== null).filter(isCoManagedFile)
  const own = files[0]?.own
  const onHost = facts.get(edit.host)?.texts[edit.path]
  if (own === undefined || onHost === undefined) return sides
  const names = new Set(files.flatMap(managedAndReplacedEntryNames))
  const managedText = (file: FileManifest | null) => {
    if (file === null || !isCoManagedFile(file)) return null
    const merged = mergeCoManagedFile(file, liveCoManagedFile(facts, edit.host, file))
    return formatRedactedConfigEntries(own, merged.toString('latin1'), names)
  }
  const live = { mode: '', owner: '', ...sides.live, text: formatRedactedConfigEntries(own, onHost, names) }
  // An entry that quorate does not own has no deployed version, even if other entries of the same file have one.
  const deployedText = edit.kind === 'foreign' ? null : managedText(sides.deployed)
  return { ...sides, live, deployedText, wantedText: managedText(sides.wanted) }
}

/** Returns null if the diff may be shown. */
function reasonToHideDiff({ kind }: ManuallyEditedFile, sides: FileSides, canMask: boolean): string | null {
  const { deployed, wanted, live } = sides
  if (kind === 'missing') return 'it was removed'
  if (kind === 'mode') {
    const actual = live === undefined ? 'unknown' : `${live.mode} ${live.owner}`
    const expected = deployed === null ? '' : ` instead of ${deployed.mode} ${deployed.owner}`
    return `its content is unchanged, but its mode or owner differs: ${actual}${expected}`
  }
  if (sides.hasSecrets) {
    if (canMask || kind !== 'foreign') return 'it differs, but is not shown because it contains secrets'
    return 'it cannot be compared, because the secrets in it are not available'
  }
  if (sides.hasVariables) return 'it differs, but is not shown because its variables may be passwords'
  if (live === undefined) return 'it differs, but is not a regular file or is too long to show'
  const files = [deployed, wanted].filter((file) => file !== null)
  const modes = files.some(({ store }) => store === 'pmxcfs') ? [] : [live.mode, ...files.map(({ mode }) => mode)]
  const isPrivate = modes.some((mode) => (Number.parseInt(mode, 8) & 0o004) === 0)
  if (isPrivate || files.some(({ path }) => path.startsWith('/etc/pve/priv/')))
    return 'it differs, but is not shown because it is not world-readable'
  if (live.text === null) return 'it differs, but is not a text file'
  return canMask ? null : 'it differs, but is not shown because the secrets are not available to be masked'
}

function maskedDiff(
  sides: FileSides,
  values: readonly string[],
  target: LabRendering,
  path: string,
): Pick<ManualFileEditDiff, 'from' | 'hunks' | 'why'> {
  const hideValues = createValueHider(listValuesToHide(target))
  const hunks = unifiedDiff(sides.deployedText ?? sides.wantedText, sides.live?.text ?? null, 3, { path, hideValues })
  if (hunks === null)
    return { from: null, hunks, why: 'the diff is too large to show, or the deployed content is not available' }
  return { from: sides.deployedText === null ? 'wanted' : 'deployed', hunks: maskSecrets(hunks, values), why: null }
}

/** Returns null if the content is not UTF-8 text. */
function plainText(content: Buffer): string | null {
  const decoded = content.toString()
  return /[\0\uFFFD]/.test(decoded) ? null : decoded
}

/** Returns all of the lab's secret values, or null if any is unavailable. */
function secretValuesToMask(target: LabRendering, secrets: SecretValueProvider | null): readonly string[] | null {
  if (Object.keys(target.secrets).length === 0) return []
  const placeholders = Object.values(target.contents)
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
