/** A new repository on disk: whole or not at all, and over nobody's files. */
import { randomUUID } from 'node:crypto'
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { openGit, startHistory } from '../bundle/revisions/git.ts'
import { FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'

/** What became of git: "begun" here; "there" already, in the folder or around it; "missing" on this machine. */
export type History = 'begun' | 'there' | 'missing'

/** Throws a FailureError (exit 2) where the folder holds anything but an empty git repository's own folder. */
export async function requireEmpty(folder: string): Promise<void> {
  const [first] = await strangers(folder)
  if (first === undefined) return
  const what = `${folder} already contains "${first}"`
  throw failure(
    'folder-not-empty',
    what,
    folder,
    'name a new or empty folder; you can move your own files into it afterwards',
  )
}

/** `files` by path relative to the folder, which is new or empty. Throws a FailureError (exit 2), and then everything is as it was. */
export async function writeRepository(
  folder: string,
  files: Readonly<Record<string, string | Uint8Array>>,
): Promise<History> {
  await requireEmpty(folder)
  try {
    const isNew = (await entriesOf(folder)) === null
    if (isNew) await mkdir(dirname(folder), { recursive: true })
    // In the same file system as where it goes.
    const half = join(isNew ? dirname(folder) : folder, `.${basename(folder)}-half-${randomUUID()}`)
    try {
      await mkdir(half)
      for (const [path, content] of Object.entries(files)) await writeInto(half, path, content)
      const history = await begun(isNew ? dirname(folder) : folder, half)
      await (isNew ? rename(half, folder) : moveInto(folder, half))
      return history
    } finally {
      await rm(half, { recursive: true, force: true })
    }
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error)
    const next = 'name a folder that can be created: its parent has to be writable'
    throw failure('file-unwritable', `the repository cannot be written: ${why}`, folder, next, error)
  }
}

async function begun(around: string, half: string): Promise<History> {
  if ((await openGit(around)) !== null) return 'there'
  return (await startHistory(half)) ? 'begun' : 'missing'
}

async function writeInto(half: string, path: string, content: string | Uint8Array): Promise<void> {
  await mkdir(dirname(join(half, path)), { recursive: true })
  await writeFile(join(half, path), content, { flag: 'wx' })
}

/** The folder itself stays: somebody may stand in it. */
async function moveInto(folder: string, half: string): Promise<void> {
  const moved: string[] = []
  try {
    for (const name of await readdir(half)) {
      await rename(join(half, name), join(folder, name))
      moved.push(name)
    }
  } catch (error) {
    for (const name of moved) await rm(join(folder, name), { recursive: true })
    throw error
  }
}

async function strangers(folder: string): Promise<readonly string[]> {
  const entries = (await entriesOf(folder)) ?? []
  return entries.filter((name) => name !== '.git').toSorted()
}

/** Null where there is no such folder. */
async function entriesOf(folder: string): Promise<readonly string[] | null> {
  try {
    return await readdir(folder)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') return null
    const next = 'name a new or empty folder'
    throw failure('file-unwritable', `${folder} cannot be used: ${(error as Error).message}`, folder, next, error)
  }
}

function failure(code: FailureCode, what: string, where: string, next: string, cause?: unknown): FailureError {
  return new FailureError({ code, what, where, now: 'nothing was written', next }, 2, { cause })
}
