/** Reads the known_hosts file as bytes and replaces it atomically. */
import { randomBytes } from 'node:crypto'
import { open, readFile, realpath, rename, rm, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { failed, FailureError, usageError } from '../../failure.ts'

export interface KnownHostsFile {
  /** One character per byte, which preserves comments in any encoding. Empty if the file does not exist yet. */
  readonly text: string
  /** Throws a FailureError if the file cannot be written or has changed since it was read. */
  replace(text: string): Promise<void>
}

/** Throws a FailureError (exit 2) if the file exists but cannot be read. */
export async function openKnownHostsFile(path: string): Promise<KnownHostsFile> {
  // Replace the target of a symbolic link, not the link itself.
  const file = await realpath(path).catch(() => path)
  const text = await readLatin1(file)
  return {
    text,
    async replace(next) {
      try {
        await replaceFile(file, text, next)
      } catch (error) {
        if (error instanceof FailureError) throw error
        throw failed('known-hosts-unwritable', path, {
          what: `the pinned host keys cannot be written: ${errorMessage(error)}`,
          now: 'the file was not changed',
          next: 'specify a writable file with --known-hosts',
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
    if ((await readLatin1(file)) !== before) {
      const what = 'another process wrote the file at the same time'
      throw failed('concurrent-change', file, { what, now: 'quorate did not change the file', next: 'run again' })
    }
    await rename(temporary, file)
  } finally {
    await handle.close()
    await rm(temporary, { force: true })
  }
}

async function readLatin1(file: string): Promise<string> {
  return await readFile(file, 'latin1').catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return ''
    const what = `the pinned host keys cannot be read: ${errorMessage(error)}`
    const next = 'specify a readable file'
    throw usageError('known-hosts-unreadable', file, { what, next, cause: error })
  })
}

function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
