/**
 * Imports verbatim the host files that the generated lab would otherwise change, so that the first deployment changes
 * none of them.
 */
import type { ImportedSecret, RunningHostFile, RunningHost, FileContent } from '../../../renderers/renderer.ts'
import {
  canKeepImportedFileVerbatim,
  importedPermissionsFileName,
  formatImportedPermissionsFile,
  type FileModeAndOwner,
} from '../bundle/as-found.ts'
import { fillSecretAndSerialPlaceholders, type SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { ManagedFileMetadata, ServicePartManifest, LabRendering } from '../bundle/rendering.ts'
import { formatTextWithPlaceholderNames } from '../bundle/text.ts'
import type { ImportFileComparison } from './compare-files.ts'
import { secretSourceFromImportedSecrets, tryResolveSecretPlaceholder } from './secrets/secret-values.ts'
import { sensitiveFileReason } from './secrets/detect-secrets.ts'

/** A file that cannot be stored in the repository and so stays only on its host. */
export interface UnimportableFile {
  readonly host: string
  readonly path: string
  readonly why: string
}

export interface VerbatimImportedFiles {
  /**
   * The contents of the lab's as-found/ folder, by host and path. An empty text leaves the file unmanaged, whether or
   * not the host has it.
   */
  readonly texts: Readonly<Record<string, string>>
  readonly unimportable: readonly UnimportableFile[]
}

/**
 * Returns the files' texts, with a placeholder for each of the lab's secrets. If a path is imported verbatim from one
 * host, it is imported from all, because the files may have to match. `seenSecrets` has every secret value that was seen.
 * `isUnderstood` tells whether a file was parsed completely, and so has no unknown secret.
 */
export function collectFilesToImportVerbatim(
  rendering: LabRendering,
  hosts: readonly RunningHost[],
  files: readonly ImportFileComparison[],
  secrets: readonly ImportedSecret[],
  seenSecrets: readonly ImportedSecret[],
  isUnderstood: (place: { readonly host: string; readonly path: string }) => boolean,
): VerbatimImportedFiles {
  const values = secretSourceFromImportedSecrets(secrets)
  const rendered = listRenderedFiles(rendering, hosts)
  const unsuitable = [...rendered.filter(lacksPrerequisites), ...rendered.filter((entry) => !canKeepPermissions(entry))]
  const changedPaths = new Set(
    [...files.filter(wouldChange), ...unsuitable.map(({ file }) => file)].map(({ path }) => path),
  )
  const texts: Record<string, string> = {}
  const accesses: Record<string, FileModeAndOwner> = {}
  const unimportable: UnimportableFile[] = []
  const shared = new Set<string>()
  for (const { host, part, file } of rendered) {
    const { path } = file
    const name = `${host.name}${path}`
    const found = host.files[path]
    if (!changedPaths.has(path) && found !== undefined && hasOtherPermissions(found, file))
      accesses[name] = { mode: found.mode, owner: found.owner }
    if (!changedPaths.has(path) || shared.has(path)) continue
    if (file.store === 'pmxcfs') shared.add(path)
    texts[name] = ''
    if (found === undefined || !canKeepImportedFileVerbatim(part, file)) continue
    const isPlain = isUnderstood({ host: host.name, path })
    const result = replaceSecrets(found, rendering.contents[file.content] ?? [], values, seenSecrets, isPlain)
    if ('why' in result) unimportable.push({ host: host.name, path, why: result.why })
    else texts[name] = result.text
    if ('text' in result && hasOtherPermissions(found, file)) accesses[name] = { mode: found.mode, owner: found.owner }
  }
  if (Object.keys(accesses).length > 0) texts[importedPermissionsFileName] = formatImportedPermissionsFile(accesses)
  return { texts, unimportable }
}

/** Whether a deployment would write the file. */
function wouldChange({ same }: ImportFileComparison): boolean {
  return same === 'other' || same === 'absent'
}

function hasOtherPermissions({ mode, owner }: RunningHostFile, file: ManagedFileMetadata): boolean {
  return file.store === 'disk' && (mode !== file.mode || owner !== file.owner)
}

/** A file with equivalent content keeps its mode and owner, if a lab can express them. */
function canKeepPermissions({ host, part, file }: RenderedFile): boolean {
  const found = host.files[file.path]
  if (found === undefined || !hasOtherPermissions(found, file)) return true
  // The execute bit must match, because a script without it has no effect.
  const isExecutable = (mode: string) => (Number.parseInt(mode, 8) & 0o100) !== 0
  return (
    canKeepImportedFileVerbatim(part, file) &&
    hasValidPermissions(found) &&
    isExecutable(found.mode) === isExecutable(file.mode)
  )
}

function hasValidPermissions({ mode, owner }: RunningHostFile): boolean {
  return /^0[0-7]{3}$/.test(mode) && /^[a-z_][a-z0-9._-]{0,31}:[a-z_][a-z0-9._-]{0,31}$/.test(owner)
}

/** Whether a package or directory that the file needs is missing on the host. */
function lacksPrerequisites({ host: { missing = [] }, part: { needs } }: RenderedFile): boolean {
  return [...Object.values(needs.packages), ...needs.directories].some((path) => missing.includes(path))
}

interface RenderedFile {
  readonly host: RunningHost
  readonly part: ServicePartManifest
  readonly file: ManagedFileMetadata
}

function listRenderedFiles(rendering: LabRendering, hosts: readonly RunningHost[]): readonly RenderedFile[] {
  return hosts.flatMap((host) =>
    (rendering.hosts[host.name]?.parts ?? []).flatMap((part) => part.files.map((file) => ({ host, part, file }))),
  )
}

/**
 * Returns the text with placeholders instead of secrets, or the reason why the file cannot be stored in a repository.
 */
function replaceSecrets(
  found: RunningHostFile,
  wanted: FileContent,
  values: SecretValueProvider,
  seenSecrets: readonly ImportedSecret[],
  isPlain: boolean,
): { readonly text: string } | { readonly why: string } {
  const { text, mode, owner } = found
  if (text === '') return { why: 'it is empty' }
  if (!hasValidPermissions(found)) return { why: `a lab does not support files with mode ${mode} and owner ${owner}` }
  const known = wanted
    .flatMap((placeholder) => {
      const value =
        typeof placeholder !== 'string' && 'secret' in placeholder
          ? tryResolveSecretPlaceholder(placeholder, values)
          : null
      return value === null ? [] : [{ hole: placeholder, value: value.trim() }]
    })
    // Longest first, because one value may be a prefix of another.
    .toSorted((a, b) => b.value.length - a.value.length)
  // Search only literal text and not earlier placeholders, because a value such as "password" may occur in a secret's
  // name.
  const pieces = known.reduce<FileContent>(
    (rest, { hole, value }) =>
      rest.flatMap((piece) =>
        typeof piece === 'string'
          ? piece.split(value).flatMap((part, index) => (index === 0 ? [part] : [hole, part]))
          : [piece],
      ),
    [text],
  )
  // Replace each placeholder with a digit, because secret detection ignores numbers.
  const withoutSecrets = pieces.map((piece) => (typeof piece === 'string' ? piece : '0')).join('')
  if (seenSecrets.some(({ value }) => withoutSecrets.includes(value.trim())))
    return { why: 'it contains a secret from another file' }
  const why = sensitiveFileReason({ text: withoutSecrets, mode }, isPlain || withoutSecrets !== text)
  if (why !== null) return { why }
  return fillSecretAndSerialPlaceholders(pieces, values, {}) === text
    ? { text: formatTextWithPlaceholderNames(pieces) }
    : { why: 'its key is formatted differently from how quorate would write it' }
}
