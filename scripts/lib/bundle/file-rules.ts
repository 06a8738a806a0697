/** What every file of a bundle must hold to, whoever renders it. */
import { servicePlace, type File, type Finding, type Own, type Text } from '../../../renderers/renderer.ts'
import { formatOf } from './entries/format.ts'
import type { ServiceFile, ServicePart } from './service-part.ts'
import { endsWithNewline, mostBytes, shownText } from './text.ts'

/** Of one file on pmxcfs, bytes: offset + count may not pass it (pmxcfs.c). */
const pmxcfsLimit = 1024 * 1024
/** Folders of the host's that no file may be put into: quorate's own state, and what is no storage. */
const closed = /^\/(?:var\/lib\/quorate|proc|sys|dev|run|tmp)(?:\/|$)/

/** What is wrong with a file by itself. */
export function fileFindings(host: string, service: string, file: ServiceFile): readonly Finding[] {
  return faultsOf(file).map(({ rule, message, help }) => ({
    rule,
    severity: 'error',
    at: file.from[0] ?? servicePlace(service),
    message: `${JSON.stringify(file.path)} on ${host} ${message}`,
    help,
  }))
}

type Place = Pick<File, 'path' | 'from' | 'copy'>

interface Claiming extends Pick<ServicePart, 'id' | 'service'> {
  readonly files: readonly Place[]
}

/** Two parts that want the same path on a host, or a path below another's file. */
export function clashes(host: string, parts: readonly Claiming[]): readonly Finding[] {
  const claimed = new Map<string, string>()
  const findings: Finding[] = []
  const files = parts.flatMap((part) =>
    part.files.flatMap((file) => placesOf(file).map((each) => ({ file: each, part }))),
  )
  for (const { file, part } of files) {
    const owner = claimed.get(file.path)
    claimed.set(file.path, owner ?? part.id)
    if (owner === undefined) continue
    const at = file.from[0] ?? servicePlace(part.service)
    const message = `${file.path} on ${host} is written twice: by ${owner} and by ${part.id}`
    findings.push({ rule: 'path-claimed-twice', severity: 'error', at, message, help: 'let one of the two write it' })
  }
  const above = new Map<string, string | undefined>()
  for (const { file, part } of files) {
    const folder = file.path.slice(0, file.path.lastIndexOf('/'))
    if (!above.has(folder))
      above.set(
        folder,
        foldersOf(file.path).find((path) => claimed.has(path)),
      )
    const parent = above.get(folder)
    if (parent === undefined) continue
    const at = file.from[0] ?? servicePlace(part.service)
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

/** The file, and the copy of it that is laid by itself. */
function placesOf(file: Place): readonly Pick<File, 'path' | 'from'>[] {
  return file.copy === undefined ? [file] : [file, { path: file.copy.path, from: file.from }]
}

interface Fault {
  readonly rule: string
  readonly message: string
  readonly help: string
}

function faultsOf(file: ServiceFile): readonly Fault[] {
  const faults: Fault[] = []
  // A full mesh has very many files, and nearly all are as they should be: nothing is said of those.
  const add = (wrong: boolean, rule: string, message: string | (() => string), help: string) => {
    if (wrong) faults.push({ rule, message: typeof message === 'string' ? message : message(), help })
  }
  const legal = isLegalPath(file.path)
  add(
    !legal,
    'illegal-path',
    'is not an allowed path',
    'use an absolute path of letters, digits and . _ @ : + - / without ".", ".." and empty parts, at most 255 characters a part',
  )
  add(
    legal && (closed.test(file.path) || file.path === '/manifest.json'),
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
  const among = file.own === undefined ? null : unfitForSharing(file.own, file.text)
  add(
    among !== null,
    'unfit-among-others',
    `is written by others too, and ${among}`,
    'write entries of its format only, each name once, in ASCII; secrets have files of their own',
  )
  const empty = file.text.every((segment) => segment === '')
  add(empty, 'empty-file', 'is empty', 'leave the file out, or give it a content')
  // What was found is left as it is.
  add(
    !empty && file.asFound !== true && !endsWithNewline(file.text),
    'no-final-newline',
    'does not end with a newline',
    'end its last line with a newline',
  )
  add(
    file.store === 'pmxcfs' && mostBytes(file.text) > pmxcfsLimit,
    'too-large-for-pmxcfs',
    'is larger than 1 MiB, the most that /etc/pve allows',
    'split it into several files',
  )
  return faults
}

/** What of our part of a file could not be told from what others write there; null where all of it can. */
function unfitForSharing(own: Own, text: Text): string | null {
  if (text.some((segment) => typeof segment !== 'string'))
    return 'contains a secret or a number that only the hosts know'
  const whole = shownText(text)
  if (/[^\n\t\x20-\x7e]/.test(whole)) return 'contains a character that is not ASCII'
  const format = formatOf(own)
  const pieces = format.pieces(whole)
  const stray = pieces.find(({ raw, entries }) => entries.length === 0 && raw.trim() !== '')
  if (stray !== undefined) return `contains ${JSON.stringify(stray.raw.trim())}, which is not an entry`
  const names = pieces.flatMap(({ entries }) => entries.map(([name]) => name))
  const twice = names.find((name, index) => names.indexOf(name) !== index)
  return twice === undefined ? null : `names ${JSON.stringify(twice)} twice`
}

function hasSerial({ text }: File): boolean {
  return text.some((segment) => typeof segment !== 'string' && 'serial' in segment)
}

function isOnDisk(path: string): boolean {
  return isLegalPath(path) && !path.startsWith('/etc/pve/') && !closed.test(path)
}

/** Absolute, of a small alphabet, and nothing in it that leads elsewhere. */
export function isLegalPath(path: string): boolean {
  return path.length <= 1024 && /^(?:\/(?!\.{1,2}(?:\/|$))[A-Za-z0-9._@:+-]{1,255})+$/.test(path)
}

function foldersOf(path: string): readonly string[] {
  const parts = path.split('/')
  return parts.slice(2).map((_, index) => parts.slice(0, index + 2).join('/'))
}
