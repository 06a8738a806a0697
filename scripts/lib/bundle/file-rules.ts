/** Rules that every file in a bundle must satisfy, regardless of its renderer. */
import {
  serviceLabPath,
  type ManagedFile,
  type Finding,
  type EntryOwnership,
  type FileContent,
} from '../../../renderers/renderer.ts'
import { isSecretFieldValue } from './entries/entry-secrets.ts'
import type { RenderedServiceFile, ServicePart } from './service-part.ts'
import { endsWithNewline, maxBytesWithPlaceholdersFilled, formatTextWithPlaceholderNames } from './text.ts'
import { selectSharedConfigFileFormat } from './entries/select-format.ts'

/** Maximum size of a file on pmxcfs. A write's offset + count must not exceed it (pmxcfs.c). */
const maxPmxcfsBytes = 1024 * 1024
/** Folders that must not receive files: quorate's own state, and folders that are not persistent storage. */
const reservedFolders = /^\/(?:var\/lib\/quorate|proc|sys|dev|run|tmp)(?:\/|$)/

/** Checks a single file, independently of the host's other files. */
export function validateRenderedFile(host: string, service: string, file: RenderedServiceFile): readonly Finding[] {
  return findViolations(file).map(({ rule, message, help }) => ({
    rule,
    severity: 'error',
    at: file.from[0] ?? serviceLabPath(service),
    message: `${JSON.stringify(file.path)} on ${host} ${message}`,
    help,
  }))
}

type PathClaim = Pick<ManagedFile, 'path' | 'from' | 'copy'>

interface PartClaims extends Pick<ServicePart, 'id' | 'service'> {
  readonly files: readonly PathClaim[]
}

/** Finds paths on a host that two service parts both write, and paths that treat another part's file as a folder. */
export function findConflictingFilePaths(host: string, parts: readonly PartClaims[]): readonly Finding[] {
  const claimed = new Map<string, string>()
  const findings: Finding[] = []
  const files = parts.flatMap((part) =>
    part.files.flatMap((file) => claimedPaths(file).map((claim) => ({ file: claim, part }))),
  )
  for (const { file, part } of files) {
    const owner = claimed.get(file.path)
    claimed.set(file.path, owner ?? part.id)
    if (owner === undefined) continue
    const at = file.from[0] ?? serviceLabPath(part.service)
    const message = `${file.path} on ${host} is written by both ${owner} and ${part.id}`
    findings.push({
      rule: 'path-claimed-twice',
      severity: 'error',
      at,
      message,
      help: 'remove the file from one of the two',
    })
  }
  const above = new Map<string, string | undefined>()
  for (const { file, part } of files) {
    const folder = file.path.slice(0, file.path.lastIndexOf('/'))
    if (!above.has(folder))
      above.set(
        folder,
        parentFolders(file.path).find((path) => claimed.has(path)),
      )
    const parent = above.get(folder)
    if (parent === undefined) continue
    const at = file.from[0] ?? serviceLabPath(part.service)
    const message = `${file.path} on ${host} needs ${parent} to be a folder, but ${claimed.get(parent)} writes it as a file`
    findings.push({
      rule: 'path-below-a-file',
      severity: 'error',
      at,
      message,
      help: 'choose another path for one of the two',
    })
  }
  return findings
}

/** The file's own path, and the path of the copy that pmxcfs writes automatically. */
function claimedPaths(file: PathClaim): readonly Pick<ManagedFile, 'path' | 'from'>[] {
  return file.copy === undefined ? [file] : [file, { path: file.copy.path, from: file.from }]
}

interface Violation {
  readonly rule: string
  readonly message: string
  readonly help: string
}

function findViolations(file: RenderedServiceFile): readonly Violation[] {
  const violations: Violation[] = []
  // Messages are built lazily, because a full mesh has very many files and nearly all are valid.
  const add = (wrong: boolean, rule: string, message: string | (() => string), help: string) => {
    if (wrong) violations.push({ rule, message: typeof message === 'string' ? message : message(), help })
  }
  const legal = isSafeFilePath(file.path)
  add(
    !legal,
    'illegal-path',
    'is not an allowed path',
    'use an absolute path of letters, digits and . _ @ : + - /, with no ".", ".." or empty components and at most 255 characters per component',
  )
  add(
    legal && (reservedFolders.test(file.path) || file.path === '/manifest.json'),
    'reserved-path',
    'is reserved',
    'use a path outside /var/lib/quorate, /proc, /sys, /dev, /run and /tmp',
  )
  add(
    legal && (file.store === 'pmxcfs') !== file.path.startsWith('/etc/pve/'),
    'path-outside-store',
    `is declared as stored on ${file.store}`,
    'use pmxcfs for files in /etc/pve/, and disk for all others',
  )
  add(
    !/^0[0-7]{3}$/.test(file.mode),
    'illegal-mode',
    () => `has the mode ${JSON.stringify(file.mode)}`,
    'write four octal digits, for example "0644"; setuid and setgid are not allowed',
  )
  add(
    !/^[a-z_][a-z0-9._-]{0,31}:[a-z_][a-z0-9._-]{0,31}$/.test(file.owner),
    'illegal-owner',
    () => `has the owner ${JSON.stringify(file.owner)}`,
    'write user:group, for example "root:root"',
  )
  const { copy } = file
  add(
    copy !== undefined && !(file.store === 'pmxcfs' && hasSerial(file) && isOnDisk(copy.path)),
    'illegal-copy',
    () => `has a copy at ${JSON.stringify(copy?.path)}`,
    'only a file in /etc/pve/ with an increasing serial number can have a copy, and the copy must be on disk',
  )
  const sharingProblem = file.own === undefined ? null : sharedFileProblem(file.own, file.text)
  add(
    sharingProblem !== null,
    'unfit-among-others',
    `is shared with other programs, but ${sharingProblem}`,
    "write only entries in the file's format, in ASCII and with unique names; put secrets in separate files",
  )
  const empty = file.text.every((segment) => segment === '')
  add(empty, 'empty-file', 'is empty', 'remove the file, or add content to it')
  // Files imported into as-found/ are exempt from the final-newline rule, because they must remain unchanged.
  add(
    !empty && file.asFound !== true && !endsWithNewline(file.text),
    'no-final-newline',
    'does not end with a newline',
    'add a newline at the end of the file',
  )
  add(
    file.store === 'pmxcfs' && maxBytesWithPlaceholdersFilled(file.text) > maxPmxcfsBytes,
    'too-large-for-pmxcfs',
    () =>
      `is larger than 1 MiB, the maximum file size in /etc/pve: it can have ${maxBytesWithPlaceholdersFilled(file.text)} bytes`,
    'split it into several files',
  )
  return violations
}

/**
 * Returns why our entries in a shared file could not be distinguished from those of other writers, or null if they can.
 */
function sharedFileProblem(own: EntryOwnership, text: FileContent): string | null {
  if (text.some((segment) => typeof segment !== 'string' && !('secret' in segment && segment.kind === 'text')))
    return 'contains a secret or a serial number that only the hosts know'
  const fullText = formatTextWithPlaceholderNames(text)
  if (/[^\n\t\x20-\x7e]/.test(fullText)) return 'contains a non-ASCII character'
  const format = selectSharedConfigFileFormat(own)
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

function parentFolders(path: string): readonly string[] {
  const parts = path.split('/')
  return parts.slice(2).map((_, index) => parts.slice(0, index + 2).join('/'))
}
