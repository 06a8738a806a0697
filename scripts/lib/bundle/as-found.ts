/**
 * Applies lab/as-found/: files imported from running hosts override the services' output until the user deletes them
 * from the lab. The first deployment to an existing lab therefore changes nothing, and the user chooses how much each
 * later one changes.
 */
import { warningFinding, errorFinding } from '../../../renderers/shared/model/findings.ts'
import {
  asFoundFolder,
  serviceLabPath,
  type ManagedFile,
  type Finding,
  type Lab,
  type PartPrerequisites,
  type Part,
  type LabPath,
  type FileContent,
} from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import {
  parseImportedFilePermissions,
  importedPermissionsFileName,
  validateImportedPermissionsFile,
} from './as-found-permissions.ts'
import type { RenderedServiceFile, ServicePart } from './service-part.ts'
import { formatTextWithPlaceholderNames } from './text.ts'

/**
 * Only a file that belongs to a single host can be kept as found. Files shared between hosts or with other writers
 * cannot.
 */
export function canKeepImportedFileVerbatim(
  { reach }: Pick<Part, 'reach'>,
  { store, own }: Pick<ManagedFile, 'store' | 'own'>,
): boolean {
  return reach === 'host' && store === 'disk' && own === undefined
}

/** Applies the as-found files to the hosts of a lab, one host at a time. */
export interface ImportedFilesOverlay {
  /** Takes the parts that the services rendered and returns them with the as-found files applied. */
  apply(host: string, parts: readonly ServicePart[]): readonly ServicePart[]
  /** Warnings and errors about the as-found files. Call this after all hosts have been processed. */
  findings(): readonly Finding[]
}

export function createImportedFilesOverlay({ asFound }: Lab): ImportedFilesOverlay {
  if (asFound === undefined) return { apply: (_host, parts) => parts, findings: () => [] }
  const rendered: Record<string, readonly ServicePart[]> = {}
  const used: Record<string, readonly ServicePart[]> = {}
  return {
    apply: (host, parts) => {
      rendered[host] = parts
      used[host] = applyToParts(asFound, host, parts)
      return used[host]
    },
    findings: () => asFoundFindings(asFound, rendered, used),
  }
}

/** Returns the host's parts with the as-found contents, and without the files that the lab leaves unmanaged. */
function applyToParts(asFound: AsFoundFiles, host: string, parts: readonly ServicePart[]): readonly ServicePart[] {
  return parts.map((part) => {
    const files = part.files.map((file) => applyToFile(asFound, host, part, file))
    const unmanaged = new Set(files.filter((file) => isUnmanaged(asFound, host, file)))
    if (unmanaged.size === 0 && files.every((file, index) => file === part.files[index])) return part
    const written = files.filter((file) => !unmanaged.has(file))
    const kept = files.filter((file) => !unmanaged.has(file) || isReferenced(file, written))
    const isAllAsFound = kept.every((file) => file.asFound === true)
    return { ...part, files: kept, needs: isAllAsFound ? assumeInstalled(part) : part.needs }
  })
}

function applyToFile(
  asFound: AsFoundFiles,
  host: string,
  part: ServicePart,
  file: RenderedServiceFile,
): RenderedServiceFile {
  const name = `${host}${file.path}`
  const text = canKeepImportedFileVerbatim(part, file) ? asFound[name] : undefined
  const access = canKeepImportedFileVerbatim(part, file) ? parseImportedFilePermissions(asFound).get(name) : undefined
  if (text === undefined || text === '') return access === undefined ? file : { ...file, ...access }
  return { ...file, ...access, text: parsePlaceholders(text, file.text), from: [asFoundLabPath(name)], asFound: true }
}

type AsFoundFiles = Readonly<Record<string, string>>

/**
 * An empty as-found file marks a path as unmanaged, whether or not the host has that file. For a file that all nodes
 * share, a marker on one node applies to all.
 */
function isUnmanaged(asFound: AsFoundFiles, host: string, { path, store }: ManagedFile): boolean {
  return asFound[`${host}${path}`] === '' || (store === 'pmxcfs' && unmanagedClusterPaths(asFound).has(path))
}

const unmanagedPathsCache = new WeakMap<AsFoundFiles, ReadonlySet<string>>()

function unmanagedClusterPaths(asFound: AsFoundFiles): ReadonlySet<string> {
  const cached = unmanagedPathsCache.get(asFound)
  if (cached !== undefined) return cached
  const names = Object.keys(asFound).filter((name) => asFound[name] === '' && pathOnHost(name).startsWith('/etc/pve/'))
  const paths = new Set(names.map(pathOnHost))
  unmanagedPathsCache.set(asFound, paths)
  return paths
}

/**
 * Whether another rendered file refers to this file's path, as in "addn-hosts=/etc/dnsmasq.names". Always false for a
 * file that holds only a secret. Such a file was left unmanaged because the host already has it.
 */
function isReferenced({ path, text }: ManagedFile, all: readonly RenderedServiceFile[]): boolean {
  if (text.every((piece) => typeof piece !== 'string' || piece.trim() === '')) return false
  return all.some((other) => other.asFound !== true && formatTextWithPlaceholderNames(other.text).includes(path))
}

