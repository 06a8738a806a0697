/** Writes a new repository to disk, completely or not at all, and never overwrites existing files. */
import { randomUUID } from 'node:crypto'
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { openGitRepository, initGitRepository } from '../bundle/revisions/git.ts'
import { failed, type FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'

/**
 * "begun": a git repository was initialized. "there": the folder was already in one. "missing": git is not installed.
 */
export type GitInitResult = 'begun' | 'there' | 'missing'

/** Throws a FailureError (exit 2) if the folder contains anything except .git. */
export async function requireEmptyRepoFolder(folder: string): Promise<void> {
  const first = (await listFolder(folder))?.toSorted().find((name) => name !== '.git')
  if (first === undefined) return
  const next = 'specify a new or empty folder; you can move your own files into it afterwards'
  throw writeError('folder-not-empty', `${folder} already contains "${first}"`, folder, next)
}

/**
 * `files` are keyed by path relative to the folder, which must be new or empty. On failure, throws a FailureError (exit
 * 2) and leaves everything unchanged.
 */
export async function writeNewLabRepository(
  folder: string,
  files: Readonly<Record<string, string | Uint8Array>>,
): Promise<GitInitResult> {
  await requireEmptyRepoFolder(folder)
  try {
    const isNew = (await listFolder(folder)) === null
    if (isNew) await mkdir(dirname(folder), { recursive: true })
    // The temporary folder must be on the same file system as the target.
    const tempFolder = join(isNew ? dirname(folder) : folder, `.${basename(folder)}-half-${randomUUID()}`)
    try {
      await mkdir(tempFolder)
      for (const [path, content] of Object.entries(files)) {
        await mkdir(dirname(join(tempFolder, path)), { recursive: true })
        await writeFile(join(tempFolder, path), content, { flag: 'wx' })
      }
      const history = await initGit(isNew ? dirname(folder) : folder, tempFolder)
      await (isNew ? rename(tempFolder, folder) : moveInto(folder, tempFolder))
      return history
    } finally {
      await rm(tempFolder, { recursive: true, force: true })
    }
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    const next = 'specify a folder whose parent folder is writable'
    throw writeError('file-unwritable', `the repository cannot be written: ${reason}`, folder, next, error)
  }
}

async function initGit(parent: string, tempFolder: string): Promise<GitInitResult> {
  if ((await openGitRepository(parent)) !== null) return 'there'
  return (await initGitRepository(tempFolder)) ? 'begun' : 'missing'
}

/** Keeps the folder itself, because it may be a shell's working directory. */
async function moveInto(folder: string, tempFolder: string): Promise<void> {
  const moved: string[] = []
  try {
    for (const name of await readdir(tempFolder)) {
      await rename(join(tempFolder, name), join(folder, name))
      moved.push(name)
    }
  } catch (error) {
    for (const name of moved) await rm(join(folder, name), { recursive: true })
    throw error
  }
}

/** Returns null if the folder does not exist. */
async function listFolder(folder: string): Promise<readonly string[] | null> {
  try {
    return await readdir(folder)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') return null
    const next = 'specify a new or empty folder'
    throw writeError('file-unwritable', `${folder} cannot be used: ${(error as Error).message}`, folder, next, error)
  }
}

function writeError(code: FailureCode, what: string, where: string, next: string, cause?: unknown): FailureError {
  return failed(code, where, { what, now: 'nothing was written', next, exit: 2, cause })
}
