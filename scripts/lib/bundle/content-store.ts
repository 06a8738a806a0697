/** Stores each file content and secret of a lab once, and builds the file manifests that refer to them. */
import {
  serviceLabPath,
  type Finding,
  type EntryOwnership,
  type SecretPlaceholder,
  type FileContent,
} from '../../../renderers/renderer.ts'
import { compareStringsByCodeUnit, sortedEntries } from '../../../renderers/shared/collections.ts'
import { canonicalJson, sha256 } from './canonical.ts'
import { parseSharedConfigFileEntries } from './entries/format.ts'
import { hostGeneratedKeyDummyFingerprint } from './host-generated-keys.ts'
import type {
  RenderedSecretMetadata,
  ManagedFileMetadata,
  ServicePartManifest,
  LabRendering,
  Sha256,
} from './rendering.ts'
import type { RenderedServiceFile, ServicePart } from './service-part.ts'
import { mergeAdjacentTextSegments, listSecretPlaceholders, formatTextWithPlaceholderNames } from './text.ts'
import { selectSharedConfigFileFormat } from './entries/select-format.ts'

export interface RenderedFileContentStore {
  /**
   * Stores a part's contents and secrets, and returns a manifest that refers to them, with its files sorted by path.
   */
  add(part: ServicePart): ServicePartManifest
  /** Copies the contents and secrets that a part of another rendering refers to. */
  addFromRendering(part: ServicePartManifest, from: Pick<LabRendering, 'contents' | 'secrets'>): void
  /** Returns everything that was stored, sorted. */
  all(): Pick<LabRendering, 'contents' | 'secrets'> & { readonly findings: readonly Finding[] }
}

/** A secret without a fingerprint is recorded as "unset". */
export function createRenderedFileContentStore(
  fingerprints: Readonly<Record<string, string>>,
): RenderedFileContentStore {
  const contents = new Map<Sha256, FileContent>()
  const secrets = new Map<string, RenderedSecretMetadata>()
  const findings: Finding[] = []
  const fingerprint = (id: string) => (Object.hasOwn(fingerprints, id) ? fingerprints[id] : undefined) ?? 'unset'
  const analyze = createTextAnalyzer(fingerprint)
  const declare = (part: PartRef, file: FileRef, id: string, secret: RenderedSecretMetadata) => {
    const before = secrets.get(id)
    if (before === undefined) secrets.set(id, secret)
    else if (before.kind !== secret.kind)
      findings.push(conflictingKindsError(part, file, id, [before.kind, secret.kind]))
    else if (secret.format !== undefined) secrets.set(id, secret)
  }
  const addFile = (part: ServicePart, file: RenderedServiceFile): ManagedFileMetadata => {
    const analyzed = analyze(file.text)
    contents.set(analyzed.content, analyzed.text)
    for (const placeholder of analyzed.placeholders)
      declare(part, file, placeholder.secret, describeSecret(placeholder, fingerprint))
    return buildFileManifest(file, analyzed)
  }
  return {
    add: (part) => {
      const files = part.files.map((file) => addFile(part, file))
      return { ...part, files: files.toSorted((a, b) => compareStringsByCodeUnit(a.path, b.path)) }
    },
    addFromRendering: (part, from) => {
      for (const file of part.files) {
        contents.set(file.content, from.contents[file.content]!)
        for (const id of Object.keys(file.secrets)) declare(part, file, id, from.secrets[id]!)
      }
    },
    all: () => ({ contents: sortedMap(contents), secrets: sortedMap(secrets), findings }),
  }
}

type PartRef = Pick<ServicePart, 'service'>
type FileRef = Pick<RenderedServiceFile, 'path' | 'from'>

/** Facts about a text that do not depend on the file it belongs to. */
interface AnalyzedText {
  readonly text: FileContent
  readonly content: Sha256
  readonly placeholders: readonly SecretPlaceholder[]
  readonly secrets: ManagedFileMetadata['secrets']
  /**
   * Caches the renderHash for the most recent mode and owner, which are nearly always the same for all files with this
   * text.
   */
  lastHash: { readonly access: string; readonly renderHash: Sha256 } | null
}

