/** Rules that every file in a bundle must satisfy, regardless of its renderer. */
import {
  serviceLabPath,
  type ManagedFile,
  type Finding,
  type EntryOwnership,
  type FileContent,
} from '../../../renderers/renderer.ts'
import { sharedFileFormat } from './entries/format.ts'
import type { ServiceFile, ServicePart } from './service-part.ts'
import { endsWithNewline, maxFilledBytes, textWithPlaceholders } from './text.ts'

/** Maximum size of a file on pmxcfs. A write's offset + count must not exceed it (pmxcfs.c). */
const maxPmxcfsBytes = 1024 * 1024
/** Folders that must not receive files: quorate's own state, and folders that are not persistent storage. */
const reservedFolders = /^\/(?:var\/lib\/quorate|proc|sys|dev|run|tmp)(?:\/|$)/

/** Checks a single file, independently of the host's other files. */
export function validateFile(host: string, service: string, file: ServiceFile): readonly Finding[] {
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

/** Finds paths on a host that two parts write, or that lie below another part's file. */
export function findPathConflicts(host: string, parts: readonly PartClaims[]): readonly Finding[] {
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
    const message = `${file.path} on ${host} is written twice: by ${owner} and by ${part.id}`
    findings.push({ rule: 'path-claimed-twice', severity: 'error', at, message, help: 'let one of the two write it' })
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

function findViolations(file: ServiceFile): readonly Violation[] {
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
    'use an absolute path of letters, digits and . _ @ : + - / without ".", ".." and empty parts, at most 255 characters a part',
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
    `is declared to be on ${file.store}`,
    'what is below /etc/pve/ is on pmxcfs, everything else on disk',
  )
  add(
    !/^0[0-7]{3}$/.test(file.mode),
    'illegal-mode',
    () => `has the mode ${JSON.stringify(file.mode)}`,
    'write four octal digits, e.g. "0644"; setuid and setgid are refused',
  )
  add(
    !/^[a-z_][a-z0-9_-]{0,31}:[a-z_][a-z0-9_-]{0,31}$/.test(file.owner),
    'illegal-owner',
    () => `has the owner ${JSON.stringify(file.owner)}`,
    'write user:group, e.g. "root:root"',
  )
  const { copy } = file
  add(
    copy !== undefined && !(file.store === 'pmxcfs' && hasSerial(file) && isOnDisk(copy.path)),
    'illegal-copy',
    () => `has a copy at ${JSON.stringify(copy?.path)}`,
    'only a file below /etc/pve/ with a number that may only rise has one, and the copy is a file on disk',
  )
  const sharingProblem = file.own === undefined ? null : sharedFileProblem(file.own, file.text)
  add(
    sharingProblem !== null,
    'unfit-among-others',
    `is written by others too, and ${sharingProblem}`,
    'write entries of its format only, each name once, in ASCII; secrets have files of their own',
  )
  const empty = file.text.every((segment) => segment === '')
  add(empty, 'empty-file', 'is empty', 'leave the file out, or give it a content')
  // As-found files are exempt, because they must remain unchanged.
  add(
    !empty && file.asFound !== true && !endsWithNewline(file.text),
    'no-final-newline',
    'does not end with a newline',
    'end its last line with a newline',
  )
  add(
    file.store === 'pmxcfs' && maxFilledBytes(file.text) > maxPmxcfsBytes,
    'too-large-for-pmxcfs',
    'is larger than 1 MiB, the most that /etc/pve allows',
    'split it into several files',
  )
  return violations
}

/**
 * Returns why our entries in a shared file could not be distinguished from those of other writers, or null if they can.
 */
function sharedFileProblem(own: EntryOwnership, text: FileContent): string | null {
  if (text.some((segment) => typeof segment !== 'string'))
    return 'contains a secret or a number that only the hosts know'
  const whole = textWithPlaceholders(text)
  if (/[^\n\t\x20-\x7e]/.test(whole)) return 'contains a character that is not ASCII'
  const format = sharedFileFormat(own)
  const pieces = format.split(whole)
  const stray = pieces.find(({ raw, entries }) => entries.length === 0 && raw.trim() !== '')
  if (stray !== undefined) return `contains ${JSON.stringify(stray.raw.trim())}, which is not an entry`
  const names = pieces.flatMap(({ entries }) => entries.map(([name]) => name))
  const duplicate = names.find((name, index) => names.indexOf(name) !== index)
  return duplicate === undefined ? null : `names ${JSON.stringify(duplicate)} twice`
}

function hasSerial({ text }: ManagedFile): boolean {
  return text.some((segment) => typeof segment !== 'string' && 'serial' in segment)
}

function isOnDisk(path: string): boolean {
  return isSafeFilePath(path) && !path.startsWith('/etc/pve/') && !reservedFolders.test(path)
}

/** Whether the path is absolute, uses only allowed characters and has no "." or ".." segment. */
export function isSafeFilePath(path: string): boolean {
  return path.length <= 1024 && /^(?:\/(?!\.{1,2}(?:\/|$))[A-Za-z0-9._@:+-]{1,255})+$/.test(path)
}

function parentFolders(path: string): readonly string[] {
  const parts = path.split('/')
  return parts.slice(2).map((_, index) => parts.slice(0, index + 2).join('/'))
}
