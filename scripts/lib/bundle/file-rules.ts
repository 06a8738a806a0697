/** Rules that every file in a bundle must satisfy, regardless of its renderer. */
import {
  serviceLabPath,
  type ManagedFile,
  type EntryOwnership,
  type FileContent,
  type LabPath,
} from '../../../renderers/renderer.ts'
import { isAllowedFileName } from '../../../renderers/shared/formats/file-names.ts'
import type { Reporter } from '../../../renderers/shared/model/findings.ts'
import { isValidOwner } from '../../../renderers/shared/model/owner.ts'
import { isSecretFieldValue } from './entries/format.ts'
import type { RenderedServiceFile, ServicePart, PartManifest } from './rendering.ts'
import { endsWithNewline, maxBytesWithPlaceholdersFilled, formatWithPlaceholders } from './text.ts'
import { selectEntryFormat } from './entries/pve-formats.ts'

/** Maximum size of a file on pmxcfs. A write's offset + count must not exceed it (pmxcfs.c). */
const maxPmxcfsBytes = 1024 * 1024
/** Folders that must not receive files: quorate's own state, and folders that are not persistent storage. */
const reservedFolders = /^\/(?:var\/lib\/quorate|proc|sys|dev|run|tmp)(?:\/|$)/

/** Checks a single file, independently of the host's other files. */
export function checkRenderedFile(report: Reporter, host: string, service: string, file: RenderedServiceFile): void {
  const { path, store, mode, owner, copy, own, text } = file
  const reject = (rule: string, fault: string, help: string) =>
    report
      .about(file.from[0] ?? serviceLabPath(service))
      .error(rule, `${JSON.stringify(path)} on ${host} ${fault}`, help)
  const isLegal = file.isVerbatim === true ? isSafeVerbatimPath(path) : isSafeFilePath(path)
  if (!isLegal) {
    const help =
      'use an absolute path of letters, digits and . _ @ : + - /, with no ".", ".." or empty components and at most 255 characters per component'
    reject('illegal-path', 'is not an allowed path', help)
  }
  if (isLegal && (reservedFolders.test(path) || path === '/manifest.json'))
    reject('reserved-path', 'is reserved', 'use a path outside /var/lib/quorate, /proc, /sys, /dev, /run and /tmp')
  if (isLegal && (store === 'pmxcfs') !== path.startsWith('/etc/pve/')) {
    const help = 'use pmxcfs for files in /etc/pve/, and disk for all others'
    reject('path-outside-store', `is declared as stored on ${store}`, help)
  }
  if (!/^0[0-7]{3}$/.test(mode)) {
    const help = 'write four octal digits, for example "0644"; setuid and setgid are not allowed'
    reject('illegal-mode', `has the mode ${JSON.stringify(mode)}`, help)
  }
  if (!isValidOwner(owner))
    reject('illegal-owner', `has the owner ${JSON.stringify(owner)}`, 'write user:group, for example "root:root"')
  if (copy !== undefined && !(store === 'pmxcfs' && hasSerial(file) && isOnDisk(copy.path))) {
    const help =
      'only a file in /etc/pve/ with an increasing serial number can have a copy, and the copy must be on disk'
    reject('illegal-copy', `has a copy at ${JSON.stringify(copy.path)}`, help)
  }
  const sharingProblem = own && sharedFileProblem(own, text)
  if (sharingProblem) {
    const help =
      "write only entries in the file's format, in ASCII and with unique names; put secrets in separate files"
    reject('unfit-among-others', `is shared with other programs, but ${sharingProblem}`, help)
  }
  const isBinary = text.some((segment) => typeof segment === 'object' && 'base64' in segment)
  if (isBinary && text.length > 1) throw new Error(`the renderer "${service}" mixes text and binary content in ${path}`)
  const isEmpty = text.every((segment) => segment === '')
  if (isEmpty && file.isVerbatim !== true) reject('empty-file', 'is empty', 'remove the file, or add content to it')
  // Files imported into as-found/ are exempt from the final-newline rule, because they must remain unchanged.
  if (!isEmpty && !isBinary && file.asFound !== true && file.isVerbatim !== true && !endsWithNewline(text))
    reject('no-final-newline', 'does not end with a newline', 'add a newline at the end of the file')
  if (store === 'pmxcfs' && maxBytesWithPlaceholdersFilled(text) > maxPmxcfsBytes) {
    const fault = `is larger than 1 MiB, the maximum file size in /etc/pve: it can have ${maxBytesWithPlaceholdersFilled(text)} bytes`
    reject('too-large-for-pmxcfs', fault, 'split it into several files')
  }
}