const noSecrets: ManagedFileMetadata['secrets'] = Object.freeze({})

/**
 * Analyzes each text only once, because in a full mesh every host has a file for every other host, and many files are
 * identical on all hosts.
 */
function createTextAnalyzer(fingerprint: (id: string) => string): (text: FileContent) => AnalyzedText {
  const cache = new Map<FileContent | string, AnalyzedText>()
  return (given) => {
    const [first] = given
    const key = given.length === 1 && typeof first === 'string' ? first : given
    const cached = cache.get(key)
    if (cached !== undefined) return cached
    const text = mergeAdjacentTextSegments(given)
    const placeholders = listSecretPlaceholders(text)
    const secrets =
      placeholders.length === 0
        ? noSecrets
        : Object.fromEntries(
            placeholders.map((placeholder) => [
              placeholder.secret,
              describeSecret(placeholder, fingerprint).fingerprint,
            ]),
          )
    const analyzed: AnalyzedText = { text, content: sha256(canonicalJson(text)), placeholders, secrets, lastHash: null }
    cache.set(key, analyzed)
    return analyzed
  }
}

function describeSecret(
  { secret, kind, madeOn, format }: SecretPlaceholder,
  fingerprint: (id: string) => string,
): RenderedSecretMetadata {
  if (madeOn === undefined) return { kind, fingerprint: fingerprint(secret), ...(format !== undefined && { format }) }
  return { kind, fingerprint: hostGeneratedKeyDummyFingerprint, madeOn }
}

function buildFileManifest(file: RenderedServiceFile, analyzed: AnalyzedText): ManagedFileMetadata {
  const { text, content, secrets } = analyzed
  const { path, mode, owner, store, from, onChange, copy, own, stays, removal, syntax, asFound } = file
  // pmxcfs derives mode and owner from the path, so they are not hashed for its files.
  const access = store === 'pmxcfs' ? null : [mode, owner]
  const key = access === null ? '' : `${mode} ${owner}`
  if (analyzed.lastHash?.access !== key)
    analyzed.lastHash = { access: key, renderHash: sha256(canonicalJson({ content, access, secrets })) }
  // Built field by field, because spreading an object is several times slower and a full mesh has very many files.
  const manifest: { -readonly [Field in keyof ManagedFileMetadata]: ManagedFileMetadata[Field] } = {
    path,
    mode,
    owner,
    store,
    from,
    onChange,
    content,
    secrets,
    renderHash: analyzed.lastHash.renderHash,
  }
  if (asFound !== undefined) manifest.asFound = asFound
  if (syntax !== undefined) manifest.syntax = syntax
  if (stays !== undefined) manifest.stays = stays
  if (removal !== undefined) manifest.removal = removal
  if (copy !== undefined) manifest.copy = copy
  if (own !== undefined) {
    manifest.own = own
    manifest.entries = managedEntries(own, text)
  }
  return manifest
}

function managedEntries(own: EntryOwnership, text: FileContent): Readonly<Record<string, string>> {
  return Object.fromEntries(
    sortedEntries(
      Object.fromEntries(
        parseSharedConfigFileEntries(selectSharedConfigFileFormat(own), formatTextWithPlaceholderNames(text)),
      ),
    ),
  )
}

function conflictingKindsError(part: PartRef, file: FileRef, secret: string, kinds: readonly string[]): Finding {
  return {
    rule: 'secret-of-two-kinds',
    severity: 'error',
    at: file.from[0] ?? serviceLabPath(part.service),
    message: `the secret "${secret}" is used as ${kinds.join(' and as ')} (${file.path})`,
    help: 'use two secrets with different names',
  }
}

function sortedMap<T>(map: ReadonlyMap<string, T>): Readonly<Record<string, T>> {
  return Object.fromEntries([...map.keys()].toSorted().map((key) => [key, map.get(key) as T]))
}
