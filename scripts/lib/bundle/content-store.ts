/** Stores each file content and secret of a lab once, and builds the file manifests that refer to them. */
import {
  serviceLabPath,
  type Finding,
  type SecretPlaceholder,
  type FileContent,
  type Id,
  type ManagedFile,
} from '../../../renderers/renderer.ts'
import { compareStrings, getOwn } from '../../../renderers/shared/collections.ts'
import { errorFinding } from '../../../renderers/shared/model/findings.ts'
import { toSortedMap } from '../definition/sort-keys.ts'
import { canonicalJson, sha256 } from './canonical.ts'
import { parseSharedEntries } from './entries/format.ts'
import { onHostFingerprint } from './host-generated-keys.ts'
import type {
  RenderedSecretMetadata,
  FileManifest,
  PartManifest,
  LabRendering,
  Sha256,
  RenderedServiceFile,
  ServicePart,
} from './rendering.ts'
import { mergeAdjacentTextSegments, listSecretPlaceholders, formatWithPlaceholders } from './text.ts'
import { selectEntryFormat } from './entries/pve-formats.ts'

/** The fingerprint of each secret's ciphertext. */
export type SecretFingerprints = Readonly<Record<Id, string>>

export interface ContentStore {
  /**
   * Stores a part's contents and secrets, and returns a manifest that refers to them, with its files sorted by path.
   */
  add(part: ServicePart): PartManifest
  /** Copies the contents and secrets that a part of another rendering refers to. */
  addFromRendering(part: PartManifest, from: Pick<LabRendering, 'contents' | 'secrets'>): void
  /** Returns everything that was stored, sorted. */
  all(): Pick<LabRendering, 'contents' | 'secrets'> & { readonly findings: readonly Finding[] }
}

/** A secret without a fingerprint is recorded as "unset". */
export function createContentStore(fingerprints: SecretFingerprints): ContentStore {
  const contents = new Map<Sha256, FileContent>()
  const secrets = new Map<string, RenderedSecretMetadata>()
  const findings: Finding[] = []
  // Each text is analyzed only once, because in a full mesh every host has a file for every other host, and many files
  // are identical on all hosts.
  const analyses = new Map<FileContent | FileContent[number], AnalyzedText>()
  const declare = (service: string, file: Omit<ManagedFile, 'text'>, id: string, secret: RenderedSecretMetadata) => {
    const { kind } = secrets.get(id) ?? secret
    if (kind !== secret.kind) {
      const message = `the secret "${id}" is used as ${kind} and as ${secret.kind} (${file.path})`
      const at = file.from[0] ?? serviceLabPath(service)
      findings.push(errorFinding('secret-of-two-kinds', at, message, 'use two secrets with different names'))
    } else if (!secrets.has(id) || secret.format !== undefined) secrets.set(id, secret)
  }
  const addFile = (part: ServicePart, file: RenderedServiceFile): FileManifest => {
    const key = file.text.length === 1 ? file.text[0]! : file.text
    const analyzed = analyses.getOrInsertComputed(key, () => analyzeText(file.text, fingerprints))
    contents.set(analyzed.content, analyzed.text)
    for (const [id, secret] of analyzed.declared) declare(part.service, file, id, secret)
    return buildFileManifest(file, analyzed)
  }
  return {
    add: (part) => {
      const files = part.files.map((file) => addFile(part, file))
      return { ...part, files: files.toSorted((a, b) => compareStrings(a.path, b.path)) }
    },
    addFromRendering: (part, from) => {
      for (const file of part.files) {
        contents.set(file.content, from.contents[file.content]!)
        for (const id of Object.keys(file.secrets)) declare(part.service, file, id, from.secrets[id]!)
      }
    },
    all: () => ({ contents: toSortedMap(contents), secrets: toSortedMap(secrets), findings }),
  }
}

/** Facts about a text that do not depend on the file it belongs to. */
interface AnalyzedText {
  readonly text: FileContent
  readonly content: Sha256
  readonly declared: readonly (readonly [Id, RenderedSecretMetadata])[]
  readonly secrets: FileManifest['secrets']
  /**
   * Caches the renderHash for the most recent mode and owner, which are nearly always the same for all files with this
   * text.
   */
  lastHash: { readonly access: string; readonly renderHash: Sha256 } | null
}

const noSecrets: FileManifest['secrets'] = Object.freeze({})

function analyzeText(given: FileContent, fingerprints: SecretFingerprints): AnalyzedText {
  const text = mergeAdjacentTextSegments(given)
  const declared = listSecretPlaceholders(text).map(
    (each) => [each.secret, describeSecret(each, fingerprints)] as const,
  )
  const secrets =
    declared.length === 0 ? noSecrets : Object.fromEntries(declared.map(([id, { fingerprint }]) => [id, fingerprint]))
  return { text, content: sha256(canonicalJson(text)), declared, secrets, lastHash: null }
}

function describeSecret(placeholder: SecretPlaceholder, fingerprints: SecretFingerprints): RenderedSecretMetadata {
  const { secret, kind, madeOn, format } = placeholder
  if (madeOn !== undefined) return { kind, fingerprint: onHostFingerprint, madeOn }
  return { kind, fingerprint: getOwn(fingerprints, secret) ?? 'unset', ...(format !== undefined && { format }) }
}

type MutableManifest = { -readonly [Field in keyof FileManifest]: FileManifest[Field] }

function buildFileManifest(file: RenderedServiceFile, analyzed: AnalyzedText): FileManifest {
  const { text, content, secrets } = analyzed
  const { path, mode, owner, store, from, onChange, copy, own, stays, removal, syntax, asFound } = file
  // pmxcfs derives mode and owner from the path, so they are not hashed for its files.
  const access = store === 'pmxcfs' ? null : [mode, owner]
  const key = access === null ? '' : `${mode} ${owner}`
  if (analyzed.lastHash?.access !== key)
    analyzed.lastHash = { access: key, renderHash: sha256(canonicalJson({ content, access, secrets })) }
  const { renderHash } = analyzed.lastHash
  // Built field by field, because spreading an object is several times slower and a full mesh has very many files.
  const manifest: MutableManifest = { path, mode, owner, store, from, onChange, content, secrets, renderHash }
  if (asFound !== undefined) manifest.asFound = asFound
  if (syntax !== undefined) manifest.syntax = syntax
  if (stays !== undefined) manifest.stays = stays
  if (removal !== undefined) manifest.removal = removal
  if (file.acceptedLinks !== undefined) manifest.acceptedLinks = file.acceptedLinks
  if (file.unlessHandWritten !== undefined) manifest.unlessHandWritten = file.unlessHandWritten
  if (copy !== undefined) manifest.copy = copy
  if (own !== undefined) {
    manifest.own = own
    const format = selectEntryFormat(own)
    manifest.entries = toSortedMap(parseSharedEntries(format, formatWithPlaceholders(text)))
  }
  return manifest
}
