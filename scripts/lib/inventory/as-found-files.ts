/** Decides which host files are kept as found, so that the first deployment changes none, and which stay unmanaged. */
import type {
  ImportedSecret,
  RunningHostFile,
  RunningHost,
  FileContent,
  ImportReader,
  ImportRemark,
  SecretPlaceholder,
} from '../../../renderers/renderer.ts'
import {
  canKeepAsFound,
  importedPermissionsFileName,
  formatImportedPermissionsFile,
  type FileModeAndOwner,
} from '../bundle/as-found.ts'
import { fillPlaceholders } from '../bundle/fill-placeholders.ts'
import type { FileManifest, LabRendering } from '../bundle/rendering.ts'
import { formatWithPlaceholders } from '../bundle/text.ts'
import { filterValues } from '../../../renderers/shared/collections.ts'
import {
  importedSecretSource,
  listRenderedFiles,
  resolvePlaceholder,
  type ImportFileComparison,
  type RenderedFile,
} from './compare-files.ts'
import { sensitiveFileReason } from './detect-secrets.ts'
import { matchesAnyGlob, type ScannedHost } from './scan-hosts.ts'

interface FoundOnHosts {
  readonly hosts: readonly RunningHost[]
  readonly compared: readonly ImportFileComparison[]
  /** The secrets that the lab needs. */
  readonly secrets: readonly ImportedSecret[]
  readonly seenSecrets: readonly ImportedSecret[]
  readonly remarks: readonly ImportRemark[]
}

interface AsFoundFiles {
  /** The lab's as-found/ folder, by host and path. An empty text leaves the file unmanaged, even if it is absent. */
  readonly texts: Readonly<Record<string, string>>
  /** The files that cannot be stored in the repository, and so stay only on their hosts. */
  readonly unimportable: readonly UnmanagedHostFile[]
}

export interface UnmanagedHostFile {
  readonly host: string
  readonly path: string
  /** Why the file cannot be imported; null if it merely was not requested. */
  readonly why: string | null
}

/**
 * Returns the files' texts, with a placeholder for each of the lab's secrets. If a path is imported verbatim from one
 * host, it is imported from all, because the files may have to match.
 */
export function collectAsFoundFiles(rendering: LabRendering, input: FoundOnHosts): AsFoundFiles {
  const rendered = input.hosts.flatMap((host) => listRenderedFiles(rendering, host))
  const changedPaths = new Set<string>()
  for (const { same, path } of input.compared) if (same === 'other' || same === 'absent') changedPaths.add(path)
  for (const each of rendered)
    if (lacksPrerequisites(each) || !canKeepPermissions(each)) changedPaths.add(each.file.path)
  const texts: Record<string, string> = {}
  const accesses: Record<string, FileModeAndOwner> = {}
  const unimportable: UnmanagedHostFile[] = []
  const shared = new Set<string>()
  for (const { host, part, file, content } of rendered) {
    const { path } = file
    const name = `${host.name}${path}`
    const found = host.files[path]
    if (!changedPaths.has(path) && found !== undefined && hasOtherPermissions(found, file))
      accesses[name] = { mode: found.mode, owner: found.owner }
    if (!changedPaths.has(path) || shared.has(path)) continue
    if (file.store === 'pmxcfs') shared.add(path)
    texts[name] = ''
    if (found === undefined || !canKeepAsFound(part, file)) continue
    // A file without remarks was parsed completely, and so has no unknown secret.
    const isPlain = !input.remarks.some(({ at }) => at.host === host.name && at.path === path)
    const result = replaceSecrets(input, found, content, isPlain)
    if ('why' in result) unimportable.push({ host: host.name, path, why: result.why })
    else texts[name] = result.text
    if ('text' in result && hasOtherPermissions(found, file)) accesses[name] = { mode: found.mode, owner: found.owner }
  }
  if (Object.keys(accesses).length > 0) texts[importedPermissionsFileName] = formatImportedPermissionsFile(accesses)
  return { texts, unimportable }
}

/** Whether a package or directory that the file needs is missing on the host. */
function lacksPrerequisites({ host: { missing = [] }, part: { needs } }: RenderedFile): boolean {
  return [...Object.values(needs.packages), ...needs.directories].some((path) => missing.includes(path))
}

/** A file with equivalent content keeps its mode and owner, if a lab can express them. */
function canKeepPermissions({ host, part, file }: RenderedFile): boolean {
  const found = host.files[file.path]
  if (found === undefined || !hasOtherPermissions(found, file)) return true
  if (!canKeepAsFound(part, file) || !hasValidPermissions(found)) return false
  // The execute bit must match, because a script without it has no effect.
  const isExecutable = (mode: string) => (Number.parseInt(mode, 8) & 0o100) !== 0
  return isExecutable(found.mode) === isExecutable(file.mode)
}

