/**
 * Applies lab/as-found/: files imported from running hosts override the services' output until the user deletes them
 * from the lab. The first deployment to an existing lab therefore changes nothing, and the user chooses how much each
 * later one changes.
 */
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
import { inflect } from '../../../renderers/shared/words.ts'
import { collectFindings, type Reporter } from '../../../renderers/shared/model/findings.ts'
import type { RenderedServiceFile, ServicePart } from './rendering.ts'
import { formatWithPlaceholders } from './text.ts'

type AsFoundFiles = Readonly<Record<string, string>>

/**
 * Only a file that belongs to a single host can be kept as found. Files shared between hosts or with other writers
 * cannot.
 */
export function canKeepAsFound({ reach }: Pick<Part, 'reach'>, file: Pick<ManagedFile, 'store' | 'own'>): boolean {
  return reach === 'host' && file.store === 'disk' && file.own === undefined
}

/** Applies the as-found files to the hosts of a lab, one host at a time. */
export interface AsFoundOverlay {
  /** Takes the parts that the services rendered and returns them with the as-found files applied. */
  apply(host: string, parts: readonly ServicePart[]): readonly ServicePart[]
  /** Warnings and errors about the as-found files. Call this after all hosts have been processed. */
  findings(): readonly Finding[]
}

export function createAsFoundOverlay({ asFound }: Lab): AsFoundOverlay {
  if (asFound === undefined) return { apply: (_host, parts) => parts, findings: () => [] }
  const rendered: PartsByHost = {}
  const used: PartsByHost = {}
  return {
    apply: (host, parts) => {
      rendered[host] = parts
      used[host] = parts.map((part) => applyToPart(asFound, host, part))
      return used[host]
    },
    findings: () =>
      collectFindings(asFoundLabPath(importedPermissionsFileName), (report) => {
        const written = listFiles(used)
        const names = new Set(written.map(({ name }) => name))
        const unmanaged = listFiles(rendered).filter(({ name }) => !names.has(name))
        checkFiles(report, asFound, written, unmanaged)
        checkPermissions(report, asFound)
      }),
  }
}

/** Returns the part with the as-found contents, and without the files that the lab leaves unmanaged. */
function applyToPart(asFound: AsFoundFiles, host: string, part: ServicePart): ServicePart {
  const files = part.files.map((file) =>
    canKeepAsFound(part, file) ? applyToFile(asFound, `${host}${file.path}`, file) : file,
  )
  const unmanaged = new Set(files.filter((file) => isUnmanaged(asFound, host, file)))
  if (unmanaged.size === 0 && files.every((file, index) => file === part.files[index])) return part
  const written = files.filter((file) => !unmanaged.has(file))
  const kept = files.filter((file) => !unmanaged.has(file) || isReferenced(file, written))
  const isAllAsFound = kept.every((file) => file.asFound === true)
  return { ...part, files: kept, needs: isAllAsFound ? assumeInstalled(part) : part.needs }
}

function applyToFile(asFound: AsFoundFiles, name: string, file: RenderedServiceFile): RenderedServiceFile {
  const text = asFound[name]
  const access = parseImportedFilePermissions(asFound).get(name)
  if (text === undefined || text === '') return access === undefined ? file : { ...file, ...access }
  return { ...file, ...access, text: parsePlaceholders(text, file.text), from: [asFoundLabPath(name)], asFound: true }
}

/**
 * An empty as-found file marks a path as unmanaged, whether or not the host has that file. For a file that all nodes
 * share, a marker on one node applies to all.
 */
function isUnmanaged(asFound: AsFoundFiles, host: string, { path, store }: ManagedFile): boolean {
  return asFound[`${host}${path}`] === '' || (store === 'pmxcfs' && unmanagedClusterPaths(asFound).has(path))
}

const unmanagedPathsCache = new WeakMap<AsFoundFiles, ReadonlySet<string>>()

function unmanagedClusterPaths(asFound: AsFoundFiles): ReadonlySet<string> {
  return unmanagedPathsCache.getOrInsertComputed(asFound, () => {
    const markers = Object.keys(asFound).filter((name) => asFound[name] === '')
    return new Set(markers.map(pathOnHost).filter((path) => path.startsWith('/etc/pve/')))
  })
}

/**
 * Whether another rendered file refers to this file's path, as in "addn-hosts=/etc/dnsmasq.names". Always false for a
 * file that holds only a secret. Such a file was left unmanaged because the host already has it.
 */
function isReferenced({ path, text }: ManagedFile, all: readonly RenderedServiceFile[]): boolean {
  if (text.every((piece) => typeof piece !== 'string' || piece.trim() === '')) return false
  return all.some((other) => other.asFound !== true && formatWithPlaceholders(other.text).includes(path))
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
  const placeholders = renderedText.filter((piece) => typeof piece !== 'string')
  const byName = new Map(placeholders.map((each) => [formatWithPlaceholders([each]), each]))
  return text.split(secretPlaceholder).map((piece) => byName.get(piece) ?? piece)
}

type PartsByHost = Record<string, readonly ServicePart[]>

interface HostFile {
  readonly name: string
  readonly service: string
  readonly file: RenderedServiceFile
}

function listFiles(parts: PartsByHost): HostFile[] {
  return Object.entries(parts).flatMap(([host, hostParts]) =>
    hostParts.flatMap(({ service, files }) => files.map((file) => ({ name: `${host}${file.path}`, service, file }))),
  )
}

