/** A folder that is written beside its place and then put there in one go. Nothing is ever overwritten. */
import { chmod, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { isLegalPath } from '../bundle/file-rules.ts'
import type { Source } from '../definition/source.ts'
import { FailureError } from '../failure.ts'

/** What may be there already: keys are pinned before any host is asked. */
const pins = 'known_hosts'

/** Throws a FailureError (exit 2) where the folder holds anything but the hosts' pinned keys. */
export async function requireNew(folder: string): Promise<void> {
  const there = await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return []
    throw taken(folder, error.code === 'ENOTDIR' ? 'it is a file' : `it cannot be read (${error.code})`)
  })
  const other = there.find((name) => name !== pins)
  if (other !== undefined) throw taken(folder, `it contains "${other}"`)
}

/** Writes the files, whole or not at all; pinned keys that are there already stay. */
export async function writeNew(folder: string, sources: readonly Source[]): Promise<void> {
  await requireNew(folder)
  await mkdir(dirname(folder), { recursive: true })
  const half = await mkdtemp(join(dirname(folder), `.${basename(folder)}-`))
  try {
    const pinned = await readFile(join(folder, pins), 'utf8').catch(() => null)
    const kept = pinned === null ? [] : [{ path: pins, text: pinned }]
    const stranger = sources.find(({ path }) => !isLegalPath(`/${path}`))
    if (stranger !== undefined) throw new Error(`${JSON.stringify(stranger.path)} is no path below a lab's folder`)
    for (const { path, text } of [...sources.filter((source) => pinned === null || source.path !== pins), ...kept]) {
      await mkdir(dirname(join(half, path)), { recursive: true })
      await writeFile(join(half, path), text, { flag: 'wx' })
    }
    await chmod(half, 0o755)
    // They are in the new folder; a folder takes the place of an empty one only.
    if (pinned !== null) await rm(join(folder, pins))
    await rename(half, folder).catch(async (error: unknown) => {
      if (pinned !== null) await writeFile(join(folder, pins), pinned)
      throw error
    })
  } catch (error) {
    await rm(half, { recursive: true, force: true })
    throw error
  }
}

function taken(folder: string, why: string): FailureError {
  const next = 'name a folder that is empty or not there yet with --out DIR'
  return new FailureError(
    {
      code: 'file-unwritable',
      what: `the lab cannot be written to ${folder}: ${why}`,
      where: folder,
      now: 'nothing was written',
      next,
    },
    2,
  )
}