/**
 * Returns why our entries in a shared file could not be distinguished from those of other writers, or null if they can.
 */
function sharedFileProblem(own: EntryOwnership, text: FileContent): string | null {
  if (text.some((segment) => typeof segment !== 'string' && !('secret' in segment && segment.kind === 'text')))
    return 'contains a secret or a serial number that only the hosts know'
  const fullText = formatWithPlaceholders(text)
  if (/[^\n\t\x20-\x7e]/.test(fullText)) return 'contains a non-ASCII character'
  const format = selectEntryFormat(own)
  const pieces = format.split(fullText)
  const unparsed = pieces.find(({ raw, entries }) => entries.length === 0 && raw.trim() !== '')
  if (unparsed !== undefined) return `contains ${JSON.stringify(unparsed.raw.trim())}, which is not an entry`
  const values = pieces.flatMap(({ entries }) => entries.flatMap(([, entry]) => [...format.fields(entry).values()]))
  if (values.filter(isSecretFieldValue).length < text.filter((segment) => typeof segment !== 'string').length)
    return 'contains a secret that is not the whole value of a setting'
  const names = pieces.flatMap(({ entries }) => entries.map(([name]) => name))
  const duplicate = names.find((name, index) => names.indexOf(name) !== index)
  return duplicate === undefined ? null : `contains the entry ${JSON.stringify(duplicate)} twice`
}

function hasSerial({ text }: ManagedFile): boolean {
  return text.some((segment) => typeof segment !== 'string' && 'serial' in segment)
}

function isOnDisk(path: string): boolean {
  return isSafeFilePath(path) && !path.startsWith('/etc/pve/') && !reservedFolders.test(path)
}

/** Whether the path is absolute, uses only allowed characters and has no "." or ".." segment. */
export function isSafeFilePath(path: string): boolean {
  return path.length <= 1024 && /^(?:\/(?!\.{1,2}(?:\/|$))(?:[A-Za-z0-9._@:+-]|\\x[0-9a-f]{2}){1,255})+$/.test(path)
}

/** Others have named such a file, so it may also have spaces, brackets and the letters of any language. */
export function isSafeVerbatimPath(path: string): boolean {
  return path.length <= 1024 && path.startsWith('/') && path.slice(1).split('/').every(isAllowedFileName)
}

/** Finds paths on a host that two service parts both write, and paths that treat another part's file as a folder. */
export function checkPathConflicts(report: Reporter, host: string, parts: (ServicePart | PartManifest)[]): void {
  const claims: { readonly path: string; readonly at: LabPath; readonly id: string }[] = []
  for (const { id, service, files } of parts) {
    for (const { path, from, copy } of files) {
      const at = from[0] ?? serviceLabPath(service)
      claims.push({ path, at, id })
      // pmxcfs writes the copy automatically.
      if (copy !== undefined) claims.push({ path: copy.path, at, id })
    }
  }
  const owners = new Map<string, string>()
  for (const { path, at, id } of claims) {
    if (owners.has(path)) {
      const message = `${path} on ${host} is written by both ${owners.get(path)} and ${id}`
      report.about(at).error('path-claimed-twice', message, 'remove the file from one of the two')
    } else owners.set(path, id)
  }
  const filesAbove = new Map<string, string | null>()
  for (const { path, at } of claims) {
    const folder = path.slice(0, path.lastIndexOf('/'))
    const parent = filesAbove.getOrInsertComputed(
      folder,
      () => parentFolders(path).find((each) => owners.has(each)) ?? null,
    )
    if (parent === null) continue
    const message = `${path} on ${host} needs ${parent} to be a folder, but ${owners.get(parent)} writes it as a file`
    report.about(at).error('path-below-a-file', message, 'choose another path for one of the two')
  }
}

function parentFolders(path: string): readonly string[] {
  const parts = path.split('/')
  return parts.slice(2).map((_, index) => parts.slice(0, index + 2).join('/'))
}