function checkFiles(report: Reporter, asFound: AsFoundFiles, written: HostFile[], unmanaged: HostFile[]): void {
  const names = Object.keys(asFound).filter((name) => name !== importedPermissionsFileName)
  if (names.length === 0) return
  const used = written.filter(({ file }) => file.asFound === true)
  const overridden = [...used, ...unmanaged]
  for (const [service, files] of Map.groupBy(overridden, (each) => each.service)) {
    const ofService = new Set(files.map(({ name }) => name))
    const kept = names.filter((name) => ofService.has(name))
    const example = `lab/${asFoundFolder}${kept[0] ?? ''}${inflect(kept, '', ', …')}`
    const message = `${inflect(kept, 'a file is', `${kept.length} files are`)} kept as found on the hosts, so the settings here do not affect ${inflect(kept, 'it', 'them')}: ${example}`
    const help =
      'delete a file from as-found/ to have it generated from the lab; "quorate diff" shows what that changes'
    report.about(serviceLabPath(service)).warning('as-found', message, help)
  }
  for (const { name, file } of used) checkSecretNames(report.about(asFoundLabPath(name)), file.text)
  const known = new Set(overridden.map(({ name }) => name))
  // A file on pmxcfs is shared by all nodes, so marking it as unmanaged on one node applies to all of them.
  const sharedPaths = new Set(unmanaged.filter(({ file }) => file.store === 'pmxcfs').map(({ file }) => file.path))
  for (const name of names) {
    if (known.has(name) || sharedPaths.has(pathOnHost(name))) continue
    const message = `this file has no effect, because no service writes ${pathOnHost(name)} specifically for ${name.slice(0, name.indexOf('/'))}`
    const help = 'remove the file; custom files belong in files/, with an entry in services/custom.yaml'
    report.about(asFoundLabPath(name)).warning('as-found-unused', message, help)
  }
}

/** A placeholder for a secret that the service does not use here would be written literally, brackets included. */
function checkSecretNames(report: Reporter, text: FileContent): void {
  const literals = text.filter((piece) => typeof piece === 'string')
  const placeholder = literals.find((piece) => piece.startsWith('<secret ') && secretPlaceholder.test(piece))
  if (placeholder === undefined) return
  const help = 'use a secret that the service writes to this file; "quorate render" shows which'
  report.error('as-found-secret', `the service does not use the ${placeholder.slice(1, -1)} in this file`, help)
}

/** "dns1/etc/dnsmasq.conf" → "/etc/dnsmasq.conf". */
function pathOnHost(name: string): string {
  return name.slice(name.indexOf('/'))
}

function asFoundLabPath(name: string): LabPath {
  return { file: `${asFoundFolder}${name}`, path: [] }
}

export interface FileModeAndOwner {
  /** Four octal digits. */
  readonly mode: string
  /** For example "root:root". */
  readonly owner: string
}

/**
 * Records the modes and owners that the files have on their hosts, because git stores neither. It is stored next to the
 * hosts' folders in as-found/. Its name cannot collide with them, because no host has this name.
 */
export const importedPermissionsFileName = 'access.txt'

const heading =
  '# These files keep the mode and owner that they had on their hosts, instead of those that quorate would set.\n'

/** `permissions` is keyed by host and path, such as "pve1/etc/keepalived/keepalived.conf". */
export function formatImportedPermissionsFile(permissions: Readonly<Record<string, FileModeAndOwner>>): string {
  const lines = Object.entries(permissions).map(([name, { mode, owner }]) => `${mode} ${owner} ${name}\n`)
  return `${heading}${lines.join('')}`
}

interface PermissionLine extends FileModeAndOwner {
  readonly text: string
  /** Empty if the line is malformed. */
  readonly name: string
}

function parseLines(asFound: AsFoundFiles): readonly PermissionLine[] {
  const lines: PermissionLine[] = []
  for (const line of asFound[importedPermissionsFileName]?.split('\n') ?? []) {
    const text = line.trim()
    const [, mode = '', owner = '', name = ''] = /^(0[0-7]{3})\s+([a-z0-9._-]+:[a-z0-9._-]+)\s+(\S+)$/.exec(text) ?? []
    if (text !== '' && !text.startsWith('#')) lines.push({ text, name, mode, owner })
  }
  return lines
}

const permissionsCache = new WeakMap<AsFoundFiles, ReadonlyMap<string, FileModeAndOwner>>()

/** Returns the permissions keyed by host and path. */
export function parseImportedFilePermissions(asFound: AsFoundFiles): ReadonlyMap<string, FileModeAndOwner> {
  return permissionsCache.getOrInsertComputed(asFound, () => {
    const lines = parseLines(asFound).filter(({ name }) => name !== '')
    return new Map(lines.map(({ name, mode, owner }) => [name, { mode, owner }]))
  })
}

function checkPermissions(report: Reporter, asFound: AsFoundFiles): void {
  const help = 'write MODE OWNER HOST/PATH, for example: 0644 root:root pve1/etc/dnsmasq.conf; or remove the line'
  for (const { text, name } of parseLines(asFound)) {
    if (name === '') report.error('as-found-access', `"${text}" is not in the form MODE OWNER HOST/PATH`, help)
  }
}
