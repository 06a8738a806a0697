/** Reads the files of a lab's folder. */
import { isUtf8 } from 'node:buffer'
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { allowedFileNameCharacters, isAllowedFileName } from '../../../renderers/shared/formats/file-names.ts'
import { appsFolder } from '../../../renderers/shared/model/lab.ts'
import { failed, type FailureError } from '../failure.ts'
import { sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'

export interface LabSourceFile {
  /** Relative to the lab's folder, with "/". */
  readonly path: string
  /** Empty if the file is binary, or could not be read. */
  readonly text: string
  /** The bytes of a binary file, in a folder that may have such files. */
  readonly base64?: string
  /** Why the file could not be read. */
  readonly readError?: LabFileReadError
}

export interface LabFileReadError {
  readonly rule: 'file-name' | 'file-link' | 'file-kind' | 'file-size' | 'file-text'
  readonly message: string
  readonly help: string
}

const maxFileBytes = 1024 * 1024
/** systemd writes \x2d for a hyphen in the path of a mount unit. */
const legalName = /^(?:[A-Za-z0-9._@:+-]|\\x[0-9a-f]{2})+$/

/**
 * Reads every file below the lab's folder, sorted by path. Hidden files are only read below files/ and apps/. Throws a
 * FailureError if there is no lab. The reads are synchronous, because nothing else runs meanwhile and concurrent reads
 * take twice as long.
 */
export function readLabSourceFiles(labFolder: string): readonly LabSourceFile[] {
  const root = realpathOrNull(labFolder)
  if (root === null || !statSync(root).isDirectory() || isParentOfLab(root)) throw noLabError(labFolder)
  return readFolder(root, '').toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

/** Whether a file is read as part of the lab. `path` is relative to the lab's folder. */
export function isLabSourcePath(path: string): boolean {
  const names = path.split('/')
  if (!isCopiedToHosts(path)) return !names.some((name) => name.startsWith('.'))
  // A folder may be a copy of its vendor's checkout. The Finder of macOS writes .DS_Store into every folder that it shows.
  if (names.includes('.git') || names.at(-1) === '.DS_Store') return false
  return !path.startsWith(`${appsFolder}.`)
}

/** Such a file may come from a vendor. */
export function isCopiedToHosts(path: string): boolean {
  return path.startsWith(appsFolder) || path.startsWith('files/')
}

function readFolder(root: string, folder: string): readonly LabSourceFile[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = folder === '' ? entry.name : `${folder}/${entry.name}`
    if (!isLabSourcePath(path)) return []
    const isCopied = isCopiedToHosts(path)
    if (!(isCopied ? isAllowedFileName(entry.name) : legalName.test(entry.name))) {
      const shown = sanitizeForDisplay(path)
      const message = `the file name ${JSON.stringify(shown)} contains characters that are not allowed in a lab`
      const help = isCopied
        ? `rename it, or delete it if it is not needed; use only ${allowedFileNameCharacters}, with no space at either end`
        : 'use only letters, digits and . _ @ : + -'
      return unreadableSource(shown, 'file-name', message, help)
    }
    if (entry.isSymbolicLink() && leadsOutside(root, path)) {
      const message = `${path} is a symlink that is broken or points outside the lab folder`
      const help = 'replace the symlink with the file itself, so that everything that is deployed is in git'
      return unreadableSource(path, 'file-link', message, help)
    }
    return entry.isDirectory() ? readFolder(root, path) : readSource(root, path)
  })
}

function leadsOutside(root: string, path: string): boolean {
  const target = realpathOrNull(join(root, path))
  const relativePath = target === null ? '..' : relative(root, target)
  return relativePath === '..' || relativePath.startsWith(`..${sep}`)
}

function readSource(root: string, path: string): LabSourceFile {
  const stats = statSync(join(root, path))
  if (!stats.isFile()) {
    const help = 'replace it with a regular file, or with a symlink to a file in the lab'
    return unreadableSource(path, 'file-kind', `${path} is not a regular file or a folder`, help)
  }
  if (stats.size > maxFileBytes) {
    const message = `${path} is ${stats.size} bytes, but the maximum is ${maxFileBytes}`
    const help = path.startsWith(appsFolder)
      ? 'delete it if the containers do not need it; otherwise put it into an image, or into a data folder on the host'
      : 'quorate deploys only configuration files; install large files another way, for example as a package'
    return unreadableSource(path, 'file-size', message, help)
  }
  const bytes = readFileSync(join(root, path))
  const isVerbatim = path.startsWith(appsFolder)
  if (isUtf8(bytes) && !bytes.includes(0))
    return { path, text: new TextDecoder('utf-8', { ignoreBOM: isVerbatim }).decode(bytes) }
  if (isVerbatim || (isCopiedToHosts(path) && !path.endsWith('.njk')))
    return { path, text: '', base64: bytes.toString('base64') }
  return unreadableSource(path, 'file-text', `${path} is not UTF-8 text`, 'save it as UTF-8')
}

function realpathOrNull(path: string): string | null {
  try {
    return realpathSync.native(path)
  } catch {
    return null
  }
}

function unreadableSource(path: string, rule: LabFileReadError['rule'], message: string, help: string): LabSourceFile {
  return { path, text: '', readError: { rule, message, help } }
}

/** Whether the folder is the repository that contains lab/, instead of the lab itself. */
function isParentOfLab(folder: string): boolean {
  return !isLab(folder) && isLab(join(folder, 'lab'))
}

function isLab(folder: string): boolean {
  return existsSync(join(folder, 'lab.yaml'))
}

function noLabError(labFolder: string): FailureError {
  const nearbyLab = findNearbyLab(labFolder)
  const what = `there is no lab in ${labFolder}`
  const next =
    nearbyLab === null
      ? 'specify the folder that contains lab.yaml with --lab DIR, or create a new lab with "quorate init DIR"'
      : `there is a lab in ${nearbyLab}: run this command in ${dirname(nearbyLab)}, or add --lab ${nearbyLab}`
  return failed('lab-not-found', labFolder, { what, now: 'nothing was read', next, exit: 2 })
}

/**
 * Finds a lab to suggest if the user is in the wrong folder. That is an enclosing lab, or else the only lab in a
 * neighbouring folder or a sub-folder.
 */
function findNearbyLab(labFolder: string): string | null {
  if (isParentOfLab(labFolder)) return join(labFolder, 'lab')
  const parent = dirname(labFolder)
  for (let folder = parent; folder !== dirname(folder); folder = dirname(folder)) {
    const found = [folder, join(folder, 'lab')].find(isLab)
    if (found !== undefined) return found
  }
  const candidates = listSubfolders(parent).flatMap((name) => [join(parent, name), join(parent, name, 'lab')])
  const nestedLabs = candidates.filter(isLab)
  return nestedLabs.length === 1 ? nestedLabs[0]! : null
}

function listSubfolders(folder: string): readonly string[] {
  try {
    return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => (entry.isDirectory() ? [entry.name] : []))
  } catch {
    return []
  }
}