/**
 * Assumes that a service's prerequisites are installed, because a host that already runs the service has them or works
 * without them. The prerequisites are only checked once quorate writes one of the service's files.
 */
function assumeInstalled({ needs }: ServicePart): PartPrerequisites {
  return { packages: {}, directories: [], installed: needs.packages }
}

const secretPlaceholder = /(<secret [^<>\n]*>)/

/** In an as-found file, a secret is written in its usual display form: "<secret keepalived.services.password>". */
function parsePlaceholders(text: string, renderedText: FileContent): FileContent {
  const placeholders = new Map(
    renderedText.flatMap((one) =>
      typeof one === 'string' ? [] : [[formatTextWithPlaceholderNames([one]), one] as const],
    ),
  )
  return text.split(secretPlaceholder).map((piece) => placeholders.get(piece) ?? piece)
}

/**
 * `rendered` has the parts of all hosts as their services rendered them. `parts` has the same parts with the as-found
 * files applied.
 */
function asFoundFindings(asFound: AsFoundFiles, rendered: PartsByHost, parts: PartsByHost): readonly Finding[] {
  const names = Object.keys(asFound).filter((name) => name !== importedPermissionsFileName)
  const written = new Set(listFiles(parts).map(({ name }) => name))
  if (names.length === 0) return validateImportedPermissionsFile(asFound, written)
  const used = listFiles(parts).filter(({ file }) => file.asFound === true)
  const unmanaged = listFiles(rendered).filter(({ name }) => !written.has(name))
  const overridden = [...used, ...unmanaged]
  const known = new Set(overridden.map(({ name }) => name))
  // A file on pmxcfs is shared by all nodes, so marking it as unmanaged on one node applies to all of them.
  const paths = new Set(
    unmanaged
      .map(({ file }) => file)
      .filter(({ store }) => store === 'pmxcfs')
      .map(({ path }) => path),
  )
  const services = unique(overridden.map(({ service }) => service))
  return [
    ...services.map((service) =>
      asFoundWarning(
        service,
        names,
        overridden.filter((one) => one.service === service),
      ),
    ),
    ...used.flatMap(({ name, file }) => unknownSecretErrors(name, file.text)),
    ...names.filter((name) => !known.has(name) && !paths.has(pathOnHost(name))).map(unusedFileWarning),
    ...validateImportedPermissionsFile(asFound, written),
  ]
}

type PartsByHost = Readonly<Record<string, readonly ServicePart[]>>

interface HostFile {
  readonly name: string
  readonly service: string
  readonly file: RenderedServiceFile
}

function listFiles(parts: PartsByHost): readonly HostFile[] {
  return Object.entries(parts).flatMap(([host, hostParts]) =>
    hostParts.flatMap(({ service, files }) => files.map((file) => ({ name: `${host}${file.path}`, service, file }))),
  )
}

function asFoundWarning(service: string, names: readonly string[], all: readonly HostFile[]): Finding {
  const overriddenNames = new Set(all.map(({ name }) => name))
  const serviceNames = names.filter((name) => overriddenNames.has(name))
  const [first = ''] = serviceNames
  const files = serviceNames.length === 1 ? 'a file is' : `${serviceNames.length} files are`
  const message = `${files} kept as found on the hosts, so the settings here do not affect ${inflect(serviceNames, 'it', 'them')}: lab/${asFoundFolder}${first}${serviceNames.length === 1 ? '' : ', …'}`
  const help = 'delete a file from as-found/ to have it generated from the lab; "quorate diff" shows what that changes'
  return warningFinding('as-found', serviceLabPath(service), message, help)
}

/**
 * Reports a placeholder for a secret that the service does not use in this file, because it would be written literally,
 * brackets included.
 */
function unknownSecretErrors(name: string, text: FileContent): readonly Finding[] {
  const placeholder = text.find(
    (piece) => typeof piece === 'string' && piece.startsWith('<secret ') && secretPlaceholder.test(piece),
  )
  if (typeof placeholder !== 'string') return []
  const help = 'use a secret that the service writes to this file; "quorate render" shows which'
  return [
    errorFinding(
      'as-found-secret',
      asFoundLabPath(name),
      `the service does not use the ${placeholder.slice(1, -1)} in this file`,
      help,
    ),
  ]
}

function unusedFileWarning(name: string): Finding {
  const help = 'remove the file; custom files belong in files/, with an entry in services/custom.yaml'
  const message = `this file has no effect, because no service writes ${pathOnHost(name)} specifically for ${name.slice(0, name.indexOf('/'))}`
  return warningFinding('as-found-unused', asFoundLabPath(name), message, help)
}

/** "dns1/etc/dnsmasq.conf" → "/etc/dnsmasq.conf". */
function pathOnHost(name: string): string {
  return name.slice(name.indexOf('/'))
}

function asFoundLabPath(name: string): LabPath {
  return { file: `${asFoundFolder}${name}`, path: [] }
}
