/** Writes a new lab to a temporary folder and renames it into place. Never overwrites anything. */
import { chmod, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { isSafeFilePath } from '../bundle/file-rules.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import { failed, type FailureError } from '../failure.ts'

/** The only file that may already exist, because host keys are pinned before any host is contacted. */
const knownHostsName = 'known_hosts'

/** Throws a FailureError (exit 2) if the folder contains anything except the pinned host keys. */
export async function requireEmptyLabFolder(folder: string): Promise<void> {
  const entries = await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return []
    throw folderInUseError(folder, error.code === 'ENOTDIR' ? 'it is a file' : `it cannot be read (${error.code})`)
  })
  const other = entries.find((name) => name !== knownHostsName)
  if (other !== undefined) throw folderInUseError(folder, `it contains "${other}"`)
}

/** Writes the files atomically and keeps existing pinned host keys. */
export async function writeNewLabFolder(folder: string, sources: readonly LabSourceFile[]): Promise<void> {
  await requireEmptyLabFolder(folder)
  await mkdir(dirname(folder), { recursive: true })
  const tempFolder = await mkdtemp(join(dirname(folder), `.${basename(folder)}-`))
  try {
    const pinned = await readFile(join(folder, knownHostsName), 'utf8').catch(() => null)
    const kept = pinned === null ? [] : [{ path: knownHostsName, text: pinned }]
    const illegal = sources.find(({ path }) => !isSafeFilePath(`/${path}`))
    if (illegal !== undefined) throw new Error(`${JSON.stringify(illegal.path)} is not a path inside the lab folder`)
    for (const { path, text } of [
      ...sources.filter((source) => pinned === null || source.path !== knownHostsName),
      ...kept,
    ]) {
      await mkdir(dirname(join(tempFolder, path)), { recursive: true })
      await writeFile(join(tempFolder, path), text, { flag: 'wx' })
    }
    await chmod(tempFolder, 0o755)
    // rename() can only replace an empty folder. The pinned keys are already in the new one.
    if (pinned !== null) await rm(join(folder, knownHostsName))
    await rename(tempFolder, folder).catch(async (error: unknown) => {
      if (pinned !== null) await writeFile(join(folder, knownHostsName), pinned)
      throw error
    })
  } catch (error) {
    await rm(tempFolder, { recursive: true, force: true })
    throw error
  }
}

function folderInUseError(folder: string, reason: string): FailureError {
  const next = 'specify a new or empty folder with --out DIR'
  return failed('file-unwritable', folder, {
    what: `the lab cannot be written to ${folder}, because ${reason}`,
    now: 'nothing was written',
    next,
    exit: 2,
  })
}
