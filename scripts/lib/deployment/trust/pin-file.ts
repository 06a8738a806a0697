/** The known_hosts file on disk: read as bytes, and replaced as a whole or not at all. */
import { randomBytes } from 'node:crypto'
import { open, readFile, realpath, rename, rm, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { FailureError, type Failure } from '../../failure.ts'

export interface PinFile {
  /** One character per byte, so that comments in any encoding stay what they are; empty where there is no file yet. */
  readonly text: string
  /** Throws a FailureError where it cannot be written, or where somebody else has written it since it was read. */
  replace(text: string): Promise<void>
}

/** Throws a FailureError (exit 2) where the file is there and cannot be read. */
export async function openPinFile(path: string): Promise<PinFile> {
  // What a link leads to is replaced, not the link.
  const file = await realpath(path).catch(() => path)
  const text = await bytesOf(file)
  return {
    text,
    async replace(next) {
      try {
        await replaceFile(file, text, next)
      } catch (error) {
        if (error instanceof FailureError) throw error
        const failure: Omit<Failure, 'next'> = {
          code: 'known-hosts-unwritable',
          what: `the pins cannot be written: ${messageOf(error)}`,
          where: path,
          now: 'it is as it was',
        }
        throw new FailureError({ ...failure, next: 'name a file that you may write with --known-hosts' }, 4, {
          cause: error,
        })
      }
    },
  }
}

async function replaceFile(file: string, before: string, text: string): Promise<void> {
  const temporary = join(dirname(file), `.${basename(file)}.${randomBytes(4).toString('hex')}`)
  const mode = await stat(file).then(
    (stats) => stats.mode & 0o777,
    () => 0o644,
  )
  const handle = await open(temporary, 'wx', mode)
  try {
    await handle.writeFile(text, 'latin1')
    await handle.sync()
    await handle.close()
    if ((await bytesOf(file)) !== before) {
      const what = 'somebody else wrote the file at the same moment'
      throw new FailureError(
        { code: 'concurrent-change', what, where: file, now: 'it is as they left it', next: 'run again' },
        4,
      )
    }
    await rename(temporary, file)
  } finally {
    await handle.close()
    await rm(temporary, { force: true })
  }
}

async function bytesOf(file: string): Promise<string> {
  return await readFile(file, 'latin1').catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return ''
    const what = `the hosts' pinned keys cannot be read: ${messageOf(error)}`
    const next = 'name a file that you may read'
    throw new FailureError(
      { code: 'known-hosts-unreadable', what, where: file, now: 'no host was contacted', next },
      2,
      { cause: error },
    )
  })
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