function hasOtherPermissions({ mode, owner }: RunningHostFile, file: FileManifest): boolean {
  return file.store === 'disk' && (mode !== file.mode || owner !== file.owner)
}

function hasValidPermissions({ mode, owner }: RunningHostFile): boolean {
  return /^0[0-7]{3}$/.test(mode) && /^[a-z_][a-z0-9._-]{0,31}:[a-z_][a-z0-9._-]{0,31}$/.test(owner)
}

/** A text with placeholders instead of secrets, or the reason why the file cannot be stored in a repository. */
type SafeText = { readonly text: string } | { readonly why: string }

function replaceSecrets(input: FoundOnHosts, found: RunningHostFile, wanted: FileContent, isPlain: boolean): SafeText {
  const { text, mode, owner } = found
  if (text === '') return { why: 'it is empty' }
  if (!hasValidPermissions(found)) return { why: `a lab does not support files with mode ${mode} and owner ${owner}` }
  const values = importedSecretSource(input.secrets)
  const known: { hole: SecretPlaceholder; value: string }[] = []
  for (const hole of wanted) {
    if (typeof hole === 'string' || !('secret' in hole)) continue
    const value = resolvePlaceholder(hole, values)
    if (value !== null) known.push({ hole, value: value.trim() })
  }
  let pieces: FileContent = [text]
  // Longest first, because one value may be a prefix of another.
  for (const { hole, value } of known.toSorted((a, b) => b.value.length - a.value.length)) {
    const split = (literal: string): FileContent => literal.split(value).flatMap((part) => [hole, part])
    // Earlier placeholders are not searched, because a value such as "password" may occur in a secret's name.
    pieces = pieces.flatMap((piece) => (typeof piece === 'string' ? split(piece).slice(1) : [piece]))
  }
  // Replace each placeholder with a digit, because secret detection ignores numbers.
  const withoutSecrets = pieces.map((piece) => (typeof piece === 'string' ? piece : '0')).join('')
  if (input.seenSecrets.some(({ value }) => withoutSecrets.includes(value.trim())))
    return { why: 'it contains a secret from another file' }
  const why = sensitiveFileReason({ text: withoutSecrets, mode }, isPlain || withoutSecrets !== text)
  if (why !== null) return { why }
  return fillPlaceholders(pieces, values, {}) === text
    ? { text: formatWithPlaceholders(pieces) }
    : { why: 'its key is formatted differently from how quorate would write it' }
}

/** Returns the host with only the files that `reader` requests, that no service writes, and that contain no secrets. */
export function keepRemainingFiles(host: RunningHost, reader: ImportReader, rendering: LabRendering): RunningHost {
  const managed = managedPaths(host, rendering)
  const files = filterValues(host.files, (file, path) => {
    if (managed.has(path) || !matchesAnyGlob(reader.paths, path)) return false
    return sensitiveFileReason(file, matchesAnyGlob(reader.plain ?? [], path)) === null
  })
  return { ...host, files }
}

/**
 * Lists the files that stay only on the host, sorted by path. `represented` has files whose content the lab expresses
 * in another form. `plain` has patterns of files whose format has no secrets.
 */
export function listUnmanagedFiles(
  host: ScannedHost,
  rendering: LabRendering,
  represented: ReadonlySet<string>,
  plain: readonly string[],
): readonly UnmanagedHostFile[] {
  const managed = managedPaths(host, rendering)
  const files = Object.entries(host.files)
    .filter(([path]) => !managed.has(path) && !represented.has(path))
    .map(([path, file]) => ({ path, why: sensitiveFileReason(file, matchesAnyGlob(plain, path)) }))
  return [...files, ...host.unreadableFiles]
    .map(({ path, why }) => ({ host: host.name, path, why }))
    .toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

/** The units of the boot guard (boot-guard.sh), which every deployment installs. */
const guardUnits = ['/etc/systemd/system/quorate-guard.service', '/etc/systemd/system/quorate-guard-early.service']

/** Includes the automatic copies of rendered files, and quorate's own files. */
function managedPaths(host: RunningHost, rendering: LabRendering): ReadonlySet<string> {
  const paths = new Set(guardUnits)
  for (const { file } of listRenderedFiles(rendering, host)) paths.add(file.path).add(file.copy?.path ?? file.path)
  return paths
}
