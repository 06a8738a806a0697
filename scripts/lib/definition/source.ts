/** The files of a lab's folder, as text. */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { FailureError, type Failure } from '../failure.ts'
import { harmless } from './shown.ts'

export interface Source {
  /** Relative to the lab's folder, with "/". */
  readonly path: string
  /** Empty where there is a fault. */
  readonly text: string
  /** Why it could not be read as text. */
  readonly fault?: SourceFault
}

export interface SourceFault {
  readonly rule: 'file-name' | 'file-link' | 'file-kind' | 'file-size' | 'file-text'
  readonly message: string
  readonly help: string
}

/** Bytes. */
const largest = 1024 * 1024
const legalName = /^[A-Za-z0-9._@:+-]+$/

/**
 * Reads every file below the lab's folder, sorted by path. Hidden files are read below files/ only. Throws a FailureError where there is no lab.
 * Nothing else has to go on meanwhile, and one file after the other is read in half the time that many at once take.
 */
export function readSources(labFolder: string): readonly Source[] {
  const root = realpathOrNull(labFolder)
  if (root === null || !statSync(root).isDirectory() || isAround(root)) throw noLab(labFolder)
  return readFolder(root, '').toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

/** Whether a file of a lab counts. `path`: relative to the lab's folder. */
export function isRead(path: string): boolean {
  return path.startsWith('files/') || !path.split('/').some((name) => name.startsWith('.'))
}

function readFolder(root: string, folder: string): readonly Source[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const { name } = entry
    const path = folder === '' ? name : `${folder}/${name}`
    if (!isRead(path)) return []
    if (!legalName.test(name)) return [illegalName(path)]
    if (entry.isSymbolicLink() && leadsOutside(root, path)) return [linkOutside(path)]
    return entry.isDirectory() ? readFolder(root, path) : [readSource(root, path)]
  })
}

function leadsOutside(root: string, path: string): boolean {
  const target = realpathOrNull(join(root, path))
  const way = target === null ? '..' : relative(root, target)
  return way === '..' || way.startsWith(`..${sep}`)
}

function readSource(root: string, path: string): Source {
  const facts = statSync(join(root, path))
  if (!facts.isFile()) return noFile(path)
  if (facts.size > largest) return tooLarge(path, facts.size)
  const text = decode(readFileSync(join(root, path)))
  return text === null ? noText(path) : { path, text }
}

function realpathOrNull(path: string): string | null {
  try {
    return realpathSync.native(path)
  } catch {
    return null
  }
}

function decode(bytes: Uint8Array): string | null {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes)
    return text.includes('\0') ? null : text
  } catch (error) {
    if (error instanceof TypeError) return null
    throw error
  }
}

function illegalName(path: string): Source {
  const message = `the file name ${JSON.stringify(harmless(path))} has characters that are not allowed in a lab`
  return faulty(harmless(path), 'file-name', message, 'use letters, digits and . _ @ : + - only')
}

function linkOutside(path: string): Source {
  const message = `${path} is a link to nothing, or to something outside the lab's folder`
  return faulty(path, 'file-link', message, 'put the file itself here, so that git has everything that is deployed')
}

function noFile(path: string): Source {
  const help = 'put a normal file here, or a link to a file of the lab'
  return faulty(path, 'file-kind', `${path} is neither a file nor a folder`, help)
}

function tooLarge(path: string, size: number): Source {
  const help =
    'quorate deploys configuration files only; bring large files to the hosts another way, for example as a package'
  return faulty(path, 'file-size', `${path} has ${size} bytes, and at most ${largest} are allowed`, help)
}

function noText(path: string): Source {
  const help = 'save it as UTF-8; binary files cannot be deployed'
  return faulty(path, 'file-text', `${path} is not UTF-8 text`, help)
}

function faulty(path: string, rule: SourceFault['rule'], message: string, help: string): Source {
  return { path, text: '', fault: { rule, message, help } }
}

/** Whether it is the repository's folder, which holds the lab's. */
function isAround(folder: string): boolean {
  return !isLab(folder) && isLab(join(folder, 'lab'))
}

function isLab(folder: string): boolean {
  return existsSync(join(folder, 'lab.yaml'))
}

function noLab(labFolder: string): FailureError {
  const near = labNear(labFolder)
  const failure: Failure = {
    code: 'lab-not-found',
    what: `there is no lab in ${labFolder}`,
    where: labFolder,
    now: 'nothing was read',
    next:
      near === null
        ? 'name the folder that holds lab.yaml with --lab DIR; "quorate init DIR" makes a new lab'
        : `there is one in ${near}: run this in ${dirname(near)}, or add --lab ${near}`,
  }
  return new FailureError(failure, 2)
}

/** Where somebody stands in the wrong folder: the lab around it, or the only one in a folder beside or below. */
function labNear(labFolder: string): string | null {
  if (isAround(labFolder)) return join(labFolder, 'lab')
  const here = dirname(labFolder)
  for (let folder = here; folder !== dirname(folder); folder = dirname(folder)) {
    const found = [folder, join(folder, 'lab')].find(isLab)
    if (found !== undefined) return found
  }
  const below = foldersIn(here).flatMap((name) => [join(here, name), join(here, name, 'lab')].filter(isLab))
  return below.length === 1 ? below[0]! : null
}

function foldersIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => (entry.isDirectory() ? [entry.name] : []))
  } catch {
    return []
  }
}
