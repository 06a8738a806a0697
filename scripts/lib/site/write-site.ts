/** The pages on disk, whole or not at all: a new folder takes the place of the old one. */
import type { Dirent } from 'node:fs'
import { randomUUID } from 'node:crypto'
import { mkdir, readdir, readFile, realpath, rename, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import type { Page } from './page.ts'

/** Says that a folder was made here, and which files in it may be replaced. */
const marker = '.quorate-site.json'
/** A page's name. */
const legal = /^[a-z0-9][a-z0-9._-]*\.html$/

/**
 * Writes the pages into the folder, which is made if needed. One that holds anything but an earlier site is refused with a FailureError; then, and
 * where writing fails, it stays as it is.
 */
export async function writeSite(pages: readonly Page[], out: string): Promise<void> {
  const illegal = pages.find(({ file }) => !legal.test(file))
  if (illegal !== undefined) throw new Error(`${JSON.stringify(illegal.file)} is no name for a page`)
  const folder = await made(out)
  await refuseOthers(folder)
  const [half, old] = [beside(folder, 'half'), beside(folder, 'old')]
  try {
    await mkdir(half)
    const files = pages.map(({ file }) => file)
    await writeFile(join(half, marker), `${JSON.stringify({ format: 1, files })}\n`)
    for (const { file, text } of pages) await writeFile(join(half, file), text)
    await replace(folder, half, old)
  } catch (error) {
    throw unwritable(folder, error)
  } finally {
    await rm(half, { recursive: true, force: true })
  }
  await rm(old, { recursive: true })
}

async function made(out: string): Promise<string> {
  try {
    await mkdir(out, { recursive: true })
    return await realpath(out)
  } catch (error) {
    throw unwritable(out, error)
  }
}

/** A folder of our own in the same file system. */
function beside(folder: string, what: string): string {
  return join(dirname(folder), `.${basename(folder)}-${what}-${randomUUID()}`)
}

async function replace(folder: string, by: string, old: string): Promise<void> {
  await rename(folder, old)
  try {
    await rename(by, folder)
  } catch (error) {
    await rename(old, folder)
    throw error
  }
}

async function refuseOthers(folder: string): Promise<void> {
  const entries = await readdir(folder, { withFileTypes: true })
  const isMarked = entries.some((entry) => entry.name === marker && entry.isFile())
  const known = isMarked ? filesIn(await readFile(join(folder, marker), 'utf8')) : []
  const isOurs = (entry: Dirent) => entry.isFile() && [marker, ...known].includes(entry.name)
  const stranger = entries.find((entry) => !isOurs(entry))
  if (stranger === undefined) return
  const what = `${folder} contains "${stranger.name}", which is not a page of a quorate site`
  throw refusal('folder-not-empty', what, folder, 'name a new or empty folder with --out DIR')
}

/** None where somebody else wrote the file. */
function filesIn(text: string): readonly string[] {
  try {
    const { files } = JSON.parse(text) as { readonly files?: unknown }
    return Array.isArray(files) ? files.filter((file) => typeof file === 'string' && legal.test(file)) : []
  } catch {
    return []
  }
}

function unwritable(where: string, cause: unknown): FailureError {
  const why = cause instanceof Error ? cause.message : String(cause)
  const next = 'name a folder with --out DIR that can be created: its parent has to be writable'
  return refusal('file-unwritable', `the site cannot be written: ${why}`, where, next, cause)
}

function refusal(code: FailureCode, what: string, where: string, next: string, cause?: unknown): FailureError {
  return new FailureError({ code, what, where, now: 'what was there is as it was', next }, 2, { cause })
}
